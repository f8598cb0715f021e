//! Flags of `ekiden network`.

use clap::{Args, Subcommand};

use super::Format;

#[derive(Debug, Subcommand)]
pub enum NetworkCommand {
    /// Shows whether projects are isolated, whether the network is encrypted, and which apps are in each network.
    Status(Format),
    /// Closes projects and top-level groups to each other, except on the networks that they share.
    Isolate,
    /// Opens them to each other again. The networks within a project stay closed.
    Open,
    /// Carries the network between machines over WireGuard. Open connections stay.
    Encrypt(Switching),
    /// Carries it over VXLAN again, in plain text.
    Decrypt(Switching),
}

#[derive(Debug, Args)]
pub struct Switching {
    /// Returns at once, while the agents switch.
    #[arg(long)]
    pub(crate) detach: bool,
}
