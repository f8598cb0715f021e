//! Deployment types: the response to a request that starts a deployment, the list of deployments in progress, and the
//! plan sent in events.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::health::ReadinessCheckResult;

/// Response to every request that starts a deployment, except `POST /v2/apps`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeploymentResult {
    /// Deployment id, a UUID.
    pub deployment_id: String,
    /// Version of the root group that results from the deployment.
    pub version: String,
}

/// An element of `GET /v2/deployments`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Deployment {
    /// Deployment id, a UUID.
    pub id: String,
    /// All steps.
    pub steps: Vec<DeploymentStep>,
    /// Version of the root group that results from the deployment.
    pub version: String,
    /// Ids of the apps that the deployment changes, in sorted order.
    pub affected_apps: Vec<String>,
    /// Ids of the pods that the deployment changes.
    pub affected_pods: Vec<String>,
    /// Actions of the current step; empty until the first step has started.
    pub current_actions: Vec<CurrentAction>,
    /// Number of the current step, starting at 1; 0 until the first step has started.
    pub current_step: u32,
    /// Number of steps.
    pub total_steps: u32,
}

/// A step of a deployment. Its actions run in parallel.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeploymentStep {
    pub actions: Vec<Action>,
}

/// An action of a step.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Action {
    /// `StartApplication`, `ScaleApplication`, `RestartApplication` or `StopApplication`, or the same with `Pod`.
    pub action: String,
    /// Id of the app that the action applies to; empty for a pod.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub app: String,
    /// Id of the pod that the action applies to; empty for an app.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub pod: String,
}

impl Action {
    /// Id of the app or pod.
    pub fn id(&self) -> &str {
        if self.pod.is_empty() { &self.app } else { &self.pod }
    }
}

/// An action of the current step.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct CurrentAction {
    /// The action's name, with the same values as in [`Action`].
    pub action: String,
    /// Id of the app that the action applies to; empty for a pod.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub app: String,
    /// Id of the pod that the action applies to; empty for an app.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub pod: String,
    /// Results of the readiness checks.
    pub readiness_check_results: Vec<ReadinessCheckResult>,
}

/// Preview of a rollback: `GET /ekiden/v1/deployments/{id}/rollback`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollback {
    /// Apps that return to their previous definition.
    pub restored: Vec<String>,
    /// Apps that the rollback will delete, because the deployment created them.
    pub deleted: Vec<String>,
}

/// A deployment plan as sent in events. This is the "light" format, which omits the `original` and `target` group
/// trees.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeploymentPlan {
    /// Deployment id, a UUID.
    pub id: String,
    /// All steps. The events of one deployment share them.
    pub steps: Arc<[DeploymentStep]>,
    /// Version of the root group that results from the deployment.
    pub version: String,
}
