//! Tells a slip of the keyboard from a key that has no effect here. Compose refuses the slip, and without the key that
//! was meant a service would start without its data, its password or its port.

use crate::node::Node;
use crate::{Problem, Result};

/// No key of the specification is near one of these.
const OF_SERVICE: [&str; 19] = [
    "build",
    "command",
    "configs",
    "container_name",
    "depends_on",
    "deploy",
    "entrypoint",
    "env_file",
    "environment",
    "expose",
    "healthcheck",
    "hostname",
    "image",
    "labels",
    "networks",
    "ports",
    "restart",
    "secrets",
    "volumes",
];

/// Refuses a key of a service that nothing has read, and that is nearly one which matters.
pub(crate) fn check(service: &Node) -> Result<()> {
    for (key, node) in service.unread_members() {
        let lower = key.to_ascii_lowercase();
        let is_near = |it: &&str| {
            *it != key && strsim::osa_distance(it, &lower) <= if it.len() > 6 { 2 } else { 1 }
        };
        if let Some(meant) = OF_SERVICE.into_iter().find(is_near) {
            return Err(node.place.has(Problem::Misspelt(meant)));
        }
    }
    Ok(())
}
