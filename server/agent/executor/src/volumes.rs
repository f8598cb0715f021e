//! Volumes: bind mounts of host paths in a private mount namespace, which disappears with the task.
//!
//! Bind mounts require mount privileges. Symlinks would need no privileges, but a symlink cannot be read-only and
//! cannot be placed outside the sandbox.
//!
//! This module never follows a symlink inside the sandbox, because a fetched file could be a symlink to any path.

use std::ffi::CString;
use std::fs::{self, File};
use std::io;
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};
use std::path::{Component, Path, PathBuf};

use executor::{Identity, Spec, Volume, file};
use rustix::fs::{
    AtFlags, FileType, Mode, OFlags, StatVfsMountFlags, chownat, fstat, fstatvfs, mkdirat, open,
    openat,
};
use rustix::io::Errno;
use rustix::mount::{
    MountFlags, MountPropagationFlags, mount_bind, mount_bind_recursive, mount_change,
    mount_remount,
};
use rustix::process::{Gid, Uid};
use rustix::thread::{
    LinkNameSpaceType, UnshareFlags, move_into_link_name_space, set_no_new_privs,
};

use crate::account::Account;

/// Mounts the volumes for this process and the program that it will exec.
pub(crate) fn mount(spec: &Spec, account: Option<&Account>) -> Result<(), String> {
    if spec.volumes.is_empty() && spec.shm_mebibytes.is_none() {
        return Ok(());
    }
    unshare_mounts().map_err(|error| {
        format!(
            "the agent needs permission to mount volumes for a command task (run it as root): {error}"
        )
    })?;
    // Disable setuid. Otherwise the task could gain privileges through a setuid program: it could mount a volume over a
    // file that such programs trust, such as `/etc/passwd`.
    set_no_new_privs(true).map_err(|error| format!("could not set no_new_privs: {error}"))?;
    if let Some(mebibytes) = spec.shm_mebibytes {
        mount_shm(mebibytes).map_err(|error| format!("could not mount /dev/shm: {error}"))?;
    }
    for volume in &spec.volumes {
        let Volume { source, target, is_writable } = volume;
        mount_one(&spec.sandbox, source, target, *is_writable, account).map_err(|error| {
            format!(
                "could not mount volume {} from {}: {error}",
                target.display(),
                source.display()
            )
        })?;
    }
    Ok(())
}

/// Joins the task's mount namespace, so that an extra command sees the same volumes as the task.
pub(crate) fn join(spec: &Spec) -> Result<(), String> {
    if spec.volumes.is_empty() && spec.shm_mebibytes.is_none() {
        return Ok(());
    }
    let join = || {
        let task = Identity::from_bytes(&fs::read(file::TASK)?).map_err(io::Error::other)?;
        let namespace = File::open(format!("/proc/{}/ns/mnt", task.pid))?;
        // Check that the task is alive only after opening the namespace. If the task is still alive now, then its pid
        // cannot have been reused, so the namespace that was opened is the task's own.
        if !task.is_alive() {
            return Err(io::Error::other("the first process of the task has ended"));
        }
        move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Mount))?;
        set_no_new_privs(true)?;
        Ok::<(), io::Error>(())
    };
    join().map_err(|error| format!("could not join the mount namespace of the task: {error}"))
}

fn mount_shm(mebibytes: u32) -> io::Result<()> {
    let size = if mebibytes == 0 { String::new() } else { format!(",size={mebibytes}m") };
    let (options, flags) =
        (CString::new(format!("mode=1777{size}"))?, MountFlags::NOSUID | MountFlags::NODEV);
    Ok(rustix::mount::mount("tmpfs", "/dev/shm", "tmpfs", flags, options.as_c_str())?)
}

/// Enters a new mount namespace, from which no mount propagates to the host.
fn unshare_mounts() -> io::Result<()> {
    #[expect(
        deprecated,
        reason = "only unsharing the table of open files is unsafe, and this does not touch it"
    )]
    rustix::thread::unshare(UnshareFlags::NEWNS)?;
    mount_change("/", MountPropagationFlags::DOWNSTREAM | MountPropagationFlags::REC)?;
    Ok(())
}

fn open_existing(path: &Path) -> io::Result<OwnedFd> {
    open(path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty()).map_err(|error| match error {
        Errno::NOENT => {
            io::Error::other(format!("{} does not exist on the agent; create it", path.display()))
        }
        other => other.into(),
    })
}

