//! Keeps other users of the machine out of a work directory, also one that an earlier version has made.
//!
//! The directory may be shared: Mesos' packages give master and agent the same one, and people try `--work_dir=/tmp`. So
//! the protection is on our own entries, and the directory itself is closed only if it holds nothing else.

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use rustix::fs::Mode;

/// A folder that only its owner may enter.
pub const CLOSED: u32 = 0o700;
/// A folder that others may pass through to something whose name they know.
pub const PASSABLE: u32 = 0o711;

/// What the names of a master's or Marathon's entries start with.
const OF_MASTERS: [&str; 16] = [
    "backups",
    "cluster_secret",
    "history.sqlite",
    "identity",
    "incoming",
    "lock",
    "log",
    "masters.json",
    "newcomer",
    "operator_token",
    "recovering",
    "snapshots",
    "successor",
    "timing",
    "traffic.sqlite",
    "use.sqlite",
];
const OF_AGENTS: [&str; 8] =
    ["content", "fetched", "meta", "secrets", "subpaths", SANDBOXES, "volumes", "libmesos"];
const SANDBOXES: &str = "slaves";

/// Makes every file private that this process creates from now on. Not for an agent, whose commands would inherit it.
pub fn by_default() {
    rustix::process::umask(Mode::from_raw_mode(0o077));
}

/// Creates the work directory of a master or of Marathon, and closes what is in it.
pub fn master_folder(folder: &Path) -> io::Result<()> {
    work_dir(folder, &OF_MASTERS, CLOSED)
}

/// Creates the work directory of an agent, and closes what is in it but the way to the sandboxes and to `libmesos.so`.
pub fn agent_folder(folder: &Path) -> io::Result<()> {
    work_dir(folder, &OF_AGENTS[..5], PASSABLE)
}

fn work_dir(folder: &Path, own: &[&str], mode: u32) -> io::Result<()> {
    // The folders above must let the tasks of an agent through, whoever makes them.
    for above in folder
        .ancestors()
        .skip(1)
        .filter(|it| !it.as_os_str().is_empty() && !it.exists())
        .collect::<Vec<_>>()
        .into_iter()
        .rev()
    {
        DirBuilder::new().recursive(true).create(above)?;
        set_mode(above, 0o755)?;
    }
    DirBuilder::new().recursive(true).mode(mode).create(folder)?;
    let (mut is_shared, mut mode) = (false, mode);
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if is_named(&name, own) {
            // Another process may just be replacing the file.
            let _ = fs::metadata(entry.path())
                .and_then(|it| set_mode(&entry.path(), it.permissions().mode() & 0o700));
        } else if is_named(&name, &OF_AGENTS) {
            mode = PASSABLE;
        } else {
            is_shared |= !is_named(&name, &OF_MASTERS) && name != "lost+found";
        }
    }
    let is_sticky = fs::metadata(folder)?.permissions().mode() & 0o1000 != 0;
    if is_shared || is_sticky {
        return Ok(());
    }
    match set_mode(folder, mode) {
        // A folder that belongs to somebody else, such as a container's volume, is theirs to protect.
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(()),
        outcome => outcome,
    }
}

fn is_named(name: &str, known: &[&str]) -> bool {
    known.iter().any(|start| {
        name.strip_prefix(start).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '-']))
    })
}

/// What a master has made in a work directory.
pub fn of_master(folder: &Path) -> Vec<PathBuf> {
    entries(folder, &OF_MASTERS)
}

/// What an agent has made in a work directory.
pub fn of_agent(folder: &Path) -> Vec<PathBuf> {
    entries(folder, &OF_AGENTS)
}

fn entries(folder: &Path, own: &[&str]) -> Vec<PathBuf> {
    let all = fs::read_dir(folder).into_iter().flatten().flatten();
    all.filter(|it| is_named(&it.file_name().to_string_lossy(), own)).map(|it| it.path()).collect()
}

/// Sets the permissions of `path`, unless it has them already.
pub fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    if fs::metadata(path)?.permissions().mode() & 0o777 == mode {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(mode))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The modes of a folder and its entries after `protect`. Names that end in a slash are folders.
    fn modes(names: &[&str], protect: fn(&Path) -> io::Result<()>) -> String {
        let folder = tempfile::tempdir().unwrap();
        set_mode(folder.path(), 0o755).unwrap();
        for name in names {
            let path = folder.path().join(name);
            let made = if name.ends_with('/') {
                fs::create_dir(&path).map(|()| 0o755)
            } else {
                fs::write(&path, "").map(|()| 0o644)
            };
            set_mode(&path, made.unwrap()).unwrap();
        }
        protect(folder.path()).unwrap();
        let mode = |name: &&str| {
            format!(
                "{:o}",
                fs::metadata(folder.path().join(name)).unwrap().permissions().mode() & 0o777
            )
        };
        [&[""], names].concat().iter().map(mode).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn an_existing_folder_is_closed_but_what_others_keep_in_it_stays_in_reach() {
        assert_eq!(modes(&["log/", "history.sqlite-wal"], master_folder), "700 700 600");
        assert_eq!(modes(&["log/", "slaves/"], master_folder), "711 700 755");
        assert_eq!(modes(&["meta/", "slaves/", "log/"], agent_folder), "711 700 755 755");
        assert_eq!(modes(&["snapshots/", "logo.png"], master_folder), "755 700 644");
    }
}
