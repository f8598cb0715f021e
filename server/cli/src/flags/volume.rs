//! Flags of `ekiden volume`.

use std::ops::RangeInclusive;

use clap::{ArgAction, Args, Subcommand};
use host::duration::FlagDuration;
use model::AppId;
use wire::volumes::Protection;

use super::{Format, MarathonTarget};
use crate::flags::whole_number;

// Not a doc comment, because clap would show it as the command's help.
#[derive(Debug, Args)]
#[command(rename_all = "snake_case")]
pub struct VolumeFlags {
    #[command(subcommand)]
    pub command: VolumeCommand,
    #[command(flatten)]
    pub target: MarathonTarget,
}

/// What to do with the volumes.
#[derive(Debug, Subcommand)]
pub enum VolumeCommand {
    /// Lists the volumes, or the snapshots of one.
    List {
        /// An app or a group, to list only its volumes; or a volume, to list its snapshots.
        #[arg(value_name = "/APP|VOLUME")]
        which: Option<String>,
        #[command(flatten)]
        format: Format,
    },
    /// Takes a snapshot of all volumes of an instance.
    #[command(rename_all = "snake_case")]
    Snapshot {
        #[command(flatten)]
        of: Lasting,
        /// Begin new repositories, in place of damaged ones. Afterwards all earlier snapshots on agents are deleted.
        #[arg(long)]
        new_repository: bool,
    },
    /// Reads all data in the repositories of a volume, and fails if one is damaged.
    Verify(Lasting),
    /// Gives a kept volume to an app, with the others of its instance.
    Give {
        /// The id of the kept volume, or its beginning.
        volume: String,
        /// The app that gets it.
        #[arg(value_parser = AppId::parse)]
        app: AppId,
        /// The volume that makes way and is kept, or the app if it has one instance.
        #[arg(long, value_name = "VOLUME|/APP")]
        replace: Option<String>,
    },
    /// Lets an instance go on with a volume that is outdated or superseded, and so without the newer writes.
    Accept(Chosen),
    /// Replaces an instance by one with empty volumes. Its own are kept for a while.
    Wipe(Chosen),
    /// Restores a snapshot. The data that it replaces is kept.
    #[command(rename_all = "snake_case")]
    Restore {
        #[command(flatten)]
        of: Lasting,
        /// The id of the snapshot, instead of the latest.
        #[arg(long, value_name = "ID")]
        snapshot: Option<i64>,
        /// Restore for this app instead. If it does not exist, it is created as a copy without instances.
        #[arg(long, value_parser = AppId::parse)]
        app: Option<AppId>,
        /// The host name of the agent that gets the data.
        #[arg(long)]
        host: Option<String>,
        /// Confirm that a lost machine is off, and so runs the instance no longer.
        #[arg(long)]
        machine_is_off: bool,
    },
    /// Moves an instance to another agent, with its data.
    Move {
        #[command(flatten)]
        of: Lasting,
        /// The host name of that agent, instead of any that has room.
        #[arg(long)]
        host: Option<String>,
    },
    /// Cancels a move or a restore.
    Cancel(Chosen),
    /// Deletes a kept volume for good, with the others of its instance and their snapshots on agents.
    Remove(Chosen),
    /// Shows how the data of an app is protected, and changes what the flags name.
    Protect(Protect),
    /// Prints the name and the password of the repository with a volume's snapshots, for use with restic.
    Key {
        #[command(flatten)]
        of: Chosen,
        #[command(flatten)]
        format: Format,
    },
}

#[derive(Debug, Args)]
pub struct Chosen {
    /// The id of a volume or its beginning, or the id of an app with one instance.
    #[arg(value_name = "VOLUME|/APP")]
    pub volume: String,
}

#[derive(Debug, Args)]
#[command(rename_all = "snake_case")]
pub struct Lasting {
    #[command(flatten)]
    pub chosen: Chosen,
    /// Return once it has begun, instead of when it has ended.
    #[arg(long)]
    pub no_wait: bool,
}

#[derive(Debug, Args)]
#[command(rename_all = "snake_case")]
pub struct Protect {
    /// The app.
    #[arg(value_parser = AppId::parse, required_unless_present = "default")]
    pub app: Option<AppId>,
    /// Instead of an app's protection, the one that every app gets with its first volume from now on.
    #[arg(long, conflicts_with = "app")]
    pub default: bool,
    /// The time between two snapshots, such as `15mins`, or `never`.
    #[arg(long, value_name = "DURATION", value_parser = interval)]
    pub every: Option<Interval>,
    /// How many other agents get each snapshot.
    #[arg(long, value_parser = |text: &str| whole_number(text, 0..=Protection::MAX_COPIES))]
    pub copies: Option<u32>,
    /// Whether each snapshot also goes to the agents' `--snapshot_repository`.
    #[arg(long, action = ArgAction::Set, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub offsite: Option<bool>,
    /// How long an instance may be paused for a snapshot.
    #[arg(long, value_name = "DURATION", value_parser = |text: &str| seconds(text, Protection::PAUSE_SECONDS))]
    pub max_pause: Option<u32>,
    /// Whether an instance moves with its data when its agent is drained.
    #[arg(long, action = ArgAction::Set, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub move_on_drain: Option<bool>,
    /// Whether the latest snapshot is restored elsewhere when a machine is lost. An instance is then killed 20 s after its
    /// agent has lost the masters, so a lost quorum stops it too.
    #[arg(long, action = ArgAction::Set, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub restore_on_loss: Option<bool>,
    /// How long a lost machine is waited for before that, such as `5mins` for a reboot, or `off`.
    #[arg(long, value_name = "DURATION", value_parser = limit)]
    pub restore_after: Option<Interval>,
    /// If that would lose the writes of more than this time, a person decides instead. `off` removes the limit.
    #[arg(long, value_name = "DURATION", value_parser = limit)]
    pub max_loss: Option<Interval>,
    #[command(flatten)]
    pub format: Format,
}

/// Seconds; `None` for never.
#[derive(Debug, Clone, Copy)]
pub struct Interval(pub Option<u32>);

fn interval(text: &str) -> Result<Interval, String> {
    (text != "never").then(|| seconds(text, Protection::EVERY_SECONDS)).transpose().map(Interval)
}

fn limit(text: &str) -> Result<Interval, String> {
    (text != "off").then(|| seconds(text, Protection::EVERY_SECONDS)).transpose().map(Interval)
}

fn seconds(text: &str, range: RangeInclusive<u32>) -> Result<u32, String> {
    let FlagDuration(time) = text.parse()?;
    let seconds = u32::try_from(time.as_secs()).ok().filter(|it| range.contains(it));
    let shown = |it: u32| match it % 86_400 {
        0 => format!("{}days", it / 86_400),
        _ => FlagDuration(std::time::Duration::from_secs(it.into())).to_string(),
    };
    seconds.ok_or_else(|| {
        format!("expected a duration from {} to {}", shown(*range.start()), shown(*range.end()))
    })
}
