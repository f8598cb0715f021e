//! Keeps instances with their volumes: it brings stopped ones back, and stops those whose data moves.
//!
//! The reconcilers know nothing of volumes. They stop one instance and ask for another, and get the stopped one back.
//!
//! **Invariants:**
//! * An app gets new, empty volumes only while each set that it holds has an instance.
//! * No two tasks of an app with a volume for each instance have the same number, so none shares its volume.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{AgentId, AppId, InstanceId, TaskId};
use volumes_core::{Presence, VolumeSet};

use crate::apps::handlers::PlacementHandler;
use crate::apps::instances::{Tally, Write};
use crate::health::Checks;
use crate::instance::{Condition, Goal, Instance};
use crate::run_spec::{RunSpec, VersionedRunSpec};

/// The least gap in the numbers of runs after a restore of the masters.
const SKIPPED_RUNS: u64 = 1_000;

impl PlacementHandler<'_> {
    /// A task from a definition without numbers may have the data of a volume on its agent, so it takes the number of one.
    pub(crate) fn number_by_place(&mut self, app: &AppId) {
        let (mut held, mut numbers) = (
            BTreeSet::from_iter(self.view().with_tasks(app).filter_map(|it| it.number())),
            BTreeMap::new(),
        );
        for run in
            self.view().with_tasks(app).filter(|it| it.number().is_none()).flat_map(|it| &it.run)
        {
            let mut there = self
                .state
                .volumes
                .own_sets(app)
                .into_iter()
                .filter(|(_, set)| set.agent == run.agent);
            numbers.extend(
                there
                    .find(|(number, _)| held.insert(*number))
                    .map(|(number, _)| (run.lead().clone(), number)),
            );
        }
        self.give_numbers(app, &numbers);
    }

    pub(crate) fn give_numbers(&mut self, app: &AppId, numbers: &BTreeMap<TaskId, u32>) {
        let view = self.view();
        let unnumbered = view.with_tasks(app).filter(|it| it.number().is_none());
        for mut instance in Vec::from_iter(unnumbered.map(|it| Instance::clone(it))) {
            if let Some(run) = instance.run.as_mut().filter(|it| numbers.contains_key(it.lead())) {
                run.standing.number = numbers.get(run.lead()).copied();
                self.instances().put(instance, Write::Now);
            }
        }
    }

    /// After a restore of the masters, skips ahead in the run numbers of all instances with data.
    ///
    /// The restored records do not know the runs since the backup. If a new run reused one of their task ids, an old task
    /// on other data could pass for it. The same backup may be restored twice, so the gap is random.
    pub(crate) fn skip_unknown_runs(&mut self) {
        let gap = SKIPPED_RUNS * (1 + self.entropy.below(SKIPPED_RUNS));
        let all = self.state.instances.values().flat_map(|it| it.values());
        let keeps_data = |spec: &RunSpec| {
            spec.has_mounts()
                || spec.has_own_copies()
                || spec.follows_paths()
                || spec.with_named_volumes().is_some()
        };
        let users = all.filter(|instance| {
            self.state.tree.get(&instance.app).is_some_and(|it| keeps_data(&it.spec))
        });
        for it in Vec::from_iter(users.cloned()) {
            self.instances().put(
                Instance { incarnation: it.incarnation + gap, ..Instance::clone(&it) },
                Write::Now,
            );
        }
    }

    /// Kills the tasks of `app` on `agent`: all of them, or those with this number.
    pub(crate) fn evict(&mut self, app: &AppId, agent: &AgentId, number: Option<u32>) {
        let there = self
            .state
            .instances_of(app)
            .filter(|it| number.is_none() || it.number() == number)
            .filter(|it| {
                it.agent() == Some(agent) && it.is_wanted() && !self.view().is_being_killed(it)
            });
        for instance in there.cloned().collect::<Vec<_>>() {
            self.instances().kill_or_forget(&instance);
        }
    }

    /// Kills the task of an instance whose data is about to move. The instance then waits for its volumes.
    pub(crate) fn stop_for_transfer(&mut self, id: &InstanceId) {
        let live =
            self.state.instance(id).filter(|it| it.is_wanted() && !self.view().is_being_killed(it));
        if let Some(instance) = live.cloned()
            && let Some(run) = &instance.run
        {
            self.instances().kill(run);
            self.tracking.pending.touch(&instance.app);
        }
    }

    /// Brings back up to `wanted` stopped instances. Returns how many, counting those that have yet to end.
    pub(crate) fn resume(&mut self, definition: &VersionedRunSpec, wanted: usize) -> usize {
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
                    since: self.cx.wall,
                    checks: Checks::of(&definition.spec),
                    ..Instance::stopped(set)
                };
                self.instances().put(instance, Write::Now);
            }
        }
        vacant.len()
    }

    /// Runs after an app has been reconciled: an instance without volumes makes way for a suspended one.
    pub(crate) fn prefer_suspended(&mut self, app: &AppId) {
        let Tally { residents, all, .. } =
            self.tracking.tallies.get(app).copied().unwrap_or_default();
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
            self.instances().decommission(&id);
        }
    }

    /// Gives up the unreachable instances of `app` whose data has been restored on another agent.
    pub(crate) fn give_up_left_behind(&mut self, app: &AppId) {
        let is_left_behind = |instance: &&Arc<Instance>| {
            let is_lost = instance.is_wanted() && instance.presence() == Presence::Unreachable;
            let Some(definition) = self.state.definition_of(instance).filter(|_| is_lost) else {
                return false;
            };
            let mut sets = self.state.volumes.sets_named_in(&definition.spec);
            sets.extend(self.state.own_sets_of(instance));
            sets.iter().any(|set| instance.agent() != Some(&set.agent))
        };
        let left_behind = self.state.instances_of(app).filter(is_left_behind);
        for instance in Vec::from_iter(left_behind.cloned()) {
            self.instances().decommission(&instance.id);
        }
    }
}
