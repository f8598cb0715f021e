//! The nodes in the ZooKeeper clients' tree that belong to the platform (the Mesos master and Marathon).
//!
//! Tools written for Mesos and Marathon read these nodes to find the leaders. A client that could write to these nodes
//! could depose a leader or block an election. So clients may not write to any of these paths, even if no node exists
//! there yet.
//!
//! A cluster without the built-in Marathon lends Marathon's latch to the clients, by writing [`LATCH_IS_FREE`] into
//! `/marathon`. The next candidate of the platform takes the latch back.

use crate::{Acl, Permissions};

/// The data of `/marathon` while clients may use the latch below it.
pub const LATCH_IS_FREE: &[u8] = b"no built-in Marathon";
pub(crate) const MARATHON: &str = "/marathon";
pub(crate) const LATCH: &str = "/marathon/leader-curator";

/// Subtrees that belong to the platform, including their roots.
const SUBTREES: [&str; 2] = ["/mesos", LATCH];
/// Nodes that belong to the platform, but under which clients may create children.
const NODES: [&str; 1] = [MARATHON];

/// Whether the node at `path` belongs to Ekiden itself. ZooKeeper clients must not create, set or delete such a node,
/// unless it is in a latch that is [free](crate::Tree::is_latch_free).
///
/// For a sequential node, `path` may be given without the sequence number.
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
