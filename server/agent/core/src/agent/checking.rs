//! Runs the health checks and the report-only checks (`TaskInfo.check`) of running tasks.
//!
//! A check starts once its task is running, and stops when the task ends or is being killed. Of a check's state, only
//! the resulting status updates are journalled, so after a restart the agent resumes from the last reported result.
//! Every probe (one execution of a check) eventually returns a result, and only then is the next probe scheduled. So
//! each check has at most one outstanding probe, even if probes are queued for a long time.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::{Instant, TaskState};
use proto::mesos::v1;
use proto::mesos::v1::task_status::Reason;

use crate::Agent;
use crate::check::patient::{Patient, rules_of};
use crate::check::{CheckKind, HealthCount, Outcome, Plan, Probe, Verdict};
use crate::command::Timer;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::task::{StatusChange, Task, TaskKey};

/// The checks of running tasks.
#[derive(Debug, Default)]
pub(super) struct Checks {
    running: BTreeMap<(TaskKey, CheckKind), Check>,
    /// Number of probes started so far; also the sequence number of the latest one.
    probes_started: u64,
}

impl Checks {
    pub(super) fn end_all(&mut self) {
        self.running.clear();
    }

    /// Disregards the probes that are under way in containers that are being paused.
    pub(super) fn excuse(&mut self, containers: &[ContainerName]) {
        let paused = self.running.values_mut().filter(|it| containers.contains(&it.container));
        paused.for_each(|it| it.is_excused = true);
    }
}

/// The state of one check for one launch of a task.
#[derive(Debug, Clone)]
struct Check {
    container: ContainerName,
    plan: Arc<Plan>,
    started_at: Instant,
    count: HealthCount,
    /// Counts in the place of `count`, for the health check of a service.
    patient: Option<Patient>,
    /// Sequence number of the probe whose result is pending, if any.
    pending_probe: Option<u64>,
    /// When the next probe is due; `None` while a probe is outstanding.
    due: Option<Instant>,
    /// Whether the task has been paused since the latest probe began.
    is_excused: bool,
}

impl Agent {
    /// Starts the checks of the task in a running container.
    pub(super) fn begin_checks(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        let Some(task) = self.own_task(name) else { return Vec::new() };
        let health = task.info.health_check.as_ref().map(|check| Plan::of_health(check));
        let status = task.info.check.as_ref().map(|check| Plan::of_check(check));
        let (key, last_reported) = (task.key.clone(), last_reported_health(task));
        let last = task.statuses.iter().rev().find(|it| it.healthy.is_some());
        let patient = rules_of(&task.info).patient_check.map(|it| Patient::resumed(it, last));
        let mut effects = Vec::new();
        for (kind, plan) in [(CheckKind::Health, health), (CheckKind::Status, status)] {
            let plan = match plan {
                Some(Ok(plan)) => plan,
                // This version of the agent rejects invalid checks at launch, so this case occurs only for a task that
                // was launched by another version.
                Some(Err(error)) => {
                    tracing::warn!(task.id = %key.task, "skipping an invalid check of task {key}: {error}");
                    continue;
                }
                None => continue,
            };
            let timer = Timer::Check(name.clone(), kind);
            let at = now + plan.delay;
            effects.push(Effect::ArmTimer { at, timer });
            let (plan, container) = (Arc::new(plan), name.clone());
            let (count, due) = (HealthCount::resumed(last_reported), Some(at));
            let check = Check {
                container,
                plan,
                started_at: now,
                count,
                patient: patient.filter(|_| kind == CheckKind::Health),
                pending_probe: None,
                due,
                is_excused: false,
            };
            self.checks.running.insert((key.clone(), kind), check);
        }
        effects
    }

    /// Starts the next probe of a check when its timer fires.
    pub(super) fn check(
        &mut self,
        now: Instant,
        name: &ContainerName,
        kind: CheckKind,
    ) -> Vec<Effect> {
        // Timers cannot be cancelled, so this one may be stale.
        let Some(task) = self.checked_task(name) else { return Vec::new() };
        let is_paused = self.is_paused(name);
        let check = self.checks.running.get_mut(&(task.clone(), kind));
        let Some(check) = check.filter(|check| check.due.is_some_and(|due| due <= now)) else {
            return Vec::new();
        };
        self.checks.probes_started += 1;
        let number = self.checks.probes_started;
        let (action, timeout) = (check.plan.action.clone(), check.plan.timeout);
        (check.pending_probe, check.due, check.is_excused) = (Some(number), None, is_paused);
        let probe = Probe { task, name: name.clone(), kind, number, action, timeout };
        vec![Effect::Probe(Box::new(probe))]
    }

