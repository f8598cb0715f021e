//! Endpoints for load balancers, which long-poll the routes and submit reports.

use std::time::Duration;

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use marathon_core::command::BalancerReport;
use marathon_core::effect::Reply;
use marathon_core::{Command, render};
use model::{AppId, TaskId};
use tokio::time::{Instant, sleep};
use wire::routes::Report;

use super::error::ApiError;
use super::query::Query;
use super::{Api, body};

/// Maximum duration of a long poll for new routes. It is short, so that a balancer quickly notices when a master stops
/// responding.
const MAX_WAIT: Duration = Duration::from_secs(4);
/// How often a long poll checks for new routes. The delay also merges a burst of changes into one response.
const POLL: Duration = Duration::from_millis(25);
const MAX_NAME_LENGTH: usize = 128;

/// `/ekiden/v1/routes`.
pub(super) async fn feed(api: Api, request: Request) -> Result<Response, ApiError> {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let known = Query::of(request.uri()).get("after").map(revision).transpose()?;
    let deadline = Instant::now() + MAX_WAIT;
    loop {
        if known != Some(api.unfiltered_snapshot().await?.traffic_revision) {
            let snapshot = api.snapshot().await?;
            return Ok(Json(render::routes(&snapshot)).into_response());
        }
        if Instant::now() >= deadline || api.stop.is_cancelled() {
            return Ok(StatusCode::NO_CONTENT.into_response());
        }
        sleep(POLL).await;
    }
}

fn revision(text: &str) -> Result<u64, ApiError> {
    text.parse().map_err(|_| {
        ApiError::bad_request(format!(
            "'after' must be the revision of an earlier answer, not '{text}'"
        ))
    })
}

fn address(text: &str) -> Result<std::net::IpAddr, ApiError> {
    text.parse().map_err(|_| {
        ApiError::bad_request(format!("'address' must be an IP address, not '{text}'"))
    })
}

/// `/ekiden/v1/balancers/{name}`.
pub(super) async fn balancer(api: Api, request: Request) -> Result<Response, ApiError> {
    let name = request.uri().path().rsplit('/').next().unwrap_or_default().to_owned();
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:".contains(c));
    if !is_plain || name.len() > MAX_NAME_LENGTH {
        return Err(ApiError::bad_request(format!(
            "a balancer's name must be at most {MAX_NAME_LENGTH} letters, digits and '-_.:', not '{name}'"
        )));
    }
    let method = request.method().clone();
    let report = match method {
        Method::PUT => {
            let address = Query::of(request.uri()).get("address").map(address).transpose()?;
            let Report { drained, waiting } = body::json(request).await?;
            let apps = Vec::from_iter(waiting.iter().filter_map(|it| AppId::parse(it).ok()));
            if !apps.is_empty() {
                api.unfiltered_snapshot().await?;
                api.ask(Box::new(|request| Command::SetAsleep { request, apps, is_asleep: false }))
                    .await?;
            }
            BalancerReport::Alive {
                address,
                drained: drained.iter().filter_map(|task| TaskId::named(task)).collect(),
            }
        }
        Method::DELETE => BalancerReport::Leaving,
        _ => return Err(ApiError::method_not_allowed()),
    };
    api.unfiltered_snapshot().await?;
    let command = move |request| Command::Balancer { request, name, report };
    if let Reply::Refused(refusal) = api.ask(Box::new(command)).await? {
        return Err(refusal.into());
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}
