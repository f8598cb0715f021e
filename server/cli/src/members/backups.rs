//! `ekiden backup`, `ekiden restore` and `ekiden recover`. Going back to older data also undoes removals, so they say
//! who can sign in afterwards.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use coordination::{Config, NodeId, StoppedMaster};
use futures_util::future::join_all;
use host::clock::Clock;
use host::durable;
use tokio::net::TcpStream;
use tokio::time::timeout;
use web::offsite::{RecoveryKey, SealedBackup};
use zookeeper_core::StateMachine;

/// How long `recover` waits for a machine that is supposed to be gone.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Marathon's id in Mesos lasts as long as its cluster, also through a restore.
const CLUSTER_RECORD: &str = "/marathon/framework";

/// Only an earlier backup of the same cluster is replaced.
pub(super) fn save(file: &Path, backup: &[u8]) -> Result<String> {
    if !coordination::backups_agree(file, backup, CLUSTER_RECORD) {
        crate::output::move_aside(file)
            .with_context(|| format!("cannot rename {}", file.display()))?;
    }
    durable::replace(file, backup, durable::PRIVATE)
        .with_context(|| format!("cannot write {}", file.display()))?;
    Ok(format!("wrote {} bytes to {}\n", backup.len(), file.display()))
}

pub(super) async fn of_stopped_master(file: &Path, work_dir: &Path) -> Result<String> {
    let master = StoppedMaster::read(config(1, work_dir)).await?;
    let saved = save(file, &master.backup()?)?;
    Ok(format!("{saved}its last change is from {}\n", master.last_change()))
}

pub(super) async fn restore(
    file: &Path,
    key_file: Option<&Path>,
    work_dir: &Path,
    myid: u8,
) -> Result<String> {
    let rehearse = |state: &_| Vec::from_iter(web::offsite::rehearse(state, Clock.wall()));
    let state = if file.is_dir() {
        let found = SealedBackup::open_newest(file, &RecoveryKey::read(key_file)?)?;
        let (backup, _) = found.with_context(|| {
            format!("{} has no backup of the masters; name a backup's file, or the work directory of an agent that has the folder `master-backups`", file.display())
        })?;
        Box::pin(backup.restore(&config(myid, work_dir), rehearse)).await?
    } else {
        ensure!(
            key_file.is_none(),
            "--key-file is for an agent's work directory, and {} is no folder",
            file.display()
        );
        coordination::restore(file, &config(myid, work_dir), rehearse).await?
    };
    let mut text = format!(
        "restored master {myid} in {} to the state of {}; start it first, then add any other masters anew, with `ekiden join` or with --join and empty data folders\n",
        work_dir.display(),
        state.time()
    );
    text += "keep all agents running when it starts: it asks them for their volumes, and goes on with the newest data that they have\n";
    if web::offsite::status(&state).is_some() {
        text += "it runs no job and only reads the off-site repository until you run `ekiden offsite confirm`\n";
    }
    text += &accounts_warning(&state);
    let secret = work_dir.join("cluster_secret");
    if !secret.exists() {
        text += &format!(
            "warning: {} is missing; copy the old cluster's there before the start, unless --cluster_secret_file names it. With a new one, agents are refused, and secrets and certificates cannot be decrypted\n",
            secret.display()
        );
    }
    Ok(text)
}

pub(super) async fn recover(work_dir: &Path, others_are_gone: bool) -> Result<String> {
    let master = StoppedMaster::read(config(1, work_dir)).await?;
    ensure_silent(master.others()).await?;
    let node = master.node();
    let mut losses = format!(
        "the last change that reached master {node} is from {}; whatever the cluster accepted later is lost: newer apps are killed, deleted ones start again, and secrets and znodes are as they were then\n",
        master.last_change()
    );
    for (other, address) in master.others() {
        losses += &format!(
            "master {other} at {address} is shut out, and can return only with an empty data folder\n"
        );
    }
    losses += &accounts_warning(master.state());
    ensure!(
        others_are_gone,
        "nothing was changed. If master {node} goes on alone:\n{losses}make sure that no other master runs, and then repeat this command with --others_are_gone"
    );
    master.recover().await.context("the recovery is unfinished; run this command again")?;
    Ok(format!(
        "{losses}master {node} is now a cluster of one; start it with the settings that it has, then add masters with `ekiden member add`\n"
    ))
}

/// Fails if one of these masters runs. A recovery would stop it for good, although it may have newer data and a quorum.
async fn ensure_silent(masters: impl IntoIterator<Item = (NodeId, String)>) -> Result<()> {
    let probe = async |(node, address): (NodeId, String)| {
        let answer = timeout(PROBE_TIMEOUT, TcpStream::connect(&address)).await;
        matches!(answer, Ok(Ok(_))).then_some((node, address))
    };
    match join_all(masters.into_iter().map(probe)).await.into_iter().flatten().next() {
        Some((node, address)) => bail!(
            "nothing was changed, because master {node} still answers at {address}. If more than half of the masters can run, start them instead of recovering; otherwise stop every master first"
        ),
        None => Ok(()),
    }
}

fn config(node: u8, work_dir: &Path) -> Config {
    Config::new(NodeId(node.into()), work_dir, || Clock.wall())
}

fn accounts_warning(state: &StateMachine) -> String {
    let records = state.platform().iter().map(|(path, record)| (path, &record.value));
    let accounts = web::auth::stored_accounts(records);
    if accounts.is_empty() {
        return "warning: there were no accounts at that time; if you have added any since, the cluster is open until you add them again\n".to_owned();
    }
    let line = |(name, tokens): (String, Vec<String>)| match tokens.is_empty() {
        true => format!("  {name}\n"),
        false => format!("  {name}, with the tokens {}\n", tokens.join(", ")),
    };
    "warning: these accounts have the passwords and roles of that time, and those that were removed later work until an agent connects; check them with `ekiden user list`:\n".to_owned()
        + &accounts.into_iter().map(line).collect::<String>()
}

#[cfg(test)]
mod tests {
    use coordination::{Election, Node};
    use model::RecordWrite;

    use super::*;

    #[tokio::test]
    async fn a_stopped_master_is_backed_up_and_the_restore_warns_of_accounts_and_the_secret() {
        let root = tempfile::tempdir().unwrap();
        let [old, file, bare, prepared] =
            ["old", "file", "bare", "prepared"].map(|it| root.path().join(it));
        let node =
            Node::start(Config { segment_bytes: 256 << 10, ..config(3, &old) }).await.unwrap();
        let leadership = node.session().campaign(Election::Mesos, "".into()).await.unwrap();
        let ann = r#"{"User": {"role": {"role": "operator"}, "hash": "hash", "tokens": {"ci": "digest"}}}"#;
        let write = vec![RecordWrite::put("/accounts/users/ann", ann)];
        node.session().write(&leadership.fence, write).await.unwrap();
        drop(leadership);
        node.shutdown().await;

        let unconfirmed = recover(&old, false).await.unwrap_err().to_string();
        assert!(unconfirmed.contains("If master 3 goes on alone"), "{unconfirmed}");
        of_stopped_master(&file, &old).await.unwrap();
        let text = restore(&file, None, &bare, 1).await.unwrap();
        assert!(text.contains("\n  ann, with the tokens ci\n"), "{text}");
        assert!(text.contains("cluster_secret is missing"), "{text}");
        std::fs::create_dir(&prepared).unwrap();
        std::fs::write(prepared.join("cluster_secret"), [7; 32]).unwrap();
        assert!(!restore(&file, None, &prepared, 1).await.unwrap().contains("is missing"));
    }
}
