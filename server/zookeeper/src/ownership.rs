//! The nodes of the client tree that belong to the platform (the Mesos master and Marathon).
//!
//! Tools written for Mesos and Marathon read these nodes to find the leaders. By writing them, a client could depose a
//! leader or block an election. So clients may not write to these paths, even if the node does not exist yet.

use crate::{Acl, Permissions};

/// Subtrees that belong to the platform, including their roots.
const SUBTREES: [&str; 2] = ["/mesos", "/marathon/leader-curator"];
/// Nodes that belong to the platform, but under which clients may create children.
const NODES: [&str; 1] = ["/marathon"];

/// Whether the node at `path` belongs to the platform, so that clients must not create, set or delete it.
///
/// `path` may be the prefix of a sequential name.
pub fn belongs_to_platform(path: &str) -> bool {
    let is_under = |root: &&str| {
        path.strip_prefix(*root).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    SUBTREES.iter().any(is_under) || NODES.contains(&path)
}

/// The ACL that describes what clients may do with one of the platform's nodes.
pub(crate) fn platform_acl(path: &str) -> Acl {
    Acl::world(match NODES.contains(&path) {
        true => Permissions::READ.and(Permissions::CREATE).and(Permissions::DELETE),
        false => Permissions::READ,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_election_nodes_and_their_folders_belong_to_the_platform() {
        for path in [
            "/mesos",
            "/mesos/json.info_",
            "/mesos/json.info_0000000000",
            "/mesos/log_replicas/0000000000",
            "/marathon",
            "/marathon/leader-curator",
            "/marathon/leader-curator/_c_x-latch-0000000000",
        ] {
            assert!(belongs_to_platform(path), "{path}");
        }
        for path in ["/", "/mesos-dns", "/mesosphere/x", "/marathon/state", "/marathon2", "/app"] {
            assert!(!belongs_to_platform(path), "{path}");
        }
    }
}
