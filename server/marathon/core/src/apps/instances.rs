//! All changes to instances go through this module, which keeps counts, indices, events and records consistent.

pub(crate) mod draining;
mod endings;
pub(crate) mod kills;
mod launch_queue;
mod overdue;
pub(crate) mod pending;
mod port_waits;
pub(crate) mod probing;
pub(crate) mod reconciliation;
pub(crate) mod statuses;

use std::net::IpAddr;
use std::sync::Arc;

use model::{AppId, InstanceId, Timestamp};

use crate::apps::events::Emit as _;
use crate::apps::handlers::InstanceHandler;
use crate::apps::{Event, Timer};
use crate::events;
use crate::health::Checks;
use crate::instance::{Condition, Counts, Goal, Instance};
use crate::records::{self, Path};
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::Departure;

/// Totals over the instances of one app. The totals are updated incrementally, so that a status update need not visit
/// every instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Tally {
    pub(crate) counts: Counts,
    /// Instances that count towards the app's target instance count.
    pub(crate) wanted: u32,
    /// Running instances that have been ready at least once since they were launched.
    pub(crate) settled: u32,
    pub(crate) leaving: u32,
    /// Instances that are waiting to be launched or have not reported a status yet.
    queued: u32,
    pub(crate) residents: u32,
    pub(crate) all: u32,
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
pub(crate) enum Write {
    /// Immediately, as one of the current command's effects.
    Now,
    /// Soon, in a batch with other changed instances.
    Behind,
    /// Never, because the change need not survive a restart, or because the instance is about to be removed.
    Never,
}

/// How many instance moves are kept in each app's history.
const KEPT_DEPARTURES: usize = 30;

