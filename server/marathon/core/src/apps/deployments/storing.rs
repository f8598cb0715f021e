//! Writes the records of changes and deployments.
//!
//! A change is committed by writing its deployment record. App definitions are written before that record, and have no
//! effect until it exists. Follow-up writes come after it, and recovery can redo them. It is therefore safe for a change to
//! span several log entries.

use model::Timestamp;

use crate::apps::events::Emit as _;
use crate::apps::handlers::DeploymentHandler;
use crate::change::Change;
use crate::deployment::Deployment;
use crate::identity::DeploymentId;
use crate::records::{self, Path};
use crate::run_spec::VersionedRunSpec;

impl DeploymentHandler<'_> {
    pub(crate) fn persist_definition(&mut self, definition: &VersionedRunSpec) {
        self.cx.persist_ahead(records::put_version(definition));
    }

    /// Stores a new change record. The change does not count as committed until the root group's version is at least as
    /// new as the change's version.
    pub(crate) fn persist_change(&mut self, change: &Change) {
        records::put_change(change).for_each(|write| self.cx.persist_ahead(write));
    }

    /// Commits a change that has no deployment, ahead of the end of those that it replaces.
    pub(crate) fn commit_alone(&mut self, version: Timestamp) {
        self.cx.commit(records::put_root_version(version));
    }

    /// Stores a deployment's progress. The first call also stores the deployment itself.
    pub(crate) fn persist_deployment(&mut self, deployment: &Deployment) {
        let id = &deployment.plan.id;
        let parts = self.rollouts.stored_parts.get(id).copied().unwrap_or_else(|| {
            let parts = records::put_parts(&deployment.plan, self.settings.apps_per_record);
            let count = parts.len();
            parts.into_iter().for_each(|part| self.cx.persist_ahead(part));
            u32::try_from(count).unwrap_or(u32::MAX)
        });
        self.rollouts.stored_parts.insert(id.clone(), parts);
        self.cx.commit(records::put_head(deployment, parts));
    }

    /// Deletes a deployment's records: the head record first, and then the parts. This order is safe if the deletion is
    /// interrupted, because recovery discards parts that have no head.
    pub(crate) fn delete_deployment(&mut self, id: &DeploymentId) {
        self.cx.persist(Path::Deployment(id.clone()).delete());
        for part in 0..self.rollouts.stored_parts.remove(id).unwrap_or(0) {
            self.cx.persist(Path::DeploymentPart(id.clone(), part).delete());
        }
    }

    pub(crate) fn persist_root_version(&mut self, version: Timestamp) {
        self.state.root_version = version;
        self.cx.persist(records::put_root_version(version));
    }
}
