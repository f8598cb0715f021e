//! Journal records, from which a restarted agent rebuilds its state.
//!
//! A record is written before its change becomes externally visible: a task is recorded before its container is
//! created, and an update is recorded before it is sent. Replaying any prefix of a journal yields a state that the
//! agent was once in.

use std::time::Duration;

use bytes::Bytes;
use model::identity::{instance_of, is_run};
use model::stored;
use model::{AgentId, ContainerId, Epoch, FrameworkId, TaskId};
use prost::Message;
use proto::mesos::v1;
use serde::{Deserialize, Serialize};

use crate::container::ContainerName;
use crate::executor::group::Sentence;
use crate::executor::{End, Ending, Parent};
use crate::holdings::{Change, Folder};
use crate::task::TaskKey;

/// A journal record. The names of all fields and variants in it are stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// What has happened.
    pub entry: Entry,
}

/// The content of a record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Entry {
    /// A master has registered the agent.
    Admitted {
        /// The agent's id from now on.
        agent: AgentId,
    },
    /// The agent has accepted a master with this leadership epoch. From now on it rejects masters with a lower epoch.
    Follows {
        /// Epoch of the master.
        epoch: Epoch,
    },
    /// A framework has tasks on this agent.
    Framework {
        /// `mesos.v1.FrameworkInfo`.
        info: Proto,
    },
    /// The agent has accepted a task with a built-in executor. The record includes the id that the task's container will get, if one is created.
    Taken {
        /// Framework of the task.
        framework: FrameworkId,
        /// Id of the master's launch request for the task.
        launch_id: String,
        /// `mesos.v1.TaskInfo`.
        info: Proto,
        /// Id assigned to the task's container.
        container: ContainerId,
    },
    /// A task has a new status update, which has not been acknowledged yet.
    Updated {
        /// Framework of the task.
        framework: FrameworkId,
        /// The task.
        task: TaskId,
        /// `mesos.v1.TaskStatus`.
        status: Proto,
    },
    /// The framework has acknowledged the oldest pending update of a task.
    Acknowledged {
        /// Framework of the task.
        framework: FrameworkId,
        /// The task.
        task: TaskId,
        /// UUID of the update.
        uuid: Vec<u8>,
    },
    /// The task is being killed.
    KillOrdered {
        /// Framework of the task.
        framework: FrameworkId,
        /// The task.
        task: TaskId,
        /// Time between the request to stop and the kill.
        grace_ms: u64,
    },
    /// The framework was shut down: updates of its tasks are no longer sent.
    FrameworkEnded {
        /// The framework.
        framework: FrameworkId,
    },
    /// The agent has left its cluster. All earlier records become obsolete, except for the generation, the epoch, the
    /// boot ID, reservations and volumes.
    Left,
    /// The machine was booted. Any task that was accepted before this record was written no longer has a running
    /// container.
    Booted {
        /// The boot ID reported by the operating system.
        boot: String,
    },
    /// The task is being killed because it has reached its time limit.
    OutOfTime {
        /// Framework of the task.
        framework: FrameworkId,
        /// The task.
        task: TaskId,
    },
    /// The cluster has been recovered or restored. From now on the agent rejects masters of an earlier generation, and
    /// their epochs no longer count.
    Generation {
        /// The cluster's generation.
        generation: u64,
    },
    /// The agent has accepted a custom executor.
    ExecutorTaken {
        /// Framework of the executor.
        framework: FrameworkId,
        /// Id of the master's launch request that started it.
        launch_id: String,
        /// `mesos.v1.ExecutorInfo`.
        info: Proto,
        /// Id assigned to its container.
        container: ContainerId,
    },
    /// The agent has accepted a task for a custom executor.
    TaskQueued {
        /// The executor's container.
        name: ContainerName,
        /// Id of the master's launch request for the task.
        launch_id: String,
        /// `mesos.v1.TaskInfo`, without its executor.
        info: Proto,
    },
    /// The container of a custom executor has been seen running. No task is sent to it earlier.
    ExecutorStarted {
        /// The container.
        name: ContainerName,
    },
    /// A custom executor has been told to kill a task.
    KillForwarded {
        /// Framework of the task.
        framework: FrameworkId,
        /// The task.
        task: TaskId,
        /// The grace period that overrides the task's own.
        grace_ms: Option<u64>,
    },
    /// The agent is ending a custom executor.
    ExecutorEnding {
        /// Its container.
        name: ContainerName,
        /// Why.
        ending: Ending,
    },
    /// A custom executor has ended. The last updates of its tasks come before this record.
    ExecutorEnded {
        /// Its container.
        name: ContainerName,
        /// When and how.
        end: End,
    },
    /// An operation has changed reservations or volumes.
    Converted(Box<Change>),
    /// The outcome of an operation has been acknowledged.
    OperationAcknowledged {
        /// The operation.
        uuid: Vec<u8>,
    },
    /// The data of a destroyed volume has been deleted.
    FolderDeleted {
        /// Where it was.
        folder: Folder,
    },
    /// From now on, a container may be using these volumes and no others.
    Mounts {
        /// The container.
        name: ContainerName,
        /// Their folders.
        folders: Vec<Folder>,
    },
    /// From now on, a volume may be used only under a lease, or without one again.
    Leased {
        /// Its folder.
        folder: Folder,
        /// Which of the two.
        is_leased: bool,
    },
    /// The agent has accepted a default executor. The records about it from then on are those of a custom one.
    DefaultTaken {
        /// Framework of the executor.
        framework: FrameworkId,
        /// Id of the master's launch request that started it.
        launch_id: String,
        /// `mesos.v1.ExecutorInfo`.
        info: Proto,
        /// Id assigned to its container.
        container: ContainerId,
        /// Whether that container is real.
        has_holder: bool,
    },
    /// The agent has accepted tasks of a group. They are in one record, so that it recovers all of them or none.
    MembersTaken {
        /// Framework of the tasks.
        framework: FrameworkId,
        /// Id of the master's launch request for the group.
        launch_id: String,
        /// Their executor.
        parent: Parent,
        /// Each `mesos.v1.TaskInfo`, with the id assigned to its container.
        members: Vec<(Proto, ContainerId)>,
    },
    /// A task is to end with its group.
    Sentenced {
        /// Its container.
        name: ContainerName,
        /// Why.
        sentence: Sentence,
    },
    /// A container has these GPUs until it ends.
    GpusAssigned {
        /// The container.
        name: ContainerName,
        /// Their numbers.
        gpus: Vec<u32>,
    },
    /// The agent follows this framework's map of the cluster's network, from nothing; or it has left the network.
    NetworkKeeper(Option<FrameworkId>),
    /// That map has changed.
    NetworkUpdated(overlay::feed::Update),
    /// A container has an address there.
    Attached(crate::network::Tenant),
}

