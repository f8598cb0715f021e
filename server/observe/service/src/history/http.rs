//! `/ekiden/v1/history/tasks`.

pub mod audit;

use axum::Router;
use axum::extract::{RawQuery, State};
use axum::http::Extensions;
use axum::response::Response;
use axum::routing::get;
use store::{History, TaskFilter, TaskRecord};
use web::auth::Caller;
use web::history::{QueryError, answer, ms, number, parse};
use wire::history::EndedTask;

/// Routes on the port of the Mesos master.
pub fn cluster_routes(history: History) -> Router {
    Router::new().route("/ekiden/v1/history/tasks", get(tasks)).with_state(history)
}

async fn tasks(
    State(history): State<History>,
    extensions: Extensions,
    RawQuery(query): RawQuery,
) -> Result<Response, QueryError> {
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
        cause: task.cause,
        started_ms: task.started_ms.map(ms),
        ended_ms: ms(task.ended_ms),
        resources: task.resources,
    }
}
