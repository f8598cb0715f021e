//! Instances that have volumes of their own.

use std::sync::Arc;

use marathon_health::Checks;
use model::TaskState;
use model::identity::task_of;
use volumes_core::{Attachment, Presence, VolumeSet};

use super::{Condition, Goal, Instance, Run, Task};

impl Instance {
    /// The instance of `set` after it has been stopped.
    pub fn stopped(set: &VolumeSet) -> Self {
        let id = task_of(&set.instance, set.incarnation);
        let run = Run {
            agent: set.agent.clone(),
            host: Arc::clone(&set.host),
            attributes: Arc::clone(&set.attributes),
            role: set.role.clone(),
            staged_at: set.created_at,
            standing: Default::default(),
            started_at: None,
            ports: Vec::new(),
            addresses: Vec::new(),
            tasks: vec![Task::new(id, Condition::Killed, Some(TaskState::Killed), set.created_at)],
        };
        Self {
            id: set.instance.clone(),
            app: set.owner.place().clone(),
            version: set.created_at,
            goal: Goal::Decommissioned,
            condition: Condition::Killed,
            since: set.created_at,
            incarnation: set.incarnation,
            run: Some(run),
            healthy: None,
            exits: Default::default(),
            checks: Checks::default(),
            volumes: set.volumes.clone(),
            data_since: Some(set.created_at),
        }
    }

    /// What the core of volumes knows of this instance; `None` if it has no volumes.
    pub fn attachment(&self) -> Option<Attachment> {
        self.is_resident()
            .then(|| Attachment { is_wanted: self.goal == Goal::Running, task: self.presence() })
    }

    pub fn presence(&self) -> Presence {
        if self.condition.is_unreachable() {
            Presence::Unreachable
        } else if self.condition == Condition::Running {
            Presence::Running
        } else if self.condition.is_active() {
            Presence::Changing
        } else {
            Presence::Absent
        }
    }
}
