//! All changes to instances go through this module, which keeps counts, indices, events and records consistent.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use model::{AppId, InstanceId, Role, Timestamp};

use super::Marathon;
use crate::deployment::ActionKind;
use crate::events;
use crate::health::Checks;
use crate::instance::{Condition, Counts, Goal, Instance};
use crate::queue::QueueEntry;
use crate::records::{self, Path};
use crate::roles::role_of;
use crate::rollout::{self, NextActions};
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::{App, Instances};
use crate::timers::Timer;

/// Totals over the instances of one app. The totals are updated incrementally, so that a status update need not visit
/// every instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Tally {
    counts: Counts,
    /// Instances that count towards the app's target instance count.
    wanted: u32,
    /// Running instances that have been ready at least once since they were launched.
    settled: u32,
    leaving: u32,
    /// Instances that are waiting to be launched or have not reported a status yet.
    queued: u32,
    pub(super) residents: u32,
    pub(super) all: u32,
}

impl Tally {
    fn of(instance: &Instance) -> Self {
        let queued = instance.waits_for_launch() || instance.condition == Condition::Provisioned;
        Self {
            counts: Counts::of(instance),
            wanted: u32::from(instance.is_wanted()),
            settled: u32::from(instance.has_settled()),
            leaving: u32::from(instance.goal == Goal::Decommissioned),
            queued: u32::from(queued),
            residents: u32::from(instance.is_resident()),
            all: 1,
        }
    }

    fn replace(&mut self, old: Self, new: Self) {
        self.counts.sub(old.counts);
        self.counts.add(new.counts);
        self.wanted = self.wanted - old.wanted + new.wanted;
        self.settled = self.settled - old.settled + new.settled;
        self.leaving = self.leaving - old.leaving + new.leaving;
        self.queued = self.queued - old.queued + new.queued;
        self.residents = self.residents - old.residents + new.residents;
        self.all = self.all - old.all + new.all;
    }
}

/// The instance properties that the reconciler depends on. The reconciler needs to run again only when one of these
/// properties changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ReconcilerInput {
    version: Timestamp,
    goal: Goal,
    is_wanted: bool,
    is_ready: bool,
    is_healthy: bool,
    is_unhealthy: bool,
    is_available: bool,
    is_running: bool,
    is_active: bool,
    is_unreachable: bool,
    waits: bool,
}

impl ReconcilerInput {
    fn of(instance: &Instance) -> Self {
        Self {
            version: instance.version,
            goal: instance.goal,
            is_wanted: instance.is_wanted(),
            is_ready: instance.is_ready(),
            is_healthy: instance.is_healthy(),
            is_unhealthy: instance.checks.is_patient && instance.is_unhealthy(),
            is_available: instance.is_available(),
            is_running: instance.condition == Condition::Running,
            is_active: instance.condition.is_active(),
            is_unreachable: instance.condition.is_unreachable(),
            waits: instance.waits_for_launch(),
        }
    }
}

/// The instance state that matters to load balancers; `None` if the instance cannot be serving requests.
fn routing(instance: &Instance) -> Option<(ReconcilerInput, Condition, &[IpAddr])> {
    let run = instance.run.as_ref().filter(|run| run.started_at.is_some())?;
    instance
        .condition
        .is_active()
        .then(|| (ReconcilerInput::of(instance), instance.condition, run.addresses.as_slice()))
}

/// What matters to the cluster's network, besides what touches the app anyway.
fn whereabouts(instance: &Instance) -> (Condition, Option<&[IpAddr]>) {
    (instance.condition, instance.run.as_ref().map(|run| &*run.addresses))
}

/// When to write a changed instance to storage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Write {
    /// Immediately, as one of the current command's effects.
    Now,
    /// Soon, in a batch with other changed instances.
    Behind,
    /// Never, because the change need not survive a restart, or because the instance is about to be removed.
    Never,
}

impl Marathon {
    pub(super) fn instance(&self, id: &InstanceId) -> Option<&Arc<Instance>> {
        self.state.instances.get(&model::identity::app_of(id)?)?.get(id)
    }

