//! Health and readiness probes: when they are sent, which results count, and what those results trigger.
//!
//! Each check of each running instance has its own timer, and every probe has an id. A result is ignored if its id is
//! unknown, or if it belongs to an earlier run of the instance. Every probe eventually gets a result. The next probe
//! for the same check is not sent before then, so at most one probe per check is outstanding.
//!
//! Compat: the original Marathon probes all instances of an app version at the same time. Here, each instance gets its
//! first regular probe `min(interval, 5 s)` after it starts running, and [early](crate::health::early) ones until its
//! check has passed. This spreads the load and keeps deployments from waiting longer than necessary.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::{InstanceId, Instant, TaskId, TaskState};

use crate::apps::events::Emit as _;
use crate::apps::handlers::InstanceHandler;
use crate::apps::instances::Write;
use crate::apps::{Event, Timer};
use crate::command::StatusUpdate;
use crate::effect::Effect;
use crate::health::early::{Awaited, Pacer};
use crate::health::{
    CheckId, Checks, Finding, Health, Outcome, PORT_PATIENCE, ProbeAction, ProbeId, ProbeRequest,
    ProbeResponse, Readiness,
};
use crate::instance::{Condition, Goal, Instance};
use crate::run_spec::{HealthCheck, Probe, Prober, ReadinessCheck, RunSpec};
use crate::{endpoint, events};

/// How much longer than its time-out a probe may take if an agent sends it.
const RELAY_ALLOWANCE: Duration = Duration::from_secs(2);

/// How soon it is tried again while that agent has not reported, as after a failover.
const RELAY_RETRY: Duration = Duration::from_millis(250);

/// The pause between two attempts to connect to a port that a new instance has yet to open grows from the first to the second.
const PORT_PAUSES: [Duration; 2] = [Duration::from_millis(10), Duration::from_millis(250)];
const PORT_TIMEOUT: Duration = Duration::from_secs(2);

/// The outstanding probes.
#[derive(Debug, Clone, Default)]
pub(crate) struct Probes {
    sent: BTreeMap<(InstanceId, CheckId), SentProbe>,
    checks: BTreeMap<ProbeId, (InstanceId, CheckId)>,
    last_id: u64,
    awaited: BTreeMap<(InstanceId, CheckId), Awaited>,
    pacer: Pacer,
}

#[derive(Debug, Clone)]
struct SentProbe {
    id: ProbeId,
    task: TaskId,
    at: Instant,
}

impl Probes {
    /// Registers an outstanding probe, replacing any earlier probe for the same check.
    fn register(
        &mut self,
        instance: &InstanceId,
        check: CheckId,
        task: &TaskId,
        at: Instant,
    ) -> ProbeId {
        self.last_id += 1;
        let id = ProbeId(self.last_id);
        self.forget(instance, check);
        let key = (instance.clone(), check);
        self.checks.insert(id, key.clone());
        self.sent.insert(key, SentProbe { id, task: task.clone(), at });
        id
    }

    /// When the next regular probe is due, if a probe at `at` would come before it.
    fn regular_after(&self, instance: &InstanceId, check: CheckId, at: Instant) -> Option<Instant> {
        self.awaited.get(&(instance.clone(), check)).map(|it| it.regular).filter(|it| at < *it)
    }

    /// When to probe next, given the time of the next regular probe.
    fn next(
        &mut self,
        instance: &InstanceId,
        check: CheckId,
        regular: Instant,
        now: Instant,
    ) -> Instant {
        let Some(awaited) = self.awaited.get_mut(&(instance.clone(), check)) else {
            return regular;
        };
        awaited.regular = regular;
        self.pacer.next(*awaited, now)
    }

    /// Whether a probe of this check is still outstanding for `task`.
    fn is_outstanding(&self, instance: &InstanceId, check: CheckId, task: &TaskId) -> bool {
        self.sent.get(&(instance.clone(), check)).is_some_and(|sent| sent.task == *task)
    }

    fn forget(&mut self, instance: &InstanceId, check: CheckId) {
        if let Some(sent) = self.sent.remove(&(instance.clone(), check)) {
            self.checks.remove(&sent.id);
        }
    }

    /// Removes and returns the outstanding probe `id`, whose result has arrived. Returns `None` if that probe is no
    /// longer outstanding.
    fn complete(&mut self, id: ProbeId) -> Option<(InstanceId, CheckId, SentProbe)> {
        let (instance, check) = self.checks.remove(&id)?;
        let sent = self.sent.remove(&(instance.clone(), check))?;
        Some((instance, check, sent))
    }
}

