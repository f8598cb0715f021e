//! Flags of the commands for daily work with apps.
//!
//! An argument named `id` is completed with the ids of the cluster's apps. The structs have no doc comments, because
//! clap would show them as the help of a command.

use std::time::Duration;

use clap::{Args, Subcommand};
use host::duration::FlagDuration;
use model::{PathId, Timestamp};

use super::containers::{CpFlags, ExecFlags, ForwardFlags, RunFlags};
use super::{
    ContextCommand, DeployFlags, Format, ImageCommand, JobCommand, LoginFlags, MarathonTarget,
    whole_number,
};

#[derive(Debug, Subcommand)]
pub enum DailyCommand {
    /// Signs in to a cluster, and remembers it for later commands.
    Login(LoginFlags),
    /// Lists, chooses and removes the clusters that you have logged in to.
    #[command(args_conflicts_with_subcommands = true)]
    Context {
        #[command(subcommand)]
        command: Option<ContextCommand>,
        #[command(flatten)]
        format: Format,
    },
    /// Creates or updates an app, a pod, a group, a job or a compose project, and waits until the apps run.
    Deploy {
        #[command(flatten)]
        flags: DeployFlags,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Removes the apps and jobs of a project or a group. Its volumes stay, unless you say otherwise.
    Down {
        #[command(flatten)]
        flags: super::DownFlags,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Prints the files from which a project or a group was deployed, or writes them into a folder.
    Source {
        #[command(flatten)]
        flags: super::SourceFlags,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Lists the projects and the other groups, each with how many of its instances run.
    Ls {
        #[command(flatten)]
        format: Format,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Lists, inspects, scales, stops, restarts, rolls back and destroys apps and pods.
    App {
        #[command(subcommand)]
        command: AppCommand,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Lists, runs, stops and removes jobs, and prints their output.
    Job {
        #[command(subcommand)]
        command: JobCommand,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Lists, uploads and removes the images that the cluster keeps itself.
    Image {
        #[command(subcommand)]
        command: ImageCommand,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Lists, adds, checks and removes domains, and gives them HTTPS.
    #[command(alias = "domains")]
    Domain {
        #[command(subcommand)]
        command: super::DomainCommand,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Shows the cluster's network, encrypts it, and closes projects to each other.
    Network {
        #[command(subcommand)]
        command: super::NetworkCommand,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Prints the output of all instances of an app or a group, in order of time.
    Logs {
        #[command(flatten)]
        flags: LogsFlags,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Runs a command in an instance of an app, and exits with its status.
    Exec {
        #[command(flatten)]
        flags: ExecFlags,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Runs a command in a new container of an app or a job, with its volumes, and exits with its status.
    Run {
        #[command(flatten)]
        flags: RunFlags,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Makes ports of an app's instance reachable on this machine, without publishing them, until it is interrupted.
    PortForward {
        #[command(flatten)]
        flags: ForwardFlags,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Copies files and folders to or from the container of an app.
    Cp {
        #[command(flatten)]
        flags: CpFlags,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Shows the CPU and memory that apps really use, the busiest first.
    Top {
        /// A group, to show only its apps; or an app, to show its instances.
        #[arg(default_value = "/", value_parser = crate::here::id)]
        id: PathId,
        #[command(flatten)]
        format: Format,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Shows what needs attention in the cluster.
    Status {
        /// Exits with 1 if there is a warning, and with 2 if something is critical or the cluster does not answer.
        #[arg(long)]
        check: bool,
        #[command(flatten)]
        format: Format,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Lists and mutes alerts, and sets who is told of them.
    #[command(alias = "alerts")]
    Alert {
        #[command(subcommand)]
        command: super::AlertCommand,
        #[command(flatten)]
        target: MarathonTarget,
    },
    /// Prints the ids of all apps, if one may follow these words. Used by the completion scripts.
    #[command(hide = true, name = "__ids")]
    Ids {
        #[arg(last = true)]
        words: Vec<String>,
    },
}

#[derive(Debug, Subcommand)]
pub enum AppCommand {
    /// Shows every app and pod with its state.
    #[command(alias = "ls")]
    List {
        /// Shows only what is in this group.
        #[arg(value_name = "GROUP", default_value = "/", value_parser = crate::here::id)]
        id: PathId,
        /// Prints only the ids.
        #[arg(long, short, conflicts_with = "json")]
        quiet: bool,
        #[command(flatten)]
        format: Format,
    },
    /// Shows an app's instances or a project's apps, and what is wrong with them.
    Status(Reading),
    /// Prints the definition of an app or a group, always as JSON. It can be deployed again.
    Get(Reading),
    /// Shows who has changed an app or a group, and how each change ended.
    History(Reading),
    /// Changes the number of instances, or makes the app scale itself.
    Scale {
        #[command(flatten)]
        change: Changing,
        #[command(flatten)]
        flags: super::ScaleFlags,
    },
    /// Replaces all instances of an app or a project with new ones, in the order of `depends_on`.
    Restart(Acting),
    /// Stops all instances of an app or a project, each after those that depend on it. Definitions and data stay.
    Stop(Acting),
    /// Starts a stopped app or project again, with as many instances as before.
    Start(Acting),
    /// Returns an app or a group to what it was before its last update.
    Rollback {
        #[command(flatten)]
        change: Acting,
        /// Returns to this version of `ekiden app history` instead.
        #[arg(long, value_name = "VERSION", value_parser = Timestamp::parse)]
        to: Option<Timestamp>,
        /// Goes back even where an app would get older data, or none. Its present data stays where it is.
        #[arg(long)]
        start_empty: bool,
    },
    /// Lets go of the machine that a service or a project is tied to by its paths.
    Release {
        #[command(flatten)]
        of: Subject,
        /// Goes to this agent. Otherwise the present one must be lost or drained.
        #[arg(long)]
        host: Option<String>,
        /// Does not ask first.
        #[arg(long, short)]
        yes: bool,
    },
    /// Takes a canary or blue/green upgrade to its next stage.
    Promote(Steering),
    /// Holds the running deployment of an app.
    Pause(Subject),
    /// Continues a paused deployment.
    Resume(Steering),
    /// Stops and deletes an app, or a group with all that is in it.
    Destroy {
        #[command(flatten)]
        change: Changing,
        /// Does not ask first.
        #[arg(long, short)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub struct Subject {
    /// The id, such as `/shop/web`. In a project's folder, the name of a service will do.
    #[arg(value_parser = crate::here::id)]
    pub id: PathId,
}

#[derive(Debug, Args)]
pub struct Scope {
    /// An id such as `/shop/web` or `/shop`. In a project's folder, the name of a service will do, and none means the project.
    #[arg(value_parser = crate::here::id)]
    id: Option<PathId>,
}

impl Scope {
    /// What has been named, or else the project in the current folder.
    pub(crate) fn id(&self) -> anyhow::Result<PathId> {
        self.id.clone().map_or_else(crate::here::group, Ok)
    }
}

#[derive(Debug, Args)]
pub struct Acting {
    #[command(flatten)]
    pub of: Scope,
    #[command(flatten)]
    pub waiting: Waiting,
    /// Replaces a deployment that is still running.
    #[arg(long)]
    pub force: bool,
}

#[derive(Debug, Args)]
pub struct Reading {
    #[command(flatten)]
    pub of: Scope,
    #[command(flatten)]
    pub format: Format,
}

#[derive(Debug, Args)]
pub struct Steering {
    #[command(flatten)]
    pub of: Subject,
    #[command(flatten)]
    pub waiting: Waiting,
}

#[derive(Debug, Args)]
pub struct Changing {
    #[command(flatten)]
    pub of: Subject,
    #[command(flatten)]
    pub waiting: Waiting,
    /// Replaces a deployment that is still running.
    #[arg(long)]
    pub force: bool,
}

#[derive(Debug, Clone, Copy, Args)]
pub struct Waiting {
    /// Prints the id of the deployment, and does not wait.
    #[arg(long, short, conflicts_with = "timeout")]
    pub detach: bool,
    /// Fails if it takes longer than this, such as `90s`, `10m` or `2h`.
    #[arg(long, default_value = "10m", value_name = "DURATION", value_parser = duration)]
    pub timeout: Duration,
}

#[derive(Debug, Args)]
pub struct LogsFlags {
    #[command(flatten)]
    pub of: Scope,
    /// Goes on with new lines, also through upgrades and failovers.
    #[arg(long, short)]
    pub follow: bool,
    /// Begins at an age such as `15m`, a time such as `2030-01-12T18:00:00Z`, or the last `deployment`.
    #[arg(long, value_name = "TIME")]
    pub since: Option<String>,
    /// Ends at such a time.
    #[arg(long, value_name = "TIME", conflicts_with = "follow")]
    pub until: Option<String>,
    /// Begins with the last N lines, instead of `all`. In a group, each app and job has that many.
    #[arg(long, short = 'n', value_name = "N", value_parser = tail)]
    pub tail: Option<Tail>,
    /// Prints only the text of each line.
    #[arg(long, conflicts_with = "json")]
    pub no_log_prefix: bool,
    /// Prints the time even with --no-log-prefix.
    #[arg(long, short)]
    pub timestamps: bool,
    /// Prints no colours, even on a terminal.
    #[arg(long)]
    pub no_color: bool,
    /// Shows only lines that contain this text, with A to Z in either case. It is not a pattern.
    #[arg(long, value_name = "TEXT")]
    pub grep: Option<String>,
    /// Prints the very bytes that the present instances have written, one instance after the other.
    #[arg(long, conflicts_with_all = ["follow", "since", "until", "tail", "grep", "json"])]
    pub raw: bool,
    #[command(flatten)]
    pub format: Format,
}

/// A number of lines; `None` for all.
#[derive(Debug, Clone, Copy)]
pub struct Tail(pub Option<usize>);

fn tail(text: &str) -> Result<Tail, String> {
    (text != "all").then(|| whole_number(text, 0..=1_000_000)).transpose().map(Tail)
}

/// Also takes bare seconds, and sums such as `1h30m`.
pub(super) fn duration(text: &str) -> Result<Duration, &'static str> {
    let single = |text: &str| {
        Some(text.parse().or_else(|_| format!("{text}s").parse::<FlagDuration>()).ok()?.0)
    };
    let mut parts = text.split_inclusive(char::is_alphabetic);
    single(text)
        .or_else(|| parts.try_fold(Duration::ZERO, |sum, it| sum.checked_add(single(it)?)))
        .filter(|it| !it.is_zero())
        .ok_or("expected a duration such as 90s, 10m or 2h")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_has_short_or_long_units() {
        for text in ["3600", "3600s", "60m", "1h", "60mins", "59m60s"] {
            assert_eq!(duration(text), Ok(Duration::from_secs(3_600)), "{text}");
        }
        assert!(duration("0").is_err() && duration("soon").is_err());
    }
}
