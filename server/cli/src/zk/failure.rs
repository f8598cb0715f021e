//! Turns ZooKeeper's error codes into messages that name the node and suggest a fix.

use zookeeper_client::Error;

/// The error for a failed `action` on the node at `path`.
pub(super) fn failure(action: &str, path: &str, error: &Error) -> anyhow::Error {
    let reason = match error {
        Error::NoNode => "it does not exist",
        Error::NodeExists => "it already exists",
        Error::BadVersion => {
            "it does not have the expected version; `ekiden zk stat` shows the current one"
        }
        Error::NoChildrenForEphemerals => "its parent is ephemeral",
        Error::NoAuth if zookeeper_core::belongs_to_platform(path) => {
            "permission denied; it belongs to Mesos or Marathon"
        }
        Error::NoAuth => {
            "permission denied; give the credentials of an authorized user, or of the superuser, with --digest"
        }
        Error::InvalidAcl => {
            "the server refuses the ACL; use `world:anyone`, `ip:ADDRESS`, `digest:USER:HASH`, or `auth:` together with --digest"
        }
        Error::Unimplemented => "the server does not support this, or has it turned off",
        Error::ConnectionLoss | Error::Custom(_) => {
            "the connection was lost, so the outcome is unknown; servers also disconnect if data exceeds `jute.maxbuffer` or `--tree_max_bytes`"
        }
        other => &other.to_string(),
    };
    anyhow::anyhow!("could not {action} {path}: {reason}")
}