impl InstanceHandler<'_> {
    /// Starts the checks of an instance that has just started running, or that was found to be running already.
    pub(crate) fn watch_checks(&mut self, instance: &Instance) {
        if instance.condition != Condition::Running || instance.goal != Goal::Running {
            return;
        }
        let Some(definition) = self.state.definition_of(instance).cloned() else { return };
        for (number, check) in (0..).zip(definition.spec.health_checks()) {
            if check.is_run_by_marathon() {
                let (id, regular) = (CheckId::Health(number), self.cx.now + check.first_delay());
                if instance.healthy != Some(true) {
                    let awaited = Awaited { since: self.cx.now, regular };
                    self.tracking.probes.awaited.insert((instance.id.clone(), id), awaited);
                }
                let at = self.tracking.probes.next(&instance.id, id, regular, self.cx.now);
                self.cx.timers.arm(at, Timer::Probe(instance.id.clone(), id));
            }
        }
        if self.is_readiness_wanted(instance) {
            self.cx.timers.arm(self.cx.now, Timer::Probe(instance.id.clone(), CheckId::Readiness));
        }
    }

    /// Starts an app's readiness checks, now that a deployment is waiting for the app.
    pub(crate) fn watch_readiness(&mut self, app: &model::AppId) {
        let waiting: Vec<InstanceId> = self
            .state
            .instances_of(app)
            .filter(|i| i.condition == Condition::Running && i.checks.waits_for_readiness())
            .map(|instance| instance.id.clone())
            .collect();
        for instance in waiting {
            self.cx.timers.arm(self.cx.now, Timer::Probe(instance, CheckId::Readiness));
        }
    }

    /// Cancels the probes of an instance whose task has ended.
    pub(crate) fn forget_probes(&mut self, instance: &Instance) {
        let health = (0..).zip(&instance.checks.results).map(|(number, _)| CheckId::Health(number));
        for check in health.chain([CheckId::Readiness]) {
            self.cx.timers.disarm(&Timer::Probe(instance.id.clone(), check));
            self.tracking.probes.forget(&instance.id, check);
            self.tracking.probes.awaited.remove(&(instance.id.clone(), check));
        }
    }

    /// Sends a probe for a check that is due.
    pub(crate) fn probe(&mut self, id: &InstanceId, check: CheckId) {
        let Some(instance) = self.state.instance(id).cloned() else { return };
        let is_running = instance.condition == Condition::Running && instance.goal == Goal::Running;
        let (Some(run), true) =
            (&instance.run, is_running && !self.view().is_being_killed(&instance))
        else {
            return;
        };
        if self.tracking.probes.is_outstanding(id, check, run.lead()) {
            return; // Its result will schedule the next one.
        }
        let Some(definition) = self.state.definition_of(&instance).cloned() else { return };
        let Some(local_check) = LocalCheck::of(&definition.spec, &instance.checks, check) else {
            return;
        };
        if check == CheckId::Readiness && !self.is_readiness_wanted(&instance) {
            return;
        }
        let probe_id = self.tracking.probes.register(id, check, run.lead(), self.cx.now);
        match local_check.endpoint(&definition.spec, run) {
            Some((host, port)) => {
                let (action, mut timeout) = (local_check.action(), local_check.timeout());
                if let Some(regular) = self.tracking.probes.regular_after(id, check, self.cx.now) {
                    timeout = timeout.min(regular.duration_since(self.cx.now));
                }
                let request = ProbeRequest { id: probe_id, action, host, port, timeout };
                if !self.state.network.hides(&run.agent, &request.host) {
                    self.cx.emit(Event::Output(Effect::Probe(Box::new(request))));
                } else if self.state.network.conditions.contains_key(&run.agent) {
                    self.cx.emit(Event::RelayProbe(run.agent.clone(), request));
                    self.cx
                        .timers
                        .arm(self.cx.now + timeout + RELAY_ALLOWANCE, Timer::Relay(probe_id));
                } else {
                    self.cx.timers.arm(self.cx.now + RELAY_RETRY, Timer::Relay(probe_id));
                }
            }
            None => self.probed(probe_id, Outcome::Failed("Invalid port index".to_owned())),
        }
    }

    /// An agent's silence says nothing about its container, so the probe does not count.
    pub(crate) fn repeat_probe(&mut self, id: ProbeId) {
        if let Some((instance, check, _)) = self.tracking.probes.complete(id) {
            self.probe(&instance, check);
        }
    }

    fn is_readiness_wanted(&self, instance: &Instance) -> bool {
        let app = &instance.app;
        let is_awaited = self.state.locks.contains_key(app) || self.agents.moves.of(app).is_some();
        instance.checks.blocks_traffic() || (is_awaited && instance.checks.waits_for_readiness())
    }

    /// Handles the result of a probe.
    pub(crate) fn probed(&mut self, id: ProbeId, outcome: Outcome) {
        self.cx.timers.disarm(&Timer::Relay(id));
        let Some((id, check, sent)) = self.tracking.probes.complete(id) else { return };
        let Some(instance) = self.state.instance(&id).map(|instance| (**instance).clone()) else {
            return;
        };
        // Ignore the result if the probed task has ended in the meantime.
        if instance.run.as_ref().is_none_or(|run| *run.lead() != sent.task) {
            return;
        }
        let Some(definition) = self.state.definition_of(&instance).cloned() else { return };
        match LocalCheck::of(&definition.spec, &instance.checks, check) {
            Some(LocalCheck::Health(spec)) => {
                let mut regular = self.tracking.probes.regular_after(&id, check, sent.at);
                if Finding::of(outcome.clone(), false) == Finding::Good {
                    self.tracking.probes.awaited.remove(&(id.clone(), check));
                    regular = None;
                }
                let due = regular.unwrap_or(sent.at + spec.interval).max(self.cx.now);
                let next = self.tracking.probes.next(&id, check, due, self.cx.now);
                self.cx.timers.arm(next, Timer::Probe(id, check));
                let CheckId::Health(number) = check else { return };
                let is_paused = self.others.was_paused_since(&instance.id, sent.at);
                if regular.is_none() && !is_paused && !instance.condition.is_unreachable() {
                    self.apply_health_result(instance, number as usize, spec, outcome);
                }
            }
            Some(LocalCheck::Readiness(spec)) => {
                self.cx.timers.arm(self.cx.now + spec.interval, Timer::Probe(id, check));
                self.apply_readiness_result(instance, spec, outcome);
            }
            Some(LocalCheck::Port(_)) => {
                let uptime = self
                    .cx
                    .now
                    .duration_since(self.state.clock.instant_of(instance.since, self.cx.now));
                self.cx.timers.arm(
                    self.cx.now + (uptime / 20).clamp(PORT_PAUSES[0], PORT_PAUSES[1]),
                    Timer::Probe(id, check),
                );
                let mut instance = instance;
                if instance.checks.awaited_ports.probed(&outcome, uptime) {
                    self.put(instance, Write::Never);
                }
            }
            None => {}
        }
    }

    /// Handles the result of a health check that Marathon runs.
    fn apply_health_result(
        &mut self,
        mut instance: Instance,
        number: usize,
        check: &HealthCheck,
        outcome: Outcome,
    ) {
        let is_answer = !matches!(outcome, Outcome::Failed(_));
        let ignores = matches!(check.probe, Probe::Http { ignore_1xx: true, .. });
        let finding = Finding::of(outcome, ignores);
        let Some(judgement) = self.judge(&mut instance, number, check, finding) else { return };
        let wall = self.cx.wall;
        if let Some(Some(Health { unanswered_since: since, .. })) =
            instance.checks.results.get_mut(number)
        {
            *since = (!is_answer).then(|| since.unwrap_or(wall));
        }
        if judgement.has_failed {
            self.cx.publish(events::failed_health_check(&instance, check, wall));
        }
        let health = judgement.health;
        if judgement.should_kill && !self.view().is_being_killed(&instance) {
            let finding = health.last_failure_cause.as_deref().unwrap_or("unknown");
            self.kill_unhealthy(&mut instance, finding, is_answer);
        }
        // A stage goes by the kind of the failure, which can change while the health stays the same.
        let deployment = self.state.deployment_of(&instance.app);
        if !health.is_alive && deployment.is_some_and(|it| it.staged.contains_key(&instance.app)) {
            self.tracking.pending.touch(&instance.app);
        }
        if judgement.was_alive != health.is_alive {
            self.cx.publish(events::health_status_changed(&instance, health.is_alive, wall));
        }
        self.put_health(instance);
    }

    /// Handles the result of a health check that Mesos runs, and returns whether the result is new. Mesos counts the
    /// failures and kills the task itself.
    pub(crate) fn apply_reported_health(
        &mut self,
        instance: &mut Instance,
        update: &StatusUpdate,
    ) -> bool {
        let definition = self.state.definition_of(instance).cloned();
        let spec = definition.as_ref().map(|it| &it.spec);
        let is_settled = spec.is_some_and(|spec| self.excuse_finished(instance, spec));
        let Some(is_healthy) = update.healthy.filter(|_| update.state != TaskState::Finished)
        else {
            return is_settled;
        };
        let checks = spec.map(|it| reported_checks(it, instance, &update.task)).unwrap_or_default();
        let Some(&(number, _)) = checks.first() else {
            let is_pod = spec.is_some_and(RunSpec::is_pod);
            return is_settled || (!is_pod && self.update_health(instance, Some(is_healthy)));
        };
        let previous = instance.checks.results.get(number).and_then(Option::as_ref);
        // A status update carries a new result only if the check triggered the update. Other updates repeat the last
        // result.
        let is_report = update.reason.as_deref() == Some("REASON_TASK_HEALTH_CHECK_STATUS_UPDATED");
        if previous.is_some_and(|previous| previous.is_alive == is_healthy) && !is_report {
            return is_settled;
        }
        let cause = update.message.clone().unwrap_or_default();
        let finding = if is_healthy { Finding::Good } else { Finding::Bad(cause) };
        // Compat: the agent runs only the first of its checks, and that result counts for all of them.
        for (number, check) in checks {
            let Some(judged) = self.judge(instance, number, check, finding.clone()) else {
                continue;
            };
            let (is_alive, wall) = (judged.health.is_alive, self.cx.wall);
            if judged.has_failed {
                self.cx.publish(events::failed_health_check(instance, check, wall));
            }
            if judged.was_alive != is_alive {
                self.cx.publish(events::health_status_changed(instance, is_alive, wall));
            }
        }
        let health = instance.checks.health(instance.healthy);
        self.update_health(instance, health);
        true
    }

    /// Lets the checks of a pod's containers that have done their work pass. Returns whether its health has changed.
    fn excuse_finished(&mut self, instance: &mut Instance, spec: &RunSpec) -> bool {
        let tasks = instance.run.iter().flat_map(|run| &run.tasks).zip(spec.workloads());
        let finished = tasks.filter(|(task, _)| task.condition == Condition::Finished);
        let numbers: Vec<_> = finished.flat_map(|(_, it)| it.health_checks.clone()).collect();
        for (_, result) in
            (0..).zip(&mut instance.checks.results).filter(|(at, _)| numbers.contains(at))
        {
            result.get_or_insert_default().is_alive = true;
        }
        let health = instance.checks.health(instance.healthy);
        !numbers.is_empty() && self.update_health(instance, health)
    }

    /// Applies a probe result to one of an instance's health checks.
    fn judge(
        &self,
        instance: &mut Instance,
        number: usize,
        check: &HealthCheck,
        finding: Finding,
    ) -> Option<AppliedResult> {
        let is_running = instance.condition == Condition::Running;
        let since = self.state.clock.instant_of(instance.since, self.cx.now);
        // For a patient check, the agent has waited out the grace period, and does not repeat each failure.
        let uptime = if instance.checks.is_patient {
            Duration::MAX
        } else {
            self.cx.now.duration_since(since)
        };
        let uptime = is_running.then_some(uptime);
        let result = instance.checks.results.get_mut(number)?;
        let previous = result.take().unwrap_or_default();
        let judgement = previous.judge(check, uptime, finding, self.state.clock.read(self.cx.now));
        *result = Some(judgement.health.clone());
        Some(AppliedResult {
            was_alive: previous.is_alive,
            health: judgement.health,
            has_failed: judgement.has_failed,
            should_kill: judgement.should_kill,
        })
    }

    fn put_health(&mut self, mut instance: Instance) {
        let health = instance.checks.health(instance.healthy);
        let is_change = self.update_health(&mut instance, health);
        self.put(instance, if is_change { Write::Behind } else { Write::Never });
    }

    /// Sets the instance's overall health, and publishes an event if the health has changed. Returns whether it
    /// changed.
    fn update_health(&mut self, instance: &mut Instance, health: Option<bool>) -> bool {
        let is_change = std::mem::replace(&mut instance.healthy, health) != health;
        if is_change {
            self.cx.publish(events::instance_health_changed(instance, self.cx.wall));
        }
        is_change
    }

    fn apply_readiness_result(
        &mut self,
        mut instance: Instance,
        check: &ReadinessCheck,
        outcome: Outcome,
    ) {
        let response = match outcome {
            Outcome::Responded(response) => response,
            Outcome::Connected => return,
            // Compat: the message matches the original Marathon's.
            Outcome::Failed(cause) => ProbeResponse {
                status: 504,
                reason: "Gateway Timeout".to_owned(),
                content_type: "text/plain".to_owned(),
                body: format!("Marathon could not query the task: {cause}"),
            },
        };
        let is_ready = check.ready_statuses.contains(&response.status);
        instance.checks.readiness = Some(Readiness {
            name: check.name.clone(),
            is_ready,
            last_response: check.preserve_last_response.then_some(response),
        });
        if is_ready {
            self.cx.timers.disarm(&Timer::Probe(instance.id.clone(), CheckId::Readiness));
        }
        self.put(instance, Write::Never);
    }

    /// The waits are not stored, so a new leader looks again at each instance that may still be opening its ports.
    pub(crate) fn await_ports_again(&mut self) {
        let is_young = |it: &&Arc<Instance>| {
            let uptime =
                self.cx.now.duration_since(self.state.clock.instant_of(it.since, self.cx.now));
            it.goal == Goal::Running
                && it.condition.is_active()
                && (it.condition != Condition::Running || uptime < PORT_PATIENCE)
        };
        for young in Vec::from_iter(
            self.state.instances.values().flat_map(|it| it.values()).filter(is_young).cloned(),
        ) {
            let Some((definition, run)) = self.state.definition_of(&young).zip(young.run.as_ref())
            else {
                continue;
            };
            let awaited_ports = self.view().ports_to_await(&definition.spec, &young, &run.ports);
            if !awaited_ports.is_empty() {
                let mut checks = young.checks.clone();
                (checks.awaited_ports, checks.was_ever_ready) = (awaited_ports, false);
                self.put(Instance { checks, ..Instance::clone(&young) }, Write::Never);
                self.cx.timers.arm(self.cx.now, Timer::Probe(young.id.clone(), CheckId::Readiness));
            }
        }
    }
}

