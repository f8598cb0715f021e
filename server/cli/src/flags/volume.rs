//! Flags of `ekiden volume`.

use std::ops::RangeInclusive;
use std::path::PathBuf;

use clap::{ArgAction, Args, Subcommand};
use host::duration::FlagDuration;
use model::{AppId, VolumePath};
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
    /// Creates a named volume, or lets it grow.
    Create {
        /// Its group and name, such as `/shop/data`.
        #[arg(value_parser = VolumePath::parse)]
        path: VolumePath,
        #[command(flatten)]
        disk: NewDisk,
    },
    /// Replaces the files of a volume, and keeps what it had. A named volume that does not exist is created.
    Import {
        #[command(flatten)]
        of: Chosen,
        #[command(flatten)]
        files: Files,
        #[command(flatten)]
        disk: NewDisk,
    },
    /// Copies out the files of a volume, as they are at one moment.
    Export {
        #[command(flatten)]
        of: Chosen,
        #[command(flatten)]
        files: Files,
    },
    /// Lists the volumes, or the snapshots of one.
    #[command(alias = "ls")]
    List {
        /// An app or a group, to list only its volumes; or a volume, to list its snapshots.
        #[arg(value_parser = crate::here::app_or_other, value_name = "/APP|VOLUME")]
        which: Option<String>,
        #[command(flatten)]
        format: Format,
    },
    /// Takes a snapshot of a volume, and of those that are mounted with it on the same schedule.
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
    /// Gives a kept volume a name, or gives it to an app with the others of its instance.
    Give {
        /// The id of the kept volume, or its beginning.
        volume: String,
        /// The path that it gets, or the app.
        #[arg(value_name = "/PATH|/APP")]
        app: String,
        /// The volume that makes way and is kept, or the app if it has one instance.
        #[arg(long, value_name = "VOLUME|/APP")]
        replace: Option<String>,
    },
    /// Lets an instance go on with a volume that is outdated or superseded, and so without the newer writes.
    Accept(Chosen),
    /// Replaces a named volume, or those of an instance, by empty ones. The data is kept for a while.
    Wipe(Chosen),
    /// Restores a snapshot. The data that it replaces is kept.
    #[command(rename_all = "snake_case")]
    Restore {
        /// The path of a named volume, the id of any volume or its beginning, or the id of an app with one instance.
        #[arg(value_parser = crate::here::app_or_other, value_name = "VOLUME|/APP", required_unless_present = "all")]
        volume: Option<String>,
        /// Instead, every volume whose machine is lost, from its newest snapshot.
        #[arg(long, conflicts_with_all = ["volume", "snapshot", "app", "to", "together", "host", "no_wait"])]
        all: bool,
        /// With `--all`, do not ask.
        #[arg(long, short)]
        yes: bool,
        /// Return once it has begun, instead of when it has ended.
        #[arg(long)]
        no_wait: bool,
        /// The id of the snapshot, instead of the latest.
        #[arg(long, value_name = "ID")]
        snapshot: Option<i64>,
        /// Restore for this app instead. If it does not exist, it is created as a copy without instances.
        #[arg(long, value_parser = AppId::parse)]
        app: Option<AppId>,
        /// Restore as this named volume instead.
        #[arg(long, value_name = "/PATH", value_parser = VolumePath::parse, conflicts_with = "app")]
        to: Option<VolumePath>,
        /// Also restore the volumes that are mounted together with this one. Naming an app implies this.
        #[arg(long, conflicts_with_all = ["app", "to"])]
        together: bool,
        /// The host name of the agent that gets the data.
        #[arg(long)]
        host: Option<String>,
        /// Confirm that a lost machine is off, and so runs the instance no longer.
        #[arg(long)]
        machine_is_off: bool,
    },
    /// Moves a volume to another agent, with all that mounts it and their other volumes. A project stands for all its volumes.
    #[command(rename_all = "snake_case")]
    Move {
        /// A volume, an app or a project. By default the project in the current folder.
        #[arg(value_parser = crate::here::app_or_other, value_name = "VOLUME|/APP|/GROUP")]
        volume: Option<String>,
        /// Return once it has begun, instead of when it has ended.
        #[arg(long)]
        no_wait: bool,
        /// The host name of that agent, instead of any that has room.
        #[arg(long)]
        host: Option<String>,
    },
    /// Cancels a move, a restore or an import.
    Cancel(Chosen),
    /// Ends a named volume, whose data is kept for a while. Deletes a kept volume for good, with its snapshots on agents.
    #[command(alias = "rm")]
    Remove {
        #[command(flatten)]
        of: Chosen,
        /// Deletes a kept volume without asking.
        #[arg(long, short)]
        yes: bool,
    },
    /// Shows how a named volume or the data of an app is protected, and changes what the flags name.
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
pub struct NewDisk {
    /// How much disk is reserved: MiB, or a size such as `20G`. A new volume gets 1 GiB by default.
    #[arg(long, value_parser = mebibytes)]
    pub size: Option<u32>,
    /// The host name of the agent that gets a new volume.
    #[arg(long)]
    pub host: Option<String>,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub struct Files {
    /// A folder, a `.tar` file, or `-` for a tar stream on standard input or output.
    #[arg(value_name = "FOLDER|FILE.tar|-")]
    pub local: Option<PathBuf>,
    /// A volume of this computer's Docker engine instead.
    #[arg(long, value_name = "NAME")]
    pub docker: Option<String>,
}

fn mebibytes(text: &str) -> Result<u32, String> {
    let (number, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let factor = match unit.trim().to_ascii_lowercase().as_str() {
        "" | "m" | "mb" | "mi" | "mib" => 1,
        "g" | "gb" | "gi" | "gib" => 1 << 10,
        "t" | "tb" | "ti" | "tib" => 1 << 20,
        _ => 0,
    };
    let size =
        number.parse::<u32>().ok().and_then(|it| it.checked_mul(factor)).filter(|it| *it > 0);
    size.ok_or_else(|| "expected a whole number of MiB above 0, or a size such as `20G`".to_owned())
}

#[derive(Debug, Args)]
pub struct Chosen {
    /// The path of a named volume, the id of any volume or its beginning, or the id of an app with one instance.
    #[arg(value_parser = crate::here::app_or_other, value_name = "VOLUME|/APP")]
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
    /// A named volume, or an app or a project for all its volumes. By default the project in the current folder.
    #[arg(value_parser = crate::here::app_or_other, value_name = "/PATH|/APP|/GROUP")]
    pub app: Option<String>,
    /// Instead, the protection that new volumes get from now on.
    #[arg(long, conflicts_with = "app")]
    pub default: bool,
    /// The time between two snapshots, such as `15m`. With `auto`, a volume gets one whenever it has changed; with
    /// `never`, only on request.
    #[arg(long, value_name = "DURATION", value_parser = schedule)]
    pub every: Option<Schedule>,
    /// How many other agents get each snapshot.
    #[arg(long, value_parser = |text: &str| whole_number(text, 0..=Protection::MAX_COPIES))]
    pub copies: Option<u32>,
    /// Whether each snapshot also goes to the off-site repository. By default it does, if the cluster has one.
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
    /// How long a lost machine is waited for before that, such as `5m` for a reboot, or `off`.
    #[arg(long, value_name = "DURATION", value_parser = limit)]
    pub restore_after: Option<Interval>,
    /// If that would lose the writes of more than this time, a person decides instead. `off` removes the limit.
    #[arg(long, value_name = "DURATION", value_parser = limit)]
    pub max_loss: Option<Interval>,
    #[command(flatten)]
    pub format: Format,
}

/// When snapshots are taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Schedule {
    Automatic,
    /// In seconds.
    Every(u32),
    Never,
}

/// Seconds; `None` for no limit.
#[derive(Debug, Clone, Copy)]
pub struct Interval(pub Option<u32>);

fn schedule(text: &str) -> Result<Schedule, String> {
    match text {
        "auto" => Ok(Schedule::Automatic),
        "never" => Ok(Schedule::Never),
        _ => seconds(text, Protection::EVERY_SECONDS).map(Schedule::Every),
    }
}

fn limit(text: &str) -> Result<Interval, String> {
    (text != "off").then(|| seconds(text, Protection::EVERY_SECONDS)).transpose().map(Interval)
}

pub(super) fn seconds(text: &str, range: RangeInclusive<u32>) -> Result<u32, String> {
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
