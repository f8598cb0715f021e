//! Running and past deployments, as returned by `/ui/api/v1/deployments` on port 8080.

use serde::{Deserialize, Serialize};

use super::apps::Tally;
use super::list::query_pairs;
use super::params::QueryBuilder;
use super::read::{Read, ReadUrl};
use super::timeline::{ChangeState, RollbackPreview};

/// A request for deployments.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DeploymentsQuery {
    /// Id of a single deployment, whether it is in progress or has ended.
    pub id: String,
    /// Whether to include ended deployments.
    pub with_ended: bool,
    /// Pagination cursor for ended deployments: the [`DeploymentList::next`] value of the previous page.
    pub before: String,
    /// Id of a running deployment whose rollback is to be previewed.
    pub rollback: String,
}

impl DeploymentsQuery {
    /// Parses a query string.
    pub fn from_query(query: &str) -> Self {
        let mut request = Self::default();
        for (key, value) in query_pairs(query) {
            match key.as_str() {
                "id" => request.id = value,
                "ended" => request.with_ended = value == "true",
                "before" => request.before = value,
                "rollback" => request.rollback = value,
                _ => {}
            }
        }
        request
    }
}

impl Read for DeploymentsQuery {
    const PATH: &str = "/ui/api/v1/deployments";
    type Answer = DeploymentList;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        QueryBuilder::new()
            .unless_empty("id", &self.id)
            .unless_empty("before", &self.before)
            .unless_empty("rollback", &self.rollback)
            .with_optional("ended", self.with_ended.then_some("true"))
            .finish()
    }
}

/// An action in a deployment's step.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActionRow {
    /// Type of the action, such as `ScaleApplication`.
    pub action: String,
    /// Id of the app.
    pub app: String,
    /// The app's current instance counts, if the app exists.
    pub tally: Option<Tally>,
    /// Number of instances before and after the action.
    pub instances: (u32, u32),
    /// Number of instances that have reached the action's target. If the app is being removed, this is instead the
    /// number of instances that remain.
    #[serde(default)]
    pub ready: u32,
}

/// A deployment in progress.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct DeploymentRow {
    pub id: String,
    /// Ids of the apps that it changes, sorted.
    pub apps: Vec<String>,
    /// When it started, in milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// The steps. The actions of a step run in parallel.
    pub steps: Vec<Vec<ActionRow>>,
    /// Number of the current step, starting at 1; 0 before the first one has started.
    pub current_step: u32,
    /// The apps in this deployment that are waiting, either for a matching offer or for their launch back-off to
    /// expire.
    pub stuck: Vec<String>,
    /// The first few concerns of the apps in the current step. Only set in the list of deployments.
    #[serde(default)]
    pub concerns: Vec<wire::attention::Concern>,
    /// The apps that this deployment created, and that a rollback would remove.
    #[serde(default)]
    pub created: Vec<String>,
    /// What changed in the first few affected apps. Only set in the list of deployments.
    #[serde(default)]
    pub changes: Vec<AppChange>,
    #[serde(default)]
    pub is_paused: bool,
    /// Why apps in the current step are waiting. An app that is waiting for an offer or a back-off is reported in
    /// `stuck` instead.
    #[serde(default)]
    pub waits: Vec<Wait>,
    /// The reason for the rollback, if this deployment is an automatic rollback.
    #[serde(default)]
    pub reason: Option<String>,
    /// The same in Chinese, if its cause is known.
    pub reason_zh: Option<String>,
}

/// The reason why one app in a deployment is waiting.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wait {
    pub app: String,
    pub cause: WaitCause,
}

impl Wait {
    /// Whether promoting the deployment would end this wait.
    pub fn is_promotable(&self) -> bool {
        let WaitCause::Stage { phase, .. } = &self.cause else { return false };
        matches!(phase, StagePhase::Holding { .. } | StagePhase::AwaitingPromotion)
    }
}

/// The cause of a wait.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitCause {
    /// The upgrade (canary or blue/green) is in stage `number`, counted from 1. `of` is the total number of stages.
    Stage { number: u32, of: u32, split: StageSplit, phase: StagePhase },
    /// The load balancers are draining in-flight requests from instances that are about to be killed.
    Draining { instances: u32 },
    /// This job has to succeed first.
    Job { id: String },
}

