//! Small files that must survive a power loss.
//!
//! [`replace`] writes a temporary file, syncs it, and renames it over the old one. The update is atomic: even after a
//! crash, the file has either the old content or the new.

use std::ffi::OsString;
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// Permissions of a file that only its owner may read.
pub const PRIVATE: u32 = 0o600;
/// Permissions of a file that need not be private, before the umask is applied.
pub const SHARED: u32 = 0o666;

/// Creates a file or replaces its content, and returns the new file, open for writing. `mode` sets the file's
/// permissions.
///
/// # Errors
/// If any step fails. The old file is then intact and no temporary file remains, unless the failed step was the final
/// sync of the folder.
pub fn replace(path: &Path, content: &[u8], mode: u32) -> io::Result<File> {
    let new = temporary_path(path);
    // An interrupted attempt may have left a temporary file, and reusing it would keep its old permissions.
    remove_if_exists(&new)?;
    let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&new)?;
    let written = file
        .write_all(content)
        .and_then(|()| file.sync_all())
        .and_then(|()| fs::rename(&new, path));
    if let Err(error) = written {
        // Remove the partial file to free its disk space.
        let _ = fs::remove_file(&new);
        return Err(error);
    }
    sync_folder(folder_of(path))?;
    Ok(file)
}

/// Renames a file that is in the way to the first free one of `NAME.~1~`, `NAME.~2~` and so on, as `mv --backup=numbered` does.
/// Returns that name, or `None` if there is no such file.
///
/// # Errors
/// If the file cannot be renamed.
pub fn move_aside(path: &Path) -> io::Result<Option<PathBuf>> {
    let mut names = (1_u32..).map(|number| path.with_added_extension(format!("~{number}~")));
    let free =
        path.is_file().then(|| names.find(|name| name.symlink_metadata().is_err())).flatten();
    free.map(|name| fs::rename(path, &name).map(|()| name)).transpose()
}

/// Syncs a folder, so that the creation, renaming and removal of its files are durable.
pub fn sync_folder(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

/// Removes a file or link, which need not exist.
pub fn remove_if_exists(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        Ok(()) | Err(_) => Ok(()),
    }
}

fn temporary_path(path: &Path) -> PathBuf {
    let mut name = OsString::from(path);
    name.push(".new");
    PathBuf::from(name)
}

fn folder_of(path: &Path) -> &Path {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    folder.unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn replacing_a_file_leaves_no_temporary_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("state.json");
        for content in ["a longer text", "text"] {
            replace(&path, content.as_bytes(), SHARED).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), content);
        }
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn the_permissions_of_a_leftover_temporary_file_are_not_inherited() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        fs::write(temporary_path(&path), "half").unwrap();
        fs::set_permissions(temporary_path(&path), fs::Permissions::from_mode(0o644)).unwrap();
        replace(&path, b"new", PRIVATE).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn a_failed_rename_keeps_the_target_and_removes_the_temporary_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("taken");
        fs::create_dir(&path).unwrap();
        replace(&path, b"new", SHARED).unwrap_err();
        assert!(path.is_dir() && !temporary_path(&path).exists());
    }

    #[test]
    fn a_bare_file_name_is_in_the_current_folder() {
        assert_eq!(folder_of(Path::new("secret")), Path::new("."));
        assert_eq!(folder_of(Path::new("/secret")), Path::new("/"));
    }

    #[test]
    fn a_file_that_is_moved_aside_replaces_no_other() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.tar");
        assert_eq!(move_aside(&path).unwrap(), None);
        for content in ["first", "second"] {
            fs::write(&path, content).unwrap();
            move_aside(&path).unwrap();
        }
        let read = |name| fs::read_to_string(folder.path().join(name)).ok();
        assert_eq!(
            ["a.tar", "a.tar.~1~", "a.tar.~2~"].map(read),
            [None, Some("first".into()), Some("second".into())]
        );
    }
}
