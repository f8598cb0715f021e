//! The pages that belong to neither console alone.

pub mod refused;
pub mod sign_in;
