//! Flags of `ekiden job`.

use clap::{Args, Subcommand};
use model::PathId;

use super::Format;

#[derive(Debug, Subcommand)]
pub enum JobCommand {
    /// Shows every job with its next and its last run, or the runs of one job.
    #[command(alias = "ls")]
    List {
        /// A group, to show only its jobs; or a job, to show its runs.
        #[arg(value_name = "ID", default_value = "/", value_parser = crate::here::id)]
        within: PathId,
        #[command(flatten)]
        format: Format,
    },
    /// Prints the definition of a job as JSON. It can be deployed again.
    Get(OfJob),
    /// Runs a job now, prints its output, and fails unless the run succeeds.
    Run {
        #[command(flatten)]
        of: OfJob,
        /// Prints the number of the run, and does not wait.
        #[arg(long, short)]
        detach: bool,
        /// Fails if the run has not ended after this time, such as `90s` or `2h`. The run goes on.
        #[arg(long, value_name = "DURATION", value_parser = super::daily::duration, conflicts_with = "detach")]
        timeout: Option<std::time::Duration>,
    },
    /// Prints the output of a job's latest run.
    Logs {
        #[command(flatten)]
        of: OfJob,
        /// The number or the id of another run.
        #[arg(long)]
        run: Option<String>,
        /// Goes on until the run has ended.
        #[arg(long, short)]
        follow: bool,
    },
    /// Stops the active runs of a job, and waits until they have ended. Its schedule goes on.
    Stop {
        #[command(flatten)]
        of: OfJob,
        /// The number or the id of the only run to stop.
        #[arg(long)]
        run: Option<String>,
    },
    /// Suspends the schedules of a job, and its `after`.
    Pause(OfJob),
    /// Ends a pause. The runs that were due meanwhile are not made up for.
    Resume(OfJob),
    /// Deletes a job with the record of its runs.
    #[command(alias = "rm")]
    Remove {
        #[command(flatten)]
        of: OfJob,
        /// Does not ask first.
        #[arg(long, short)]
        yes: bool,
        /// Also if it has active runs, which are stopped.
        #[arg(long)]
        force: bool,
    },
}

#[derive(Debug, Args)]
pub struct OfJob {
    /// The id, such as `/shop/export`.
    #[arg(value_parser = crate::here::id)]
    pub job: PathId,
}
