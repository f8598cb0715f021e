//! The folders of persistent volumes, and the disks that they are on. The core decides which exist.
//!
//! A task gets its volume as a mount, and may run as any user. So the volume is open, and `volumes` above it is closed.
//!
//! **Invariant:** only [`NewFolders`] creates a volume's folder, before the journal names it. A folder that is missing
//! later has taken its data along, and an empty one in its place would start a database from nothing.

pub(crate) mod descriptions;
pub(crate) mod unused;

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use agent_core::holdings::{Folder, Holdings, VOLUMES};
use agent_core::{Command, Entry, Record, Snapshot};
use host::durable;
use host::private::{CLOSED, set_mode};
use model::{Kind, Resources};
use rustix::fs::{AtFlags, CWD, StatxAttributes, StatxFlags, statx};
use tokio::sync::{mpsc, watch};
use tokio::task::spawn_blocking;
use tokio_util::task::TaskTracker;
use tracing::{info, warn};

use crate::content::hand_over;
use crate::copying::Workshops;

const OPEN: u32 = 0o777;

/// A disk in `--resources` that cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("the disk `{root}` in --resources {problem}")]
pub struct UnusableDisk {
    root: String,
    problem: &'static str,
}

/// Makes sure that every further disk is there. Without it, a database would start on an empty folder.
pub(crate) fn check_disks(total: &Resources) -> Result<(), UnusableDisk> {
    let sources = || total.kinds().filter_map(Kind::source);
    for source in sources().collect::<BTreeSet<_>>() {
        let root = Path::new(&source.root);
        let data = root.join(VOLUMES).join("data");
        let problem = if !root.is_dir() {
            "is not a folder; mount or create it"
        } else if source.is_mount && sources().filter(|it| Path::new(&it.root) == root).count() > 1
        {
            "is listed twice, but a MOUNT disk is used as a whole; use the type PATH to divide it"
        } else if source.is_mount && !may_be_mount_point(root) {
            "has the type MOUNT, but nothing is mounted there; mount it, or use the type PATH"
        } else if !data.is_dir() && total.volumes().any(|(kind, _)| kind.source() == Some(source)) {
            "has volumes, but their folder `volumes/data` is missing; mount the disk, or create that folder to start the agent without their data"
        } else if DirBuilder::new().recursive(true).mode(CLOSED).create(&data).is_err() {
            "does not let the agent create `volumes/data`; check its permissions and its free space"
        } else {
            continue;
        };
        return Err(UnusableDisk { root: source.root.clone(), problem });
    }
    Ok(())
}

/// Kernels before 5.8 do not tell.
fn may_be_mount_point(folder: &Path) -> bool {
    let facts = statx(CWD, folder, AtFlags::empty(), StatxFlags::empty()).ok();
    facts.is_none_or(|it| {
        !(it.stx_attributes_mask - it.stx_attributes).contains(StatxAttributes::MOUNT_ROOT)
    })
}

/// A volume whose data is not where it belongs. Lists shorten a message in the middle, so the safe cure comes first.
#[derive(Debug, thiserror::Error)]
#[error(
    "a volume's folder cannot be found; mount its disk or put the folder back. You can also restore a snapshot, \
     or wipe the volume to go on without its data. The path is `{folder}` ({cause})"
)]
pub(crate) struct MissingFolder {
    folder: PathBuf,
    cause: io::Error,
}

/// Whoever uses a volume asks this first. The Docker engine would create a missing folder without a word.
pub(crate) fn require(folder: &Path) -> Result<(), MissingFolder> {
    fs::metadata(folder).map(drop).map_err(|cause| MissingFolder { folder: folder.into(), cause })
}

/// The volumes that this process has made, and whose folders do not exist yet.
#[derive(Debug, Default)]
pub(crate) struct NewFolders(BTreeSet<Folder>);

impl NewFolders {
    /// Creates the folders of the volumes that `records` add. One full disk must not stop the agent, so a failure is only
    /// logged, and tried again before a container mounts any volume.
    pub(crate) async fn create_for(&mut self, records: &[Record], work_dir: &Path) {
        let mut is_due = false;
        for Record { entry } in records {
            is_due |= matches!(entry, Entry::Converted(_) | Entry::Mounts { .. });
            if let Entry::Converted(change) = entry {
                self.0.extend(change.created.iter().cloned());
                self.0.retain(|it| change.destroyed.iter().all(|(gone, _)| gone != it));
            }
        }
        if !is_due {
            return;
        }
        for folder in std::mem::take(&mut self.0) {
            let path = folder.path(&work_dir.to_string_lossy());
            let (target, work_dir, new) =
                (PathBuf::from(&path), work_dir.to_owned(), folder.clone());
            let make = move || if hand_over(&work_dir, &new)? { Ok(()) } else { create(&target) };
            let created = spawn_blocking(make).await;
            if let Err(error) = created.map_err(io::Error::from).flatten() {
                warn!("could not create `{path}`, the folder of a new volume: {error}");
                self.0.insert(folder);
            }
        }
    }
}