fn mount_one(
    sandbox: &Path,
    source: &Path,
    target: &Path,
    is_writable: bool,
    account: Option<&Account>,
) -> io::Result<()> {
    let source = if source.is_absolute() {
        open_existing(source)?
    } else {
        open_in_sandbox(sandbox, source, true, account)?
    };
    let is_folder = FileType::from_raw_mode(fstat(&source)?.st_mode) == FileType::Directory;
    let target = if target.is_absolute() {
        // Compat: an absolute mount point must already exist, because the task shares the host's file system.
        open_existing(target)?
    } else {
        open_in_sandbox(sandbox, target, is_folder, account)?
    };
    if is_writable {
        return Ok(mount_bind_recursive(fd_path(&source), fd_path(&target))?);
    }
    // Bind a read-only volume non-recursively. A recursive bind would include the volume's submounts, and they would
    // stay writable.
    mount_bind(fd_path(&source), fd_path(&target))?;
    // Keep the restrictions of the source mount. The flags that `statvfs` returns can be passed directly to `mount`,
    // because both calls use the same bit values for them.
    let restrictions =
        StatVfsMountFlags::NOSUID | StatVfsMountFlags::NODEV | StatVfsMountFlags::NOEXEC;
    let restrictions =
        u32::try_from((fstatvfs(&source)?.f_flag & restrictions).bits()).unwrap_or_default();
    let flags = MountFlags::BIND | MountFlags::RDONLY | MountFlags::from_bits_retain(restrictions);
    // The `target` descriptor still refers to the folder underneath the new mount. To reach the mount itself, use the
    // folder's path instead.
    let path = fs::read_link(fd_path(&target))?;
    mount_remount(&path, flags, c"")?;
    Ok(())
}

fn fd_path(handle: &OwnedFd) -> PathBuf {
    PathBuf::from(format!("/proc/self/fd/{}", handle.as_raw_fd()))
}

/// Opens `path` in the sandbox. Missing path components are created with the task's user as their owner.
fn open_in_sandbox(
    sandbox: &Path,
    path: &Path,
    is_folder: bool,
    account: Option<&Account>,
) -> io::Result<OwnedFd> {
    let folder = OFlags::PATH | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let mut at = open(sandbox, folder, Mode::empty())?;
    let mut parts = path.components().filter(|part| *part != Component::CurDir).peekable();
    while let Some(part) = parts.next() {
        let Component::Normal(name) = part else {
            return Err(io::Error::other("the path leads out of the sandbox"));
        };
        let is_last = parts.peek().is_none();
        let created = if is_folder || !is_last {
            mkdirat(&at, name, Mode::from_raw_mode(0o755))
        } else {
            let flags = OFlags::CREATE | OFlags::EXCL | OFlags::WRONLY | OFlags::CLOEXEC;
            openat(&at, name, flags, Mode::from_raw_mode(0o644)).map(drop)
        };
        match created {
            Ok(()) => chown_to_task_user(&at, name, account)?,
            Err(Errno::EXIST) => {}
            Err(error) => return Err(error.into()),
        }
        let flags = if is_folder || !is_last {
            folder
        } else {
            OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC
        };
        at = openat(&at, name, flags, Mode::empty())?;
        if FileType::from_raw_mode(fstat(&at)?.st_mode) == FileType::Symlink {
            return Err(io::Error::other("the path contains a symbolic link"));
        }
    }
    Ok(at)
}

fn chown_to_task_user(
    folder: &OwnedFd,
    name: &std::ffi::OsStr,
    account: Option<&Account>,
) -> io::Result<()> {
    let Some(account) = account else { return Ok(()) };
    let (user, group) = (Uid::from_raw(account.user), Gid::from_raw(account.group));
    chownat(folder, name, Some(user), Some(group), AtFlags::SYMLINK_NOFOLLOW)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn missing_sandbox_paths_are_created_and_symlinks_are_not_followed() {
        let (sandbox, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        open_in_sandbox(sandbox.path(), Path::new("a/b"), true, None).unwrap();
        open_in_sandbox(sandbox.path(), Path::new("a/file"), false, None).unwrap();
        assert!(sandbox.path().join("a/b").is_dir());
        assert!(sandbox.path().join("a/file").is_file());
        symlink(other.path(), sandbox.path().join("out")).unwrap();
        for path in ["out", "out/x", "../x", "/x"] {
            assert!(
                open_in_sandbox(sandbox.path(), Path::new(path), true, None).is_err(),
                "{path}"
            );
        }
        symlink("a/file", sandbox.path().join("link")).unwrap();
        assert!(open_in_sandbox(sandbox.path(), Path::new("link"), false, None).is_err());
        assert_eq!(fs::read_dir(other.path()).unwrap().count(), 0);
    }
}
