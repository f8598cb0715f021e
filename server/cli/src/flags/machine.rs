//! Flags of `ekiden token` and `ekiden machine`.

use std::time::Duration;

use clap::Subcommand;
use net::joining::JoinToken;
use wire::machines::Scope;

use super::Format;

/// What to do with the tokens.
#[derive(Debug, Subcommand)]
pub enum TokenCommand {
    /// Prints the line that joins a machine. It works on any number of machines until it expires.
    Create {
        /// `agent`, which includes balancers and name servers, or `master`, which includes everything.
        #[arg(long = "for", default_value = "agent", value_parser = scope)]
        scope: Scope,
        /// How long it is valid, up to 365 days.
        #[arg(long, default_value = "24h", value_parser = super::daily::duration)]
        valid_for: Duration,
        #[command(flatten)]
        format: Format,
    },
    /// Shows the tokens that are valid, without their secrets.
    List(Format),
    /// Ends a token. The machines that have joined with it stay.
    Revoke {
        /// Its id, or the whole token.
        #[arg(value_parser = token_id)]
        id: String,
    },
}

/// What to do with the machines.
#[derive(Debug, Subcommand)]
pub enum MachineCommand {
    /// Shows each machine with its services.
    List(Format),
    /// Moves a machine's tasks away, takes it out of the cluster, and ends its certificates.
    Remove {
        /// Its address or name.
        machine: String,
        /// Kills its tasks instead.
        #[arg(long)]
        force: bool,
    },
}

fn scope(text: &str) -> Result<Scope, &'static str> {
    [Scope::Agent, Scope::Master]
        .into_iter()
        .find(|it| it.to_string() == text)
        .ok_or("expected `agent` or `master`")
}

/// Keeps the secret of a whole token out of the request's path, which the audit trail records.
fn token_id(text: &str) -> Result<String, &'static str> {
    let id = text.trim().split('.').next().filter(|id| JoinToken::is_id(id));
    id.map(str::to_owned).ok_or("expected 8 hexadecimal digits, as in `ekiden token list`")
}
