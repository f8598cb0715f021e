//! Statistics over the tasks of an app (`taskStats`).

use marathon_core::instance::{Counts, Instance};
use marathon_core::snapshot::{App, Snapshot};
use model::Timestamp;
use wire::marathon::{LifeTime, Stats, TaskCounts, TaskStats, TaskStatsByVersion};

/// The statistics over the tasks of `app` as of `now`.
pub(super) fn task_stats(snapshot: &Snapshot, app: &App, now: Timestamp) -> TaskStatsByVersion {
    let info = app.definition.info;
    let instances = snapshot.instances_of(app.definition.spec.id()).map(|instance| &**instance);
    let tasks: Vec<&Instance> =
        instances.filter(|it| it.run.is_some() && !it.waits_for_launch()).collect();
    let stats_for = |include: &dyn Fn(&Instance) -> bool| {
        stats(tasks.iter().copied().filter(|instance| include(instance)), now)
    };
    let is_latest = |instance: &Instance| instance.version >= info.last_config_change_at;
    TaskStatsByVersion {
        started_after_last_scaling: stats_for(&|instance| {
            let staged_at = instance.run.as_ref().map(|run| run.staged_at);
            staged_at.is_some_and(|staged_at| staged_at >= info.last_scaling_at)
        }),
        with_latest_config: stats_for(&is_latest),
        with_outdated_config: stats_for(&|instance| !is_latest(instance)),
        total_summary: stats_for(&|_| true),
    }
}

/// Computes task statistics for `instances`; `None` if there are no instances.
fn stats<'a>(instances: impl Iterator<Item = &'a Instance>, now: Timestamp) -> Option<TaskStats> {
    let mut instances = instances.peekable();
    instances.peek()?;
    let mut counts = Counts::default();
    let mut ages = Vec::new();
    for instance in instances {
        counts.add(Counts::of(instance));
        let started_at = instance.run.as_ref().and_then(|run| run.started_at);
        ages.extend(started_at.map(|at| now.as_millis().saturating_sub(at.as_millis()).max(0)));
    }
    let counts = TaskCounts {
        staged: counts.staged,
        running: counts.running,
        healthy: counts.healthy,
        unhealthy: counts.unhealthy,
    };
    Some(TaskStats { stats: Stats { counts, life_time: life_time(ages) } })
}

/// Mean and median of ages in milliseconds; `None` when there are none.
#[expect(clippy::cast_precision_loss, reason = "ages are far below 2^53 ms")]
fn life_time(mut ages: Vec<i64>) -> Option<LifeTime> {
    ages.sort_unstable();
    let middle = *ages.get(ages.len() / 2)?;
    // For an even number of ages, the median is the mean of the two in the middle.
    let below = ages[(ages.len() - 1) / 2];
    let seconds = |milliseconds: f64| milliseconds / 1_000.0;
    Some(LifeTime {
        average_seconds: seconds(ages.iter().sum::<i64>() as f64 / ages.len() as f64),
        median_seconds: seconds((below + middle) as f64 / 2.0),
    })
}
