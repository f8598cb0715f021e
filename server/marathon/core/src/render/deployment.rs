//! Deployments.

use wire::marathon::{
    Action, CurrentAction, Deployment, DeploymentPlan, DeploymentResult, DeploymentStep,
};

use crate::deployment;
use crate::effect::Deploying;
use crate::snapshot::Snapshot;

/// `GET /v2/deployments`.
pub fn deployments(snapshot: &Snapshot) -> Vec<Deployment> {
    snapshot.deployments.values().map(|running| deployment(snapshot, running)).collect()
}

/// One running deployment.
pub fn deployment(snapshot: &Snapshot, running: &deployment::Deployment) -> Deployment {
    let plan = &running.plan;
    let actions = running.step().map_or(&[][..], |step| &step.actions);
    let (pods, apps): (Vec<_>, Vec<_>) =
        running.affected().into_iter().partition(|it| plan.has_pod(it));
    Deployment {
        id: plan.id.to_string(),
        steps: steps(plan).collect(),
        version: plan.version.to_rfc3339_millis(),
        affected_apps: apps.into_iter().map(ToString::to_string).collect(),
        affected_pods: pods.into_iter().map(ToString::to_string).collect(),
        current_actions: actions
            .iter()
            .map(|current| {
                let Action { action, app, pod } = action(plan, current);
                let readiness_check_results = super::readiness_results(snapshot, &current.app);
                CurrentAction { action, app, pod, readiness_check_results }
            })
            .collect(),
        current_step: count(running.current_step),
        total_steps: count(plan.steps.len()),
    }
}

/// The plan as shown in events.
pub(crate) fn plan(plan: &deployment::DeploymentPlan) -> DeploymentPlan {
    DeploymentPlan {
        id: plan.id.to_string(),
        steps: steps(plan).collect(),
        version: plan.version.to_rfc3339_millis(),
    }
}

pub(super) fn steps(plan: &deployment::DeploymentPlan) -> impl Iterator<Item = DeploymentStep> {
    plan.steps.iter().map(|it| step(plan, it))
}

/// One step of `plan`.
pub(crate) fn step(
    plan: &deployment::DeploymentPlan,
    step: &deployment::DeploymentStep,
) -> DeploymentStep {
    DeploymentStep { actions: step.actions.iter().map(|it| action(plan, it)).collect() }
}

fn action(plan: &deployment::DeploymentPlan, action: &deployment::Action) -> Action {
    let (name, id) = (action.kind.name(), action.app.to_string());
    if plan.has_pod(&action.app) {
        Action { action: name.replace("Application", "Pod"), app: String::new(), pod: id }
    } else {
        Action { action: name.to_owned(), app: id, pod: String::new() }
    }
}

/// The response to a request that started a deployment.
pub fn deployment_result(deploying: &Deploying) -> DeploymentResult {
    DeploymentResult {
        deployment_id: deploying.id.to_string(),
        version: deploying.version.to_rfc3339_millis(),
    }
}

fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
