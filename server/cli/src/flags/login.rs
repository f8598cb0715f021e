//! Flags of `ekiden login` and `ekiden context`.

use clap::{Args, Subcommand};
use net::tls::first_contact::Fingerprint;

use super::{ClientTls, Format};

#[derive(Debug, Args)]
#[command(rename_all = "snake_case")]
pub struct LoginFlags {
    /// The address of the application console, such as `https://HOST:8080`.
    pub url: String,
    /// Your account. Asks for its password, or reads it from standard input.
    #[arg(long, short)]
    pub user: Option<String>,
    /// Takes a token in the same way, instead of a password.
    #[arg(long, alias = "with-token", conflicts_with = "user")]
    pub with_token: bool,
    /// Trusts the cluster's authority if it has this fingerprint, which `ekiden init` prints.
    #[arg(long, conflicts_with_all = ["ssl_dir", "ssl_ca_file"])]
    pub fingerprint: Option<Fingerprint>,
    /// A name for the context, instead of the host.
    #[arg(long, value_parser = name)]
    pub name: Option<String>,
    #[command(flatten)]
    pub(crate) tls: ClientTls,
}

/// What to do with the contexts.
#[derive(Debug, Subcommand)]
pub enum ContextCommand {
    /// Shows each context, without its token. This is the default.
    #[command(alias = "ls")]
    List(Format),
    /// Makes a context the current one.
    Use {
        /// Its name.
        name: String,
    },
    /// Returns to the cluster on this machine, and keeps the contexts.
    Unset,
    /// Forgets a context, and revokes the token that was created for it.
    #[command(alias = "rm")]
    Remove {
        /// Its name.
        name: String,
    },
}

fn name(text: &str) -> Result<String, &'static str> {
    let is_word =
        !text.is_empty() && text.chars().all(|c| c.is_alphanumeric() || "._-:@".contains(c));
    is_word.then(|| text.to_owned()).ok_or("expected letters, digits and ._-:@")
}
