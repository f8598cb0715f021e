//! Copes with a disk that fills up: reports how full it is, and opens the journal at startup even if it is full.
//!
//! An agent must be able to restart on a full disk, although it normally writes a new, compacted journal at startup. To
//! make room, it first removes old sandboxes. If that does not free enough space, it appends to the existing journal
//! instead, using the space preallocated for that file.

use std::path::PathBuf;

use agent_core::{Agent, Command, Record};
use host::clock::Clock;
use tokio::sync::{mpsc, watch};
use tracing::{info, warn};

use super::activity::Activity;
use super::config::Retention;
use super::journal::{Error, Journal};
use super::sandboxes;
use super::work_dir::WorkDir;

/// Opens the journal at startup. Also returns any records that could not be written at startup because the disk is
/// full. The caller must write them later.
pub(super) async fn begin_journal(
    work_dir: &WorkDir,
    (core, adoptions): (&Agent, Vec<Record>),
    retention: Retention,
    clock: Clock,
    activity: &Activity,
) -> Result<(Journal, Vec<Record>), Error> {
    let path = work_dir.journal();
    let disk_full = match Journal::begin(&path, &core.checkpoint()).await {
        Err(error) if error.is_disk_full() => error,
        result => return Ok((result?, Vec::new())),
    };
    warn!("removing old sandboxes because the disk is full: {disk_full}");
    let removed = sandboxes::free_space(
        work_dir.path(),
        retention,
        clock,
        &core.snapshot(),
        activity.clone(),
    )
    .await;
    info!("removed {removed} old sandboxes");
    let disk_full = match Journal::begin(&path, &core.checkpoint()).await {
        Err(error) if error.is_disk_full() => error,
        result => return Ok((result?, Vec::new())),
    };
    match Journal::resume(&path).await? {
        Some(journal) => {
            warn!("appending to the existing journal because the disk is full: {disk_full}");
            Ok((journal, core.boot_record().into_iter().chain(adoptions).collect()))
        }
        None => Err(disk_full),
    }
}

/// Tells the core how full the disk of `work_dir` is, whenever that changes.
pub(super) async fn report_use(work_dir: PathBuf, inbox: mpsc::Sender<Command>) {
    let (publish, mut used) = watch::channel(None);
    let report = async {
        while used.changed().await.is_ok() {
            let Some(used_percent) = *used.borrow() else { continue };
            let _ = inbox.send(Command::DiskMeasured { used_percent }).await;
        }
    };
    tokio::join!(host::disk::watch(work_dir, publish), report);
}
