//! Finds the subtree of the unified cgroup hierarchy that systemd has delegated to the agent.
//!
//! Outside that subtree, only systemd may write. A unit that has `Delegate=yes` manages its own cgroup, and systemd
//! marks that cgroup with an extended attribute. A cgroup must not contain processes if it enables controllers for its
//! children, so the agent moves itself from the unit's cgroup into a new leaf cgroup.
//!
//! Source: systemd/systemd: docs/CGROUP_DELEGATION.md.

use std::fs;
use std::path::{Path, PathBuf};

use rustix::fs::getxattr;
use tracing::warn;

use super::{Hierarchy, make_folder};

/// The extended attributes that systemd sets on a delegated cgroup. Everybody can read the first; only root can read
/// the second.
const DELEGATE_XATTRS: [&str; 2] = ["user.delegate", "trusted.delegate"];

/// Name of a leaf cgroup. At startup, the agent moves the processes of its own cgroup into this leaf.
const LEAF: &str = "ekiden-agent";

/// Narrows the unified hierarchy to the subtree delegated to the agent. If nothing is delegated, returns the hierarchy
/// unchanged.
pub(super) fn subtree(hierarchy: Hierarchy) -> Hierarchy {
    let Hierarchy::Two { mount } = &hierarchy else { return hierarchy };
    let own = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let Some(folder) = delegated_cgroup(mount, &own, is_delegated) else { return hierarchy };
    if let Err(error) = move_to_leaf(&folder) {
        warn!(
            "cannot use the delegated cgroup `{}` to apply resource limits to command tasks: {error}",
            folder.display()
        );
        return hierarchy;
    }
    Hierarchy::Two { mount: folder }
}

/// The nearest delegated cgroup that contains this process.
fn delegated_cgroup(
    mount: &Path,
    own: &str,
    is_delegated: impl Fn(&Path) -> bool,
) -> Option<PathBuf> {
    let path = own.lines().find_map(|line| line.strip_prefix("0::/"))?;
    let folder = mount.join(path);
    let enclosing = folder.ancestors().take_while(|folder| *folder != mount);
    enclosing.into_iter().find(|folder| is_delegated(folder)).map(Path::to_owned)
}

fn is_delegated(folder: &Path) -> bool {
    let mut value = [0_u8; 1];
    DELEGATE_XATTRS
        .iter()
        .any(|xattr| getxattr(folder, *xattr, &mut value).is_ok() && value == *b"1")
}

/// Moves the processes of a cgroup to a new leaf below it.
fn move_to_leaf(folder: &Path) -> std::io::Result<()> {
    let processes = fs::read_to_string(folder.join("cgroup.procs"))?;
    if processes.trim().is_empty() {
        return Ok(());
    }
    let leaf = folder.join(LEAF);
    make_folder(&leaf)?;
    for process in processes.lines() {
        match fs::write(leaf.join("cgroup.procs"), process) {
            // The process has ended in the meantime.
            Err(error) if error.raw_os_error() == Some(rustix::io::Errno::SRCH.raw_os_error()) => {}
            moved => moved?,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_delegated_ancestor_cgroup_is_chosen() {
        let mount = Path::new("/sys/fs/cgroup");
        let unit = mount.join("system.slice/ekiden.service");
        let is_unit = |folder: &Path| folder == unit;
        let find_for = |own: &str| delegated_cgroup(mount, own, is_unit);
        assert_eq!(find_for("0::/system.slice/ekiden.service\n").as_ref(), Some(&unit));
        assert_eq!(
            find_for("1:cpu:/x\n0::/system.slice/ekiden.service/main\n").as_ref(),
            Some(&unit)
        );
        assert_eq!(find_for("0::/system.slice/other.service\n"), None);
        assert_eq!(find_for("0::/\n"), None);
        assert_eq!(find_for("1:cpu:/x\n"), None);
    }

    #[test]
    fn processes_in_the_cgroup_are_moved_to_a_leaf() {
        let folder = tempfile::TempDir::new().unwrap();
        fs::write(folder.path().join("cgroup.procs"), "").unwrap();
        move_to_leaf(folder.path()).unwrap();
        assert!(!folder.path().join(LEAF).exists());
        fs::write(folder.path().join("cgroup.procs"), "17\n").unwrap();
        move_to_leaf(folder.path()).unwrap();
        let moved = fs::read_to_string(folder.path().join(LEAF).join("cgroup.procs")).unwrap();
        assert_eq!(moved, "17");
    }
}