    /// Handles the outcome of a probe.
    pub(super) fn probed(
        &mut self,
        now: Instant,
        key: &TaskKey,
        kind: CheckKind,
        number: u64,
        outcome: &Outcome,
    ) -> Vec<Effect> {
        let Some(check) = self.checks.running.get_mut(&(key.clone(), kind)) else {
            return Vec::new();
        };
        if check.pending_probe != Some(number) {
            return Vec::new(); // The probe belongs to an earlier run.
        }
        let elapsed = now.duration_since(check.started_at);
        let due =
            now + check.patient.map_or(check.plan.interval, |it| it.pause(&check.plan, elapsed));
        (check.pending_probe, check.due) = (None, Some(due));
        let plan = Arc::clone(&check.plan);
        let (container, is_excused) = (check.container.clone(), check.is_excused);
        if self.checked_task(&container).is_none() {
            self.checks.running.remove(&(key.clone(), kind));
            return Vec::new();
        }
        let timer = Timer::Check(container, kind);
        let mut effects = vec![Effect::ArmTimer { at: due, timer }];
        effects.extend(match kind {
            _ if is_excused => Vec::new(),
            CheckKind::Health => self.handle_health_outcome(now, key, outcome),
            CheckKind::Status => self.handle_status_outcome(now, key, &plan, outcome),
        });
        effects
    }

    fn handle_health_outcome(
        &mut self,
        now: Instant,
        key: &TaskKey,
        outcome: &Outcome,
    ) -> Vec<Effect> {
        let Some(check) = self.checks.running.get_mut(&(key.clone(), CheckKind::Health)) else {
            return Vec::new();
        };
        let elapsed = now.duration_since(check.started_at);
        let (verdict, cause) = match (outcome.health_result(), &mut check.patient) {
            (None, _) => return Vec::new(),
            (Some(result), Some(patient)) => patient.count(&check.plan, elapsed, result),
            (Some(Ok(())), None) => (check.count.success(), None),
            (Some(Err(cause)), None) => (check.count.failure(&check.plan, elapsed), Some(cause)),
        };
        let change = still_running(Reason::TaskHealthCheckStatusUpdated);
        match verdict {
            Verdict::NoChange => Vec::new(),
            Verdict::Healthy => {
                self.update_status(now, key, StatusChange { healthy: Some(true), ..change })
            }
            Verdict::Unhealthy { kills } => {
                let change = StatusChange { healthy: Some(false), message: cause, ..change };
                let mut effects = self.update_status(now, key, change);
                if kills {
                    tracing::info!(task.id = %key.task, "killing task {key}: its health check failed too many times in a row");
                    effects.extend(self.kill(now, key, None));
                }
                effects
            }
        }
    }

    /// Sends a status update if the result of `TaskInfo.check` differs from the last reported result.
    fn handle_status_outcome(
        &mut self,
        now: Instant,
        key: &TaskKey,
        plan: &Plan,
        outcome: &Outcome,
    ) -> Vec<Effect> {
        let status = outcome.status(&plan.action);
        let last_reported =
            self.tasks.get(key).and_then(|task| last_reported(task, |status| status.check_status));
        if last_reported.as_ref() == Some(&status) {
            return Vec::new();
        }
        let change = still_running(Reason::TaskCheckStatusUpdated);
        self.update_status(now, key, StatusChange { check_status: Some(status), ..change })
    }

    /// Adds the last reported check results to a running task's status update.
    pub(super) fn repeat_checks(&self, key: &TaskKey, change: StatusChange) -> StatusChange {
        let Some(task) = self.tasks.get(key).filter(|_| change.state == TaskState::Running) else {
            return change;
        };
        StatusChange {
            healthy: change.healthy.or_else(|| last_reported_health(task)),
            check_status: change
                .check_status
                .or_else(|| last_reported(task, |status| status.check_status)),
            ..change
        }
    }

    /// Stops the checks of a task that has ended. Returns the task's final health: `Some(false)` if the task was killed
    /// while it was unhealthy, and `None` otherwise.
    pub(super) fn end_checks(&mut self, name: &ContainerName) -> Option<bool> {
        let key = self.live(name)?.own_task()?;
        for kind in [CheckKind::Health, CheckKind::Status] {
            self.checks.running.remove(&(key.clone(), kind));
        }
        let is_killed = self.live(name)?.stop.is_some();
        (is_killed && last_reported_health(self.own_task(name)?) == Some(false)).then_some(false)
    }

    /// The task in a container, as long as its checks should continue.
    fn checked_task(&self, name: &ContainerName) -> Option<TaskKey> {
        self.live(name).filter(|executor| executor.stop.is_none())?.own_task()
    }
}

/// A TASK_RUNNING update for reporting a check result.
fn still_running(reason: Reason) -> StatusChange {
    StatusChange { reason: Some(reason), ..StatusChange::from_executor(TaskState::Running) }
}

fn last_reported_health(task: &Task) -> Option<bool> {
    last_reported(task, |status| status.healthy)
}

/// The most recent value of a field across the task's statuses.
fn last_reported<T>(task: &Task, field: impl Fn(&v1::TaskStatus) -> Option<T>) -> Option<T> {
    task.statuses.iter().rev().find_map(field)
}
