//! URLs that lead to a task's files, given only the task id. The handlers look up the sandbox and redirect to it.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Extension, Path};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::get;
use console_data::{ConsoleError, LogLocation, SandboxPathQuery, escape};

use super::AppsConsole;
use crate::api::refusal;

type Backend = Extension<Arc<AppsConsole>>;

/// `/ui/tasks/{task}/…`: redirects to the sandbox, to one of its files, or to a download.
pub(crate) fn routes() -> Router {
    Router::new()
        .route("/ui/tasks/{task}/sandbox", get(sandbox))
        .route("/ui/tasks/{task}/files/{file}", get(view))
        .route("/ui/tasks/{task}/download/{file}", get(download))
}

async fn sandbox(Extension(backend): Backend, Path(task): Path<String>) -> Response {
    redirect(&backend, task, |agent, path| {
        format!("/ui/agents/{}/browse?path={}", escape(agent), escape(path))
    })
    .await
}

async fn view(Extension(backend): Backend, Path((task, file)): Path<(String, String)>) -> Response {
    redirect(&backend, task, |agent, path| {
        format!("/ui/agents/{}/browse?path={}&file={}", escape(agent), escape(path), escape(&file))
    })
    .await
}

async fn download(
    Extension(backend): Backend,
    Path((task, file)): Path<(String, String)>,
) -> Response {
    redirect(&backend, task, |agent, path| {
        let file = format!("{path}/{file}");
        format!("/ui/api/v1/agents/{}/files/download?path={}", escape(agent), escape(&file))
    })
    .await
}

async fn redirect(
    backend: &AppsConsole,
    task: String,
    target: impl FnOnce(&str, &str) -> String,
) -> Response {
    match find(backend, task).await {
        Ok((agent, path)) => Redirect::to(&target(&agent, &path)).into_response(),
        Err(error) => refusal(&error),
    }
}

/// The agent of a task, and the path of its sandbox there.
pub(crate) async fn find(
    backend: &AppsConsole,
    task: String,
) -> Result<(String, String), ConsoleError> {
    let LogLocation { agent, framework, executor } = backend.log_location(task).await?;
    let found =
        backend.sandbox(SandboxPathQuery { agent: agent.clone(), framework, executor }).await?;
    Ok((agent, found.path))
}
