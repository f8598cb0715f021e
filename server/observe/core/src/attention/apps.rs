//! The concerns of apps, from one snapshot of Marathon. A healthy app costs a few lookups.

mod checks;
mod copies;
mod data;
mod disks;
mod scaling;

use std::collections::BTreeMap;
use std::sync::OnceLock;

use marathon_core::Snapshot;
use marathon_core::change::{Change, Kind};
use marathon_core::instance::{Condition, Goal, Instance};
use marathon_core::run_spec::{Limit, Workload};
use marathon_core::snapshot::{App, TaskFailure};
use model::identity::{container_of, instance_of};
use model::{AppId, Instant, TaskId, TaskState};
use wire::attention::{Cause, Concern, Fix, Resource, Severity, Shortage, Subject, Witness};

use super::roles::Roles;
use super::{failure, millis, shortage};

/// How long a failure stays listed once its instance runs again. Otherwise it would vanish between two crashes.
const LINGER_MS: u64 = 5 * 60_000;
/// For so much of that time it stays critical, for the same reason.
const RELAPSE_MS: u64 = 30_000;
/// How long instances may wait before that is a concern. A launch takes a round of offers, some of which do not fit.
const PLACING_MS: u64 = 3_000;
const MAX_RAW_CHARS: usize = 2_000;

/// Diagnoses the apps of a snapshot.
#[derive(Debug)]
pub struct Diagnosis<'a> {
    snapshot: &'a Snapshot,
    now: Instant,
    now_ms: u64,
    /// For each app whose latest change is an automatic rollback, the change that failed.
    rolled_back: BTreeMap<&'a AppId, &'a Change>,
    kept: OnceLock<data::Kept<'a>>,
    roles: Roles,
}

impl<'a> Diagnosis<'a> {
    pub fn new(snapshot: &'a Snapshot, now: Instant, roles: Roles) -> Self {
        let mut rolled_back: BTreeMap<&AppId, &Change> = BTreeMap::new();
        for change in snapshot.changes.values() {
            if change.kind != Kind::Rollback || change.caller.is_some() {
                rolled_back.retain(|app, _| !change.apps.contains_key(*app));
            }
            if change.failure().is_some() {
                rolled_back.extend(change.apps.keys().map(|app| (app, &**change)));
            }
        }
        Self {
            snapshot,
            now,
            now_ms: millis(snapshot.wall(now)),
            rolled_back,
            kept: OnceLock::new(),
            roles,
        }
    }

    /// The app's concerns, the most urgent first.
    pub fn of_app(&self, app: &App) -> Vec<Concern> {
        if app.definition.spec.instances() == 0 || app.is_asleep {
            return Vec::from_iter(self.doubted_volume(app));
        }
        let is_calm = app.counts.unhealthy == 0
            && app.counts.running == app.wanted()
            && (app.definition.spec.health_checks().is_empty()
                || app.counts.healthy == app.counts.running);
        let instances = || {
            let all = (!is_calm).then(|| self.snapshot.instances_of(app.definition.spec.id()));
            all.into_iter().flatten().map(AsRef::as_ref)
        };
        let running = self
            .check_failing(app, instances())
            .or_else(|| self.failed(app))
            .or_else(|| self.check_in_grace(app, instances()));
        let lost = self.lost_volume(app);
        // An instance that waits for its lost machine has no place either.
        let no_place = self.no_place(app).filter(|it| {
            lost.is_none()
                || !matches!(
                    it.cause,
                    Cause::NoPlace { why: Shortage::WithData { why: None, .. }, .. }
                )
        });
        let lost = lost.or_else(|| unreachable(app, instances()).map(|it| self.if_tied(app, it)));
        let all = [
            running,
            lost,
            no_place
                .or_else(|| self.held_back(app))
                .or_else(|| self.holds_drain(app))
                .or_else(|| self.volume_holds_drain(app)),
            self.rollback(app),
            self.hindered(app),
        ];
        let mut all: Vec<_> = all.into_iter().flatten().collect();
        all.sort_by_key(|concern| concern.severity);
        all
    }

    /// What is wrong with one instance that has a task.
    pub fn of_instance(&self, app: &App, instance: &Instance) -> Option<Concern> {
        let one = || std::iter::once(instance);
        unreachable(app, one())
            .or_else(|| self.check_failing(app, one()))
            .or_else(|| self.check_in_grace(app, one()))
    }

