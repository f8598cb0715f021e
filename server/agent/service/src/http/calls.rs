//! `POST /api/v1`: the agent's operator API, in JSON or protobuf.

mod input;
mod nested;
mod output;
mod process_io;
mod sessions;
mod views;
mod waiting;

use std::sync::Arc;
use std::time::Duration;

use agent_core::Snapshot;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use proto::mesos::v1::ContainerId;
use proto::mesos::v1::agent::call::Type;
use proto::mesos::v1::agent::{self, Call, response};
use web::auth::Caller;
use web::files;
use web::operator::logging;
use web::operator::transport::{self, MAX_AGENT_CALL, Media, Rejection};

use super::{Api, access, metrics, usage};

/// Handles an operator API call, using the tasks in `snapshot`.
pub(super) async fn answer(
    api: &Api,
    snapshot: Arc<Snapshot>,
    request: Request,
) -> Result<Response, Rejection> {
    let (head, body) = request.into_parts();
    // ATTACH_CONTAINER_INPUT is the only call with a streaming request body.
    if transport::is_streamed(&head.headers) {
        return input::attach(api, &head, body).await.map(|()| StatusCode::OK.into_response());
    }
    let call: Call = transport::read_call(&head, body, MAX_AGENT_CALL).await?;
    let kind = Type::try_from(required(call.r#type, "type")?).unwrap_or(Type::Unknown);
    let caller = Caller::of(&head.extensions);
    let snapshot = &access::check_call(&caller, &call, snapshot)?;
    match kind {
        Type::AttachContainerOutput => {
            let id =
                required(call.attach_container_output, "attach_container_output")?.container_id;
            if id.parent.is_some() && waiting::executor_of(snapshot, &id).is_none() {
                let text = "the output of a session goes only to the client that has opened it, and that of another nested container to `containers` in its parent's sandbox";
                return Err(Rejection::new(StatusCode::BAD_REQUEST, text));
            }
            let watch = waiting::Watch::new(api, snapshot, &id)?;
            output::attach(api, watch, process_io::Encoding::accepted(&head.headers)?).await
        }
        Type::LaunchNestedContainerSession => {
            let arguments =
                required(call.launch_nested_container_session, "launch_nested_container_session")?;
            Box::pin(sessions::launch(api, snapshot, &head, arguments)).await
        }
        Type::LaunchContainer
        | Type::LaunchNestedContainer
        | Type::RemoveContainer
        | Type::RemoveNestedContainer => Box::pin(nested::answer(api, snapshot, &head, kind, call))
            .await
            .map(IntoResponse::into_response),
        Type::AttachContainerInput => {
            let text =
                "Expecting 'Content-Type' to be 'application/recordio' for ATTACH_CONTAINER_INPUT";
            Err(Rejection::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, text))
        }
        Type::KillContainer | Type::KillNestedContainer => {
            let arguments = match kind {
                Type::KillContainer => call.kill_container,
                _ => call.kill_nested_container,
            };
            let arguments = required(arguments, &kind.as_str_name().to_lowercase())?;
            sessions::kill(api, snapshot, &head, kind, arguments)
                .await
                .map(|()| StatusCode::OK.into_response())
        }
        Type::SetLoggingLevel => {
            let arguments = required(call.set_logging_level, "set_logging_level")?;
            let nanoseconds = u64::try_from(arguments.duration.nanoseconds).map_err(|_| {
                let text = "'set_logging_level.duration' must not be negative";
                Rejection::new(StatusCode::BAD_REQUEST, text)
            })?;
            logging::set_level(arguments.level, Duration::from_nanos(nanoseconds));
            Ok(StatusCode::OK.into_response())
        }
        _ => {
            let media = Media::accepted(&head.headers).ok_or_else(Rejection::not_acceptable)?;
            Ok(media.response(&Box::pin(read(api, snapshot, &caller, kind, call)).await?))
        }
    }
}

async fn read(
    api: &Api,
    snapshot: &Snapshot,
    caller: &Caller,
    kind: Type,
    call: Call,
) -> Result<agent::Response, Rejection> {
    let r#type = response::Type::from_str_name(kind.as_str_name()).map(i32::from);
    let mut reply = agent::Response { r#type, ..agent::Response::default() };
    match kind {
        Type::GetHealth => reply.get_health = Some(response::GetHealth { healthy: true }),
        Type::GetFlags => reply.get_flags = Some(views::flags(&api.shared.flags)),
        Type::GetVersion => reply.get_version = Some(views::version()),
        Type::GetMetrics => {
            // The call's time-out is ignored, because all metrics are available immediately.
            required(call.get_metrics, "get_metrics")?;
            reply.get_metrics = Some(views::metrics(metrics::snapshot(api)));
        }
        Type::GetLoggingLevel => {
            reply.get_logging_level = Some(response::GetLoggingLevel { level: logging::level() });
        }
        Type::ListFiles => {
            let path = required(call.list_files, "list_files")?.path;
            reply.list_files = Some(files::list_v1(api, &path).await?);
        }
        Type::ReadFile => {
            let arguments = required(call.read_file, "read_file")?;
            let (size, data) =
                files::part(api, &arguments.path, arguments.offset, arguments.length).await?;
            reply.read_file = Some(response::ReadFile { size, data: data.into() });
        }
        Type::GetState => reply.get_state = Some(views::state(snapshot)),
        Type::GetFrameworks => reply.get_frameworks = Some(views::frameworks(snapshot)),
        Type::GetExecutors => reply.get_executors = Some(views::executors(snapshot)),
        Type::GetTasks => reply.get_tasks = Some(views::tasks(snapshot)),
        Type::GetAgent => reply.get_agent = Some(views::agent(snapshot)),
        Type::GetContainers => {
            let sample = usage::sample(api).await;
            let shows_nested = call.get_containers.is_some_and(|it| it.show_nested());
            let sessions = if shows_nested { api.shared.sessions.running() } else { Vec::new() };
            reply.get_containers = Some(usage::containers_v1(snapshot, &sample, &sessions));
        }
        // The agent accepts neither operations nor resource providers, so both lists are empty.
        Type::GetOperations => {
            reply.get_operations.get_or_insert_default().operations =
                snapshot.holdings.operations.values().map(|it| (**it).clone()).collect();
        }
        Type::GetResourceProviders => reply.get_resource_providers = Some(Default::default()),
        Type::WaitContainer => {
            let id = required(call.wait_container, "wait_container")?.container_id;
            reply.wait_container = Some(wait(api, snapshot, caller, &id).await?);
        }
        Type::WaitNestedContainer => {
            let id = required(call.wait_nested_container, "wait_nested_container")?.container_id;
            reply.wait_nested_container = Some(match id.parent {
                Some(_) => wait(api, snapshot, caller, &id).await?,
                None => sessions::wait(api, caller, &id).await?,
            });
        }
        _ => return Err(unsupported(kind)),
    }
    Ok(reply)
}

async fn wait(
    api: &Api,
    snapshot: &Snapshot,
    caller: &Caller,
    id: &ContainerId,
) -> Result<response::WaitContainer, Rejection> {
    if id.parent.is_some() && waiting::executor_of(snapshot, id).is_none() {
        return sessions::wait(api, caller, id).await;
    }
    waiting::Watch::new(api, snapshot, id)?.end().await
}

fn required<T>(member: Option<T>, name: &str) -> Result<T, Rejection> {
    member.ok_or_else(|| Rejection::missing("agent", name))
}

fn unsupported(kind: Type) -> Rejection {
    let reason = match kind {
        Type::KillContainer | Type::KillNestedContainer => {
            "kill tasks through their framework; the id of a session needs its 'parent'"
        }
        Type::LaunchContainer | Type::RemoveContainer => {
            "every container belongs to a task; launch and kill tasks through their framework, or give the id a 'parent'"
        }
        Type::AttachContainerInput => "only sessions have an input, and tasks do not",
        Type::AddResourceProviderConfig
        | Type::UpdateResourceProviderConfig
        | Type::RemoveResourceProviderConfig
        | Type::MarkResourceProviderGone => "Ekiden has no resource providers",
        Type::PruneImages => {
            "the agent has no image store of its own; see --image_gc_config for Docker images"
        }
        _ => "'type' names no call of the agent's operator API",
    };
    let text = format!("{} is not supported: {reason}", kind.as_str_name());
    Rejection::new(StatusCode::NOT_IMPLEMENTED, text)
}