/// The health checks of `task` that Mesos runs, with their numbers in the definition.
fn reported_checks<'a>(
    spec: &'a RunSpec,
    instance: &Instance,
    task: &TaskId,
) -> Vec<(usize, &'a HealthCheck)> {
    let tasks = instance.run.iter().flat_map(|run| &run.tasks).zip(spec.workloads());
    let numbers =
        tasks.filter(|(it, _)| it.id == *task).flat_map(|(_, it)| it.health_checks.clone());
    let checks = numbers.filter_map(|number| Some((number, spec.health_checks().get(number)?)));
    checks.filter(|(_, check)| check.prober() == Prober::Mesos).collect()
}

/// The outcome of applying a health check result, and whether the check was passing before.
struct AppliedResult {
    was_alive: bool,
    health: Health,
    has_failed: bool,
    should_kill: bool,
}

/// A check that Marathon itself runs.
enum LocalCheck<'a> {
    Health(&'a HealthCheck),
    Readiness(&'a ReadinessCheck),
    /// Whether this port of the task accepts connections.
    Port(u16),
}

impl<'a> LocalCheck<'a> {
    fn of(spec: &'a RunSpec, checks: &Checks, check: CheckId) -> Option<Self> {
        match check {
            CheckId::Health(number) => {
                let check = spec.health_checks().get(number as usize);
                check.filter(|check| check.is_run_by_marathon()).map(Self::Health)
            }
            CheckId::Readiness => {
                let port = checks.awaited_ports.first().map(Self::Port);
                port.or(spec.readiness_check().map(Self::Readiness))
            }
        }
    }

    fn timeout(&self) -> Duration {
        match self {
            Self::Health(check) => check.timeout,
            Self::Readiness(check) => check.timeout,
            Self::Port(_) => PORT_TIMEOUT,
        }
    }

    fn endpoint(&self, spec: &RunSpec, run: &crate::instance::Run) -> Option<(String, u16)> {
        match self {
            Self::Health(check) => endpoint::of_check(spec, run, check),
            Self::Readiness(check) => endpoint::of_port_name(spec, run, &check.port_name),
            Self::Port(port) if spec.is_attached() => {
                Some((run.addresses.first()?.to_string(), *port))
            }
            Self::Port(port) => Some((run.host.to_string(), *port)),
        }
    }

    fn action(&self) -> ProbeAction {
        let path = |given: Option<&str>| {
            let given = given.unwrap_or("/");
            if given.starts_with('/') { given.to_owned() } else { format!("/{given}") }
        };
        match self {
            Self::Health(check) => match &check.probe {
                Probe::Http { scheme, path: given, .. } => {
                    let path = path(given.as_deref());
                    ProbeAction::Http { scheme: *scheme, path, wants_body: false }
                }
                Probe::Tcp { .. } | Probe::Command(_) => ProbeAction::Tcp,
            },
            Self::Readiness(check) => ProbeAction::Http {
                scheme: check.scheme,
                path: path(Some(&check.path)),
                wants_body: check.preserve_last_response,
            },
            Self::Port(_) => ProbeAction::Tcp,
        }
    }
}
