//! The folder beside each volume in which its copies are made, and what is remembered of its content.
//!
//! None of that is needed after a restart: the next errand then copies everything.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use agent_core::Snapshot;
use agent_core::errand::Errand;
use agent_core::holdings::Folder;
use model::copying::{HostPath, Room};
use tokio::sync::{OwnedMutexGuard, watch};
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::mirror::{FileTime, Mirror};
use super::{blocking, host_paths, remove_all};
use crate::room::Disks;

const SWEEP_INTERVAL: Duration = Duration::from_secs(5);

/// The workshops of all volumes.
#[derive(Debug)]
pub(crate) struct Workshops {
    pub(super) work_dir: String,
    memories: Mutex<BTreeMap<Folder, Arc<tokio::sync::Mutex<Memory>>>>,
}

#[derive(Debug, Default)]
pub(super) struct Memory {
    pub(super) mirror: Mirror,
    /// The pause in which the clone was completed, while it shows that moment.
    pub(super) pause: Option<Duration>,
    /// Each export that is offered or under way has a reference to this.
    pub(super) exports: Arc<()>,
    /// The first copy of a move that has been sent from here, and when its reading began.
    pub(super) sent: Option<(String, FileTime)>,
    /// The part of a snapshot that `incoming` holds, whole.
    pub(super) fetched: Option<String>,
    /// Until when the clone or `incoming` is worth its space.
    pub(super) needed_until: Option<Instant>,
    /// Where `incoming` is, if that is beside a path of the machine.
    host_incoming: Option<PathBuf>,
    is_swept: bool,
}

/// One workshop, which nothing else uses meanwhile.
pub(super) struct Workshop {
    /// The name of the volume's folder. The clone and every snapshot have a single entry with this name.
    pub(super) name: String,
    /// What the errand reads or fills.
    pub(super) volume: PathBuf,
    /// Where the files go, if the volume's own folder only marks that they have arrived.
    pub(super) host_path: Option<HostPath>,
    pub(super) path: PathBuf,
    pub(super) memory: OwnedMutexGuard<Memory>,
}

impl Workshop {
    pub(super) fn clones(&self) -> PathBuf {
        self.path.join("clone")
    }

    pub(super) fn incoming(&self) -> PathBuf {
        self.memory.host_incoming.clone().unwrap_or_else(|| self.path.join("incoming"))
    }

    /// Runs before anything is fetched. It refuses a path of the machine that has files.
    pub(super) async fn prepare_incoming(&mut self) -> anyhow::Result<()> {
        let Some(target) = self.host_path.clone() else { return Ok(()) };
        let name = self.name.clone();
        let folder = blocking(move || host_paths::staging_folder(&target, &name)).await?;
        self.memory.host_incoming.get_or_insert(folder);
        Ok(())
    }

    pub(super) fn repository(&self) -> PathBuf {
        self.path.join("repository")
    }

    pub(super) fn exports(&self) -> PathBuf {
        self.path.join("exports")
    }

    pub(super) fn cache(&self) -> PathBuf {
        self.path.join("cache")
    }

    /// Frees the space of the clone and of what has been fetched.
    pub(super) async fn sweep(&mut self) {
        let (sent, exports) = (self.memory.sent.take(), std::mem::take(&mut self.memory.exports));
        let is_swept = Arc::strong_count(&exports) == 1;
        let folders =
            [self.clones(), self.incoming()].into_iter().chain(is_swept.then(|| self.exports()));
        *self.memory = Memory { sent, exports, is_swept, ..Memory::default() };
        if let Err(error) = blocking(|| folders.into_iter().try_for_each(remove_all)).await {
            warn!("{error:#}");
        }
    }
}

impl Workshops {
    pub(crate) fn new(work_dir: String) -> Arc<Self> {
        Arc::new(Self { work_dir, memories: Mutex::default() })
    }

    pub(super) async fn enter(&self, errand: &Errand) -> Vec<Workshop> {
        let mut all = Vec::new();
        for folder in &errand.folders {
            let mut memory = self.memory_of(folder).lock_owned().await;
            memory.is_swept = false;
            all.push(Workshop {
                host_path: errand.host_path(folder).cloned(),
                ..self.workshop(folder, memory)
            });
        }
        all
    }

    /// Deletes a volume and its workshop, once the errands there have ended. Returns where the volume was.
    pub(crate) async fn demolish(&self, folder: &Folder) -> anyhow::Result<PathBuf> {
        let workshop = self.workshop(folder, self.memory_of(folder).lock_owned().await);
        let folders = [
            folder.descriptions(&self.work_dir).into(),
            workshop.incoming(),
            workshop.path.clone(),
            workshop.volume.clone(),
        ];
        blocking(|| folders.into_iter().try_for_each(remove_all)).await.map(|()| workshop.volume)
    }

    /// Removes the clones that no schedule needs any more, and those of automatic snapshots on a disk that is filling up.
    /// Never returns.
    pub(crate) async fn keep_tidy(
        self: Arc<Self>,
        snapshots: watch::Receiver<Arc<Snapshot>>,
        disks: Disks,
    ) {
        loop {
            sleep(SWEEP_INTERVAL).await;
            let holdings = snapshots.borrow().holdings.clone();
            let folders: std::collections::BTreeSet<_> =
                holdings.folders.values().chain(holdings.kept.keys()).collect();
            let is_wanted = |folder: &Folder, memory: &mut Arc<_>| {
                folders.contains(folder) || Arc::strong_count(memory) > 1
            };
            self.memories.lock().unwrap_or_else(PoisonError::into_inner).retain(is_wanted);
            for folder in folders {
                let Ok(memory) = self.memory_of(folder).try_lock_owned() else { continue };
                let mut workshop = self.workshop(folder, memory);
                let Memory { is_swept, needed_until, mirror, host_incoming, .. } =
                    &*workshop.memory;
                let is_given_up = host_incoming.is_some() && holdings.kept.contains_key(folder);
                let is_in_the_way = mirror.sparing.is_some()
                    && disks.of(&workshop.path).is_ok_and(|it| it.room() != Room::Ample);
                if !is_swept
                    && (is_in_the_way
                        || is_given_up
                        || needed_until.is_none_or(|it| it < Instant::now()))
                {
                    workshop.sweep().await;
                }
            }
        }
    }

    fn memory_of(&self, folder: &Folder) -> Arc<tokio::sync::Mutex<Memory>> {
        let mut all = self.memories.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(all.entry(folder.clone()).or_default())
    }

    fn workshop(&self, folder: &Folder, memory: OwnedMutexGuard<Memory>) -> Workshop {
        let (volume, path) =
            (folder.path(&self.work_dir).into(), folder.workshop(&self.work_dir).into());
        Workshop { name: folder.name().to_owned(), volume, host_path: None, path, memory }
    }
}
