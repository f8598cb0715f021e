//! Orders a command's durable writes so that the stored state is consistent even if a crash interrupts them.
//!
//! A change is committed by writing its deployment record. App definitions are written before that record, and have no
//! effect until it exists. Follow-up writes come after the deployment record, and recovery can redo them. It is
//! therefore safe for a change to span several log entries.

use std::collections::BTreeMap;

use model::{RecordWrite, Timestamp};

use super::Marathon;
use crate::change::Change;
use crate::deployment::Deployment;
use crate::identity::DeploymentId;
use crate::records::{self, Path};
use crate::run_spec::VersionedRunSpec;

/// The phase in which a record is written. Phases run in the order listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// Writes the records that no other record refers to yet: app definitions, change records and deployment parts.
    Definition,
    /// Commits a change, or a step of its deployment.
    Commit,
    /// Follow-up writes that result from a committed change or from an event.
    FollowUp,
}

/// The pending writes, and the bookkeeping that later writes need.
#[derive(Debug, Clone, Default)]
pub(super) struct Writes {
    /// The writes of the command that is being applied.
    queued: Vec<(Stage, RecordWrite)>,
    /// The number of parts in which each deployment is stored.
    parts: BTreeMap<DeploymentId, u32>,
}

impl Writes {
    /// Notes that recovery has found `deployment` stored in `count` parts.
    pub(super) fn note_parts(&mut self, deployment: &DeploymentId, count: u32) {
        self.parts.insert(deployment.clone(), count);
    }

    /// Drains the pending writes, in the order in which they must be performed.
    pub(super) fn take(&mut self) -> Vec<RecordWrite> {
        let mut writes = std::mem::take(&mut self.queued);
        // The sort is stable, so writes within a stage keep the order in which they were queued.
        writes.sort_by_key(|(stage, _)| *stage);
        writes.into_iter().map(|(_, write)| write).collect()
    }
}

impl Marathon {
    pub(super) fn persist(&mut self, write: RecordWrite) {
        self.writes.queued.push((Stage::FollowUp, write));
    }

    pub(super) fn persist_definition(&mut self, definition: &VersionedRunSpec) {
        self.persist_ahead(records::put_version(definition));
    }

    /// Stores a new change record. The change does not count as committed until the root group's version is at least as
    /// new as the change's version.
    pub(super) fn persist_change(&mut self, change: &Change) {
        records::put_change(change).for_each(|write| self.persist_ahead(write));
    }

    /// Writes one of a change's records before the change is committed.
    pub(super) fn persist_ahead(&mut self, write: RecordWrite) {
        self.writes.queued.push((Stage::Definition, write));
    }

    /// Commits a change that has no deployment, ahead of the end of those that it replaces.
    pub(super) fn commit_alone(&mut self, version: Timestamp) {
        self.writes.queued.push((Stage::Commit, records::put_root_version(version)));
    }

    /// Stores a deployment's progress. The first call also stores the deployment itself.
    pub(super) fn persist_deployment(&mut self, deployment: &Deployment) {
        let id = &deployment.plan.id;
        let parts = self.writes.parts.get(id).copied().unwrap_or_else(|| {
            let parts = records::put_parts(&deployment.plan, self.settings.apps_per_record);
            let count = parts.len();
            self.writes.queued.extend(parts.into_iter().map(|part| (Stage::Definition, part)));
            u32::try_from(count).unwrap_or(u32::MAX)
        });
        self.writes.parts.insert(id.clone(), parts);
        self.writes.queued.push((Stage::Commit, records::put_head(deployment, parts)));
    }

    /// Deletes a deployment's records: the head record first, and then the parts. This order is safe if the deletion is
    /// interrupted, because recovery discards parts that have no head.
    pub(super) fn delete_deployment(&mut self, id: &DeploymentId) {
        self.persist(Path::Deployment(id.clone()).delete());
        for part in 0..self.writes.parts.remove(id).unwrap_or(0) {
            self.persist(Path::DeploymentPart(id.clone(), part).delete());
        }
    }

    pub(super) fn persist_root_version(&mut self, version: Timestamp) {
        self.state.root_version = version;
        self.persist(records::put_root_version(version));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn definitions_are_written_before_the_commit_and_follow_ups_after_it() {
        let write = |path: &str| RecordWrite::delete(path.to_owned());
        let mut writes = Writes {
            queued: vec![
                (Stage::FollowUp, write("pointer")),
                (Stage::Commit, write("step 1")),
                (Stage::Definition, write("version")),
                (Stage::Commit, write("step 2")),
                (Stage::FollowUp, write("end")),
            ],
            ..Writes::default()
        };
        let order: Vec<String> = writes.take().into_iter().map(|write| write.path).collect();
        assert_eq!(order, ["version", "step 1", "step 2", "pointer", "end"]);
        assert!(writes.take().is_empty());
    }
}
