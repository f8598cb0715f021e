//! Removes any files that an earlier attempt to launch the same task has left in the task's sandbox.
//!
//! If an agent exits during a fetch, it starts the fetch again after restarting. By then the sandbox may contain
//! incomplete or temporary files, links that the new fetch would follow, or folders in place of expected files. So
//! everything is removed before the fetch begins. Only the task's output files are kept, because they may contain
//! diagnostics.

use std::fs::{self, DirEntry, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, lchown};
use std::path::Path;

use rustix::process::{getegid, geteuid};

/// Files that the agent creates before anything is fetched.
const KEPT: [&str; 2] = ["stdout", "stderr"];

/// Empties a sandbox and makes the agent its owner again, so that the task's user cannot write to it during the fetch.
/// This is a blocking call.
pub(super) fn clear(sandbox: &Path) -> io::Result<()> {
    let (user, group) = (geteuid(), getegid());
    if user.is_root() && fs::symlink_metadata(sandbox)?.uid() != user.as_raw() {
        lchown(sandbox, Some(user.as_raw()), Some(group.as_raw()))?;
    }
    for entry in fs::read_dir(sandbox)? {
        let entry = entry?;
        let is_kept = KEPT.iter().any(|kept| entry.file_name() == *kept);
        if is_kept {
            continue;
        }
        match remove(&entry) {
            // A cancelled fetch removes its partial file in the background, and may already have removed this entry.
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            removed => removed?,
        }
    }
    Ok(())
}

fn remove(entry: &DirEntry) -> io::Result<()> {
    let path = entry.path();
    if entry.file_type()?.is_dir() { remove_folder(&path) } else { fs::remove_file(&path) }
}

/// Removes a folder, even if an archive has created it without write permission.
fn remove_folder(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            make_writable(folder)?;
            fs::remove_dir_all(folder)
        }
        removed => removed,
    }
}

fn make_writable(folder: &Path) -> io::Result<()> {
    fs::set_permissions(folder, Permissions::from_mode(0o700))?;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            make_writable(&entry.path())?;
        }
    }
    Ok(())
}
