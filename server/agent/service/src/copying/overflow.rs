//! Pauses the users of a volume that grows beyond its size, once that takes the room which other volumes have reserved.
//!
//! Sizes stay soft while there is room. The users go on as soon as the volume has got a larger size, or the disk more room.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use agent_core::Snapshot;
use agent_core::holdings::Folder;
use containerizer::Pause;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use super::{Copier, blocking};
use crate::room::{self, Disk};
use crate::sampling::sizes::count_at_once;

/// After so long the users go on, and are paused again if they fill the disk further.
const LONGEST: Duration = Duration::from_secs(86_400);
/// A process that waits for a hung disk does not stop.
const STOPPING: Duration = Duration::from_secs(5);
/// Measuring takes at most one part in so many of a processor's time.
const SHARE: u32 = 10;

type Used = BTreeMap<Folder, u64>;

impl Copier {
    /// Never returns while the core runs.
    pub(super) async fn guard_room(self: Arc<Self>, mut snapshots: watch::Receiver<Arc<Snapshot>>) {
        let (mut paused, mut free_when_measured) = (BTreeMap::<Folder, Pause>::new(), u64::MAX);
        loop {
            let is_needed =
                |it: &Arc<Snapshot>| !it.holdings.folders.is_empty() || !paused.is_empty();
            let Ok(snapshot) = snapshots.wait_for(is_needed).await.map(|it| Arc::clone(&it)) else {
                return;
            };
            let (volumes, mut rest) = (room::sized_volumes(&snapshot), Duration::ZERO);
            let mut used = self.disks.pressure.borrow().used.clone();
            let Some(mut disk) = self.disk_with(&volumes, &used) else { return };
            if disk.is_reserved_room_at_stake() && disk.has_filled_since(free_when_measured) {
                let (began, before) = (Instant::now(), used);
                used = self.measure(&volumes, &snapshot.settings.work_dir).await;
                disk = self.disk_with(&volumes, &used).unwrap_or(disk);
                (free_when_measured, rest) = (disk.free, began.elapsed() * SHARE);
                let overflowing = furthest_beyond(&volumes, &before, &used);
                if let Some(folder) = overflowing.filter(|_| disk.is_reserved_room_at_stake()) {
                    self.pause_users(folder, &mut paused).await;
                }
            }
            free_when_measured = free_when_measured.max(disk.free);
            let is_beyond = |folder: &Folder| {
                volumes
                    .iter()
                    .any(|(it, size)| it == folder && used.get(it).is_none_or(|it| it > size))
            };
            let may_go_on =
                |folder: &Folder, _: &mut Pause| disk.has_reserved_room() || !is_beyond(folder);
            for (folder, pause) in Vec::from_iter(paused.extract_if(.., may_go_on)) {
                info!("the users of the volume in `{}` go on", folder.name());
                let _alone = self.pausing.lock().await;
                let _has_lasted = pause.end().await;
            }
            self.disks.pressure.send_modify(|it| it.paused = paused.keys().cloned().collect());
            sleep(disk.pause().max(rest)).await;
        }
    }

    /// The work directory's. The sampling may not know the newest of `volumes` yet.
    fn disk_with(&self, volumes: &[(Folder, u64)], used: &Used) -> Option<Disk> {
        let disk = self.disks.of(&self.disks.work_dir).ok()?;
        Some(Disk { reserved: room::unused(volumes, used), ..disk })
    }

    async fn measure(&self, volumes: &[(Folder, u64)], work_dir: &str) -> Used {
        let paths = Vec::from_iter(volumes.iter().map(|(it, _)| (it.clone(), it.path(work_dir))));
        let count =
            move || Ok(paths.into_iter().map(|(it, path)| (it, count_at_once(&path))).collect());
        let used: Used = blocking(count).await.unwrap_or_default();
        self.disks.pressure.send_modify(|it| it.used.extend(used.clone()));
        used
    }

    /// An earlier pause may have ended with that of a snapshot, or lack a new container.
    async fn pause_users(&self, folder: &Folder, paused: &mut BTreeMap<Folder, Pause>) {
        let _alone = self.pausing.lock().await;
        if let Some(earlier) = paused.remove(folder) {
            let _has_lasted = earlier.end().await;
        }
        let pausing = timeout(STOPPING, self.warden.pause(vec![folder.name().to_owned()], LONGEST));
        match pausing.await {
            Ok(Ok(Some(pause))) => {
                warn!(
                    "pausing the users of the volume in `{}`, which has grown into the room of others",
                    folder.name()
                );
                paused.insert(folder.clone(), pause);
            }
            Ok(Err(error)) => warn!("cannot pause the users of `{}`: {error}", folder.name()),
            Ok(Ok(None)) | Err(_) => warn!("the users of `{}` have not stopped", folder.name()),
        }
    }
}

/// The volume that is furthest beyond its size, of those that have grown. Pausing any other would help nobody.
fn furthest_beyond<'a>(
    volumes: &'a [(Folder, u64)],
    before: &Used,
    now: &Used,
) -> Option<&'a Folder> {
    let beyond = volumes.iter().filter_map(|(folder, size)| {
        let used = now.get(folder).filter(|now| before.get(folder).is_some_and(|it| it < now))?;
        Some((used.checked_sub(*size).filter(|it| *it > 0)?, folder))
    });
    beyond.max_by_key(|(bytes, _)| *bytes).map(|(_, folder)| folder)
}
