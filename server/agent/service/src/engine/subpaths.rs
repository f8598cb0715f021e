//! Mounts a part of a volume, which engines before Docker 26 cannot, and none can for a folder of ours.
//!
//! Another container may replace that part with a link at any moment, and the engine would follow it on the machine. So
//! the kernel resolves the path within the volume, and what it has found is mounted at `subpaths/CONTAINER/N` for as
//! long as the container runs. The engine gets that path, which no task can change.
//!
//! **Invariant:** nothing here is removed recursively, since the data of volumes lies below.

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use agent_core::Snapshot;
use agent_core::container::ContainerSpec;
use host::private::CLOSED;
use rustix::fs::{
    FileType, Mode, OFlags, ResolveFlags, fchmod, fstat, mkdirat, open, openat, openat2,
};
use rustix::io::Errno;
use rustix::mount::{MountFlags, UnmountFlags, mount, mount_bind, unmount};
use tracing::warn;

const FOLDER: &str = "subpaths";

/// The folder with the parts that containers have mounted.
#[derive(Debug, Clone)]
pub(crate) struct Subpaths(Arc<Path>);

impl Subpaths {
    /// Lets go of the parts of containers that have ended while no agent ran.
    pub(crate) fn open(work_dir: &Path, state: &Snapshot) -> Self {
        let folder = work_dir.join(FOLDER);
        for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
            if !state.live_executors().any(|it| entry.file_name() == it.name.as_str()) {
                release(&entry.path());
            }
        }
        Self(folder.into())
    }

    /// Puts each part in the place of its whole volume.
    pub(super) fn pin(&self, spec: &mut ContainerSpec) -> Result<(), String> {
        let own = self.0.join(&spec.name);
        let mut count = 0;
        for volume in &mut spec.volumes {
            let options = spec.options.mounting.options.get(&volume.target);
            let Some(subpath) = options.and_then(|it| it.subpath.as_ref()) else { continue };
            let failed = |why: String| {
                format!("the subpath `{}` for `{}` {why}", subpath.as_str(), volume.target)
            };
            if options.is_some_and(|it| it.create_subpath) {
                create(&volume.source, subpath.as_str()).map_err(failed)?;
            }
            let part = find(&volume.source, subpath.as_str()).map_err(failed)?;
            let place = hold(&part, &own, count).map_err(|error| {
                failed(format!(
                    "cannot be mounted, which needs an agent that runs as root: {error}"
                ))
            })?;
            let place = place.display().to_string();
            if spec.options.seeded_folders.contains(&volume.source) {
                spec.options.seeded_folders.push(place.clone());
            }
            volume.source = place;
            count += 1;
        }
        Ok(())
    }

    /// Lets go of the parts of a container, if it has any.
    pub(super) async fn remove(&self, container: &str) {
        let own = self.0.join(container);
        let _stopping = tokio::task::spawn_blocking(move || release(&own)).await;
    }
}

/// Lets go of all parts that a stopped agent without containers has left mounted. Until then, nobody can delete `work_dir`.
pub fn release_subpaths(work_dir: &Path) {
    for entry in fs::read_dir(work_dir.join(FOLDER)).into_iter().flatten().flatten() {
        release(&entry.path());
    }
}

fn find(volume: &str, subpath: &str) -> Result<OwnedFd, String> {
    let flags = OFlags::PATH | OFlags::CLOEXEC;
    let within = ResolveFlags::BENEATH | ResolveFlags::NO_MAGICLINKS;
    let found = open(volume, flags, Mode::empty())
        .and_then(|top| openat2(&top, subpath, flags, Mode::empty(), within));
    found.map_err(|error| match error {
        Errno::NOENT => {
            "does not exist in its volume; create it first, with a service or a job that mounts the whole volume".to_owned()
        }
        Errno::XDEV => "leads out of its volume through a link; replace the link".to_owned(),
        other => format!("cannot be opened: {other}"),
    })
}

/// Makes the folders on the way to `subpath` that are missing. Like a new volume, they are open to the user of any image.
fn create(volume: &str, subpath: &str) -> Result<(), String> {
    let (mut path, open_to_all) = (".".to_owned(), Mode::from_raw_mode(0o777));
    for name in subpath.split('/') {
        let parent = find(volume, &path)?;
        let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let made = mkdirat(&parent, name, open_to_all)
            .and_then(|()| openat(&parent, name, flags, Mode::empty()))
            .and_then(|folder| fchmod(folder, open_to_all));
        match made {
            Ok(()) | Err(Errno::EXIST) => path = format!("{path}/{name}"),
            Err(error) => return Err(format!("cannot be created: {error}")),
        }
    }
    Ok(())
}

/// The places are in a file system of their own. An engine that does not see the agent's mounts then finds no such
/// path and refuses, instead of mounting an empty folder.
fn hold(part: &OwnedFd, own: &Path, number: usize) -> io::Result<PathBuf> {
    if number == 0 {
        // The step may be a repetition.
        release(own);
        DirBuilder::new().recursive(true).mode(CLOSED).create(own)?;
        mount("tmpfs", own, "tmpfs", MountFlags::empty(), c"mode=700,size=64k")?;
    }
    let place = own.join(number.to_string());
    if FileType::from_raw_mode(fstat(part)?.st_mode) == FileType::Directory {
        fs::create_dir(&place)?;
    } else {
        File::create_new(&place)?;
    }
    mount_bind(format!("/proc/self/fd/{}", part.as_raw_fd()), &place)?;
    Ok(place)
}

fn release(own: &Path) {
    // This takes the mounts below along. If it fails for another reason than that there is none, so does the removal.
    let _unmounted = unmount(own, UnmountFlags::DETACH | UnmountFlags::NOFOLLOW);
    if let Err(error) = fs::remove_dir(own)
        && error.kind() != ErrorKind::NotFound
    {
        warn!("could not remove `{}`, where parts of volumes were mounted: {error}", own.display());
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_link_is_followed_only_within_the_volume() {
        let top = tempfile::tempdir().unwrap();
        let (volume, other) = (top.path().join("v"), top.path().join("other"));
        [&volume.join("a"), &other.join("b")].iter().for_each(|it| fs::create_dir_all(it).unwrap());
        for (name, to) in [("in", Path::new("a")), ("up", Path::new("../other")), ("abs", &other)] {
            symlink(to, volume.join(name)).unwrap();
        }
        let find = |path| find(volume.to_str().unwrap(), path);
        assert!(find("a").is_ok() && find("in").is_ok());
        for path in ["up", "up/b", "abs", "abs/b"] {
            assert!(find(path).unwrap_err().contains("leads out of its volume"), "{path}");
        }
        assert!(find("gone").unwrap_err().contains("create it first"));

        let create = |path| create(volume.to_str().unwrap(), path);
        assert_eq!((create("in/new/deep"), create("a/new")), (Ok(()), Ok(())));
        assert!(volume.join("a/new/deep").is_dir());
        assert!(create("up/new").unwrap_err().contains("leads out") && !other.join("new").exists());
    }

    #[test]
    fn a_work_directory_can_be_deleted_once_its_parts_are_released() {
        let top = tempfile::tempdir().unwrap();
        let (work_dir, file) = (top.path().join("work"), top.path().join("part/file"));
        fs::create_dir(top.path().join("part")).unwrap();
        fs::write(&file, "").unwrap();
        let part = find(top.path().to_str().unwrap(), "part").unwrap();
        hold(&part, &work_dir.join(FOLDER).join("container"), 0).expect("this test needs root");
        release_subpaths(&work_dir);
        fs::remove_dir_all(&work_dir).unwrap();
        assert!(file.exists());
    }
}
