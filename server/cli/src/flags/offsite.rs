//! Flags of `ekiden offsite`.

use std::path::PathBuf;

use clap::Subcommand;
use wire::offsite::EVERY_SECONDS;

use super::Format;

/// What to do with the off-site repository.
#[derive(Debug, Subcommand)]
pub enum OffsiteCommand {
    /// Names the repository, and makes a backup there. The first time, prints the recovery key.
    Set {
        /// In restic's notation, such as `s3:s3.example.com/backups`.
        location: String,
        /// The credentials, as lines like `NAME=VALUE`. The masters keep them, and pass them to the agents.
        #[arg(long, value_name = "FILE")]
        environment: Option<PathBuf>,
        /// The time between two backups of the masters. At first it is 5 minutes.
        #[arg(long, value_name = "DURATION", value_parser = |text: &str| super::volume::seconds(text, EVERY_SECONDS))]
        every: Option<u32>,
        /// Replaces the recovery key. The old key still opens the old backups, and only those.
        #[arg(long)]
        new_key: bool,
    },
    /// Shows the newest backup, and the volumes that have no snapshot there.
    #[command(alias = "status")]
    Show(Format),
    /// Prints the recovery key, and names the agents that keep the masters' backup. It needs no off-site repository.
    Key,
    /// Backs the masters up now.
    Backup,
    /// Confirms that the cluster from which this one was restored is gone. Jobs and backups then go on.
    Confirm {
        /// Even if the old cluster has made a backup since the restore.
        #[arg(long)]
        force: bool,
    },
    /// Forgets the repository and its credentials. Nothing there is deleted.
    Off,
}
