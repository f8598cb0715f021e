//! Endpoints that list tasks (as JSON, or as text for old load balancers) and kill tasks.

use axum::Json;
use axum::extract::Request;
use axum::http::header::{self, HeaderMap};
use axum::http::{Method, Uri};
use axum::response::{IntoResponse as _, Response};
use marathon_core::Snapshot;
use marathon_core::command::{AfterKill, Caller, Command, KillTasks, TaskSelection};
use marathon_core::effect::Reply;
use marathon_core::identity::{TaskIdForm, form_of};
use marathon_core::instance::Condition;
use marathon_core::render;
use model::{AppId, TaskId};
use serde::Deserialize;
use wire::marathon::{Task, TaskResponse, Tasks};

use super::change::{caller, deployment_result, unexpected};
use super::error::ApiError;
use super::member::{change_id, find, find_below};
use super::query::Query;
use super::{Api, body, negotiate};

/// `/v2/tasks`.
pub(super) async fn collection(api: Api, request: Request) -> Result<Response, ApiError> {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let snapshot = api.snapshot().await?;
    if negotiate::wants_text(request.headers()) {
        return Ok(text(render::tasks_text(&snapshot, snapshot.plain_apps())));
    }
    let query = Query::of(request.uri());
    let given = query.all("status").chain(query.all("status[]"));
    let conditions: Vec<Condition> = given
        .filter_map(|status| match status.to_ascii_lowercase().as_str() {
            "running" => Some(Condition::Running),
            "staging" => Some(Condition::Staging),
            _ => None,
        })
        .collect();
    Ok(Json(Tasks { tasks: render::all_tasks(&snapshot, &conditions) }).into_response())
}

/// `GET /v2/apps/{id}/tasks`.
pub(super) async fn of_app(api: &Api, id: &str, headers: &HeaderMap) -> Result<Response, ApiError> {
    let snapshot = api.snapshot().await?;
    let app = find(&snapshot, id)?.definition.spec.id();
    let selected = snapshot.apps.iter().filter(|(known, _)| *known == app).collect();
    Ok(answer(&snapshot, selected, headers))
}

/// `GET /v2/apps/{group}/*/tasks`.
pub(super) async fn below(
    api: &Api,
    group: &str,
    headers: &HeaderMap,
) -> Result<Response, ApiError> {
    let snapshot = api.snapshot().await?;
    let found = find_below(&snapshot, group)?;
    Ok(answer(&snapshot, found, headers))
}

fn answer(
    snapshot: &Snapshot,
    apps: Vec<(&AppId, &std::sync::Arc<marathon_core::snapshot::App>)>,
    headers: &HeaderMap,
) -> Response {
    if negotiate::wants_text(headers) {
        return text(render::tasks_text(snapshot, apps));
    }
    let tasks = apps.into_iter().flat_map(|(id, _)| render::tasks_of(snapshot, id)).collect();
    Json(Tasks { tasks }).into_response()
}

fn text(lines: String) -> Response {
    ([(header::CONTENT_TYPE, "text/plain")], lines).into_response()
}

/// `DELETE /v2/apps/{id}/tasks`.
pub(super) async fn kill_all(
    api: &Api,
    id: &str,
    uri: &Uri,
    caller: Caller,
) -> Result<Response, ApiError> {
    let query = Query::of(uri);
    let host = query.get("host").filter(|host| *host != "*").map(ToOwned::to_owned);
    let app = change_id(id)?;
    let (instances, deployment) =
        kill(api, TaskSelection::OfApp { app, host }, uri, caller).await?;
    Ok(deployment.unwrap_or_else(|| Json(Tasks { tasks: instances }).into_response()))
}

/// `DELETE /v2/apps/{id}/tasks/{taskId}`.
pub(super) async fn kill_one(
    api: &Api,
    id: &str,
    task: &str,
    uri: &Uri,
    caller: Caller,
) -> Result<Response, ApiError> {
    let app = change_id(id)?;
    if let TaskIdForm::NoUuid(part) = form_of(task) {
        return Err(no_uuid(part));
    }
    let selection = TaskSelection::One {
        app,
        task: TaskId::named(task).ok_or_else(|| ApiError::missing_task(task))?,
    };
    let (instances, deployment) = kill(api, selection, uri, caller).await?;
    if let Some(deployment) = deployment {
        return Ok(deployment);
    }
    let task = instances.into_iter().next().ok_or_else(|| ApiError::missing_task(task))?;
    Ok(Json(TaskResponse { task }).into_response())
}

/// Body of `POST /v2/tasks/delete`.
#[derive(Debug, Deserialize)]
struct TaskIds {
    ids: Vec<String>,
}

/// `POST /v2/tasks/delete`.
pub(super) async fn delete_named(api: Api, request: Request) -> Result<Response, ApiError> {
    if request.method() != Method::POST {
        return Err(ApiError::method_not_allowed());
    }
    let uri = request.uri().clone();
    let caller = caller(request.extensions(), &uri);
    after_kill(&Query::of(&uri))?;
    let TaskIds { ids } = body::json(request).await?;
    for id in &ids {
        match form_of(id) {
            TaskIdForm::Valid => {}
            TaskIdForm::NoUuid(part) => {
                return Err(no_uuid(part));
            }
            // Compat: same error message as in the original Marathon, including the Java class name.
            TaskIdForm::Invalid => {
                return Err(ApiError::bad_request(format!(
                    "Invalid task id '{id}'. [taskId {id} no valid identifier (of class java.lang.String)]"
                )));
            }
        }
    }
    let tasks = ids.iter().filter_map(|id| TaskId::named(id)).collect();
    let (instances, deployment) = kill(&api, TaskSelection::Named(tasks), &uri, caller).await?;
    Ok(deployment.unwrap_or_else(|| Json(Tasks { tasks: instances }).into_response()))
}

fn no_uuid(part: &str) -> ApiError {
    ApiError::unprocessable(format!("Invalid UUID string: {part}"))
}

fn after_kill(query: &Query) -> Result<AfterKill, ApiError> {
    match (query.bool("scale", false)?, query.bool("wipe", false)?) {
        (true, true) => {
            Err(ApiError::bad_request("You cannot use scale and wipe at the same time."))
        }
        (true, false) => Ok(AfterKill::Scale),
        (false, true) => Ok(AfterKill::Wipe),
        (false, false) => Ok(AfterKill::Relaunch),
    }
}

/// Kills the tasks, and returns them as they were before the kill. If the request also scales the app down,
/// additionally returns the response that describes the resulting deployment.
pub(super) async fn kill(
    api: &Api,
    tasks: TaskSelection,
    uri: &Uri,
    caller: Caller,
) -> Result<(Vec<Task>, Option<Response>), ApiError> {
    let query = Query::of(uri);
    let (after, force) = (after_kill(&query)?, query.bool("force", false)?);
    api.unfiltered_snapshot().await?;
    let command = move |request| {
        Command::KillTasks(KillTasks { request, tasks, after, force, caller: Some(caller) })
    };
    match api.ask(Box::new(command)).await? {
        Reply::Killing { instances, deployment } => {
            let tasks = instances.iter().filter_map(|instance| render::task(instance)).collect();
            Ok((tasks, deployment.as_ref().map(deployment_result)))
        }
        Reply::Deploying(deploying) => Ok((Vec::new(), Some(deployment_result(&deploying)))),
        Reply::Refused(refusal) => Err(refusal.into()),
        Reply::Done | Reply::Job(_) => Err(unexpected()),
    }
}
