//! Runs the core of volumes, so that its writes are committed with ours, and brings instances back to their volumes.
//!
//! The reconcilers know nothing of volumes. They stop one instance and ask for another, and get the stopped one back.
//!
//! **Invariant:** an app gets new, empty volumes only while each set that it holds has an instance.

use std::sync::Arc;

use model::{AppId, InstanceId, TaskId};
use volumes_core::{Effect, VolumeSet, Volumes};
use wire::volumes::Reason;

use super::Marathon;
use super::instances::{Tally, Write};
use crate::change::Change;
use crate::effect::Call;
use crate::health::Checks;
use crate::instance::{Condition, Goal, Instance};
use crate::run_spec::VersionedRunSpec;

impl Marathon {
    /// Gives the core of volumes a command, and carries out the effects.
    pub(super) fn with_volumes<T>(&mut self, command: impl FnOnce(&mut Volumes) -> T) -> T {
        self.volumes.advance(self.clocks());
        let answer = command(&mut self.volumes);
        self.state.volumes = self.volumes.inventory().clone();
        self.volumes.take_effects().into_iter().for_each(|it| self.act_for_volumes(it));
        answer
    }

    fn act_for_volumes(&mut self, effect: Effect) {
        match effect {
            Effect::Persist(write) => self.persist(write),
            Effect::PersistAhead(write) => self.persist_ahead(write),
            Effect::Tell(agent, request) => self.call(Call::Volumes { agent, request }),
            Effect::WantOffers => {
                self.subscription.wants_offers = true;
                self.jobs.revive();
            }
            Effect::Changed(app) => self.pending.touch(&app),
            Effect::Evict(app, agent, number) => self.evict(&app, &agent, number),
            Effect::Stop(instance) => self.stop_for_transfer(&instance),
            Effect::Decommission(instance) => self.decommission(&instance),
            Effect::Filled(agent) => self.with_content(|it, _| it.survey(&agent)),
            Effect::Resynced => self.reconcile_tasks(),
            Effect::MoveEnded(label) => {
                let withheld = self.vacating.withheld.remove(&label).unwrap_or_default();
                withheld.into_values().for_each(|call| self.call(call));
            }
        }
    }

    /// A rehearsal keeps away from what the old cluster may still use: the off-site repository, external volumes, and
    /// whatever jobs work on. It has to begin before the first command.
    pub fn rehearse(&mut self, is_on: bool) {
        self.jobs.set_held(is_on);
        self.with_content(|it, _| it.rehearse(is_on));
        self.with_volumes(|it| it.rehearse(is_on));
    }

    /// See [`Self::rehearse`].
    pub fn is_rehearsal(&self) -> bool {
        self.jobs.snapshot().is_held
    }

    fn stop_for_transfer(&mut self, id: &InstanceId) {
        let live = self.instance(id).filter(|it| it.is_wanted() && !self.is_being_killed(it));
        if let Some(instance) = live.cloned()
            && let Some(run) = &instance.run
        {
            self.kill(run);
            self.pending.touch(&instance.app);
        }
    }

    /// Holds back the acknowledgement of a task's end while its data moves. Until then the master does not call the agent
    /// drained, and so nobody switches it off.
    pub(super) fn acknowledge_end(&mut self, instance: &InstanceId, task: TaskId, call: Call) {
        match self
            .volumes
            .sets_of(instance)
            .iter()
            .find(|it| it.copies.is_moving())
            .map(|it| it.label.clone())
        {
            Some(label) => {
                drop(self.vacating.withheld.entry(label).or_default().insert(task, call))
            }
            None => self.call(call),
        }
    }

    /// Runs before an app is reconciled.
    pub(super) fn review_volumes(&mut self, app: &AppId) {
        let changes = self.state.changes.clone();
        let removal = || {
            let change = destruction(changes.values().rev(), app)?;
            let reason =
                if change.project.keeps_data { Reason::Omitted } else { Reason::Destroyed };
            Some((change.version, reason))
        };
        self.with_volumes(|it| it.review(app, &removal));
    }

    /// Gives a destroyed app its volumes back when a rollback restores `definition`.
    pub(super) fn reclaim(&mut self, definition: &VersionedRunSpec) {
        let later = self.state.changes.range(definition.version..).map(|(_, it)| it);
        if let Some(end) = destruction(later, definition.spec.id()).map(|change| change.version) {
            self.with_volumes(|it| it.reclaim(&definition.spec, end));
        }
    }

    /// Brings back up to `wanted` stopped instances. Returns how many, counting those that have yet to end.
    pub(super) fn resume(&mut self, definition: &VersionedRunSpec, wanted: usize) -> usize {
        if wanted == 0 {
            return 0;
        }
        let is_vacant = |it: &&Arc<VolumeSet>| {
            it.is_held() && self.state.owner_of(it).is_none_or(|it| it.goal != Goal::Running)
        };
        let mut vacant: Vec<_> =
            self.state.volumes.of(definition.spec.id()).filter(is_vacant).cloned().collect();
        vacant.sort_by_key(|it| it.order());
        vacant.truncate(wanted);
        for set in &vacant {
            if self.state.owner_of(set).is_none() {
                let instance = Instance {
                    version: definition.version,
                    goal: Goal::Running,
                    condition: Condition::Scheduled,
                    since: self.wall(),
                    checks: Checks::of(&definition.spec),
                    ..Instance::stopped(set)
                };
                self.put(instance, Write::Now);
            }
        }
        vacant.len()
    }

    /// Runs after an app has been reconciled: an instance without volumes makes way for a suspended one.
    pub(super) fn prefer_suspended(&mut self, app: &AppId) {
        let Tally { residents, all, .. } = self.tallies.get(app).copied().unwrap_or_default();
        if residents == all
            || self
                .state
                .volumes
                .sets
                .get(&volumes_core::Owner::from(app))
                .is_none_or(|it| it.len() == residents as usize)
        {
            return;
        }
        let suspended = self.state.volumes.suspended(app).count();
        let new = self.state.instances_of(app).filter(|it| it.run.is_none()).take(suspended);
        for id in new.map(|it| it.id.clone()).collect::<Vec<_>>() {
            self.decommission(&id);
        }
    }
}

/// The first of `changes` that has destroyed `app`.
fn destruction<'a>(
    mut changes: impl Iterator<Item = &'a Arc<Change>>,
    app: &AppId,
) -> Option<&'a Arc<Change>> {
    changes.find(|change| change.apps.get(app).is_some_and(|versions| versions.after.is_none()))
}