    /// Why the app's instances wait for a place, however briefly they have waited.
    pub fn shortage(&self, app: &App) -> Option<(Shortage, Vec<Fix>)> {
        let entry = self.snapshot.queue.get(app.definition.spec.id())?;
        let (mut why, mut fixes) = (entry.is_overdue(self.now) && self.waiting(app) > 0)
            .then(|| shortage::of(self.snapshot, app, entry))?;
        if let Some((kept, fix)) = self.kept_in_the_way(app, entry) {
            why = kept;
            fixes.insert(0, fix);
        }
        let spec = &app.definition.spec;
        // The master's answer may be older than Marathon's request for the role.
        let has_asked = self.now_ms >= millis(entry.since) + PLACING_MS;
        // What is reserved beside its volumes has been counted already.
        let has_home = matches!(why, Shortage::WithData { .. });
        if let Some(refusal) = self.roles.refusal(spec).filter(|_| has_asked) {
            (why, fixes) = (refusal, vec![Fix::Edit]);
        } else if let Some(limit) = self.roles.limit(spec, 1).filter(|_| !has_home) {
            // The master cuts offers down to the limit, so what they lack says nothing about the agents.
            why = limit;
            fixes.retain(|it| matches!(it, Fix::Scale { .. }));
            fixes.extend([Fix::SeeQuota { role: spec.role().to_string() }, Fix::Edit]);
        }
        fixes.extend(self.undo(app));
        Some((why, fixes))
    }

    /// Nothing replaces a tied instance whose machine is being drained.
    fn holds_drain(&self, app: &App) -> Option<Concern> {
        let spec = &app.definition.spec;
        let host = self.snapshot.volumes.tied_host(spec.id())?;
        let agent = self.snapshot.instances_of(spec.id()).find_map(|it| it.agent())?;
        self.snapshot.roster.agents.get(agent).filter(|it| it.is_emptying && &*it.host == host)?;
        let (why, fixes) = super::machines::shortage(self.snapshot, spec, &[])?;
        let cause = Cause::NoPlace { instances: 1, why };
        Some(Concern { fixes, ..Concern::new(Severity::Warning, subject(app), cause) })
    }

    /// Nothing replaces an unreachable instance that is tied to its machine, so the concern says where its data is.
    fn if_tied(&self, app: &App, lost: Concern) -> Concern {
        let spec = &app.definition.spec;
        let tied = self.snapshot.volumes.tied_host(spec.id());
        match (tied.and_then(|_| super::machines::shortage(self.snapshot, spec, &[])), &lost.cause)
        {
            (Some((why, fixes)), &Cause::Unreachable { instances }) => {
                Concern { cause: Cause::NoPlace { instances, why }, fixes, ..lost }
            }
            _ => lost,
        }
    }

    fn waiting(&self, app: &App) -> u32 {
        let instances = self.snapshot.instances_of(app.definition.spec.id());
        instances.map(|it| u32::from(it.waits_for_launch())).sum()
    }

    fn no_place(&self, app: &App) -> Option<Concern> {
        if app.wanted() == 0 {
            let (why, fix) = shortage::no_agent(self.snapshot, &app.definition.spec)?;
            let cause = Cause::NoPlace { instances: 1, why };
            return Some(Concern {
                fixes: vec![fix],
                ..Concern::new(Severity::Warning, subject(app), cause)
            });
        }
        let entry = self.snapshot.queue.get(app.definition.spec.id())?;
        let delay_end = entry.delayed_until.map(|until| self.snapshot.wall(until));
        let since = millis(
            [entry.offers.last_used_at, delay_end, Some(entry.since)]
                .into_iter()
                .flatten()
                .max()?,
        );
        if self.snapshot.master.is_none() || self.now_ms < since + PLACING_MS {
            return None;
        }
        let (why, fixes) = self.shortage(app)?;
        let severity = if app.counts.running == 0 { Severity::Critical } else { Severity::Warning };
        let cause = Cause::NoPlace { instances: self.waiting(app), why };
        Some(Concern {
            since_ms: Some(since),
            fixes,
            ..Concern::new(severity, subject(app), cause)
        })
    }

