//! Flags of `ekiden down` and `ekiden source`.

use std::path::PathBuf;

use clap::Args;
use model::{PathId, Timestamp};

use super::Waiting;

#[derive(Debug, Args)]
pub struct DownFlags {
    /// The group of the project, such as `shop`. By default that of the compose file which `ekiden deploy` would find.
    #[arg(value_name = "GROUP", value_parser = PathId::parse)]
    pub id: Option<PathId>,
    /// Also deletes its named volumes, after their days of grace. Asks first.
    #[arg(long, short = 'v')]
    pub volumes: bool,
    /// Does not ask.
    #[arg(long, short)]
    pub yes: bool,
    /// Prints what would be removed.
    #[arg(long)]
    pub dry_run: bool,
    /// Replaces a deployment that is still running, also if it is not failing.
    #[arg(long)]
    pub force: bool,
    #[command(flatten)]
    pub waiting: Waiting,
}

#[derive(Debug, Args)]
pub struct SourceFlags {
    /// The group of the project, such as `shop`. By default that of the compose file which `ekiden deploy` would find.
    #[arg(value_name = "GROUP", value_parser = PathId::parse)]
    pub id: Option<PathId>,
    /// The files of this version of `ekiden app history`, instead of the latest.
    #[arg(long, value_name = "VERSION", value_parser = Timestamp::parse)]
    pub at: Option<Timestamp>,
    /// Writes the files into this folder, instead of printing them. It replaces none.
    #[arg(long, short, value_name = "FOLDER")]
    pub output: Option<PathBuf>,
}