/// An encoded protobuf message.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Proto(Bytes);

impl Proto {
    pub(crate) fn of(message: &impl Message) -> Self {
        Self(message.encode_to_vec().into())
    }

    pub(crate) fn read<M: Message + Default>(&self) -> Result<M, UnreadableRecord> {
        M::decode(&self.0[..]).map_err(|error| UnreadableRecord(error.to_string()))
    }
}

impl std::fmt::Debug for Proto {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Proto({} bytes)", self.0.len())
    }
}

/// A record that is intact but cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unreadable journal record: {0}")]
pub struct UnreadableRecord(pub(crate) String);

impl Record {
    /// The bytes that go into the journal.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        stored::to_record(self)
    }

    /// Decodes what [`Record::to_bytes`] has encoded.
    ///
    /// # Errors
    /// If the bytes are not a record in a known format.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, UnreadableRecord> {
        stored::from_record(bytes).map_err(|error| UnreadableRecord(error.to_string()))
    }

    /// Whether the record must be synced to disk so that it survives a power failure. Task records and update records
    /// are not synced: a power failure also terminates the containers, so there would be no running task to recover.
    /// The exceptions are the launch and the success of a job's run, which would otherwise be repeated.
    #[must_use]
    pub fn is_synced(&self) -> bool {
        let Record { entry } = self;
        let is_of_run = |task: &TaskId| instance_of(task).is_some_and(|(it, _)| is_run(&it));
        if let Entry::Taken { info, .. } = entry {
            return info.read().is_ok_and(|it: v1::TaskInfo| {
                TaskId::named(&it.task_id.value).is_some_and(|id| is_of_run(&id))
            });
        }
        if let Entry::Updated { task, status, .. } = entry {
            return is_of_run(task)
                && status
                    .read()
                    .is_ok_and(|it: v1::TaskStatus| it.state() == v1::TaskState::TaskFinished);
        }
        matches!(
            entry,
            Entry::Admitted { .. }
                | Entry::Left
                | Entry::Generation { .. }
                | Entry::Converted(_)
                | Entry::Leased { .. }
        )
    }

    /// What a new agent takes over from the journal of the one before it: reservations and volumes.
    #[must_use]
    pub fn inherited(mut journal: Vec<Self>) -> Vec<Self> {
        journal.retain(|Record { entry }| {
            matches!(
                entry,
                Entry::Converted(_)
                    | Entry::FolderDeleted { .. }
                    | Entry::Mounts { .. }
                    | Entry::Leased { .. }
            )
        });
        if !journal.is_empty() {
            journal.push(Record { entry: Entry::Left });
        }
        journal
    }
}

impl Entry {
    pub(crate) fn framework(info: &v1::FrameworkInfo) -> Self {
        Entry::Framework { info: Proto::of(info) }
    }

    pub(crate) fn kill_ordered(key: &TaskKey, grace: Duration) -> Self {
        let TaskKey { framework, task } = key.clone();
        Entry::KillOrdered { framework, task, grace_ms: millis(grace) }
    }

    pub(crate) fn kill_forwarded(key: &TaskKey, grace: Option<Duration>) -> Self {
        let TaskKey { framework, task } = key.clone();
        Entry::KillForwarded { framework, task, grace_ms: grace.map(millis) }
    }

    pub(crate) fn updated(key: &TaskKey, status: &v1::TaskStatus) -> Self {
        Entry::Updated {
            framework: key.framework.clone(),
            task: key.task.clone(),
            status: Proto::of(status),
        }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_round_trips_and_only_some_are_synced() {
        for (entry, is_synced) in [
            (Entry::Admitted { agent: "S0".into() }, true),
            (Entry::Left, true),
            (Entry::Generation { generation: 300 }, true),
            (Entry::Follows { epoch: Epoch(300) }, false),
            (Entry::framework(&v1::FrameworkInfo::default()), false),
            (Entry::OutOfTime { framework: "f".into(), task: "t".into() }, false),
            (Entry::Booted { boot: "b".to_owned() }, false),
        ] {
            let record = Record { entry };
            assert_eq!(record.is_synced(), is_synced, "{record:?}");
            assert_eq!(Record::from_bytes(&record.to_bytes()), Ok(record));
        }
    }

    #[test]
    fn bytes_in_an_unknown_format_are_refused() {
        assert!(Record::from_bytes(&[9, 9, 9]).is_err());
        assert!(Record::from_bytes(&[]).is_err());
    }
}
