//! `/ekiden/v1/history/…`: pages of the history as JSON. The types are in `wire::history`.
//!
//! Each node answers from its local history database, whether or not it is the leader. Unknown parameters are refused,
//! because a misspelt filter would otherwise match everything.

pub(super) mod audit;

use axum::Json;
use axum::Router;
use axum::extract::{RawQuery, State};
use axum::http::{Extensions, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use console_data::query_pairs;
use marathon_core::access::Scope;
use model::Timestamp;
use serde_json::json;
use store::{
    DeploymentFilter, DeploymentRecord, History, Outcome, Page, PageQuery, ReadError, TaskFilter,
    TaskRecord, VersionFilter, VersionRecord,
};
use tracing::warn;
use wire::history::{AppVersion, EndedTask, HistoryPage, PastDeployment};

use crate::auth::Caller;

/// Routes on the port of the Mesos master.
pub(crate) fn cluster_routes(history: History) -> Router {
    Router::new().route("/ekiden/v1/history/tasks", get(tasks)).with_state(history)
}

/// Routes on the port of Marathon.
pub(crate) fn apps_routes(history: History) -> Router {
    Router::new()
        .route("/ekiden/v1/history/versions", get(versions))
        .route("/ekiden/v1/history/deployments", get(deployments))
        .with_state(history)
}

/// Why a request is refused.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    /// The list does not accept this parameter.
    #[error("unknown parameter '{0}'")]
    Parameter(String),
    /// The value of the parameter is not valid.
    #[error("'{value}' is not a valid value of '{name}'")]
    Value { name: String, value: String },
    /// The page could not be read.
    #[error(transparent)]
    Read(#[from] ReadError),
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let status = match &self {
            Self::Parameter(_) | Self::Value { .. } | Self::Read(ReadError::Cursor(_)) => {
                StatusCode::BAD_REQUEST
            }
            Self::Read(ReadError::Closed) => StatusCode::SERVICE_UNAVAILABLE,
            Self::Read(error @ ReadError::Sql(source)) => {
                warn!("{error}: {source}");
                StatusCode::SERVICE_UNAVAILABLE
            }
        };
        (status, Json(json!({ "message": self.to_string() }))).into_response()
    }
}

/// Parses a query. `take` handles list-specific parameters and returns whether it recognized the name.
fn parse(
    query: Option<&str>,
    mut take: impl FnMut(&str, &str) -> Result<bool, Refusal>,
) -> Result<PageQuery, Refusal> {
    let mut page = PageQuery::default();
    for (name, value) in query_pairs(query.unwrap_or_default()) {
        match name.as_str() {
            "limit" => page.limit = Some(number(&name, &value)?),
            "cursor" => page.cursor = Some(value),
            // Accepted but not handled here: a middleware on Marathon's port does the pretty-printing.
            "pretty" => {}
            _ if take(&name, &value)? => {}
            _ => return Err(Refusal::Parameter(name)),
        }
    }
    Ok(page)
}

fn number<T: std::str::FromStr>(name: &str, value: &str) -> Result<T, Refusal> {
    let refusal = || Refusal::Value { name: name.to_owned(), value: value.to_owned() };
    value.parse().map_err(|_| refusal())
}

async fn tasks(
    State(history): State<History>,
    extensions: Extensions,
    RawQuery(query): RawQuery,
) -> Result<Response, Refusal> {
    let mut filter = TaskFilter::default();
    let page = parse(query.as_deref(), |name, value| {
        let text = || Some(value.to_owned());
        match name {
            "framework_id" => filter.framework = text(),
            "task_id" => filter.task = text(),
            "agent_id" => filter.agent = text(),
            "state" => filter.state = text(),
            "since_ms" => filter.since_ms = Some(number(name, value)?),
            "until_ms" => filter.until_ms = Some(number(name, value)?),
            _ => return Ok(false),
        }
        Ok(true)
    })?;
    let mut page = history.tasks(&filter, &page).await?;
    let caller = Caller::of(&extensions);
    page.rows.retain(|task| caller.may_see_recorded_task(&task.task_id));
    Ok(answer(&history, page, task))
}

