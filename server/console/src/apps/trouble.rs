//! The `trouble` of an application's row: the raw message of its failure, for scripts. Pages show its concerns.
//!
//! A failure is shown while the failed instance is down, and for a few minutes after the instance is running again.
//! Without those extra minutes, the explanation would disappear between two crashes.

use console_data::{Trouble, TroubleKind};
use marathon_core::Snapshot;
use marathon_core::health::Health;
use marathon_core::instance::{Condition, Instance};
use marathon_core::snapshot::{App, TaskFailure};
use model::Instant;
use model::identity::instance_of;
use observe_core::attention::apps::checked_task;

use super::rows::millis;

/// How long a failure remains on display after the failed instance is running again, in milliseconds.
const LINGER_MS: u64 = 5 * 60 * 1_000;

/// The problem that keeps `app` from running properly, if there is one.
pub(super) fn trouble(snapshot: &Snapshot, now: Instant, app: &App) -> Option<Trouble> {
    if app.definition.spec.instances() == 0 || app.is_asleep {
        return None;
    }
    unhealthy(snapshot, app).or_else(|| failed(snapshot, now, app))
}

/// The first health check that fails, and its number.
pub(super) fn failing_check(instance: &Instance) -> Option<(usize, &Health)> {
    let mut known =
        instance.checks.results.iter().enumerate().filter_map(|(at, it)| Some((at, it.as_ref()?)));
    known.find(|(_, health)| !health.is_alive && health.last_failure.is_some())
}

fn unhealthy(snapshot: &Snapshot, app: &App) -> Option<Trouble> {
    if app.counts.unhealthy == 0 {
        return None;
    }
    let mut instances = snapshot.instances_of(app.definition.spec.id());
    let (instance, (number, health)) = instances.find_map(|it| Some((it, failing_check(it)?)))?;
    Some(Trouble {
        kind: TroubleKind::Unhealthy,
        message: health.last_failure_cause.clone().unwrap_or_default(),
        output: None,
        task: checked_task(snapshot, instance, number)?.to_string(),
        attempt: instance.incarnation,
        at_ms: millis(health.last_failure?),
        over_ms: None,
    })
}

fn failed(snapshot: &Snapshot, now: Instant, app: &App) -> Option<Trouble> {
    let failure = app.last_failure.as_ref()?;
    if failure.version < app.definition.info.last_config_change_at {
        return None; // The failure was of an earlier definition.
    }
    let (id, _) = instance_of(&failure.task)?;
    let instance = snapshot.instances.get(app.definition.spec.id()).and_then(|all| all.get(&id));
    let up_since = match instance {
        Some(instance) if instance.is_healthy() => Some(instance.since.max(failure.timestamp)),
        Some(instance) if instance.has_ended() && instance.condition == Condition::Finished => {
            return None;
        }
        Some(_) => None,
        None => Some(failure.timestamp),
    };
    let over_ms = up_since.map(|since| millis(since) + LINGER_MS);
    if over_ms.is_some_and(|over| over <= millis(snapshot.wall(now))) {
        return None;
    }
    Some(Trouble { over_ms, ..from_failure(failure) })
}

/// Converts a failure to the form that pages show.
pub(super) fn from_failure(failure: &TaskFailure) -> Trouble {
    Trouble {
        kind: TroubleKind::Failed,
        message: if failure.message.is_empty() {
            failure.state.name().to_owned()
        } else {
            failure.message.clone()
        },
        output: None,
        task: failure.task.to_string(),
        attempt: instance_of(&failure.task).map_or(1, |(_, attempt)| attempt),
        at_ms: millis(failure.timestamp),
        over_ms: None,
    }
}
