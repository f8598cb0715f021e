//! The messages of the Mesos v1 APIs with their protobuf and JSON encodings.
//!
//! They are generated from `app/proto/proto`; the private module `json` describes the rules for JSON. A missing
//! required field is an error in JSON. In protobuf it is read as an empty value, so received messages must be
//! validated.

pub mod agent;
pub mod allocator;
pub mod executor;
pub mod maintenance;
pub mod master;
mod messages;
pub mod quota;
pub mod scheduler;

pub use messages::*;

impl std::fmt::Debug for secret::Value {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("***")
    }
}
