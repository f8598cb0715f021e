//! `/ekiden/v1/strategies/{app…}`: how an app is upgraded, spread and drained.

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::Method;
use axum::response::{IntoResponse as _, Response};
use marathon_core::Command;
use marathon_core::run_spec::InvalidDefinition;
use marathon_core::strategy::Strategy;

use super::error::ApiError;
use super::member::{change_id, find_app_or_pod};
use super::{Api, body};

/// Handles requests for one app's strategy. For every HTTP method, the response holds the strategy that is in effect
/// after the request. `DELETE` restores the default strategy.
pub(super) async fn member(
    api: Api,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    let strategy = match *request.method() {
        Method::GET | Method::HEAD => {
            let snapshot = api.snapshot().await?;
            let strategy =
                snapshot.strategy_of(find_app_or_pod(&snapshot, &id)?.definition.spec.id());
            return Ok(Json(strategy.json()).into_response());
        }
        Method::PUT => Strategy::parse(body::json(request).await?)
            .map_err(|invalid| InvalidDefinition::rule(invalid.path, invalid.problem))?,
        Method::DELETE => Strategy::default(),
        _ => return Err(ApiError::method_not_allowed()),
    };
    let (app, shown) = (change_id(&id)?, strategy.json().clone());
    api.perform(Box::new(move |request| Command::SetStrategy { request, app, strategy })).await?;
    Ok(Json(shown).into_response())
}
