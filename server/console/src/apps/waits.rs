//! Works out what the current step of a deployment is waiting for: a stage of an upgrade, the load balancers, or a job.

use console_data::{Activity, StagePhase, StageSplit, Wait, WaitCause};
use marathon_core::Snapshot;
use marathon_core::deployment::{ActionKind, Deployment};
use marathon_core::run_spec::VersionedRunSpec;
use marathon_core::strategy::{Phase, Split, StagedUpgrade};
use model::Instant;

use super::rows::count;

pub(super) fn waits(snapshot: &Snapshot, now: Instant, deployment: &Deployment) -> Vec<Wait> {
    let mut waits = Vec::new();
    for action in deployment.step().into_iter().flat_map(|step| &step.actions) {
        let app = &action.app;
        let tasks = snapshot.instances_of(app).filter_map(|instance| instance.run.as_ref());
        let instances = count(tasks.filter(|task| snapshot.draining.contains(task.lead())).count());
        let draining = (instances > 0).then_some(WaitCause::Draining { instances });
        let staged = deployment.staged.get(app).map(|upgrade| stage(upgrade, now));
        waits.extend(
            staged.into_iter().chain(draining).map(|cause| Wait { app: app.to_string(), cause }),
        );
    }
    for id in &deployment.awaited_jobs {
        // The whole step waits, and its first app stands for it.
        let first = deployment.step().and_then(|it| it.actions.first());
        waits.extend(first.map(|it| Wait {
            app: it.app.to_string(),
            cause: WaitCause::Job { id: id.to_string() },
        }));
    }
    waits
}

fn stage(upgrade: &StagedUpgrade, now: Instant) -> WaitCause {
    let left = |until: Instant| until.as_millis().saturating_sub(now.as_millis());
    WaitCause::Stage {
        number: count(upgrade.index + 1),
        of: count(upgrade.strategy.stages().len()),
        split: split(upgrade.stage.split),
        phase: match upgrade.phase {
            Phase::Pending => StagePhase::Pending,
            Phase::Starting { deadline } => StagePhase::Starting { left_ms: left(deadline) },
            Phase::Holding { until: Some(until) } => StagePhase::Holding { left_ms: left(until) },
            Phase::Holding { until: None } => StagePhase::AwaitingPromotion,
        },
    }
}

pub(super) fn split(split: Split) -> StageSplit {
    match split {
        Split::Share(share) => StageSplit::Canary(kit::format::share(share)),
        Split::Blue => StageSplit::Blue,
        Split::Green => StageSplit::Green,
    }
}

/// What `deployment` is doing to the app whose definition is `target`.
pub(super) fn activity(
    snapshot: &Snapshot,
    deployment: &Deployment,
    target: &VersionedRunSpec,
) -> Option<Activity> {
    let (id, wanted) = (target.spec.id(), snapshot.instances_for(&target.spec));
    let (step, kind) = deployment.plan.action_of(id)?;
    let all = || snapshot.instances_of(id);
    let old = count(all().filter(|it| it.version < target.info.last_config_change_at).count());
    let missing = wanted.saturating_sub(count(all().filter(|it| it.has_settled()).count()));
    let surplus = count(all().count()).saturating_sub(wanted);
    match deployment.staged.get(id).map(|upgrade| upgrade.phase) {
        _ if deployment.is_paused => Some(Activity::Paused),
        _ if step != deployment.current_step => Some(Activity::WaitingForOthers),
        _ if !deployment.awaited_jobs.is_empty() => Some(Activity::AwaitingJob),
        _ if deployment.holds(id) => Some(Activity::WaitingForOthers),
        Some(Phase::Holding { until: None }) => Some(Activity::AwaitingPromotion),
        _ if kind == ActionKind::Restart && old > 0 => Some(Activity::Replacing(old)),
        _ if missing > 0 => Some(Activity::Starting(missing)),
        _ => (surplus > 0).then_some(Activity::Stopping(surplus)),
    }
}
