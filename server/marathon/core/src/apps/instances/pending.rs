//! The core's pending work.

use std::collections::BTreeSet;

use model::{AppId, InstanceId};

/// Apps to reconcile and instances to write.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    /// Apps to reconcile before the command is done.
    touched: BTreeSet<AppId>,
    /// Apps that reached the limit on how many instances one command may decommission. The next command handles their
    /// remaining instances.
    postponed: BTreeSet<AppId>,
    /// How many more instances this command may decommission.
    decommissions_left: usize,
    /// Instances with changes that have not been written yet.
    unwritten: BTreeSet<InstanceId>,
}

impl Pending {
    pub(crate) fn begin_command(&mut self, max_decommissions: usize) {
        self.decommissions_left = max_decommissions;
    }

    /// Marks `app` to be reconciled before the current command ends.
    pub(crate) fn touch(&mut self, app: &AppId) {
        self.touched.insert(app.clone());
    }

    pub(crate) fn next_touched(&mut self) -> Option<AppId> {
        self.touched.pop_first()
    }

    /// One command may decommission only a limited number of instances. Returns how many of the `wanted` instances the
    /// current command may still decommission. If the result is less than `wanted`, `app` is revisited later.
    pub(crate) fn allow_decommissions(&mut self, app: &AppId, wanted: usize) -> usize {
        let allowed = wanted.min(self.decommissions_left);
        self.decommissions_left -= allowed;
        if allowed < wanted {
            self.postponed.insert(app.clone());
        }
        allowed
    }

    pub(crate) fn resume_postponed(&mut self) {
        self.touched.append(&mut self.postponed);
    }

    pub(crate) fn defer_write(&mut self, instance: &InstanceId) {
        self.unwritten.insert(instance.clone());
    }

    pub(crate) fn cancel_write(&mut self, instance: &InstanceId) {
        self.unwritten.remove(instance);
    }

    pub(crate) fn is_unwritten(&self, instance: &InstanceId) -> bool {
        self.unwritten.contains(instance)
    }

    pub(crate) fn next_write(&mut self) -> Option<InstanceId> {
        self.unwritten.pop_first()
    }

    pub(crate) fn has_writes(&self) -> bool {
        !self.unwritten.is_empty()
    }
}
