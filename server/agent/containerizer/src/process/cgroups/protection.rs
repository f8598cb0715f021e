//! Keeps the memory protection of an agent's cgroup, and of `ekiden` above it, at the sum of their children's. In the
//! unified hierarchy, a cgroup gets no more protection than its ancestors have.
//!
//! Source: Linux: Documentation/admin-guide/cgroup-v2.rst (`memory.low`).

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use super::folders;

const FILE: &str = "memory.low";

/// Changes or removes a command's cgroup, and passes the difference on without looking at the other commands.
pub(super) fn follow<T>(command: &Path, change: impl FnOnce() -> T) -> T {
    static CHANGING: Mutex<()> = Mutex::new(());
    let _alone = CHANGING.lock().unwrap_or_else(PoisonError::into_inner);
    let (before, outcome, after) = (read(command), change(), read(command));
    if let Some(agent) = command.parent().filter(|_| before != after) {
        set_agent(agent, read(agent).saturating_sub(before).saturating_add(after));
    }
    outcome
}

/// Corrects the sums, which a crash may have left behind a change.
pub(super) fn recount(agent: &Path) {
    set_agent(agent, sum(agent));
}

fn set_agent(agent: &Path, bytes: u64) {
    write(agent, bytes);
    if let Some(all) = agent.parent() {
        write(all, sum(all));
    }
}

fn sum(folder: &Path) -> u64 {
    folders(folder).iter().map(|child| read(child)).fold(0, u64::saturating_add)
}

fn read(folder: &Path) -> u64 {
    let text = fs::read_to_string(folder.join(FILE)).unwrap_or_default();
    if text.trim() == "max" { u64::MAX } else { text.trim().parse().unwrap_or(0) }
}

fn write(folder: &Path, bytes: u64) {
    // The cgroup may be of version 1, lack the memory controller, or have gone with its last command.
    let file = fs::File::options().write(true).truncate(true).open(folder.join(FILE));
    let _ = file.and_then(|mut file| file.write_all(bytes.to_string().as_bytes()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sums_follow_each_change_without_counting_all_commands() {
        let root = tempfile::tempdir().unwrap();
        let [all, agent, other, first, second] =
            ["", "a", "b", "a/1", "a/2"].map(|it| root.path().join(it));
        for folder in [&all, &agent, &other, &first, &second] {
            fs::create_dir_all(folder).unwrap();
            fs::write(folder.join(FILE), "0").unwrap();
        }
        write(&other, 100);
        write(&second, 20);
        follow(&first, || write(&first, 3));
        assert_eq!([read(&agent), read(&all)], [3, 103]);
        recount(&agent);
        assert_eq!([read(&agent), read(&all)], [23, 123]);
        follow(&second, || fs::remove_dir_all(&second)).unwrap();
        assert_eq!([read(&agent), read(&all)], [3, 103]);
    }
}
