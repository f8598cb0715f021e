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
    /// Prints a one-time code that lets a browser into a cluster without accounts. Run it on a master.
    Code,
    /// Creates a token for scripts and prints it. It cannot be shown again.
    Token {
        /// The user's name.
        name: String,
        /// A label that distinguishes this token from the user's other tokens.
        #[arg(default_value = "default")]
        label: String,
        /// Lets the token expire after this time, such as 12h or 1y, and not after 90 days. It never outlives a token that you are using now.
        #[arg(long, aliases = ["valid_for", "expires"], conflicts_with = "revoke", value_parser = validity)]
        valid_for: Option<Duration>,
        /// Revokes the token instead.
        #[arg(long)]
        revoke: bool,
    },
}

/// Unlike a timeout, this needs a unit: whoever types 30 hardly means seconds.
fn validity(text: &str) -> Result<Duration, &'static str> {
    const DAY: Duration = Duration::from_secs(24 * 60 * 60);
    let text = text.to_ascii_lowercase().replace(' ', "");
    let days = |unit, days: u32| {
        DAY.checked_mul(text.strip_suffix(unit)?.parse::<u32>().ok()?.checked_mul(days)?)
    };
    let short =
        || super::daily::duration(&text).ok().filter(|_| text.ends_with(char::is_alphabetic));
    (days("y", 365).or_else(|| days("w", 7)).or_else(short).filter(|it| !it.is_zero()))
        .ok_or("expected a number with a unit, such as 12h, 30d or 1y; without this flag, the token does not expire")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_validity_needs_a_unit() {
        for (text, days) in [("1y", 365), ("2w", 14), ("90D", 90), ("30 days", 30), ("48h", 2)] {
            assert_eq!(validity(text), Ok(Duration::from_secs(days * 86_400)), "{text}");
        }
        assert!(["30", "0", "0y", "3mo", "99999999999y"].iter().all(|it| validity(it).is_err()));
    }
}
