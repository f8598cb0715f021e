//! Works out what the current step of a deployment is waiting for: either a stage of an upgrade, or the load balancers.

use console_data::{StagePhase, StageSplit, Wait, WaitCause};
use marathon_core::Snapshot;
use marathon_core::deployment::Deployment;
use marathon_core::strategy::{Phase, Split, StagedUpgrade};
use model::Instant;

use super::rows::count;

pub(super) fn waits(snapshot: &Snapshot, now: Instant, deployment: &Deployment) -> Vec<Wait> {
    let mut waits = Vec::new();
    for action in deployment.step().into_iter().flat_map(|step| &step.actions) {
        let app = &action.app;
        let tasks = snapshot.instances_of(app).filter_map(|instance| instance.task.as_ref());
        let instances = count(tasks.filter(|task| snapshot.draining.contains(&task.id)).count());
        let draining = (instances > 0).then_some(WaitCause::Draining { instances });
        let staged = deployment.staged.get(app).map(|upgrade| stage(upgrade, now));
        waits.extend(
            staged.into_iter().chain(draining).map(|cause| Wait { app: app.to_string(), cause }),
        );
    }
    waits
}

fn stage(upgrade: &StagedUpgrade, now: Instant) -> WaitCause {
    let left = |until: Instant| until.as_millis().saturating_sub(now.as_millis());
    WaitCause::Stage {
        number: count(upgrade.index + 1),
        of: count(upgrade.strategy.stages().len()),
        split: match upgrade.stage.split {
            Split::Share(share) => StageSplit::Canary(kit::format::share(share)),
            Split::Blue => StageSplit::Blue,
            Split::Green => StageSplit::Green,
        },
        phase: match upgrade.phase {
            Phase::Pending => StagePhase::Pending,
            Phase::Starting { deadline } => StagePhase::Starting { left_ms: left(deadline) },
            Phase::Holding { until: Some(until) } => StagePhase::Holding { left_ms: left(until) },
            Phase::Holding { until: None } => StagePhase::AwaitingPromotion,
        },
    }
}