    pub(super) fn instances_of(&self, app: &AppId) -> Instances {
        self.state.instances.get(app).cloned().unwrap_or_default()
    }

    /// Stores a new or changed instance and publishes an event if its condition or goal has changed.
    pub(super) fn put(&mut self, mut instance: Instance, write: Write) {
        instance.checks.was_ever_ready |= instance.is_ready();
        let instance = Arc::new(instance);
        let instances = self.state.instances.entry(instance.app.clone()).or_default();
        let old = instances.insert(instance.id.clone(), Arc::clone(&instance));
        self.index(&instance.app, old.as_deref(), Some(&instance));
        match write {
            Write::Now => {
                self.pending.cancel_write(&instance.id);
                self.write(&instance);
            }
            Write::Behind => {
                if !self.pending.has_writes() {
                    self.timers.arm(self.now + self.settings.write_behind, Timer::WriteBehind);
                }
                self.pending.defer_write(&instance.id);
            }
            Write::Never => {}
        }
        let is_change =
            old.is_none_or(|old| old.condition != instance.condition || old.goal != instance.goal);
        if is_change {
            self.publish(events::instance_changed(&instance, self.wall()));
        }
    }

    /// Adds an instance that was read from its record, without publishing an event.
    pub(super) fn restore(&mut self, instance: Arc<Instance>) {
        let instances = self.state.instances.entry(instance.app.clone()).or_default();
        instances.insert(instance.id.clone(), Arc::clone(&instance));
        self.index(&instance.app, None, Some(&instance));
    }

    /// Removes an instance and its record.
    pub(super) fn remove(&mut self, id: &InstanceId) {
        let Some(instance) = self.instance(id).cloned() else { return };
        if let Some(instances) = self.state.instances.get_mut(&instance.app) {
            instances.remove(id);
            if instances.is_empty() {
                self.state.instances.remove(&instance.app);
            }
        }
        self.index(&instance.app, Some(&instance), None);
        self.pending.cancel_write(id);
        self.timers.disarm(&Timer::Launch(id.clone()));
        self.timers.disarm(&Timer::Unreachable(id.clone()));
        self.forget_probes(&instance);
        if let Some(run) = &instance.run {
            for task in &run.tasks {
                self.forget_kill(&task.id);
                self.subscription.unconfirmed.remove(&task.id);
            }
        }
        if instance.incarnation > 0 {
            self.persist(Path::Instance(id.clone()).delete());
        }
        self.forget_exits(&instance);
    }

    /// Updates the totals and indices of `app`.
    fn index(&mut self, app: &AppId, old: Option<&Instance>, new: Option<&Instance>) {
        let tally = self.tallies.entry(app.clone()).or_default();
        let before = *tally;
        tally.replace(
            old.map(Tally::of).unwrap_or_default(),
            new.map(Tally::of).unwrap_or_default(),
        );
        let tally = *tally;
        if tally.all == 0 {
            self.tallies.remove(app);
        }
        if before.counts != tally.counts {
            self.change_app(app, |app| app.counts = tally.counts);
        }
        let attachment = new.and_then(Instance::attachment);
        if let Some(instance) = old.or(new)
            && old.and_then(Instance::attachment) != attachment
        {
            self.with_volumes(|it| it.attach(&instance.id, attachment));
        }
        let was_waiting = old.filter(|old| old.waits_for_launch()).map(|old| &old.id);
        let is_waiting = new.filter(|new| new.waits_for_launch()).map(|new| &new.id);
        if was_waiting != is_waiting {
            if let Some(id) = was_waiting {
                self.launches.remove(app, id);
            }
            if let Some(id) = is_waiting {
                self.launches.add(app, id);
            }
            self.subscription.wants_offers |= is_waiting.is_some();
            self.refresh_launchable(app);
        }
        self.launches.mark_stale(app);
        if old.map(ReconcilerInput::of) != new.map(ReconcilerInput::of) {
            self.pending.touch(app);
        }
        if old.and_then(routing) != new.and_then(routing) {
            self.reroute();
        }
        if self.network.publishes(app) && old.map(whereabouts) != new.map(whereabouts) {
            self.review_network_of(app);
        }
    }