async fn versions(
    scope: Option<axum::Extension<Scope>>,
    State(history): State<History>,
    RawQuery(query): RawQuery,
) -> Result<Response, Refusal> {
    let mut filter = VersionFilter::default();
    let page = parse(query.as_deref(), |name, value| {
        match name {
            "app_id" => filter.app = Some(value.to_owned()),
            "since_ms" => filter.since_ms = Some(number(name, value)?),
            "until_ms" => filter.until_ms = Some(number(name, value)?),
            _ => return Ok(false),
        }
        Ok(true)
    })?;
    let mut found = history.versions(&filter, &page).await?;
    found.rows.retain(|row| scope.as_ref().is_none_or(|scope| scope.shows(&row.app_id)));
    Ok(answer(&history, found, version))
}

async fn deployments(
    scope: Option<axum::Extension<Scope>>,
    State(history): State<History>,
    RawQuery(query): RawQuery,
) -> Result<Response, Refusal> {
    let mut filter = DeploymentFilter::default();
    let page = parse(query.as_deref(), |name, value| {
        match name {
            "app_id" => filter.app = Some(value.to_owned()),
            "outcome" => {
                let outcome = Outcome::from_name(value);
                let refusal = || Refusal::Value { name: name.to_owned(), value: value.to_owned() };
                filter.outcome = Some(outcome.ok_or_else(refusal)?);
            }
            "since_ms" => filter.since_ms = Some(number(name, value)?),
            "until_ms" => filter.until_ms = Some(number(name, value)?),
            _ => return Ok(false),
        }
        Ok(true)
    })?;
    let mut found = history.deployments(&filter, &page).await?;
    found.rows.retain(|row| scope.as_ref().is_none_or(|scope| scope.shows_all(&row.apps)));
    Ok(answer(&history, found, deployment))
}

fn answer<T, R: serde::Serialize>(
    history: &History,
    page: Page<T>,
    row: impl Fn(T) -> R,
) -> Response {
    let status = history.status().borrow().clone();
    Json(HistoryPage {
        rows: page.rows.into_iter().map(row).collect(),
        next: page.next,
        skipped: status.skipped,
        problem: status.problem,
    })
    .into_response()
}

/// Converts a stored time for clients. Stored times are never before 1970.
fn ms(time: i64) -> u64 {
    u64::try_from(time).unwrap_or(0)
}

fn task(task: TaskRecord) -> EndedTask {
    EndedTask {
        framework_id: task.framework_id,
        framework: task.framework,
        task_id: task.task_id,
        name: task.name,
        role: task.role,
        agent_id: task.agent_id,
        host: task.host,
        executor_id: task.executor_id,
        container: task.container,
        state: task.state,
        reason: task.reason,
        message: task.message,
        started_ms: task.started_ms.map(ms),
        ended_ms: ms(task.ended_ms),
        resources: task.resources,
    }
}

fn version(version: VersionRecord) -> AppVersion {
    AppVersion {
        app_id: version.app_id,
        version: Timestamp::from_millis(version.version_ms).to_string(),
        version_ms: ms(version.version_ms),
        definition: serde_json::from_str(&version.definition).unwrap_or_default(),
        client_ip: version.caller.client_ip,
        uri: version.caller.uri,
    }
}

fn deployment(deployment: DeploymentRecord) -> PastDeployment {
    PastDeployment {
        id: deployment.deployment_id,
        version: Timestamp::from_millis(deployment.version_ms).to_string(),
        affected_apps: serde_json::from_str(&deployment.apps).unwrap_or_default(),
        steps: serde_json::from_str(&deployment.steps).unwrap_or_default(),
        outcome: deployment.outcome.name().to_owned(),
        reason: deployment.reason,
        started_ms: ms(deployment.version_ms),
        ended_ms: deployment.ended_ms.map(ms),
        client_ip: deployment.caller.client_ip,
        uri: deployment.caller.uri,
    }
}