/// Creates a volume's folder, unless it exists. The permissions of an existing one are its task's business.
fn create(folder: &Path) -> io::Result<()> {
    if folder.try_exists()? {
        return Ok(());
    }
    let new = folder.with_file_name(".new");
    DirBuilder::new().recursive(true).mode(CLOSED).create(&new)?;
    set_mode(&new, OPEN)?;
    unused::mark(&new)?;
    fs::rename(&new, folder)?;
    folder.ancestors().skip(1).take(3).try_for_each(durable::sync_folder)
}

/// Keeps the links in step with the volumes, so that people find a volume before any task has used it.
pub(crate) async fn follow(mut snapshots: watch::Receiver<Arc<Snapshot>>) {
    let mut before = Holdings::default();
    loop {
        let state = Arc::clone(&snapshots.borrow_and_update());
        let old = std::mem::replace(&mut before, state.holdings.clone());
        if !old.folders.ptr_eq(&before.folders) || !old.kept.ptr_eq(&before.kept) {
            let _stopping =
                spawn_blocking(move || relink(&old, &state.holdings, &state.settings.work_dir))
                    .await;
        }
        if snapshots.changed().await.is_err() {
            return;
        }
    }
}

fn relink(old: &Holdings, new: &Holdings, work_dir: &str) {
    let [before, after] = [old, new].map(|it| it.folders.values().collect::<BTreeSet<_>>());
    let ended = before
        .difference(&after)
        .copied()
        .chain(new.kept.keys().filter(|it| !old.kept.contains_key(*it)));
    let unlinked = ended.map(|folder| (folder, unlink(Path::new(&folder.link(work_dir)))));
    let linked = after.difference(&before).map(|folder| (*folder, link(folder, work_dir)));
    for (folder, error) in
        unlinked.chain(linked).filter_map(|(folder, outcome)| Some((folder, outcome.err()?)))
    {
        warn!(
            "could not update `{}`, the link to the volume in `{}`: {error}",
            folder.link(work_dir),
            folder.path(work_dir)
        );
    }
}

fn link(folder: &Folder, work_dir: &str) -> io::Result<()> {
    let (path, link) = (folder.path(work_dir), folder.link(work_dir));
    let (path, link) = (Path::new(&path), Path::new(&link));
    require(path).map_err(io::Error::other)?;
    link.parent().map_or(Ok(()), fs::create_dir_all)?;
    unlink(link)?;
    // A relative link survives a move of the disk.
    symlink(Path::new("../../data").join(path.file_name().unwrap_or_default()), link)
}

/// Anything but a link is somebody's data, such as a volume that Mesos has left.
fn unlink(link: &Path) -> io::Result<()> {
    if link.is_symlink() { fs::remove_file(link) } else { Ok(()) }
}

/// Deletes the folders of destroyed volumes.
pub(crate) struct Deleter {
    pub(crate) workshops: Arc<Workshops>,
    pub(crate) inbox: mpsc::Sender<Command>,
    pub(crate) tracker: TaskTracker,
}

impl Deleter {
    pub(crate) fn delete(&self, folder: Folder) {
        let (workshops, inbox) = (Arc::clone(&self.workshops), self.inbox.clone());
        self.tracker.spawn(async move {
            match workshops.demolish(&folder).await {
                Err(error) => warn!("a destroyed volume is still there; will retry: {error:#}"),
                Ok(path) => {
                    info!("deleted the destroyed volume in `{}`", path.display());
                    let _stopping = inbox.send(Command::FolderDeleted(folder)).await;
                }
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use model::v1::operations::{as_volume, reserved};

    use super::*;

    #[test]
    fn a_disk_that_is_missing_or_not_mounted_is_refused() {
        let check =
            |text| check_disks(&Resources::parse(text).unwrap()).map_err(|it| it.to_string());
        assert!(check("disk[MOUNT:/proc]:1").unwrap_err().contains("its permissions"));
        assert!(check("disk[PATH:/proc/none]:1").unwrap_err().contains("not a folder"));
        assert!(check("disk[MOUNT:/proc/self]:1").unwrap_err().contains("nothing is mounted"));
        assert!(
            check("disk[MOUNT:/proc]:1;disk(a)[MOUNT:/proc/]:1").unwrap_err().contains("twice")
        );
    }

    #[test]
    fn a_disk_with_volumes_must_be_the_one_that_they_were_made_on() {
        let root = tempfile::tempdir().unwrap();
        let empty = Resources::parse(&format!("disk[PATH:{}]:1", root.path().display())).unwrap();
        let volume = as_volume(reserved(&empty, "db", None).remove(0), "one", "data");
        let used = model::v1::resources_from_v1(&[volume]).unwrap();
        assert!(check_disks(&used).unwrap_err().to_string().contains("has volumes"));
        check_disks(&empty).and_then(|()| check_disks(&used)).unwrap();
    }

    #[test]
    fn a_new_folder_is_open_only_through_a_mount_and_then_keeps_its_mode() {
        let disk = tempfile::tempdir().unwrap();
        let (folder, mode) = (disk.path().join("volumes/data/a"), |path: &Path| {
            path.metadata().unwrap().mode() & 0o777
        });
        create(&folder).unwrap();
        assert_eq!((mode(&folder), mode(folder.parent().unwrap())), (OPEN, CLOSED));
        set_mode(&folder, 0o750).unwrap();
        create(&folder).unwrap();
        assert_eq!(mode(&folder), 0o750);
    }
}