    fn held_back(&self, app: &App) -> Option<Concern> {
        let since = millis(app.definition.version);
        let is_waiting = app.counts.running > 0
            && self.snapshot.locks.contains_key(app.definition.spec.id())
            && self.now_ms >= since + PLACING_MS;
        let (why, mut fixes) = is_waiting.then(|| shortage::of_upgrade(self.snapshot, app))??;
        fixes.extend(self.undo(app));
        let concern =
            Concern::new(Severity::Warning, subject(app), Cause::NoPlace { instances: 1, why });
        Some(Concern { since_ms: Some(since), fixes, ..concern })
    }

    fn failed(&self, app: &App) -> Option<Concern> {
        let failure = latest_failure(app)?;
        // A rollback brings back an older version, so the age of the failed one is not enough to go by.
        let (current, info) = (&app.definition.spec, &app.definition.info);
        let failed = self.snapshot.version_of(current.id(), failure.version);
        let is_outdated = failure.version < info.last_config_change_at
            || failed.is_some_and(|failed| current.is_upgrade_from(&failed.spec));
        if is_outdated || self.caused_rollback(app, failure) {
            return None;
        }
        let up_for = self.up_since(app, failure).map_or(0, |it| self.now_ms.saturating_sub(it));
        let ended = self.snapshot.instance_named_by(&failure.task).filter(|it| it.has_ended());
        let severity = match up_for {
            // A later attempt has done its work.
            _ if ended.is_some_and(|it| it.condition == Condition::Finished) => return None,
            // It stays down because its file says so, and is listed until somebody starts it again.
            _ if ended.is_some() => Severity::Warning,
            ..RELAPSE_MS => Severity::Critical,
            RELAPSE_MS..LINGER_MS => Severity::Warning,
            LINGER_MS.. => return None,
        };
        let mut concern = self.of_failure(app, failure, severity)?;
        let raise = match concern.cause {
            Cause::OutOfMemory { limit: Some(limit) } if !current.is_pod() => {
                Some(Fix::Raise { resource: Resource::Mem, to: (2.0 * limit).ceil().max(32.0) })
            }
            _ => failure::cure_for_image(&concern.cause),
        };
        concern.fixes = raise.into_iter().chain(self.undo(app)).chain([Fix::Edit]).collect();
        Some(concern)
    }

    /// Since when the instance that failed has been running again; `None` if it is not.
    fn up_since(&self, app: &App, failure: &TaskFailure) -> Option<u64> {
        let instance = self.snapshot.instance_named_by(&failure.task);
        let attempt = instance_of(&failure.task).map_or(0, |(_, attempt)| attempt);
        let since = match instance.filter(|it| it.app == *app.definition.spec.id()) {
            Some(next) if next.incarnation == attempt + 1 => next.run.as_ref()?.started_at?,
            Some(same) if same.incarnation == attempt && same.goal == Goal::Running => return None,
            Some(_) | None => failure.timestamp,
        };
        Some(millis(since))
    }

    fn of_failure(&self, app: &App, failure: &TaskFailure, severity: Severity) -> Option<Concern> {
        let entry = self.snapshot.queue.get(app.definition.spec.id());
        let delay = entry.and_then(|it| it.delayed_until);
        // A task that the master has dropped has no cause of its own, but the delay that follows keeps the app down.
        let is_delayed = entry.is_some_and(|it| !it.is_overdue(self.now));
        let cause = cause_of(self.snapshot, app, failure).or(is_delayed.then_some(Cause::Failed))?;
        let cause = failure::refined(cause, &failure.message);
        let task = Witness {
            id: failure.task.to_string(),
            host: failure.host.clone(),
            attempt: instance_of(&failure.task).map_or(1, |(_, attempt)| attempt),
            next_attempt_ms: delay
                .filter(|at| *at > self.now)
                .map(|at| millis(self.snapshot.wall(at))),
            output: None,
        };
        Some(Concern {
            since_ms: Some(millis(failure.timestamp)),
            task: Some(task),
            raw: raw(&failure.message),
            ..Concern::new(severity, subject(app), cause)
        })
    }

    fn caused_rollback(&self, app: &App, failure: &TaskFailure) -> bool {
        let id = app.definition.spec.id();
        let failed = self.rolled_back.get(id).and_then(|change| change.apps.get(id)?.after);
        failed == Some(failure.version)
    }

