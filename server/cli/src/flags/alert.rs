//! Flags of `ekiden alert`.

use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use clap::{Args, Subcommand};
use model::PathId;
use wire::alerts::Kind;
use wire::attention::Severity;

use super::Format;
use super::daily::duration;

#[derive(Debug, Subcommand)]
pub enum AlertCommand {
    /// Lists the alerts that are open, and those that have ended lately.
    #[command(alias = "ls")]
    List {
        /// Only those that touch this app, job or group.
        #[arg(default_value = "/", value_parser = crate::here::id)]
        id: PathId,
        /// How far back the list goes.
        #[arg(long, value_name = "DURATION", default_value = "1d", value_parser = seconds)]
        since: u32,
        /// Only those that are open.
        #[arg(long, conflicts_with = "since")]
        open: bool,
        #[command(flatten)]
        format: Format,
    },
    /// Shows an alert with its evidence, the last lines, and who was told.
    Show {
        /// Its id.
        alert: u64,
        #[command(flatten)]
        format: Format,
    },
    /// Sends nothing new about an alert, an app, a group or a machine for a time.
    #[command(alias = "silence")]
    Mute {
        #[command(flatten)]
        target: Muted,
        /// For how long.
        #[arg(long = "for", value_name = "DURATION", default_value = "1h", value_parser = seconds)]
        seconds: u32,
    },
    /// Ends a mute early.
    Unmute(Muted),
    /// Lists the mutes that are in force.
    Mutes(Format),
    /// Lists, sets, tests and removes those who are told.
    #[command(subcommand, alias = "receivers")]
    Receiver(ReceiverCommand),
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub struct Muted {
    /// The id of an alert, or of an app, a job or a group. `/` is everything, machines too.
    pub(crate) what: Option<String>,
    /// The host name of a machine.
    #[arg(long)]
    pub(crate) host: Option<String>,
}

#[derive(Debug, Subcommand)]
pub enum ReceiverCommand {
    /// Lists the receivers, and whether their messages arrive.
    #[command(alias = "ls")]
    List(Format),
    /// Makes a receiver, or changes the settings that are given.
    #[command(alias = "add")]
    Set(Box<ReceiverFlags>),
    /// Sends a test, and prints the answer. Settings that are given are tried, but not stored.
    Test(Box<ReceiverFlags>),
    /// Removes a receiver.
    #[command(alias = "rm")]
    Remove { name: String },
}

#[derive(Debug, Args)]
pub struct ReceiverFlags {
    pub(crate) name: String,
    /// The URL of a webhook or a chat, or smtp://USER@HOST:PORT. With `-` it is read from standard input.
    pub(crate) address: Option<String>,
    /// By default the kind follows from the address.
    #[arg(long, value_parser = PossibleValuesParser::new(Kind::ALL.map(Kind::name)).try_map(named::<Kind>))]
    pub(crate) kind: Option<Kind>,
    /// A file with the SMTP password, a token, or the key that signs requests; `-` is standard input.
    #[arg(long, value_name = "FILE")]
    pub(crate) secret_file: Option<PathBuf>,
    /// A further header as `Name: value`, or `@FILE` with such lines. They replace the earlier ones, and `''` removes those.
    #[arg(long, value_name = "HEADER")]
    pub(crate) header: Option<Vec<String>>,
    /// The receiver's own certificate, or that of a private authority which has signed it.
    #[arg(long, value_name = "FILE")]
    pub(crate) receiver_ca: Option<PathBuf>,
    /// The sender of mail. By default it is the SMTP user.
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) from: Option<String>,
    /// The recipients of mail. They replace the earlier ones.
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',')]
    pub(crate) to: Option<Vec<String>>,
    /// Only alerts that touch these groups, in place of the earlier ones. `/` is all alerts.
    #[arg(long, alias = "groups", value_name = "GROUP", value_delimiter = ',')]
    pub(crate) group: Option<Vec<String>>,
    /// The least severity that is sent. At first it is `warning`.
    #[arg(long, value_parser = PossibleValuesParser::new(["critical", "warning", "notice"]).try_map(named::<Severity>))]
    pub(crate) severity: Option<Severity>,
    /// `en` or `zh-CN`.
    #[arg(long, alias = "lang")]
    pub(crate) language: Option<String>,
    /// Sends the last lines of a task that has failed, which may have secrets. `--logs=false` ends that.
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) logs: Option<bool>,
    /// The address of the application console, for links. By default it is that of the leader.
    #[arg(long, value_name = "URL")]
    pub(crate) console_url: Option<String>,
}

fn named<T: serde::de::DeserializeOwned>(name: String) -> serde_json::Result<T> {
    serde_json::from_value(name.into())
}

fn seconds(text: &str) -> Result<u32, &'static str> {
    duration(text).map(|it| u32::try_from(it.as_secs()).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mute_takes_short_and_long_units() {
        assert_eq!(["1d", "24h", "1440m", "1days"].map(seconds), [Ok(86_400); 4]);
    }
}
