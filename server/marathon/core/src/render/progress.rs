//! Renders the progress of running deployments, including pauses and upgrade stages.

use model::AppId;
use wire::progress as json;

use crate::deployment::Deployment;
use crate::snapshot::Snapshot;
use crate::strategy::{Phase, Split, StagedUpgrade};

/// Renders the progress of a running deployment.
pub fn progress(snapshot: &Snapshot, running: &Deployment) -> json::Deployment {
    json::Deployment {
        id: running.plan.id.to_string(),
        version: running.plan.version.to_rfc3339_millis(),
        paused: running.is_paused,
        awaited_jobs: running.awaited_jobs.iter().map(ToString::to_string).collect(),
        current_step: running.current_step,
        steps: super::deployment::steps(&running.plan).collect(),
        stages: running.staged.iter().map(|(app, upgrade)| stage(snapshot, app, upgrade)).collect(),
    }
}

fn stage(snapshot: &Snapshot, app: &AppId, upgrade: &StagedUpgrade) -> json::Stage {
    let (kind, share) = match upgrade.stage.split {
        Split::Share(share) => (json::StageKind::Canary, share),
        Split::Blue => (json::StageKind::BlueGreen, 0.0),
        Split::Green => (json::StageKind::BlueGreen, 1.0),
    };
    let (phase, until) = match upgrade.phase {
        Phase::Pending => (json::Phase::Pending, None),
        Phase::Starting { deadline } => (json::Phase::Starting, Some(deadline)),
        Phase::Holding { until } => (json::Phase::Holding, until),
    };
    json::Stage {
        app: app.to_string(),
        kind,
        number: upgrade.index + 1,
        total: upgrade.strategy.stages().len(),
        share,
        phase,
        until: until.map(|at| snapshot.wall(at).to_rfc3339_millis()),
    }
}
