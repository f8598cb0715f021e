//! How a task ended, as the executor records it for the agent.

use crate::pairs::{Malformed, Pairs};

/// How a task ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExitReport {
    /// How the task's first process ended.
    pub exit: TaskExit,
    /// Set if the task exceeded its memory limit.
    pub out_of_memory: Option<OutOfMemory>,
    /// Set if the task hit its process limit.
    pub out_of_processes: Option<OutOfProcesses>,
}

/// How the first process ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TaskExit {
    /// It exited with this status.
    Exited(i32),
    /// It was killed by this signal.
    Signaled(i32),
    /// It could not be started, for this reason.
    Failed(String),
}

/// The task's memory usage when it exceeded its limit.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct OutOfMemory {
    /// The limit in bytes.
    pub limit: u64,
    /// The peak usage in bytes.
    pub used: u64,
    /// The kernel's memory statistics. Each line has a name and a number.
    pub statistics: String,
}

/// Details of a task that hit its process limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutOfProcesses {
    /// The maximum number of processes and threads.
    pub limit: u64,
    /// How many attempts to start a process or thread were denied.
    pub refused: u64,
}

impl From<TaskExit> for ExitReport {
    /// Describes a task that ended without hitting a resource limit.
    fn from(exit: TaskExit) -> Self {
        Self { exit, out_of_memory: None, out_of_processes: None }
    }
}

impl ExitReport {
    /// Serializes this value for the `exit` file.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut pairs = Pairs::default();
        match &self.exit {
            TaskExit::Exited(status) => pairs.push("exited", status),
            TaskExit::Signaled(signal) => pairs.push("signaled", signal),
            TaskExit::Failed(message) => pairs.push("failed", message),
        }
        if let Some(memory) = &self.out_of_memory {
            pairs.push("memory_limit", memory.limit);
            pairs.push("memory_used", memory.used);
            pairs.push("memory_statistics", &memory.statistics);
        }
        if let Some(OutOfProcesses { limit, refused }) = self.out_of_processes {
            pairs.push("processes_limit", limit);
            pairs.push("processes_refused", refused);
        }
        pairs.to_bytes()
    }

    /// Decodes what [`ExitReport::to_bytes`] has encoded.
    ///
    /// # Errors
    /// If the bytes are not an encoded report.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Malformed> {
        let pairs = Pairs::from_bytes(bytes)?;
        let exit = if pairs.get("exited").is_some() {
            TaskExit::Exited(pairs.number("exited")?)
        } else if pairs.get("signaled").is_some() {
            TaskExit::Signaled(pairs.number("signaled")?)
        } else {
            TaskExit::Failed(pairs.require("failed")?.to_owned())
        };
        let out_of_memory = match pairs.get("memory_limit") {
            None => None,
            Some(_) => Some(OutOfMemory {
                limit: pairs.number("memory_limit")?,
                used: pairs.number("memory_used")?,
                statistics: pairs.require("memory_statistics")?.to_owned(),
            }),
        };
        let out_of_processes = match pairs.get("processes_limit") {
            None => None,
            Some(_) => Some(OutOfProcesses {
                limit: pairs.number("processes_limit")?,
                refused: pairs.number("processes_refused")?,
            }),
        };
        Ok(Self { exit, out_of_memory, out_of_processes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ending_round_trips() {
        let memory = OutOfMemory { limit: 5, used: 4, statistics: "cache 0\nrss 4\n".to_owned() };
        for exit in
            [TaskExit::Exited(-1), TaskExit::Signaled(9), TaskExit::Failed("no `x`".to_owned())]
        {
            for out_of_memory in [None, Some(memory.clone())] {
                for out_of_processes in [None, Some(OutOfProcesses { limit: 3, refused: 2 })] {
                    let out_of_memory = out_of_memory.clone();
                    let exit_report =
                        ExitReport { exit: exit.clone(), out_of_memory, out_of_processes };
                    assert_eq!(ExitReport::from_bytes(&exit_report.to_bytes()), Ok(exit_report));
                }
            }
        }
    }

    #[test]
    fn the_first_format_version_stays_readable() {
        let exit_report = ExitReport::from(TaskExit::Exited(3));
        assert_eq!(ExitReport::from_bytes(b"exited\x003\0"), Ok(exit_report));
        assert!(ExitReport::from_bytes(b"exited\x003").is_err());
        assert!(ExitReport::from_bytes(b"else\x003\0").is_err());
    }

    /// The encoding must not change, because the executor that writes these bytes and the agent that reads them may be
    /// different versions of Ekiden.
    #[test]
    fn the_encoding_of_an_ending_is_stable() {
        let memory = OutOfMemory { limit: 5, used: 4, statistics: "cache 0\nrss 4\n".to_owned() };
        let processes = OutOfProcesses { limit: 3, refused: 2 };
        let encodings: [(ExitReport, &[u8]); 5] = [
            (TaskExit::Exited(3).into(), b"exited\x003\0"),
            (TaskExit::Signaled(9).into(), b"signaled\x009\0"),
            (TaskExit::Failed("no `x`".to_owned()).into(), b"failed\0no `x`\0"),
            (
                ExitReport { out_of_memory: Some(memory), ..TaskExit::Signaled(9).into() },
                b"signaled\x009\0memory_limit\x005\0memory_used\x004\0memory_statistics\0cache 0\nrss 4\n\0",
            ),
            (
                ExitReport { out_of_processes: Some(processes), ..TaskExit::Exited(-1).into() },
                b"exited\0-1\0processes_limit\x003\0processes_refused\x002\0",
            ),
        ];
        for (exit_report, bytes) in encodings {
            assert_eq!(
                exit_report.to_bytes().escape_ascii().to_string(),
                bytes.escape_ascii().to_string()
            );
            assert_eq!(ExitReport::from_bytes(bytes), Ok(exit_report));
        }
    }

    #[test]
    fn fields_added_by_later_versions_are_ignored() {
        let exit_report = ExitReport::from(TaskExit::Exited(3));
        assert_eq!(ExitReport::from_bytes(b"exited\x003\0weather\0fine\0"), Ok(exit_report));
    }
}
