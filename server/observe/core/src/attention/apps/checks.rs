//! The concerns about health checks.

use marathon_core::health::Health;
use marathon_core::instance::{Condition, Goal, Instance};
use marathon_core::run_spec::{CheckPort, HealthCheck, Probe, Prober};
use marathon_core::snapshot::App;
use model::TaskId;
use model::identity::container_of;
use wire::attention::{Cause, Concern, Fix, Severity};

use super::{Diagnosis, checked_task, millis, raw, subject, witness};

/// How long an instance may take for its first success without being listed, if no probe is known to have failed.
const STARTING_MS: u64 = 10_000;
/// How long an instance that has answered before may be silent without being listed. By then the master has declared its
/// agent lost if that is the reason, unless it waits for longer than it does by default.
const SILENCE_MS: u64 = 20_000;
const MAX_SHOWN_CHARS: usize = 120;

impl Diagnosis<'_> {
    pub(super) fn check_failing<'a>(
        &self,
        app: &App,
        instances: impl Iterator<Item = &'a Instance>,
    ) -> Option<Concern> {
        let has_failed = |it: &&Health| {
            let silent_since = it.unanswered_since.filter(|_| it.first_success.is_some());
            let may_be_lost = silent_since.is_some_and(|it| self.now_ms < millis(it) + SILENCE_MS);
            !it.is_alive && it.last_failure.is_some() && !may_be_lost
        };
        let mut failing = instances.filter_map(|instance| {
            let mut checks = self.checks_of(instance);
            checks.find_map(|(task, check, health)| {
                Some((instance, task, check, health.filter(has_failed)?))
            })
        });
        let (instance, task, check, health) = failing.next()?;
        let finding = health.last_failure_cause.clone().unwrap_or_default();
        let cause = Cause::CheckFailing {
            check: Some(describe(check, instance, task)),
            finding: wording::format::clipped(&finding, MAX_SHOWN_CHARS),
            instances: failing.map(|_| 1).sum::<u32>() + 1,
        };
        Some(Concern {
            since_ms: Some(millis(health.last_success.unwrap_or(instance.since))),
            fixes: self.undo(app).into_iter().chain([Fix::Edit]).collect(),
            task: witness(instance, task),
            raw: raw(&finding),
            ..Concern::new(Severity::Critical, subject(app), cause)
        })
    }

    pub(super) fn check_in_grace<'a>(
        &self,
        app: &App,
        mut instances: impl Iterator<Item = &'a Instance>,
    ) -> Option<Concern> {
        instances.find_map(|instance| {
            // After a failover the results are gone, but the stored health is not.
            if instance.healthy == Some(true) {
                return None;
            }
            let mut checks = self.checks_of(instance);
            let (task, check, health) =
                checks.find(|(.., it)| it.is_none_or(|it| it.first_success.is_none()))?;
            let finding = health.and_then(|it| it.excused_cause.as_deref());
            let since = millis(instance.since);
            let until_ms =
                since.saturating_add(u64::try_from(check.grace_period.as_millis()).ok()?);
            let is_listed =
                finding.is_some() || (since + STARTING_MS..until_ms).contains(&self.now_ms);
            let cause = Cause::CheckInGrace {
                check: describe(check, instance, task),
                finding: finding.map(|it| wording::format::clipped(it, MAX_SHOWN_CHARS)),
                until_ms,
            };
            is_listed.then(|| Concern {
                since_ms: Some(since),
                fixes: vec![Fix::Edit],
                task: witness(instance, task),
                raw: finding.and_then(raw),
                ..Concern::new(Severity::Notice, subject(app), cause)
            })
        })
    }

    /// The health checks of a running instance, each with its task and its results.
    fn checks_of<'a>(
        &'a self,
        instance: &'a Instance,
    ) -> impl Iterator<Item = (&'a TaskId, &'a HealthCheck, Option<&'a Health>)> {
        let is_running = instance.goal == Goal::Running && instance.condition == Condition::Running;
        let definition = self.snapshot.definition_of(instance).filter(|_| is_running);
        let checks = definition.into_iter().flat_map(|it| it.spec.health_checks());
        let all = checks.zip(&instance.checks.results).enumerate();
        all.filter_map(|(number, (check, health))| {
            Some((checked_task(self.snapshot, instance, number)?, check, health.as_ref()))
        })
    }
}

/// What a check does: `GET :31690/health`, `TCP :80`, or its command. In a pod, the container comes first.
fn describe(check: &HealthCheck, instance: &Instance, task: &TaskId) -> String {
    // An agent probes from inside the container, where the host port means nothing.
    let port = |by: &Prober, port: &CheckPort| {
        let number = match (port, by) {
            (CheckPort::Number(number), _) => Some(number),
            (CheckPort::Index(index), Prober::Marathon) => {
                instance.run.as_ref().and_then(|task| task.ports.get(*index as usize))
            }
            (CheckPort::Index(_), Prober::Mesos) => None,
        };
        number.filter(|it| **it > 0).map(|number| format!(":{number}")).unwrap_or_default()
    };
    let text = match &check.probe {
        Probe::Http { by, path, port: at, .. } => {
            format!("GET {}{}", port(by, at), path.as_deref().unwrap_or("/"))
        }
        Probe::Tcp { by, port: at } => format!("TCP {}", port(by, at)),
        Probe::Command(command) => command.line(),
    };
    let container = container_of(task).map(|name| format!("{name}: ")).unwrap_or_default();
    wording::format::clipped((container + &text).trim_end(), MAX_SHOWN_CHARS)
}
