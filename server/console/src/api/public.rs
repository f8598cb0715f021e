//! The routes of [`wire::status`]: answers of the application console that other clients may rely on.
//!
//! They get the caller's backend like the console's own, and differ only in the body of an error.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, RawQuery};
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use console_data::{AppQuery, AppsQuery, ConsoleError, JobsQuery, escape};
use observe::sandboxes::DownloadRequest;
use serde::Serialize;
use wire::status;

use super::public_refusal;
use crate::apps::{AppsConsole, dry_runs, find_sandbox};
use crate::files::Download;

type Backend = Extension<Arc<AppsConsole>>;

pub(crate) fn routes() -> Router {
    let apps = |backend: Backend, RawQuery(query): RawQuery| async move {
        reply(backend.apps(AppsQuery::from_query(&query.unwrap_or_default())).await)
    };
    let app = |backend: Backend, RawQuery(query): RawQuery| async move {
        let query = AppQuery::from_query(&query.unwrap_or_default());
        let unknown = ConsoleError::NotFound { what: format!("app `{}`", query.id) };
        reply(backend.app(query).await.and_then(|found| found.ok_or(unknown)))
    };
    let jobs = |backend: Backend, RawQuery(query): RawQuery| async move {
        reply(backend.jobs(JobsQuery { query: query.unwrap_or_default() }).await)
    };
    let review = |backend: Backend, RawQuery(query): RawQuery, body: Bytes| async move {
        let answer = dry_runs::review(&backend, &query.unwrap_or_default(), &body);
        answer.unwrap_or_else(|error| public_refusal(&error))
    };
    let fit = |backend: Backend, RawQuery(query): RawQuery, body: Bytes| async move {
        reply(dry_runs::fit(&backend, &query.unwrap_or_default(), &body).await)
    };
    Router::new()
        .route(status::APPS_PATH, get(apps))
        .route(status::APP_PATH, get(app))
        .route(status::JOBS_PATH, get(jobs))
        .route(status::REVIEW_PATH, post(review))
        .route(status::FIT_PATH, post(fit))
        .route(&format!("{}/{{task}}/download/{{file}}", status::TASKS_PATH), get(locate))
        .route("/ekiden/v1/agents/{agent}/files/download", get(download))
}

fn reply<T: Serialize>(result: Result<T, ConsoleError>) -> Response {
    result.map_or_else(|it| public_refusal(&it), |it| Json(it).into_response())
}

async fn locate(backend: Backend, Path((task, file)): Path<(String, String)>) -> Response {
    match find_sandbox(&backend, task).await {
        Ok((agent, sandbox)) => {
            let (agent, path) = (escape(&agent), escape(&format!("{sandbox}/{file}")));
            Redirect::to(&format!("/ekiden/v1/agents/{agent}/files/download?path={path}"))
                .into_response()
        }
        Err(error) => public_refusal(&error),
    }
}

async fn download(
    backend: Extension<Arc<dyn Download>>,
    Path(agent): Path<String>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Response {
    let request = DownloadRequest::of(agent, query.as_deref().unwrap_or_default(), &headers);
    backend.download(request).await.unwrap_or_else(|it| public_refusal(&it))
}
