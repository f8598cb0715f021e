//! Tells the core of volumes who mounts volumes by name, and keeps instances running until their successors fit there.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jobs_core::Phase;
use model::{AgentId, AppId};
use volumes_core::{Presence, Seat, User};

use super::Marathon;
use super::instances::Write;
use crate::instance::{Condition, Instance};
use crate::rollout::{NextActions, kill_order};
use crate::run_spec::VersionedRunSpec;

const SKIPPED_RUNS: u64 = 1_000;

impl Marathon {
    pub(super) fn review_mounts(&mut self, id: &AppId) {
        self.review_machine(id);
        let job = self.state.jobs.jobs.get(id);
        let definition = self.state.tree.get(id).or(job.map(|it| &it.definition.task));
        let original =
            self.state.deployment_of(id).and_then(|it| it.plan.intent_of(id)?.original.as_ref());
        if !self.state.volumes.users.contains_key(id)
            && !definition.into_iter().chain(original).any(|it| {
                it.spec.has_mounts() || it.spec.has_own_copies() || it.spec.follows_paths()
            })
        {
            return;
        }
        let mut user =
            User { definition: definition.cloned(), is_job: job.is_some(), ..User::default() };
        let mut earlier = BTreeMap::new();
        for it in self.state.instances_of(id) {
            user.waiting += usize::from(it.waits_for_launch());
            user.tasks.extend(
                it.agent().cloned().zip(Some(it.presence()).filter(|it| *it != Presence::Absent)),
            );
            let own = if it.waits_for_launch() {
                self.state.held_definition(it)
            } else {
                self.state.definition_of(it)
            };
            earlier.extend(own.map(|it| (it.version, Arc::clone(it))));
        }
        user.earlier = earlier.into_values().collect();
        user.synced = definition.map(|it| self.state.synced_paths(&it.spec)).unwrap_or_default();
        for run in job.iter().flat_map(|it| it.active()) {
            user.waiting += usize::from(run.phase == Phase::Waiting);
            user.tasks.extend(run.attempts.last().filter(|it| it.end.is_none()).map(|it| {
                (
                    it.agent.clone(),
                    it.unreachable_since.map_or(Presence::Running, |_| Presence::Unreachable),
                )
            }));
        }
        if user.definition.is_none() {
            self.review_last_writes(id, &user);
        }
        let has_own =
            user.definition.iter().chain(&user.earlier).any(|it| it.spec.has_own_copies());
        if has_own {
            user.replicas = self.replicas_of(id);
        }
        self.with_volumes(|it| it.note_user(id, user));
        self.loosen_tie(id);
        if has_own {
            self.leave_stranded_volumes(id);
        }
        // Such an instance waits for its machine only as long as its data is there.
        let is_left_behind = |it: &&Arc<Instance>| {
            it.is_wanted()
                && it.presence() == Presence::Unreachable
                && self.state.definition_of(it).is_some_and(|own| {
                    self.state
                        .volumes
                        .sets_named_in(&own.spec)
                        .iter()
                        .chain(&self.state.own_sets_of(it))
                        .any(|set| it.agent() != Some(&set.agent))
                })
        };
        for it in Vec::from_iter(self.state.instances_of(id).filter(is_left_behind).cloned()) {
            self.decommission(&it.id);
        }
    }

    /// Restored records do not know the runs since the backup. If a new run got the id of one of those, a task on other
    /// data could pass for it. The same backup may be restored twice, so the gap is drawn.
    pub(super) fn skip_unknown_runs(&mut self) {
        let gap = SKIPPED_RUNS * (1 + self.entropy.below(SKIPPED_RUNS));
        let all = self.state.instances.values().flat_map(|it| it.values());
        let users = all.filter(|it| {
            self.state.tree.get(&it.app).is_some_and(|it| {
                it.spec.has_mounts()
                    || it.spec.has_own_copies()
                    || it.spec.follows_paths()
                    || it.spec.with_named_volumes().is_some()
            })
        });
        for it in Vec::from_iter(users.cloned()) {
            self.put(
                Instance { incarnation: it.incarnation + gap, ..Instance::clone(&it) },
                Write::Now,
            );
        }
    }

    pub(super) fn evict(&mut self, app: &AppId, agent: &AgentId, number: Option<u32>) {
        let there = self
            .state
            .instances_of(app)
            .filter(|it| number.is_none() || it.number() == number)
            .filter(|it| it.agent() == Some(agent) && it.is_wanted() && !self.is_being_killed(it));
        for instance in there.cloned().collect::<Vec<_>>() {
            self.kill_or_forget(&instance);
        }
    }

    /// Takes out of an upgrade's next step the instances in whose place `target` could not start.
    pub(super) fn spare(&mut self, target: &VersionedRunSpec, next: &mut NextActions) {
        let spec = &target.spec;
        if !spec.is_resident() && !spec.has_mounts() {
            return self.volumes.stop_sparing(spec.id());
        }
        let wanted = Vec::from_iter(
            self.state.instances_of(spec.id()).map(|it| &**it).filter(|it| it.is_wanted()),
        );
        // An extra instance that has found no room takes nobody's place.
        let is_extra =
            |it: &&&Instance| it.condition == Condition::Scheduled && spec.starts_first().is_some();
        let count = (wanted.len() - wanted.iter().filter(is_extra).count())
            .saturating_sub(spec.instances() as usize);
        // Instances that have their own volumes are not interchangeable.
        let surplus: BTreeSet<_> = if spec.is_resident() {
            kill_order::choose(wanted, target, count).into_iter().map(|it| &it.id).collect()
        } else {
            next.decommission.iter().take(count).collect()
        };
        let seat = |id| {
            let it = self.instance(id).filter(|it| {
                it.condition == Condition::Running && it.version < target.info.last_config_change_at
            })?;
            let run = it.run.as_ref()?;
            let resources = matching::wanted(self.state.definition_of(it)?, &run.ports);
            Some(Seat { instance: it.id.clone(), agent: run.agent.clone(), resources })
        };
        let seats =
            next.decommission.iter().filter(|it| !surplus.contains(it)).filter_map(seat).collect();
        let spared = self.with_volumes(|it| it.spare(target, seats));
        next.decommission.retain(|it| !spared.contains(it));
    }
}
