//! The responses of `/ui/api/v1`, and its routes that are no reads of a page. Those of the reads come from `reads`.

pub(super) mod public;

use std::sync::Arc;

use axum::extract::{Path, RawQuery};
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, Uri};
use axum::middleware;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Json, Router};
use console_data::{ConsoleError, Params, query_pairs_with};
use observe::sandboxes::DownloadRequest;
use serde::Serialize;
use web::files::LinesRequest;
use web::query::Query;

use super::cluster::ClusterConsole;
use super::files::Download;
use super::forecast::OFFERS_PATH;
use super::{etag, roles};

/// Converts a backend result into a JSON response or an error response.
pub(super) fn reply<T: Serialize>(result: Result<T, ConsoleError>) -> Response {
    match result {
        Ok(body) => Json(body).into_response(),
        Err(error) => refusal(&error),
    }
}

/// Converts an error into a response with the matching status.
pub(super) fn refusal(error: &ConsoleError) -> Response {
    (observe::refusal(error).status, Json(error)).into_response()
}

/// Like [`refusal`], with the body that errors under `/ekiden/v1` have.
pub(super) fn public_refusal(error: &ConsoleError) -> Response {
    observe::refusal(error).into_response()
}

/// Fallback handler for unknown paths under `/ui/api`.
pub(super) async fn unknown(uri: Uri) -> Response {
    refusal(&unknown_path(&uri))
}

pub(super) fn unknown_path(uri: &Uri) -> ConsoleError {
    ConsoleError::NotFound { what: format!("`{}`", uri.path()) }
}

/// Decodes a query string. Bytes that are not UTF-8 are kept, as in the names of files.
pub(super) fn params(query: &str) -> Params {
    Params(query_pairs_with(query, web::files::names::shown).collect())
}

/// What Marathon's leader asks the leading master.
pub(super) fn cluster_routes() -> Router {
    let offers = async |console: Extension<Arc<ClusterConsole>>, RawQuery(query): RawQuery| {
        let params = params(&query.unwrap_or_default());
        match console.possible_offers(&params.text("framework"), &params.text("role")) {
            Ok(offers) => ([(CONTENT_TYPE, "application/x-protobuf")], offers).into_response(),
            Err(error) => refusal(&error),
        }
    };
    Router::new()
        .route(roles::ROUTE, get(roles::list))
        .route(OFFERS_PATH, get(offers))
        .layer(middleware::from_fn(etag::tag))
}

/// Routes for downloading whole files, byte ranges or lines, on both consoles.
pub(super) fn download_routes() -> Router {
    type Shared = Extension<Arc<dyn Download>>;
    let download = |backend: Shared,
                    Path(agent): Path<String>,
                    RawQuery(query): RawQuery,
                    headers: HeaderMap| async move {
        let request = DownloadRequest::of(agent, query.as_deref().unwrap_or_default(), &headers);
        match backend.download(request).await {
            Ok(response) => response,
            Err(error) => refusal(&error),
        }
    };
    let lines = |backend: Shared, Path(agent): Path<String>, uri: Uri| async move {
        match LinesRequest::parse(&Query::of(&uri)) {
            Ok(request) => reply(backend.lines(agent, request).await),
            Err(message) => refusal(&ConsoleError::Refused { message }),
        }
    };
    Router::new()
        .route("/agents/{id}/files/download", get(download))
        .route("/agents/{id}/files/lines", get(lines))
}
