//! Lets the instances of services end, and starts them again on request.
//!
//! **Invariant:** an exit is stored before the instance that has had it, so that no leader restarts what has ended.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::{AppId, InstanceId};

use super::Marathon;
use super::instances::Write;
use crate::command::StatusUpdate;
use crate::instance::Exits;
use crate::instance::{Goal, Instance};
use crate::records::exits::{self, Counted};

/// As under Docker, the back-off begins anew after a run of this length.
const GOOD_RUN: Duration = Duration::from_secs(10);

impl Marathon {
    /// Applies the service's `restart` to the end of a task that nobody has asked to end.
    pub(super) fn count_exit(&mut self, instance: &mut Instance, update: &StatusUpdate) {
        let restart = self.state.definition_of(instance).and_then(|it| it.spec.lifetime()?.restart);
        let Some(restart) = restart.filter(|_| instance.goal == Goal::Running) else { return };
        let started = instance.run.as_ref().and_then(|it| it.started_at);
        if started
            .is_some_and(|it| self.state.clock.instant_of(it, self.now) + GOOD_RUN <= self.now)
        {
            self.backoffs.reset(&instance.app);
            self.refresh_launchable(&instance.app);
        }
        let after = instance.exits.after(restart, update.end_cause().as_ref());
        if std::mem::replace(&mut instance.exits, after) != after {
            self.persist(exits::write(instance));
        }
    }

    /// Has the instances of `app` that have ended launched again.
    pub(super) fn start_ended(&mut self, app: &AppId) {
        if self.counts_of(app).ended == 0 {
            return;
        }
        for ended in
            Vec::from_iter(self.state.instances_of(app).filter(|it| it.has_ended()).cloned())
        {
            self.forget_exits(&ended);
            self.put(Instance { exits: Exits::default(), ..Instance::clone(&ended) }, Write::Never);
        }
    }

    pub(super) fn forget_exits(&mut self, instance: &Instance) {
        if instance.exits != Exits::default() {
            self.persist(exits::delete(&instance.id));
        }
    }

    /// Gives instances that have been read from their records their exits.
    pub(super) fn restore_exits(
        &mut self,
        instances: &mut [Arc<Instance>],
        mut stored: BTreeMap<InstanceId, Counted>,
    ) {
        for instance in instances {
            let Some(Counted { exits, incarnation: run }) = stored.remove(&instance.id) else {
                continue;
            };
            let instance = Arc::make_mut(instance);
            instance.exits = exits;
            if !instance.condition.is_terminal() && (exits.is_final || run == instance.incarnation)
            {
                // The last leader did not get to the instance's record, so the exit is going to be reported again.
                instance.exits =
                    Exits { failures: exits.failures.saturating_sub(1), is_final: false };
                let earlier = Instance { incarnation: run.saturating_sub(1), ..instance.clone() };
                self.persist(exits::write(&earlier));
            }
        }
        stored.keys().for_each(|id| self.persist(exits::delete(id)));
    }
}
