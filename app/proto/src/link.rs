//! The messages of the agent link, which connects each agent with the leading master.
//!
//! The agent sends `GET /ekiden/v1/agent-link` with `Upgrade: ekiden-agent-link/1`. After that, both sides exchange
//! protobuf messages in RecordIO frames: the agent sends [`AgentFrame`] and the master sends [`MasterFrame`]. Messages
//! arrive in order, and none is carried over to a later connection. The protocol is described in
//! `app/proto/proto/ekiden/link/v1/link.proto`.

mod messages;
mod parts;

pub use messages::*;
pub use parts::{JoinError, Joiner, split};

/// The master's HTTP endpoint at which a connection is upgraded to an agent link.
pub const PATH: &str = "/ekiden/v1/agent-link";

/// Name of the protocol in the `Upgrade` header.
pub const PROTOCOL: &str = "ekiden-agent-link/1";

/// Header carrying a hex-encoded nonce: the agent's in the request, the master's in the response.
///
/// If the agent sends this header, both sides have to prove that they know the cluster's secret. The master sends its
/// proof in the [`PROOF`] header of the 101 response. The agent then sends its own 32-byte proof before its first
/// message.
pub const NONCE: &str = "ekiden-nonce";

/// Header carrying the master's hex-encoded proof that it knows the cluster's secret.
pub const PROOF: &str = "ekiden-proof";

/// Response header carrying the master's leadership epoch.
pub const EPOCH: &str = "ekiden-epoch";

/// Time between two [`UseReport`]s of an agent.
pub const USE_INTERVAL: std::time::Duration = std::time::Duration::from_secs(15);

/// Maximum size of a frame. The connection is closed if the other side announces a larger one.
pub const MAX_FRAME: usize = 16 * 1024 * 1024;
