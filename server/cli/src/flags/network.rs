//! Flags of `ekiden network`.

use clap::{Args, Subcommand};
use model::PathId;

use super::Format;

#[derive(Debug, Subcommand)]
pub enum NetworkCommand {
    /// Shows whether projects are isolated, whether the network is encrypted, and which apps are in each network.
    Status(Format),
    /// Closes projects and top-level groups to each other, except on the networks that they share.
    Isolate {
        /// Takes only these off the list of open groups.
        #[arg(value_parser = PathId::parse)]
        groups: Vec<PathId>,
    },
    /// Opens them to each other. The networks within a project stay closed.
    Open {
        /// Adds only these to the list of groups that are open to each other.
        #[arg(value_parser = PathId::parse)]
        groups: Vec<PathId>,
    },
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
