//! The parts of the operator API that the master and the agent share.

pub(crate) mod help;
pub(crate) mod logging;
pub(crate) mod prometheus;
pub(crate) mod system;
pub(crate) mod timer;
pub(crate) mod transport;