impl InstanceHandler<'_> {
    /// Stores a new or changed instance and publishes an event if its condition or goal has changed.
    pub(crate) fn put(&mut self, mut instance: Instance, write: Write) {
        instance.checks.was_ever_ready |= instance.is_ready();
        let instance = Arc::new(instance);
        let instances = self.state.instances.entry(instance.app.clone()).or_default();
        let old = instances.insert(instance.id.clone(), Arc::clone(&instance));
        self.index(&instance.app, old.as_deref(), Some(&instance));
        match write {
            Write::Now => {
                self.tracking.pending.cancel_write(&instance.id);
                self.write(&instance);
            }
            Write::Behind => {
                if !self.tracking.pending.has_writes() {
                    self.cx
                        .timers
                        .arm(self.cx.now + self.settings.write_behind, Timer::WriteBehind);
                }
                self.tracking.pending.defer_write(&instance.id);
            }
            Write::Never => {}
        }
        let is_change =
            old.is_none_or(|old| old.condition != instance.condition || old.goal != instance.goal);
        if is_change {
            self.cx.publish(events::instance_changed(&instance, self.cx.wall));
        }
    }

    /// Adds an instance that was read from its record, without publishing an event.
    pub(crate) fn restore(&mut self, instance: Arc<Instance>) {
        let instances = self.state.instances.entry(instance.app.clone()).or_default();
        instances.insert(instance.id.clone(), Arc::clone(&instance));
        self.index(&instance.app, None, Some(&instance));
    }

    /// Removes an instance and its record.
    pub(crate) fn remove(&mut self, id: &InstanceId) {
        let Some(instance) = self.state.instance(id).cloned() else { return };
        if let Some(instances) = self.state.instances.get_mut(&instance.app) {
            instances.remove(id);
            if instances.is_empty() {
                self.state.instances.remove(&instance.app);
            }
        }
        self.index(&instance.app, Some(&instance), None);
        self.tracking.pending.cancel_write(id);
        self.cx.timers.disarm(&Timer::Launch(id.clone()));
        self.cx.timers.disarm(&Timer::Unreachable(id.clone()));
        self.forget_probes(&instance);
        if let Some(run) = &instance.run {
            for task in &run.tasks {
                self.forget_kill(&task.id);
                self.tracking.reconciliation.unconfirmed.remove(&task.id);
            }
        }
        if instance.incarnation > 0 {
            self.cx.persist(Path::Instance(id.clone()).delete());
        }
        self.forget_exits(&instance);
    }

    /// Updates the totals and indices of `app`.
    fn index(&mut self, app: &AppId, old: Option<&Instance>, new: Option<&Instance>) {
        let tally = self.tracking.tallies.entry(app.clone()).or_default();
        let before = *tally;
        tally.replace(
            old.map(Tally::of).unwrap_or_default(),
            new.map(Tally::of).unwrap_or_default(),
        );
        let tally = *tally;
        if tally.all == 0 {
            self.tracking.tallies.remove(app);
        }
        if before.counts != tally.counts {
            self.state.change_app(app, |app| app.counts = tally.counts);
        }
        let attachment = new.and_then(Instance::attachment);
        if let Some(instance) = old.or(new)
            && old.and_then(Instance::attachment) != attachment
        {
            self.cx.emit(Event::Attached(instance.id.clone(), attachment));
        }
        let was_waiting = old.filter(|old| old.waits_for_launch()).map(|old| &old.id);
        let is_waiting = new.filter(|new| new.waits_for_launch()).map(|new| &new.id);
        if was_waiting != is_waiting {
            if let Some(id) = was_waiting {
                self.tracking.launches.remove(app, id);
            }
            if let Some(id) = is_waiting {
                self.tracking.launches.add(app, id);
            }
            if is_waiting.is_some() {
                self.cx.want_offers();
            }
            self.refresh_launchable(app);
        }
        self.tracking.launches.mark_stale(app);
        if old.map(ReconcilerInput::of) != new.map(ReconcilerInput::of) {
            self.tracking.pending.touch(app);
        }
        if old.and_then(routing) != new.and_then(routing) {
            self.state.reroute();
        }
        if self.others.is_published(app) && old.map(whereabouts) != new.map(whereabouts) {
            self.cx.emit(Event::EndpointsChanged(app.clone()));
        }
    }

    /// Decommissions as many of `instances` as the per-command limit allows. The reconciler selects the remaining
    /// instances again in a later run.
    pub(crate) fn decommission_batch(&mut self, app: &AppId, instances: &[InstanceId]) {
        let count = self.tracking.pending.allow_decommissions(app, instances.len());
        if count > 0 {
            self.write_successors(app);
        }
        for id in &instances[..count] {
            self.note_departure(id);
            self.decommission(id);
        }
        if count < instances.len() {
            self.cx.timers.arm(self.cx.now, Timer::Postponed);
        }
    }

    /// Queues a new instance for launch.
    pub(crate) fn schedule(&mut self, definition: &VersionedRunSpec) -> InstanceId {
        let (app, wall) = (definition.spec.id(), self.cx.wall);
        let id = self.entropy.instance_id(app, wall);
        let mut checks = Checks::of(&definition.spec);
        if self.agents.vacating.concerns(app) {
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
    pub(crate) fn decommission(&mut self, id: &InstanceId) {
        let Some(mut instance) = self.state.instance(id).map(|instance| (**instance).clone())
        else {
            return;
        };
        if instance.goal == Goal::Decommissioned {
            return;
        }
        instance.goal = Goal::Decommissioned;
        if instance.is_resident() {
            self.cx.emit(Event::Stopping(id.clone()));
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
        if !self.tracking.drains.has_balancers() && !self.others.is_published(app) {
            return;
        }
        let unwritten = self
            .state
            .instances_of(app)
            .filter(|it| it.is_healthy() && self.tracking.pending.is_unwritten(&it.id));
        let unwritten: Vec<_> =
            unwritten.take(self.settings.max_instances_per_command).cloned().collect();
        for instance in unwritten {
            self.tracking.pending.cancel_write(&instance.id);
            self.write(&instance);
        }
    }

    /// Writes instances whose changes were deferred.
    pub(crate) fn write_behind(&mut self) {
        for _ in 0..self.settings.max_instances_per_command {
            let Some(id) = self.tracking.pending.next_write() else { return };
            if let Some(instance) = self.state.instance(&id).cloned() {
                self.write(&instance);
            }
        }
        if self.tracking.pending.has_writes() {
            self.cx.timers.arm(self.cx.now + self.settings.write_behind, Timer::WriteBehind);
        }
    }

    fn write(&mut self, instance: &Instance) {
        let write = if self.view().is_being_killed(instance) {
            records::put_instance(&Instance { condition: Condition::Killing, ..instance.clone() })
        } else {
            records::put_instance(instance)
        };
        self.cx.persist(write);
    }

    /// If the instance is being stopped to vacate its agent, records the move so that operators can see it.
    pub(crate) fn note_departure(&mut self, id: &InstanceId) {
        let displaced =
            self.state.instance(id).filter(|it| it.is_wanted() && self.view().displaces(it));
        let Some(Instance { app, run: Some(run), .. }) = displaced.map(|it| (**it).clone()) else {
            return;
        };
        if self.state.tree.get(&app).is_none_or(|it| it.spec.is_on_every_agent()) {
            return;
        }
        tracing::info!(
            "moving instance {id} of {app} off {}, which is being drained or due for maintenance",
            run.host
        );
        let departure = Departure { task: run.lead().clone(), host: run.host, at: self.cx.wall };
        let departures = self.state.departures.entry(app).or_default();
        departures.insert(0, departure);
        departures.truncate(KEPT_DEPARTURES);
    }
}
