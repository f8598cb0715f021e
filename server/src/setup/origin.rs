//! `ekiden init --from`: the backup of a lost cluster, from which a new one goes on.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use coordination::{Config, StateMachine};
use host::clock::Clock;
use host::{durable, restic, settings_file};
use model::RecordWrite;
use model::copying::Remote;
use web::offsite::{self, Backup, Repository};

use super::settings::CLUSTER_SECRET;

const KEY_VARIABLE: &str = "EKIDEN_RECOVERY_KEY";

#[derive(Debug, Default, clap::Args)]
pub(crate) struct OriginFlags {
    /// Restores the cluster whose off-site repository is there, as a rehearsal.
    #[arg(long, value_name = "LOCATION")]
    pub(super) from: Option<String>,
    /// The credentials of that repository, as lines like `NAME=VALUE`.
    #[arg(long, value_name = "FILE", requires = "from")]
    environment: Option<PathBuf>,
    /// The recovery key. The variable `EKIDEN_RECOVERY_KEY` may have it instead.
    #[arg(long, alias = "key_file", value_name = "FILE", requires = "from")]
    key_file: Option<PathBuf>,
}

pub(super) struct Origin {
    repository: Repository,
    pub(super) backup: Backup,
}

impl OriginFlags {
    /// Reads the backup into memory, so that a mistake leaves nothing on the machine.
    pub(super) async fn fetch(&self) -> Result<Option<Origin>> {
        let Some(location) = self.from.clone() else { return Ok(None) };
        let variables = self.environment.as_deref().map(restic::read_variables).transpose()?;
        let remote = Remote { location, variables: variables.unwrap_or_default() };
        restic::check_remote(&remote)?;
        let key = match &self.key_file {
            Some(path) => settings_file::read(path).with_context(|| format!("cannot read {}", path.display()))?,
            None => std::env::var(KEY_VARIABLE).ok().with_context(|| format!("--from needs the recovery key; name its file with --key-file, or set {KEY_VARIABLE}"))?,
        };
        let repository = Repository { remote, key: key.parse()? };
        let backup = Box::pin(repository.fetch()).await.context("no backup was found; check the location, the credentials and the recovery key, which are those of `ekiden offsite set`")?;
        Ok(Some(Origin { repository, backup }))
    }
}

impl Origin {
    /// Fills the empty `work_dir`, and returns whether the cluster has accounts.
    pub(super) async fn restore(&self, work_dir: &Path, config: &Config) -> Result<bool> {
        let (file, secret) = (work_dir.join(offsite::STAGE), work_dir.join(CLUSTER_SECRET));
        if secret.exists() {
            // It may be the only key to another cluster's snapshots.
            std::fs::rename(&secret, secret.with_extension(Clock.wall().as_millis().to_string()))?;
        }
        durable::replace(&secret, &self.backup.secret.bytes(), durable::PRIVATE)?;
        durable::replace(&file, &self.backup.state, durable::PRIVATE)?;
        let state = coordination::restore(&file, config, |it| self.amendments(it)).await;
        durable::remove_if_exists(&file)?;
        Ok(!web::auth::stored_accounts(
            state?.platform().iter().map(|(path, it)| (path, &it.value)),
        )
        .is_empty())
    }

    /// The new cluster knows no machine of the old one, so it waits for none, and a rehearsal talks to none.
    fn amendments(&self, state: &StateMachine) -> Vec<RecordWrite> {
        let now = Clock.wall();
        let changed = state.platform().iter().filter_map(|(path, it)| {
            master_core::record::without_machines(path, &it.value, now)
                .or_else(|| marathon_core::records::without_machines(path, &it.value))
        });
        let rehearsal = offsite::rehearse_with(state, &self.repository, &self.backup, now);
        changed.chain(web::machines::forget_all(state)).chain([rehearsal]).collect()
    }
}
