//! Runs restic on the repository of the masters' backups. Each of its snapshots has the state and the cluster secret.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use coordination::{Config, StateMachine};
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use host::{durable, restic};
use model::copying::Remote;
use model::{RecordWrite, Timestamp};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt as _;

use super::RecoveryKey;

const STATE: &str = "state";
const SECRET: &str = "cluster_secret";
const LONGEST: Duration = Duration::from_secs(900);

/// Where the backups are, and what opens them.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Repository {
    pub remote: Remote,
    pub key: RecoveryKey,
}

/// All that new masters need.
#[derive(Debug)]
pub struct Backup {
    pub made_at: Timestamp,
    /// For [`coordination::restore`].
    pub state: Vec<u8>,
    pub secret: ClusterSecret,
}

impl Backup {
    /// Fills the empty work directory of `config`, and returns the restored state.
    ///
    /// # Errors
    /// If that has data, or cannot be written.
    pub async fn restore(
        &self,
        config: &Config,
        amend: impl FnOnce(&StateMachine) -> Vec<RecordWrite>,
    ) -> Result<StateMachine> {
        let (file, secret) = (config.data_dir.join(super::STAGE), config.data_dir.join(SECRET));
        host::private::master_folder(&config.data_dir)?;
        durable::replace(&file, &self.state, durable::PRIVATE)?;
        let state = coordination::restore(&file, config, amend).await;
        durable::remove_if_exists(&file)?;
        let state = state?;
        if std::fs::read(&secret).is_ok_and(|it| it != self.secret.bytes()) {
            // It may be the only key to another cluster's snapshots.
            std::fs::rename(&secret, secret.with_extension(Clock.wall().as_millis().to_string()))?;
        }
        durable::replace(&secret, &self.secret.bytes(), durable::PRIVATE)?;
        Ok(state)
    }
}

#[derive(Deserialize)]
struct Listed {
    id: String,
    #[serde(default)]
    tags: Vec<String>,
}

impl Repository {
    /// Its location, without a password.
    pub(super) fn shown(&self) -> String {
        restic::redact(&self.remote.location, &self.remote.of(&self.key.repository()))
    }

    /// Reads the newest backup, and writes nothing, not even a lock.
    pub async fn fetch(&self) -> Result<Backup> {
        let (id, made_at) = self.newest().await?;
        let read = async |file| {
            self.run(&["dump", "--no-lock", "--", &id, &format!("/{file}")], None).await
        };
        let secret =
            read(SECRET).await?.try_into().ok().context("the backup has no cluster secret")?;
        Ok(Backup { made_at, state: read(STATE).await?, secret: ClusterSecret::from_bytes(secret) })
    }

    /// The id and the time of the newest backup.
    pub(super) async fn newest(&self) -> Result<(String, Timestamp)> {
        let listed: Vec<Listed> =
            serde_json::from_slice(&self.run(&["snapshots", "--no-lock", "--json"], None).await?)?;
        let dated =
            |it: Listed| Some((it.id, Timestamp::from_millis(it.tags.first()?.parse().ok()?)));
        listed
            .into_iter()
            .filter_map(dated)
            .max_by_key(|(_, at)| *at)
            .context("the repository has no backup")
    }

    /// Stores a backup by way of `folder`. From a pipe, restic would store half of one if this process died.
    pub(super) async fn store(
        &self,
        backup: Backup,
        folder: &Path,
        may_create: bool,
    ) -> Result<()> {
        let (tag, staged) = (backup.made_at.as_millis().to_string(), folder.to_owned());
        let stage = move || {
            std::fs::create_dir_all(&staged)?;
            durable::replace(&staged.join(STATE), &backup.state, durable::PRIVATE)?;
            durable::replace(&staged.join(SECRET), &backup.secret.bytes(), durable::PRIVATE)
        };
        let stored = async {
            tokio::task::spawn_blocking(stage)
                .await?
                .with_context(|| format!("cannot write to {}", folder.display()))?;
            let arguments =
                ["backup", "--quiet", "--force", "--host=ekiden", "--tag", &tag, STATE, SECRET];
            let Err(error) = self.run(&arguments, Some(folder)).await else { return Ok(()) };
            let cure = match error.to_string() {
                it if it.contains("locked") => "unlock",
                it if it.contains("unable to open config file") && may_create => "init",
                _ => return Err(error),
            };
            self.run(&[cure], None).await?;
            self.run(&arguments, Some(folder)).await.map(drop)
        };
        let stored = stored.await;
        let _ = tokio::fs::remove_dir_all(folder).await;
        stored
    }

    /// Deletes old backups.
    pub(super) async fn thin(&self) -> Result<()> {
        self.run(&["unlock"], None).await?;
        let arguments = [
            "forget",
            "--prune",
            "--group-by=host",
            "--keep-last=12",
            "--keep-hourly=24",
            "--keep-daily=30",
        ];
        self.run(&arguments, None).await.map(drop)
    }

    async fn run(&self, arguments: &[&str], folder: Option<&Path>) -> Result<Vec<u8>> {
        let mut command = tokio::process::Command::new("restic");
        command.arg("--no-cache").args(arguments).current_dir(folder.unwrap_or(Path::new("/")));
        command.env_clear().env("PATH", restic::search_path()).envs(self.remote.variables.clone());
        command.env("RESTIC_REPOSITORY", self.remote.of(&self.key.repository()));
        command.env("RESTIC_PASSWORD", self.key.text()).kill_on_drop(true);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut process = command
            .spawn()
            .context("cannot start restic; install the package `restic` on every master")?;
        let (mut pipe, errors) =
            process.stdout.take().zip(process.stderr.take()).context("no pipes")?;
        let mut output = Vec::new();
        let ended = async {
            let (_, complaint) = tokio::try_join!(
                async { Ok(pipe.read_to_end(&mut output).await?) },
                restic::complaint(errors)
            )?;
            let status = process.wait().await?;
            ensure!(
                status.success(),
                "restic: {}",
                if complaint.is_empty() { status.to_string() } else { complaint }
            );
            Ok(())
        };
        match tokio::time::timeout(LONGEST, ended).await {
            Ok(Ok(())) => Ok(output),
            Ok(Err(error)) => {
                Err(anyhow!(restic::redact(&self.remote.location, &format!("{error:#}"))))
            }
            Err(_) => bail!("restic has not ended within {} minutes", LONGEST.as_secs() / 60),
        }
    }
}
