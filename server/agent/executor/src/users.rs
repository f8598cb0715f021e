//! The processes that use a volume, found by their mounts. So no engine has to answer, and nothing has to be remembered.

use std::collections::BTreeMap;
use std::fs;

use rustix::process::Signal;

use crate::identity::{Status, send_signals};

/// A process, with its start time first, so that parents sort before their children.
pub type User = (u64, u32);

/// The processes that have mounted a folder with one of these names, in order. A mount that this process has too does
/// not count, since that one was made for the whole machine.
#[must_use]
pub fn users_of(folders: &[String]) -> Vec<User> {
    let own = mounts_of("self", folders);
    let (mut by_namespace, mut found) = (BTreeMap::new(), Vec::new());
    for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
        let Some(pid) = entry.file_name().to_str().and_then(|it| it.parse().ok()) else { continue };
        // The start time comes first, so that it cannot be that of a later process with the same pid.
        let Ok(Some(status)) = Status::of(pid) else { continue };
        let Ok(namespace) = fs::read_link(entry.path().join("ns/mnt")) else { continue };
        // A process sees only the mounts below its root.
        let root = fs::read_link(entry.path().join("root")).ok();
        let is_user =
            by_namespace.get(&(namespace.clone(), root.clone())).copied().unwrap_or_else(|| {
                let is_user =
                    mounts_of(&pid.to_string(), folders).iter().any(|it| !own.contains(it));
                // One that has just ended shows no mounts, which says nothing about the others.
                if is_user || fs::read_link(entry.path().join("ns/mnt")).is_ok() {
                    by_namespace.insert((namespace, root), is_user);
                }
                is_user
            });
        found.extend(is_user.then_some((status.start, pid)));
    }
    found.sort_unstable();
    found
}

/// Sends a signal to each of `users` that is still there.
pub fn signal_all<'a>(users: impl IntoIterator<Item = &'a User>, signal: Signal) {
    users.into_iter().for_each(|&(start, pid)| send_signals(pid, start, &[signal]));
}

/// Continues the users of these folders. Children come first, so that no parent such as `su` sees one stopped.
pub fn resume(folders: &[String]) {
    signal_all(users_of(folders).iter().rev(), Signal::CONT);
}

fn mounts_of(process: &str, folders: &[String]) -> Vec<(String, String)> {
    let table = fs::read(format!("/proc/{process}/mountinfo")).unwrap_or_default();
    matching(&String::from_utf8_lossy(&table), folders)
}

/// The source and the mount point of each mount of one of the folders, or of a part of one.
///
/// Source: proc_pid_mountinfo(5).
fn matching(table: &str, folders: &[String]) -> Vec<(String, String)> {
    let mount = |line: &str| {
        let mut fields = line.split(' ').skip(3);
        let (source, point) = (fields.next()?, fields.next()?);
        let is_match = source.split('/').any(|part| folders.iter().any(|it| it == part));
        is_match.then(|| (source.to_owned(), point.to_owned()))
    };
    table.lines().filter_map(mount).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_source_of_a_mount_counts_and_only_by_its_whole_name() {
        let table = "1 0 8:1 /w/volumes/data/db.1 /data rw - ext4 /dev/a rw\n\
                     2 0 8:1 /w/volumes/data/db.12 /other rw - ext4 /dev/a rw\n\
                     3 0 8:1 /elsewhere /db.1 rw - ext4 /dev/a rw\n";
        let found = matching(table, &["db.1".to_owned()]);
        assert_eq!(found, [("/w/volumes/data/db.1".to_owned(), "/data".to_owned())]);
    }
}