    fn rollback(&self, app: &App) -> Option<Concern> {
        let change = self.rolled_back.get(app.definition.spec.id())?;
        let (reason, why) = change.failure()?;
        // The job has a concern of its own.
        if why.is_some_and(|it| it.is_by_job()) {
            return None;
        }
        let failure = latest_failure(app).filter(|it| self.caused_rollback(app, it));
        let failed = failure.and_then(|it| self.of_failure(app, it, Severity::Warning));
        let because =
            failed.as_ref().map(|it| it.cause.clone()).or_else(|| failure::of_change(why));
        let cause = Cause::RolledBack { because: because.map(Box::new) };
        Some(Concern {
            since_ms: Some(millis(change.version)),
            fixes: vec![Fix::SeeChange { version: change.version.to_rfc3339_millis() }],
            task: failed.and_then(|it| it.task).map(|it| Witness { next_attempt_ms: None, ..it }),
            raw: raw(reason),
            ..Concern::new(Severity::Warning, subject(app), cause)
        })
    }

    /// The rollback of the upgrade that is under way, if there is one.
    fn undo(&self, app: &App) -> Option<Fix> {
        let id = app.definition.spec.id();
        let plan = &self.snapshot.deployment_of(id)?.plan;
        let intent = plan.intent_of(id)?;
        let is_upgrade =
            intent.target.as_ref()?.spec.is_upgrade_from(&intent.original.as_ref()?.spec);
        let is_rollback =
            self.snapshot.changes.get(&plan.version).is_some_and(|it| it.kind == Kind::Rollback);
        (is_upgrade && !is_rollback).then(|| Fix::RollBack { deployment: plan.id.to_string() })
    }
}

/// The newest end of a task that was the app's own doing.
pub fn latest_failure(app: &App) -> Option<&TaskFailure> {
    let finish = app.setbacks.iter().find(|it| it.state == TaskState::Finished);
    app.last_failure
        .iter()
        .chain(finish)
        .map(AsRef::as_ref)
        .max_by_key(|it: &&TaskFailure| it.timestamp)
}

/// Why one of the app's tasks failed.
pub fn cause_of(snapshot: &Snapshot, app: &App, failure: &TaskFailure) -> Option<Cause> {
    let definition = snapshot.version_of(app.definition.spec.id(), failure.version);
    let mut workloads = definition.into_iter().flat_map(|it| it.spec.workloads());
    let limit = workloads
        .find(|it| it.name.as_deref() == container_of(&failure.task))
        .and_then(memory_limit);
    failure::cause(failure.cause.as_ref()?, limit)
}

fn memory_limit(workload: &Workload) -> Option<f64> {
    match workload.resource_limits.and_then(|limits| limits.mem) {
        Some(Limit::At(limit)) => Some(limit.to_f64()),
        Some(Limit::Unlimited) => None,
        None => Some(workload.mem.to_f64()),
    }
}

fn unreachable<'a>(app: &App, instances: impl Iterator<Item = &'a Instance>) -> Option<Concern> {
    let mut lost = instances.filter(|it| it.is_wanted() && it.condition.is_unreachable());
    let first = lost.next()?;
    let cause = Cause::Unreachable { instances: lost.map(|_| 1).sum::<u32>() + 1 };
    let home = first.host().filter(|_| first.is_resident());
    Some(Concern {
        since_ms: Some(millis(first.since)),
        fixes: vec![home.map_or(Fix::Edit, |host| Fix::SeeVolumes { host: host.to_owned() })],
        task: first.run.as_ref().and_then(|run| witness(first, run.lead())),
        ..Concern::new(Severity::Critical, subject(app), cause)
    })
}

fn subject(app: &App) -> Subject {
    let spec = &app.definition.spec;
    Subject::App { id: spec.id().to_string(), running: app.counts.running, wanted: app.wanted() }
}

/// The task to which the health check with this number belongs.
pub fn checked_task<'a>(
    snapshot: &Snapshot,
    instance: &'a Instance,
    number: usize,
) -> Option<&'a TaskId> {
    let mut workloads =
        snapshot.definition_of(instance).into_iter().flat_map(|it| it.spec.workloads());
    let at = workloads.position(|it| it.health_checks.contains(&number)).unwrap_or(0);
    Some(&instance.run.as_ref()?.tasks.get(at)?.id)
}

fn witness(instance: &Instance, task: &TaskId) -> Option<Witness> {
    instance.run.as_ref().map(|run| Witness {
        id: task.to_string(),
        host: run.host.to_string(),
        attempt: instance.incarnation,
        next_attempt_ms: None,
        output: None,
    })
}

fn raw(message: &str) -> Option<String> {
    (!message.is_empty()).then(|| message.trim_end().chars().take(MAX_RAW_CHARS).collect())
}
