//! An app's custom executor: a program that the agent starts in place of the app's command, and that is given the task.

use model::Scalar;

use super::{Command, RunSpec};

/// What precedes the task's id in the id of a custom executor.
pub const EXECUTOR_PREFIX: &str = "marathon-";

/// The app's `executor` and `executorResources`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Executor {
    /// The program. A relative path starts at the working directory.
    pub path: String,
    /// What the executor needs in addition to its task.
    pub resources: Option<ExecutorResources>,
}

/// Resources of an executor.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ExecutorResources {
    /// CPU shares.
    pub cpus: Scalar,
    /// Memory in MiB.
    pub mem: Scalar,
    /// Disk in MiB.
    pub disk: Scalar,
}

impl RunSpec {
    /// The CPUs, memory and disk that one instance takes, together with its executor.
    pub fn footprint(&self) -> [Scalar; 3] {
        let own = self.executor_resources();
        [(self.cpus(), own.cpus), (self.mem(), own.mem), (self.disk(), own.disk)]
            .map(|(task, own)| task.saturating_add(own))
    }

    /// What a custom executor, or that of a pod, takes beside the tasks.
    pub fn executor_resources(&self) -> ExecutorResources {
        let custom = || self.executor()?.resources;
        self.pod().map(|pod| pod.executor_resources).or_else(custom).unwrap_or_default()
    }
}

impl Executor {
    /// Whether this value of `executor` stands for the built-in executor.
    pub(super) fn is_built_in(path: &str) -> bool {
        matches!(path, "" | "//cmd")
    }

    /// The shell command that starts the executor with `command` as its arguments.
    ///
    /// Compat: the original Marathon quotes nothing but the path, and always runs `chmod`, which fails for a program
    /// that is read-only or belongs to another user. Source: d2iq-archive/marathon: TaskBuilder.build.
    pub fn shell_command(&self, command: &Command) -> String {
        // Without a slash, `exec` would search `PATH` instead of running the file that `chmod` has changed.
        let start = if self.path.starts_with('/') { "" } else { "./" };
        let path = quoted(&format!("{start}{}", self.path));
        let mut line = format!("[ -x {path} ] || chmod ug+rx {path} && exec {path}");
        let words = match command {
            Command::Shell(shell) => vec![shell.clone()],
            Command::Arguments(arguments) | Command::Program(arguments) => {
                arguments.iter().map(|it| quoted(it)).collect()
            }
            Command::ImageDefault => Vec::new(),
        };
        for word in words {
            line.push(' ');
            line.push_str(&word);
        }
        line
    }
}

/// `text` as one word of a shell command.
fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}