    pub(super) fn change_app(&mut self, id: &AppId, change: impl FnOnce(&mut App)) {
        if let Some(app) = self.state.apps.get_mut(id) {
            change(Arc::make_mut(app));
        }
    }

    pub(super) fn counts_of(&self, app: &AppId) -> Counts {
        self.tallies.get(app).map(|tally| tally.counts).unwrap_or_default()
    }

    /// Decommissions as many of `instances` as the per-command limit allows. The reconciler selects the remaining
    /// instances again in a later run.
    pub(super) fn decommission_batch(&mut self, app: &AppId, instances: &[InstanceId]) {
        let count = self.pending.allow_decommissions(app, instances.len());
        if count > 0 {
            self.write_successors(app);
        }
        for id in &instances[..count] {
            self.note_departure(id);
            self.decommission(id);
        }
        if count < instances.len() {
            self.timers.arm(self.now, Timer::Postponed);
        }
    }

    /// Returns the actions that the reconciler chooses for the app. As a shortcut, does not call the reconciler if the
    /// app's instance counts show that there is nothing to do.
    pub(super) fn next_actions(
        &self,
        app: &AppId,
        kind: ActionKind,
        target: Option<&VersionedRunSpec>,
    ) -> NextActions {
        if let Some(next) = target.and_then(|target| self.vacate(kind, target)) {
            return next;
        }
        let tally = self.tallies.get(app).copied().unwrap_or_default();
        if let (ActionKind::Scale, Some(target)) = (kind, target) {
            let wanted = target.spec.instances();
            if wanted > 0 && tally.wanted == wanted {
                let is_done = tally.settled == wanted && tally.leaving == 0;
                return NextActions { is_done, ..NextActions::default() };
            }
        }
        if target.is_none() && tally.leaving == tally.all {
            return NextActions { is_done: tally.all == 0, ..NextActions::default() };
        }
        rollout::next_actions(kind, target, &self.observe(app))
    }

    /// Queues a new instance for launch.
    pub(super) fn schedule(&mut self, definition: &VersionedRunSpec) -> InstanceId {
        let (app, wall) = (definition.spec.id(), self.wall());
        let id = self.entropy.instance_id(app, wall);
        let mut checks = Checks::of(&definition.spec);
        if self.vacating.concerns(app) {
            checks.gate();
        }
        let instance = Instance {
            id: id.clone(),
            app: app.clone(),
            version: definition.version,
            goal: Goal::Running,
            condition: Condition::Scheduled,
            since: wall,
            incarnation: 0,
            run: None,
            healthy: None,
            exits: Default::default(),
            checks,
            volumes: Vec::new(),
            data_since: None,
        };
        self.put(instance, Write::Never);
        id
    }

    /// Kills an instance, and removes it once it has ended. An instance that has no reachable task is removed
    /// immediately.
    pub(super) fn decommission(&mut self, id: &InstanceId) {
        let Some(mut instance) = self.instance(id).map(|instance| (**instance).clone()) else {
            return;
        };
        if instance.goal == Goal::Decommissioned {
            return;
        }
        instance.goal = Goal::Decommissioned;
        if instance.is_resident() {
            self.with_volumes(|it| it.stopping(id));
        }
        let run = instance.run.clone();
        let is_reachable =
            instance.condition.is_active() && instance.condition != Condition::Unreachable;
        if let (true, Some(run)) = (is_reachable, run) {
            self.put(instance, Write::Now);
            self.kill(&run);
        } else {
            // There is no reachable task to kill, so just remove the instance. If the task's agent comes back and
            // reports the task, Marathon treats the task as unknown and kills it.
            self.put(instance, Write::Never);
            self.remove(id);
        }
    }

