//! Orders a command's durable writes so that the state is consistent whichever prefix survives a crash.
//!
//! Writing the deployment record commits a change. Definitions are written before the commit and have no effect without
//! it. Follow-up writes come after the commit, and recovery can redo them. A change may therefore span several log
//! entries.

use model::{RecordWrite, Timestamp};

use super::Marathon;
use crate::deployment::Deployment;
use crate::identity::DeploymentId;
use crate::records::{self, Path};
use crate::run_spec::VersionedRunSpec;

/// When a record is written; variants are in the order of writing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// Immutable; nothing refers to it yet: a definition, or a part of a deployment.
    Definition,
    /// Commits a change, or a step of its deployment.
    Decision,
    /// A consequence of a committed change or of an event.
    Consequence,
}

/// The writes of the command that is being applied.
#[derive(Debug, Clone, Default)]
pub(super) struct Writes(Vec<(Stage, RecordWrite)>);

impl Writes {
    /// Drains the writes in the order in which they must be performed.
    pub(super) fn take(&mut self) -> Vec<RecordWrite> {
        let mut writes = std::mem::take(&mut self.0);
        // The sort is stable, so the writes of a stage stay in the order of the command.
        writes.sort_by_key(|(stage, _)| *stage);
        writes.into_iter().map(|(_, write)| write).collect()
    }
}

impl Marathon {
    pub(super) fn persist(&mut self, write: RecordWrite) {
        self.writes.0.push((Stage::Consequence, write));
    }

    pub(super) fn persist_definition(&mut self, definition: &VersionedRunSpec) {
        self.writes.0.push((Stage::Definition, records::put_version(definition)));
    }

    /// Stores the progress of a deployment and, the first time, the deployment itself.
    pub(super) fn persist_deployment(&mut self, deployment: &Deployment) {
        let id = &deployment.plan.id;
        let parts = self.stored_parts.get(id).copied().unwrap_or_else(|| {
            let parts = records::put_parts(&deployment.plan, self.settings.apps_per_record);
            let count = parts.len();
            self.writes.0.extend(parts.into_iter().map(|part| (Stage::Definition, part)));
            u32::try_from(count).unwrap_or(u32::MAX)
        });
        self.stored_parts.insert(id.clone(), parts);
        self.writes.0.push((Stage::Decision, records::put_head(deployment, parts)));
    }

    /// Deletes the records of a deployment, head first; parts without a head have no effect.
    pub(super) fn delete_deployment(&mut self, id: &DeploymentId) {
        self.persist(records::delete(&Path::Deployment(id.clone())));
        for part in 0..self.stored_parts.remove(id).unwrap_or(0) {
            self.persist(records::delete(&Path::DeploymentPart(id.clone(), part)));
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
    fn definitions_come_before_the_decision_and_consequences_after_it() {
        let write = |path: &str| RecordWrite::delete(path.to_owned());
        let mut writes = Writes(vec![
            (Stage::Consequence, write("pointer")),
            (Stage::Decision, write("step 1")),
            (Stage::Definition, write("version")),
            (Stage::Decision, write("step 2")),
            (Stage::Consequence, write("end")),
        ]);
        let order: Vec<String> = writes.take().into_iter().map(|write| write.path).collect();
        assert_eq!(order, ["version", "step 1", "step 2", "pointer", "end"]);
        assert!(writes.take().is_empty());
    }
}
