//! Removes the empty files that mounting a config or secret file leaves in a persistent volume.
//!
//! Each container has links to its mount points beside its files. The last container with such a link removes the mount
//! point, since that would also take the file away from any other.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use agent_core::container::VolumeMount;
use rustix::fs::{AtFlags, CWD, FileType, Mode, OFlags, ResolveFlags, openat2, statat, unlinkat};

static CHANGING: Mutex<()> = Mutex::new(());

/// Notes where the file at `path` will be mounted, unless the volume has a file of its own there.
pub(super) fn note(path: &str, volumes: &[VolumeMount]) -> io::Result<()> {
    let Some(point) = in_volume(path, volumes) else { return Ok(()) };
    let (_alone, link) = (CHANGING.lock(), Path::new(path).with_extension("mount"));
    let is_ours = || {
        point.symlink_metadata().is_err() || link.parent().is_some_and(|it| is_shared(it, &point))
    };
    if !link.is_symlink() && is_ours() { std::os::unix::fs::symlink(&point, &link) } else { Ok(()) }
}

/// Removes the folder with a container's files, and its mount points.
pub(super) fn remove_with(folder: &Path) -> io::Result<()> {
    let _alone = CHANGING.lock();
    for point in noted(folder).filter(|it| !is_shared(folder, it)) {
        if let Err(error) = remove_if_empty(&point) {
            tracing::debug!("leaving the mount point `{}`: {error}", point.display());
        }
    }
    fs::remove_dir_all(folder)
}

fn in_volume(path: &str, volumes: &[VolumeMount]) -> Option<PathBuf> {
    let target = Path::new(&volumes.iter().find(|it| it.source == path)?.target);
    let around = volumes.iter().filter(|it| it.source != path && target.starts_with(&it.target));
    let volume = around.max_by_key(|it| it.target.len())?;
    // Other agents and other programs may mount a file at the same place in a folder of the host.
    let folder = fs::canonicalize(&volume.source)
        .ok()
        .filter(|it| it.ancestors().any(|it| it.ends_with("volumes/data")))?;
    Some(folder.join(target.strip_prefix(&volume.target).ok()?))
}

fn noted(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().flat_map(|it| it.path().read_link())
}

fn is_shared(own: &Path, point: &Path) -> bool {
    let all =
        own.parent().into_iter().flat_map(fs::read_dir).flatten().flatten().map(|it| it.path());
    all.filter(|it| it != own).any(|other| noted(&other).any(|it| it == point))
}

/// The task may have put links on the way.
fn remove_if_empty(point: &Path) -> io::Result<()> {
    let (folder, name) =
        point.parent().zip(point.file_name()).ok_or(io::ErrorKind::InvalidInput)?;
    let folder = openat2(
        CWD,
        folder,
        OFlags::PATH | OFlags::CLOEXEC,
        Mode::empty(),
        ResolveFlags::NO_SYMLINKS,
    )?;
    let file = statat(&folder, name, AtFlags::SYMLINK_NOFOLLOW)?;
    if file.st_size == 0 && FileType::from_raw_mode(file.st_mode) == FileType::RegularFile {
        unlinkat(&folder, name, AtFlags::empty())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_point_goes_with_its_last_container_and_a_file_of_the_volume_stays() {
        let root = tempfile::tempdir().unwrap();
        let (path, volume) = (|it: &str| root.path().join(it), root.path().join("volumes/data/v"));
        fs::create_dir_all(&volume).unwrap();
        fs::write(volume.join("own"), "").unwrap();
        for (container, name) in [("files/a", "made"), ("files/b", "made"), ("files/b", "own")] {
            fs::create_dir_all(path(container)).unwrap();
            let mounts = [
                (path(container).join(name), format!("/v/{name}")),
                (volume.clone(), "/v".to_owned()),
            ]
            .map(|(source, target)| VolumeMount {
                source: source.display().to_string(),
                target,
                is_writable: true,
            });
            note(&mounts[0].source, &mounts).unwrap();
            fs::write(volume.join(name), "").unwrap();
        }
        for (container, left) in [("files/a", [true, true]), ("files/b", [false, true])] {
            remove_with(&path(container)).unwrap();
            assert_eq!(["made", "own"].map(|it| volume.join(it).exists()), left);
        }
    }
}
