//! Each task's updates reach the framework in order and without gaps, and none is acknowledged before the
//! framework has received it.
//!
//! Only one update of a task is in flight at a time; the next waits for the acknowledgement.

use std::collections::{BTreeMap, BTreeSet};

use agent_core::{Command, TaskKey};
use model::{TaskId, TaskState};
use proto::link::{UpdateStatus, master_frame};

use crate::world::{Violation, World};

/// An update that an agent has sent from its journal.
#[derive(Debug)]
struct Sent {
    uuid: Vec<u8>,
    machine: usize,
}

/// All updates that agents have sent, and which of them frameworks have received.
#[derive(Debug, Default)]
pub(crate) struct Updates {
    sent: BTreeMap<TaskId, Vec<Sent>>,
    states: BTreeMap<Vec<u8>, TaskState>,
    received: BTreeSet<Vec<u8>>,
}

impl Updates {
    fn sent(&mut self, machine: usize, task: TaskId, uuid: &[u8], state: TaskState) {
        if self.states.insert(uuid.to_vec(), state).is_none() {
            self.sent.entry(task).or_default().push(Sent { uuid: uuid.to_vec(), machine });
        }
    }

    /// Returns the state that an update reports.
    pub(crate) fn state_of(&self, uuid: &[u8]) -> Option<TaskState> {
        self.states.get(uuid).copied()
    }

    /// Whether an update reports the end of its task.
    pub(crate) fn is_terminal(&self, uuid: &[u8]) -> bool {
        self.state_of(uuid).is_some_and(TaskState::is_terminal)
    }

    /// Records that a framework received an update. Every earlier update of the task must have been
    /// received before.
    pub(crate) fn received(&mut self, task: &TaskId, uuid: &[u8]) -> Option<Violation> {
        let sent = self.sent.get(task)?;
        let position = sent.iter().position(|update| update.uuid == uuid)?;
        let skipped = sent[..position].iter().find(|update| !self.received.contains(&update.uuid));
        let violation = skipped.map(|update| Violation {
            invariant: "updates",
            found: format!(
                "update {:?} of task {task} was received before {:?}, which was sent first",
                self.state_of(uuid),
                self.state_of(&update.uuid)
            ),
        });
        self.received.insert(uuid.to_vec());
        violation
    }

    /// Handles a machine's power loss: forgets the updates from that machine that no framework has received yet. Those
    /// updates may have been lost along with the machine's journal.
    pub(crate) fn machine_died(&mut self, machine: usize) {
        let (received, states) = (&self.received, &mut self.states);
        for sent in self.sent.values_mut() {
            sent.retain(|update| {
                let is_kept = update.machine != machine || received.contains(&update.uuid);
                if !is_kept {
                    states.remove(&update.uuid);
                }
                is_kept
            });
        }
    }

    fn acknowledged(&self, uuid: &[u8]) -> Option<Violation> {
        let state = self.state_of(uuid)?;
        (!self.received.contains(uuid)).then(|| Violation {
            invariant: "updates",
            found: format!("update {state:?} was acknowledged, but no framework has received it"),
        })
    }
}

impl super::Checks {
    /// Checks an update acknowledgement before the agent's core receives it. Ignores other commands.
    pub(crate) fn acknowledgement(&self, command: &Command) -> Option<Violation> {
        let Command::FrameArrived(_, frame) = command else { return None };
        let Some(master_frame::Body::AcknowledgeUpdate(ack)) = &frame.body else { return None };
        self.updates.acknowledged(&ack.uuid)
    }
}

impl World {
    /// Records a status update that an agent sends. Ignores updates for tasks that the agent does not know, because the
    /// agent sends those only once and never retries them.
    pub(crate) fn note_update(&mut self, machine: usize, update: &UpdateStatus) {
        let Some(agent) = &self.machines[machine].agent else { return };
        let key = TaskKey {
            framework: update.framework_id.value.parse().expect("the simulation uses valid ids"),
            task: update.status.task_id.value.parse().expect("the simulation uses valid ids"),
        };
        let snapshot = agent.driver.pipeline.core().snapshot();
        let Some(task) = snapshot.tasks.get(&key) else { return };
        let Some(uuid) = update.status.uuid.as_ref() else { return };
        let is_remembered = task.updates.iter().any(|pending| pending.uuid.as_ref() == Some(uuid));
        let state = TaskState::from_number(update.status.state);
        if let Some(state) = state.filter(|_| is_remembered) {
            self.check.updates.sent(machine, key.task, uuid, state);
        }
    }
}