    /// Stores the health of the replacement instances. Otherwise, after a failover, the new leader might see the old
    /// instances being stopped without knowing that their replacements are healthy.
    fn write_successors(&mut self, app: &AppId) {
        if !self.drains.has_balancers() && !self.network.publishes(app) {
            return;
        }
        let unwritten = self
            .state
            .instances_of(app)
            .filter(|it| it.is_healthy() && self.pending.is_unwritten(&it.id));
        let unwritten: Vec<_> =
            unwritten.take(self.settings.max_instances_per_command).cloned().collect();
        for instance in unwritten {
            self.pending.cancel_write(&instance.id);
            self.write(&instance);
        }
    }

    /// Writes instances whose changes were deferred.
    pub(super) fn write_behind(&mut self) {
        for _ in 0..self.settings.max_instances_per_command {
            let Some(id) = self.pending.next_write() else { return };
            if let Some(instance) = self.instance(&id).cloned() {
                self.write(&instance);
            }
        }
        if self.pending.has_writes() {
            self.timers.arm(self.now + self.settings.write_behind, Timer::WriteBehind);
        }
    }

    fn write(&mut self, instance: &Instance) {
        let write = if self.is_being_killed(instance) {
            records::put_instance(&Instance { condition: Condition::Killing, ..instance.clone() })
        } else {
            records::put_instance(instance)
        };
        self.persist(write);
    }

    /// Recomputes whether the app has an instance that can be launched now.
    pub(super) fn refresh_launchable(&mut self, app: &AppId) {
        let until = self.state.apps.get(app).and_then(|app| self.backoffs.until(&app.definition));
        let delayed = until.is_some_and(|until| until > self.now);
        let roles = if delayed { BTreeSet::new() } else { self.awaited_roles(app) };
        self.subscription.wants_offers |= self.launches.set_launchable(app, roles);
    }

    /// The roles whose offers the waiting instances of `app` can use. A volume keeps the role that it was made in.
    fn awaited_roles(&self, app: &AppId) -> BTreeSet<Role> {
        let Some(instances) = self.state.instances.get(app) else { return BTreeSet::new() };
        let waiting = self.launches.waiting(app).filter_map(|id| instances.get(id));
        // While there is one such role, the first instance speaks for all.
        let is_uniform = self.volumes.roles().len() <= 1
            || !self.state.volumes.sets.contains_key(&volumes_core::Owner::from(app));
        let homes = waiting
            .take(if is_uniform { 1 } else { usize::MAX })
            .filter_map(|it| self.state.volumes_of(it));
        let mut roles: BTreeSet<_> = homes.map(|it| it.role.clone()).collect();
        if roles.is_empty() || !is_uniform {
            let next = self.next_unbound(app).and_then(|it| self.definition_for(&it));
            roles.extend(next.map(|it| role_of(&it.spec)));
        }
        roles
    }

    /// A deployment that goes on, or is paused, can change the definition with which a waiting instance is launched.
    pub(super) fn review_role(&mut self, app: &AppId) {
        if self.launches.waiting(app).next().is_some() {
            self.refresh_launchable(app);
        }
    }

    /// Updates the launch queue entries that may have changed.
    pub(super) fn update_queue(&mut self) {
        for app in self.launches.take_stale() {
            let count = self.tallies.get(&app).map_or(0, |tally| tally.queued);
            let Some(definition) = self.state.apps.get(&app).map(|app| Arc::clone(&app.definition))
            else {
                self.state.queue.remove(&app);
                self.launches.forget_statistics(&app);
                continue;
            };
            if count == 0 {
                self.state.queue.remove(&app);
                self.launches.forget_offers_to(&app);
                continue;
            }
            let since = self.state.queue.get(&app).map(|entry| entry.since);
            let entry = QueueEntry {
                app: app.clone(),
                count,
                since: since.unwrap_or_else(|| self.wall()),
                delayed_until: self.backoffs.until(&definition),
                offers: self.launches.statistics(&app),
            };
            self.state.queue.insert(app, Arc::new(entry));
        }
    }
}