/// Which instances get the traffic during a stage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StageSplit {
    /// The new instances get this share of the traffic, such as `25%`.
    Canary(String),
    /// The old instances get all traffic.
    Blue,
    /// The new instances get all traffic.
    Green,
}

/// What a deployment is doing to one app.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Activity {
    /// A job has to succeed first.
    AwaitingJob,
    /// So many instances are not ready yet.
    Starting(u32),
    /// So many instances are still to go.
    Stopping(u32),
    /// So many old instances are left.
    Replacing(u32),
    AwaitingPromotion,
    Paused,
    /// The current step is about other apps.
    WaitingForOthers,
}

/// The progress of a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StagePhase {
    /// The stage is paused or has not started.
    Pending,
    /// The new instances are starting, and have `left_ms` left to become ready.
    Starting { left_ms: u64 },
    /// The new instances are ready, and must stay healthy for another `left_ms`.
    Holding { left_ms: u64 },
    /// The new instances are ready, and the stage lasts until the deployment is promoted manually.
    AwaitingPromotion,
}

/// How an app was changed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChangeKind {
    /// The app was created.
    Created,
    /// The definition was changed.
    #[default]
    Changed,
    /// The instances were replaced, but the definition did not change.
    Restarted,
    /// The app was removed.
    Removed,
}

/// The change that a deployment makes to one app.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppChange {
    /// Absolute id of the app.
    pub app: String,
    pub kind: ChangeKind,
    /// The fields that were changed, at most [`AppChange::FIELDS`].
    pub fields: Vec<FieldChange>,
}

impl AppChange {
    /// Maximum number of fields to list.
    pub const FIELDS: usize = 12;
}

/// A changed field of a definition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FieldChange {
    /// Path of the field, such as `container.docker.image`.
    pub path: String,
    /// The old value; `None` if the field was missing.
    pub from: Option<String>,
    /// The new value; `None` if the field was removed.
    pub to: Option<String>,
}

/// An ended deployment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedDeployment {
    pub id: String,
    /// Ids of the apps that it changed, sorted.
    pub apps: Vec<String>,
    /// The deployment's distinct action types, such as `ScaleApplication`.
    pub actions: Vec<String>,
    /// One of `succeeded`, `failed` and `unseen`. `unseen` means that the deployment's end was not recorded.
    pub outcome: String,
    /// The version and the exact outcome of the deployment, both taken from its change record; `None` if that record no
    /// longer exists.
    #[serde(default)]
    pub change: Option<(String, ChangeState)>,
    /// The (action type, app) pairs of each step. Only set when a single deployment is requested.
    #[serde(default)]
    pub steps: Vec<Vec<(String, String)>>,
    /// Why the deployment failed or, if it is an automatic rollback, what triggered it.
    pub reason: Option<String>,
    /// The same in Chinese, if its cause is known.
    pub reason_zh: Option<String>,
    /// When it was requested, in milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// When it ended.
    pub ended_ms: Option<u64>,
    /// Address of the client that requested it, if known.
    pub client: Option<String>,
    /// What changed in the first few affected apps.
    pub changes: Vec<AppChange>,
}

/// `GET /ui/api/v1/deployments?id=&ended=&before=&rollback=`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct DeploymentList {
    /// Deployments in progress, oldest first.
    pub rows: Vec<DeploymentRow>,
    /// Ended deployments, newest first.
    #[serde(default)]
    pub ended: Vec<EndedDeployment>,
    /// Cursor for requesting older deployments; `None` on the last page.
    #[serde(default)]
    pub next: Option<String>,
    /// The error that prevents ended deployments from being loaded, if any.
    #[serde(default)]
    pub problem: Option<String>,
    /// The rollback preview, if the query asked for one.
    #[serde(default)]
    pub preview: Option<RollbackPreview>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deployments_query_round_trips_through_its_query_string() {
        let request = DeploymentsQuery {
            id: "97c136bf".to_owned(),
            with_ended: true,
            before: "17-a b".to_owned(),
            rollback: "5ed4c0c5".to_owned(),
        };
        assert_eq!(DeploymentsQuery::from_query(&request.to_query()), request);
        assert_eq!(DeploymentsQuery::default().to_query(), "");
    }
}
