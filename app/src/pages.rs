//! The pages of both consoles, one file each.

pub mod apps;
pub mod cluster;
pub mod refused;
pub mod sandbox;
pub mod sign_in;
