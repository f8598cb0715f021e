//! `/ekiden/v1/history/versions` and `/ekiden/v1/history/deployments`.

use axum::Router;
use axum::extract::{RawQuery, State};
use axum::response::Response;
use axum::routing::get;
use marathon_core::access::Scope;
use model::Timestamp;
use store::{DeploymentFilter, DeploymentRecord, History, Outcome, VersionFilter, VersionRecord};
use web::history::{QueryError, answer, ms, number, parse};
use wire::history::{AppVersion, PastDeployment};

pub(crate) fn routes(history: History) -> Router {
    Router::new()
        .route("/ekiden/v1/history/versions", get(versions))
        .route("/ekiden/v1/history/deployments", get(deployments))
        .with_state(history)
}

async fn versions(
    scope: Option<axum::Extension<Scope>>,
    State(history): State<History>,
    RawQuery(query): RawQuery,
) -> Result<Response, QueryError> {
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
) -> Result<Response, QueryError> {
    let mut filter = DeploymentFilter::default();
    let page = parse(query.as_deref(), |name, value| {
        match name {
            "app_id" => filter.app = Some(value.to_owned()),
            "outcome" => {
                let outcome = Outcome::from_name(value);
                let refusal =
                    || QueryError::Value { name: name.to_owned(), value: value.to_owned() };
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
