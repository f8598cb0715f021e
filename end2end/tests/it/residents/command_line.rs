//! `ekiden volume` on the two volumes of a command, while agents are killed at every kind of step.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use end2end::cluster::Cluster;
use end2end::curl::{get, send};
use end2end::waiting::until;
use serde_json::{Value, json};
use tokio::process::Command;

use super::TIMEOUT;

/// Kills its agent instead of running restic, the first time for each kind of step.
const TREACHEROUS: &str = r#"#!/bin/sh
case "$*" in
    *version | --no-cache*) exec restic "$@" ;;
    *--tag*) step=snapshot ;; *--parent*) step=rest ;; *--force*) step=send ;; *) step=$1 ;;
esac
if mkdir "$(dirname "$0")/killed-at-$step" 2> /dev/null; then kill -KILL $PPID; exit 1; fi
exec restic "$@"
"#;
/// It writes the same line to both volumes in turn, so a copy that is not of one moment shows.
const WRITER: &str =
    "while :; do n=$((n + 1)); echo $n >> a/log; echo $n >> b/log; sleep 0.005; done";

struct Site {
    cluster: Cluster,
    outside: tempfile::TempDir,
}

impl Site {
    /// Runs `ekiden volume`, and starts the agents that die meanwhile.
    async fn volume(&self, arguments: &[&str]) -> Result<String> {
        let revive = async {
            loop {
                // `ekiden local` refuses the start until it has noticed the death.
                until("an agent dies and is started", TIMEOUT * 2, async || {
                    let mut agents = ["agent-1", "agent-2"].into_iter();
                    let dead = agents.find(|it| self.cluster.pid_of(it).is_err());
                    self.cluster.control("start", dead.context("both run")?).await
                })
                .await?;
            }
        };
        let arguments = [&["volume"], arguments].concat();
        let printed = tokio::select! {
            printed = self.cluster.manage(&arguments) => printed,
            failed = revive => failed,
        };
        printed.with_context(|| self.cluster.logs())
    }

    async fn volumes(&self, app: &str, state: &str) -> Result<Vec<Value>> {
        let mut all = get(&self.cluster.marathon(&format!("/ekiden/v1/volumes?app={app}")))
            .await?
            .expect(200)?;
        let mut all: Vec<Value> = serde_json::from_value(all["volumes"].take())?;
        all.retain(|it| it["state"] == state);
        ensure!(all.len() >= 2, "{app} has no volumes that are {state}");
        Ok(all)
    }

    fn folder(&self, volume: &Value) -> Result<PathBuf> {
        let agent =
            if volume["host"] == self.cluster.agent_host(1) { "agent-1" } else { "agent-2" };
        let id = volume["persistence_id"].as_str().context("no id")?;
        Ok(self.cluster.data().join(agent).join("volumes/roles/marathon").join(id))
    }

    /// The folder `a` of `/db`, once the instance is writing to it.
    async fn writing(&self) -> Result<PathBuf> {
        let mut first = None;
        until("the instance writes", TIMEOUT, async || {
            let folder = self.folder(&self.volumes("/db", "in_use").await?[0])?;
            let length = log(&folder)?.len();
            ensure!(*first.get_or_insert(length) < length, "it is paused");
            Ok(folder)
        })
        .await
        .with_context(|| self.cluster.logs())
    }
}

fn log(folder: &Path) -> Result<String> {
    Ok(fs::read_to_string(folder.join("log"))?)
}

async fn start() -> Result<Site> {
    let (mut cluster, outside) = (Cluster::prepare(2, &[])?, tempfile::tempdir()?);
    let restic = outside.path().join("restic");
    fs::write(&restic, TREACHEROUS)?;
    fs::set_permissions(&restic, fs::Permissions::from_mode(0o755))?;
    cluster.set("MESOS_RESTIC", &restic.display().to_string());
    cluster.set("MESOS_SNAPSHOT_REPOSITORY", &outside.path().join("offsite").display().to_string());
    cluster.run().await?;
    let volumes = ["a", "b"]
        .map(|name| json!({"containerPath": name, "mode": "RW", "persistent": {"size": 10}}));
    let app = json!({"cmd": WRITER, "cpus": 0.1, "mem": 32, "container": {"type": "MESOS", "volumes": volumes}});
    send("PUT", &cluster.marathon("/v2/apps/db"), &app).await?.expect(201)?;
    Ok(Site { cluster, outside })
}

