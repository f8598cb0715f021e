//! Flags of `ekiden network`.

use clap::Subcommand;

use super::Format;

#[derive(Debug, Subcommand)]
pub enum NetworkCommand {
    /// Shows whether projects are isolated, and which apps are in each network.
    Status(Format),
    /// Closes projects and top-level groups to each other, except on the networks that they share.
    Isolate,
    /// Opens them to each other again. The networks within a project stay closed.
    Open,
}
