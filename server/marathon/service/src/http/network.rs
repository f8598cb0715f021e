//! `/ekiden/v1/network`.

use axum::Json;
use axum::http::Method;
use marathon_core::render;
use wire::network::Network;

use super::Api;
use super::error::ApiError;

pub(super) async fn state(api: Api, method: Method) -> Result<Json<Network>, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    Ok(Json(render::network(&*api.snapshot().await?, api.backend.config().core.network_ranges)))
}
