//! The parts of the operator API that the master and the agent share.

pub mod help;
pub mod logging;
pub mod prometheus;
pub mod system;
pub mod timer;
pub mod transport;
