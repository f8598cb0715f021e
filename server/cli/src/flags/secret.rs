//! Flags of `ekiden secret`. The secret's value cannot be passed in a flag, because other users can read a program's
//! arguments.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use marathon_core::secret::SecretPath;

use super::{Format, MarathonTarget};

// Not a doc comment, because clap would show it as the command's help.
#[derive(Debug, Args)]
#[command(rename_all = "snake_case")]
pub struct SecretFlags {
    #[command(subcommand)]
    pub command: SecretCommand,
    #[command(flatten)]
    pub target: MarathonTarget,
}

/// What to do with the secrets.
#[derive(Debug, Subcommand)]
pub enum SecretCommand {
    /// Stores a value. Prompts for the value, or reads it from standard input and drops the final newline.
    Set {
        /// The secret's path, such as `/team/db`. Apps in `/team` may use that secret.
        #[arg(value_parser = SecretPath::parse)]
        path: SecretPath,
        /// Take the exact content of this file as the value.
        #[arg(long)]
        file: Option<PathBuf>,
        /// Restart the apps that use the secret. Otherwise only new instances get the value.
        #[arg(long)]
        restart: bool,
        /// Restart them even if they are being deployed.
        #[arg(long, requires = "restart")]
        force: bool,
        /// Let the deployers of the groups below its own use it. That stays so until `--shared=false`.
        #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
        shared: Option<bool>,
    },
    /// Brings back a value that was replaced or removed in the last 7 days.
    Rollback {
        /// The secret's path.
        #[arg(value_parser = SecretPath::parse)]
        path: SecretPath,
        /// How many changes to go back. A rollback counts as a change too.
        #[arg(long, default_value_t = 1)]
        steps: u32,
        /// Restart the apps that use the secret. Otherwise only new instances get the value.
        #[arg(long)]
        restart: bool,
    },
    /// Shows when each secret was changed and which apps use it.
    List(Format),
    /// Deletes a secret that no app uses.
    Remove {
        /// Its path.
        #[arg(value_parser = SecretPath::parse)]
        path: SecretPath,
        /// Delete its earlier values too, so that no rollback brings any back.
        #[arg(long)]
        forever: bool,
    },
}
