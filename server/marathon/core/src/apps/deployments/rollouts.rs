//! Tracks the apps that each running deployment is waiting for.

use std::collections::{BTreeMap, BTreeSet};

use model::AppId;

use crate::deployment::DeploymentPlan;
use crate::identity::DeploymentId;
use crate::render;

/// The progress of deployments within their current steps.
#[derive(Debug, Default)]
pub(crate) struct Rollouts {
    /// For each deployment, the apps whose action in the current step has not finished yet.
    unfinished: BTreeMap<DeploymentId, BTreeSet<AppId>>,
    /// Deployments whose current step is done.
    due: BTreeSet<DeploymentId>,
    /// The number of records in which each deployment is stored, beside its head.
    pub(crate) stored_parts: BTreeMap<DeploymentId, u32>,
    announced: BTreeMap<DeploymentId, wire::marathon::DeploymentPlan>,
}

impl Rollouts {
    /// The plan as the events of its steps show it. They share one copy, because a chain of dependencies has as many
    /// steps as apps.
    pub(crate) fn announced(&mut self, plan: &DeploymentPlan) -> wire::marathon::DeploymentPlan {
        self.announced.entry(plan.id.clone()).or_insert_with(|| render::plan(plan)).clone()
    }

    /// Begins a step that is done once all of `apps` have finished.
    pub(crate) fn await_apps(&mut self, deployment: &DeploymentId, apps: BTreeSet<AppId>) {
        if apps.is_empty() {
            self.due.insert(deployment.clone());
        }
        self.unfinished.insert(deployment.clone(), apps);
    }

    pub(crate) fn finish(&mut self, deployment: &DeploymentId, app: &AppId) {
        if let Some(unfinished) = self.unfinished.get_mut(deployment)
            && unfinished.remove(app)
            && unfinished.is_empty()
        {
            self.due.insert(deployment.clone());
        }
    }

    /// Whether the current step has an action for `app` that is not done.
    pub(crate) fn is_unfinished(&self, deployment: &DeploymentId, app: &AppId) -> bool {
        self.unfinished.get(deployment).is_some_and(|it| it.contains(app))
    }

    /// Removes and returns the next deployment whose current step has finished.
    pub(crate) fn next_due(&mut self) -> Option<DeploymentId> {
        self.due.pop_first()
    }

    pub(crate) fn forget(&mut self, deployment: &DeploymentId) {
        self.unfinished.remove(deployment);
        self.due.remove(deployment);
        self.announced.remove(deployment);
    }
}
