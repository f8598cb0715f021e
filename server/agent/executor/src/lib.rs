//! The interface between an agent and the executor of one shell task. The interface consists of files in a folder that
//! belongs to the task.
//!
//! The agent writes the file `spec` and starts `ekiden-executor run FOLDER`. That process tries to create `claim` as a
//! hard link to a file that contains the process's identity. The first process to succeed becomes the executor, so a
//! task is started at most once, no matter how often the start is requested. The file `task` identifies the task's
//! first process, and is written before the task's program runs. The file `exit` says how the task ended. Writing a
//! line to the fifo `control` asks the executor to end the task.
//!
//! `ekiden-executor ask FOLDER` runs an extra command alongside the task. Its standard input is a socket, on which the
//! agent sends the command's streams ([`send_streams`]) and then the [`ExtraCommand`]. Each further byte is a signal for
//! the command, and closing the socket kills it. On standard output the agent gets [`STARTED`] if the command runs, and
//! in any case an [`ExitReport`]. This exchange may change, because an agent always uses its own version for it.
//!
//! `ekiden-executor guard` and `ekiden-executor pause` act on the [`users`] of persistent volumes, in the agent's stead.
//!
//! The agent and the executor also write files in folders that the task can modify. The [`sandbox`] module opens those
//! files.
//!
//! Every file is written under another name and then moved into place, so readers see only complete files. Later
//! versions of the agent and of the executor read these formats, so the meaning of existing entries must not change.
#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod exit_report;
mod extra_command;
mod identity;
mod lease;
mod pairs;
pub mod sandbox;
mod spec;
pub mod users;

pub use crate::exit_report::{ExitReport, OutOfMemory, OutOfProcesses, TaskExit};
pub use crate::extra_command::{ExtraCommand, receive_streams, send_streams};
pub use crate::identity::{Identity, Status, boot_id, send_signals};
pub use crate::lease::Lease;
pub use crate::pairs::Malformed;
pub use crate::spec::{Limit, MemoryCgroup, Spec, Volume};

/// Names of the files in a task's folder.
pub mod file {
    /// What to run: [`crate::Spec`].
    pub const SPEC: &str = "spec";
    /// Holds the [`crate::Identity`] of the executor that claimed the task.
    pub const CLAIM: &str = "claim";
    /// The first process of the task: [`crate::Identity`].
    pub const TASK: &str = "task";
    /// How the task ended: [`crate::ExitReport`].
    pub const EXIT: &str = "exit";
    /// The fifo that receives [`crate::stop_request`]s.
    pub const CONTROL: &str = "control";
}

/// The variables that tell `ekiden-executor run` how many bytes of `stdout` and of `stderr` to keep. They are not in the
/// [`Spec`], which an agent that goes back to an earlier version must still be able to read.
pub const OUTPUT_LIMITS: [&str; 2] = ["MAX_STDOUT_BYTES", "MAX_STDERR_BYTES"];

/// The variable that names the file in which the agent notes how many bytes output must leave free for volumes.
pub const RESERVED_BYTES: &str = "RESERVED_BYTES_FILE";

/// What the executor prints to stdout once the task's program is running. Any other output is an error message.
pub const STARTED: &str = "started";

/// What the executor prints if another executor has claimed the task, or if the agent has abandoned the task.
pub const CLAIMED: &str = "claimed";

/// What `ekiden-executor pause` prints once the users of its volumes have stopped.
pub const PAUSED: &str = "paused\n";

/// What it prints if there are none.
pub const UNUSED: &str = "unused\n";

/// The line that asks the executor to end its task within `grace_ms`.
#[must_use]
pub fn stop_request(grace_ms: u64) -> String {
    format!("{grace_ms}\n")
}

/// The shortest grace period among the stop requests read from the control fifo; `None` if no line is a number.
#[must_use]
pub fn shortest_grace(lines: &str) -> Option<u64> {
    lines.lines().filter_map(|line| line.trim().parse().ok()).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shortest_grace_period_of_several_stop_requests_wins() {
        let requests = [stop_request(5_000), stop_request(0), stop_request(70)].concat();
        assert_eq!(shortest_grace(&requests), Some(0));
        assert_eq!(shortest_grace("nonsense\n"), None);
    }

    /// These file names and messages must not change. After an upgrade, the new agent relies on them to communicate
    /// with executors that are still running.
    #[test]
    fn file_names_and_protocol_messages_are_stable() {
        let names = [file::SPEC, file::CLAIM, file::TASK, file::EXIT, file::CONTROL];
        assert_eq!(names, ["spec", "claim", "task", "exit", "control"]);
        assert_eq!((STARTED, CLAIMED), ("started", "claimed"));
        assert_eq!(stop_request(5_000), "5000\n");
        // Requests that only newer executors understand are ignored.
        assert_eq!(shortest_grace("5000\npause 3\n"), Some(5_000));
    }
}
