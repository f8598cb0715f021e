//! Types for `/ekiden/v1/deployments`, which reports the pauses and upgrade stages that `/v2/deployments` cannot show.

use serde::{Deserialize, Serialize};

use crate::marathon::DeploymentStep;

/// Response of `GET /ekiden/v1/deployments`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Deployments {
    /// Newest first.
    pub deployments: Vec<Deployment>,
}

/// Response of `POST /ekiden/v1/deployments/{id}/pause`, `resume` and `promote`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ControlResult {
    /// The deployment's state after the request; null if the deployment has ended.
    pub deployment: Option<Deployment>,
}

/// A running deployment; the response of `GET /ekiden/v1/deployments/{id}`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Deployment {
    pub id: String,
    /// Version of the change that is being deployed.
    pub version: String,
    pub paused: bool,
    /// The jobs that must succeed before the current step begins.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub awaited_jobs: Vec<String>,
    /// Number of the current step, starting at 1.
    pub current_step: usize,
    pub steps: Vec<DeploymentStep>,
    /// The current stage of each unfinished canary or blue/green upgrade.
    pub stages: Vec<Stage>,
}

/// The progress of one app's upgrade.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Stage {
    pub app: String,
    #[serde(rename = "type")]
    pub kind: StageKind,
    /// Number of the current stage, starting at 1.
    pub number: usize,
    /// How many stages the upgrade has.
    pub total: usize,
    /// The share of the traffic that this stage gives to the new definition, from 0 to 1.
    pub share: f64,
    pub phase: Phase,
    /// When the phase ends automatically, as an RFC 3339 timestamp; null if the phase has no deadline.
    pub until: Option<String>,
}

/// The kind of upgrade that a stage belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StageKind {
    Canary,
    BlueGreen,
}

/// The current phase of an upgrade stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The deployment is paused, or has not started upgrading this app yet.
    Pending,
    /// The new instances are starting. If they are not ready by the time given in the `until` field, the upgrade is
    /// rolled back.
    Starting,
    /// The new instances are ready. The stage ends at the time given in the `until` field, or when the deployment is
    /// promoted.
    Holding,
}
