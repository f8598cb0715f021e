//! Flags of `ekiden user`.

use std::time::Duration;

use clap::Subcommand;

use super::Format;

/// What to do with the accounts.
#[derive(Debug, Subcommand)]
pub enum UserCommand {
    /// Shows each user with their role and the labels of their tokens.
    List(Format),
    /// Adds a user; asks for the password, or reads it from standard input.
    Add {
        /// The user's name.
        name: String,
        /// What the user may do. The first user must be an operator.
        #[arg(long, value_parser = ["viewer", "deployer", "operator", "balancer"])]
        role: String,
        /// The groups of a deployer, such as `/shop,/blog`.
        #[arg(long, value_delimiter = ',')]
        groups: Vec<String>,
    },
    /// Shows one user. Everybody may see their own account.
    Show {
        /// The user's name.
        name: String,
        #[command(flatten)]
        format: Format,
    },
    /// Changes a user's role. The change also applies to their existing sessions and tokens.
    Role {
        /// The user's name.
        name: String,
        /// What the user may do from now on.
        #[arg(value_parser = ["viewer", "deployer", "operator", "balancer"])]
        role: String,
        /// The groups of a deployer, such as `/shop,/blog`.
        #[arg(long, value_delimiter = ',')]
        groups: Vec<String>,
    },
    /// Removes a user, including all their tokens and sessions.
    Remove {
        /// The user's name.
        name: String,
        /// Allows removing the very last user, which opens the cluster to everybody.
        #[arg(long = "open_cluster")]
        open_cluster: bool,
    },
    /// Sets a new password, read from a prompt or standard input. To change your own, enter the old one first.
    Password {
        /// The user's name.
        name: String,
    },
    /// Creates a token for scripts and prints it. It cannot be shown again.
    Token {
        /// The user's name.
        name: String,
        /// A label that distinguishes this token from the user's other tokens.
        #[arg(default_value = "default")]
        label: String,
        /// Lets the token expire after this time, such as 12h or 90d.
        #[arg(long, aliases = ["valid_for", "expires"], conflicts_with = "revoke", value_parser = super::daily::duration)]
        valid_for: Option<Duration>,
        /// Revokes the token instead.
        #[arg(long)]
        revoke: bool,
    },
}
