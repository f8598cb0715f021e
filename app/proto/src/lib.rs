//! The protobuf messages that masters, agents and frameworks exchange, with their JSON encoding.
//!
//! * [`mesos::v1`]: the messages of the v1 APIs.
//! * [`mesos::internal`]: the messages of the drivers that speak libprocess.
//! * [`link`]: the messages between master and agent.
//! * [`agent_list`]: the JSON of `/ekiden/v1/agents`, which contains such messages.
//! * [`recordio`]: the framing of the v1 event streams and of the agent link.
//!
//! The messages are generated from the folder `proto`. The browser does without this crate.
#![forbid(unsafe_code)]

pub mod agent_list;
mod json;
pub mod link;
pub mod mesos;
pub mod recordio;
