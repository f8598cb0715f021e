//! How much of a disk may be used for what. All sizes are in bytes.
//!
//! From the roomiest disk to the fullest: automatic snapshots stop, their older copies go, the output of tasks is cut,
//! the last copies go, and a task that writes beyond the size of its volume is paused.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use agent_core::Snapshot;
use agent_core::holdings::Folder;
use anyhow::ensure;
use model::copying::Room;
use tokio::sync::watch;

use crate::output_bounds::Pressure;

const MIB: u64 = 1 << 20;
/// The fastest writing that the pauses allow for, in a millisecond.
const FASTEST: u64 = 2 * MIB;
const MAX_MARGIN: u64 = 1_024 * MIB;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Disk {
    pub(crate) size: u64,
    pub(crate) free: u64,
    /// For volumes to grow into.
    pub(crate) reserved: u64,
}

impl Disk {
    /// What output must leave free.
    fn floor(self) -> u64 {
        (self.size / 10).max(self.reserved)
    }

    /// For what tasks write between two looks.
    fn margin(self) -> u64 {
        (self.size / 10).min(MAX_MARGIN)
    }

    /// How much output to delete.
    pub(crate) fn shortfall(self) -> u64 {
        (self.floor() + self.margin()).saturating_sub(self.free)
    }

    /// What an automatic snapshot must leave free.
    fn spared(self) -> u64 {
        (self.size / 5).max(self.floor() + self.margin())
    }

    pub(crate) fn room(self) -> Room {
        if self.free < self.size / 20 || !self.has_reserved_room() {
            Room::Exhausted
        } else if self.free < self.size / 20 * 3 || self.shortfall() > 0 {
            Room::Short
        } else {
            Room::Ample
        }
    }

    /// Whether the volumes can grow to their sizes, with a margin.
    pub(crate) fn has_reserved_room(self) -> bool {
        self.free >= self.reserved + self.margin()
    }

    /// Whether half of that margin is gone too, in which the copies had their time to go.
    pub(crate) fn is_reserved_room_at_stake(self) -> bool {
        self.reserved > 0 && self.free < self.reserved + self.margin() / 2
    }

    pub(crate) fn has_filled_since(self, free: u64) -> bool {
        free.saturating_sub(self.free) >= MIB || self.free == 0
    }

    /// The time until the next look.
    pub(crate) fn pause(self) -> Duration {
        Duration::from_millis((self.free.saturating_sub(self.floor()) / FASTEST).clamp(25, 2_000))
    }
}

/// Measures the disks of an agent.
#[derive(Debug, Clone)]
pub(crate) struct Disks {
    pub(crate) work_dir: PathBuf,
    pub(crate) pressure: watch::Sender<Pressure>,
}

impl Disks {
    /// The disk on which `folder` is.
    pub(crate) fn of(&self, folder: &Path) -> io::Result<Disk> {
        let [size, free] = trimming::size_and_free(&rustix::fs::statvfs(folder)?);
        let reserved =
            self.pressure.borrow().reserved.filter(|_| device(folder) == device(&self.work_dir));
        Ok(Disk { size, free, reserved: reserved.unwrap_or(0) })
    }

    /// Fails unless an automatic snapshot may add `bytes` to the disk of `folder`.
    pub(crate) fn check_spare(&self, folder: &Path, bytes: u64) -> anyhow::Result<()> {
        let disk = self.of(folder)?;
        let needed = disk.spared().saturating_add(bytes);
        ensure!(
            disk.free >= needed,
            "only {} of the needed {} MiB are free on `{}`, since automatic snapshots leave a fifth of a disk and the room of its \
             volumes free; free some space, or set a schedule",
            disk.free / MIB,
            needed.div_ceil(MIB),
            mount_point(folder).display()
        );
        Ok(())
    }
}

/// The volumes on the disk of the work directory, each with its size.
pub(crate) fn sized_volumes(Snapshot { holdings, settings, .. }: &Snapshot) -> Vec<(Folder, u64)> {
    let Ok(total) = holdings.total(&settings.description.info.resources) else { return Vec::new() };
    let sized =
        total.volumes().filter(|(kind, _)| kind.source().is_none()).filter_map(|(kind, _)| {
            let mebibytes =
                crate::sampling::whole(total.filter(|it| it == kind).scalar("disk").to_f64())?;
            Some((holdings.folder(kind)?.clone(), mebibytes << 20))
        });
    sized.collect()
}

/// The bytes into which `volumes` may still grow. One that has not been measured counts as empty.
pub(crate) fn unused(volumes: &[(Folder, u64)], used: &BTreeMap<Folder, u64>) -> u64 {
    volumes.iter().map(|(it, size)| size.saturating_sub(used.get(it).copied().unwrap_or(0))).sum()
}

/// Copies may not take the last of a disk, which the tasks and the journal need: 5 %, or 1 GiB if that is less.
pub(crate) fn check_room(folder: &Path) -> anyhow::Result<()> {
    let space = rustix::fs::statvfs(folder)?;
    let least = (space.f_blocks / 20).min((1 << 30) / space.f_frsize.max(1));
    ensure!(
        space.f_bavail > least,
        "the disk of `{}` is nearly full; free some space",
        mount_point(folder).display()
    );
    Ok(())
}

/// The highest folder above `path` that is on the same file system.
fn mount_point(path: &Path) -> &Path {
    path.ancestors().take_while(|it| device(it) == device(path)).last().unwrap_or(path)
}

fn device(path: &Path) -> Option<u64> {
    rustix::fs::stat(path).ok().map(|it| it.st_dev)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A disk of 100 GiB.
    const fn disk(free: u64, reserved: u64) -> Disk {
        Disk { size: 100 << 30, free: free << 30, reserved: reserved << 30 }
    }

    #[test]
    fn the_last_tenth_and_the_room_of_volumes_stay_free() {
        let shortfall = |free, reserved| disk(free, reserved).shortfall() >> 30;
        assert_eq!([shortfall(11, 0), shortfall(10, 0), shortfall(30, 40)], [0, 1, 11]);
    }

    #[test]
    fn automatic_snapshots_stop_before_their_copies_have_to_go() {
        assert_eq!([0, 40].map(|reserved| disk(50, reserved).spared() >> 30), [20, 41]);
        let rooms = [15, 14, 5, 4].map(|free| disk(free, 0).room());
        assert_eq!(rooms, [Room::Ample, Room::Short, Room::Short, Room::Exhausted]);
        assert_eq!([41, 40].map(|free| disk(free, 40).room()), [Room::Ample, Room::Exhausted]);
    }

    #[test]
    fn the_copies_go_before_a_task_is_paused() {
        let with = |more: u64| Disk { free: (40 << 30) + (more << 20), ..disk(0, 40) };
        let outcome = |disk: Disk| (disk.room(), disk.is_reserved_room_at_stake());
        assert_eq!(
            [600, 500].map(|it| outcome(with(it))),
            [(Room::Exhausted, false), (Room::Exhausted, true)]
        );
        assert!(!disk(0, 0).is_reserved_room_at_stake());
    }
}