#[tokio::test]
async fn volumes_are_copied_moved_and_restored_although_agents_die_at_every_step() -> Result<()> {
    let site = start().await?;
    let first = site.writing().await?;
    fs::write(first.join("note"), "before")?;
    site.volume(&["protect", "/db", "--offsite"]).await?;
    let backup = site.outside.path().join("backup");
    site.cluster.manage(&["backup", &backup.to_string_lossy()]).await?;
    ensure!(site.volume(&["snapshot", "/db"]).await?.contains(",off-site"));
    // All that follows uses a snapshot which the masters know only from the repositories.
    site.cluster.restore_master(&backup).await?;
    until("the snapshot is found", TIMEOUT, async || {
        let listed = site.cluster.manage(&["volume", "list"]).await?;
        ensure!(listed.contains(",off-site"), "{listed}");
        Ok(())
    })
    .await?;
    site.writing().await?;
    fs::write(first.join("note"), "after")?;
    is_readable_without_ekiden(&site).await?;

    site.volume(&["restore", "/db", "--app=/copy"]).await?;
    let copies = site.volumes("/copy", "suspended").await?;
    let (a, b) = (log(&site.folder(&copies[0])?)?, log(&site.folder(&copies[1])?)?);
    ensure!(
        a.starts_with(&b) && a.lines().count() - b.lines().count() <= 1,
        "the volumes are of different moments"
    );

    let misspelt = site.cluster.manage(&["volume", "move", "/db", "--host=nope"]).await;
    ensure!(misspelt.is_err_and(|it| format!("{it:#}").contains("no agent is named `nope`")));
    site.volume(&["move", "/db"]).await?;
    let moved = site.writing().await?;
    ensure!(
        moved != first && log(&moved)?.starts_with(&log(&first)?),
        "the move has lost something"
    );
    for step in ["snapshot", "init", "restore", "send", "rest", "diff"] {
        ensure!(
            site.outside.path().join(format!("killed-at-{step}")).exists(),
            "no agent has died at `{step}`"
        );
    }

    site.volume(&["restore", "/db"]).await?;
    let notes = [site.writing().await?, moved]
        .map(|it| fs::read_to_string(it.join("note")).unwrap_or_default());
    ensure!(notes == ["before", "after"], "restored and replaced: {notes:?}");

    let kept = site.volumes("/db", "kept").await?.into_iter().find(|it| it["reason"] == "moved");
    let kept = kept.context("nothing is kept")?;
    let id = &kept["id"].as_str().unwrap_or_default()[..8];
    let unconfirmed = format!("{:?}", site.cluster.manage(&["volume", "remove", id]).await);
    ensure!(unconfirmed.contains("confirm with --yes"), "{unconfirmed}");
    site.volume(&["remove", id, "--yes"]).await?;
    until("the old copy is deleted", TIMEOUT, async || {
        ensure!(!first.exists() && !site.volume(&["list"]).await?.contains("moved"));
        Ok(())
    })
    .await?;
    damage_is_found(&site).await?;
    a_vanished_folder_is_not_made_anew(&site).await
}

async fn damage_is_found(site: &Site) -> Result<()> {
    let spoil = "for pack in offsite/*/data/*/*; do printf oops | dd of=$pack conv=notrunc status=none; done";
    ensure!(
        Command::new("sh")
            .args(["-ec", spoil])
            .current_dir(&site.outside)
            .status()
            .await?
            .success()
    );
    let said = format!("{:?}", site.cluster.manage(&["volume", "verify", "/db"]).await);
    ensure!(
        said.contains("the off-site repository: restic") && !said.contains("the agent at"),
        "{said}"
    );
    let snapshot = format!("{:?}", site.cluster.manage(&["volume", "snapshot", "/db"]).await);
    ensure!(snapshot.starts_with("Err("), "a snapshot into a damaged repository: {snapshot}");
    Ok(())
}

/// The machine starts without the disk that has its volumes.
async fn a_vanished_folder_is_not_made_anew(site: &Site) -> Result<()> {
    let (cluster, folder) = (&site.cluster, site.writing().await?.canonicalize()?);
    let agent =
        if folder.starts_with(cluster.data().join("agent-1")) { "agent-1" } else { "agent-2" };
    let [volumes, unmounted] =
        ["volumes", "unmounted"].map(|it| cluster.data().join(agent).join(it));
    cluster.control("kill", agent).await?;
    let written = log(&folder)?;
    fs::rename(&volumes, &unmounted)?;
    cluster.control("start", agent).await?;
    until("the missing folder needs attention", TIMEOUT, async || {
        let status = format!("{:?}", cluster.manage(&["app", "status", "/db"]).await);
        ensure!(status.contains("folder cannot be found. Mount its disk"), "{status}");
        Ok(())
    })
    .await?;
    let snapshot = cluster.manage(&["volume", "snapshot", "/db"]).await;
    ensure!(format!("{snapshot:?}").contains("newest data"), "{snapshot:?}");
    ensure!(!folder.exists(), "the folder has been made anew");

    fs::create_dir_all(&volumes)?;
    for part in ["roles", "descriptions", "data"] {
        fs::rename(unmounted.join(part), volumes.join(part))?;
    }
    ensure!(log(&site.writing().await?)?.starts_with(&written), "the data has not come back");
    Ok(())
}

async fn is_readable_without_ekiden(site: &Site) -> Result<()> {
    let key = site.volume(&["key", "/db"]).await?;
    let [_, repository, _, password] = key.split_whitespace().collect::<Vec<_>>()[..] else {
        anyhow::bail!("{key}")
    };
    ensure!(!site.cluster.logs().contains(password), "the password is in a log");
    for place in ["agent-1/volumes/repositories", "agent-2/volumes/repositories"]
        .map(|it| site.cluster.data().join(it))
        .into_iter()
        .chain([site.outside.path().join("offsite")])
        .filter(|it| it.join(repository).exists())
    {
        let mut restic = Command::new("restic");
        restic
            .args(["check", "--read-data", "--no-cache", "--no-lock", "--repo"])
            .arg(place.join(repository));
        let checked = restic.env("RESTIC_PASSWORD", password).output().await?;
        ensure!(checked.status.success(), "{checked:?}");
    }
    ensure!(
        site.outside.path().join("offsite").join(repository).exists(),
        "there is no off-site repository"
    );
    Ok(())
}
