//! `POST /api/v1`: the agent's operator API, in JSON or protobuf.

mod output;
mod views;
mod waiting;

use std::sync::Arc;
use std::time::Duration;

use agent_core::Snapshot;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use proto::mesos::v1::agent::call::Type;
use proto::mesos::v1::agent::{self, Call, response};
use web::auth::Caller;
use web::files;
use web::operator::logging;
use web::operator::transport::{self, Media, Rejection};

use super::{Api, access, metrics, usage};

/// Maximum size of a call in bytes.
const MAX_CALL: usize = 1 << 20;

/// Handles an operator API call, using the tasks in `snapshot`.
pub(super) async fn answer(
    api: &Api,
    snapshot: Arc<Snapshot>,
    request: Request,
) -> Result<Response, Rejection> {
    let (head, body) = request.into_parts();
    // ATTACH_CONTAINER_INPUT is the only call with a streaming request body.
    if output::is_streamed(&head.headers) {
        return Err(unsupported(Type::AttachContainerInput));
    }
    let call: Call = transport::read_call(&head, body, MAX_CALL).await?;
    let kind = Type::try_from(required(call.r#type, "type")?).unwrap_or(Type::Unknown);
    let snapshot = &access::check_call(&Caller::of(&head.extensions), &call, snapshot)?;
    let encoding = output::Encoding::accepted(&head.headers);
    match kind {
        Type::AttachContainerOutput => {
            let id =
                required(call.attach_container_output, "attach_container_output")?.container_id;
            output::attach(api, waiting::Watch::new(api, snapshot, &id)?, encoding?).await
        }
        // Reject this unsupported call before the content negotiation below. Clients that make this call accept only
        // streaming responses, so the negotiation would give them a misleading 406.
        Type::LaunchNestedContainerSession => Err(unsupported(kind)),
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
            Ok(media.response(&Box::pin(read(api, snapshot, kind, call)).await?))
        }
    }
}

async fn read(
    api: &Api,
    snapshot: &Snapshot,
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
            reply.get_containers = Some(usage::containers_v1(snapshot, &sample));
        }
        // The agent accepts neither operations nor resource providers, so both lists are empty.
        Type::GetOperations => reply.get_operations = Some(Default::default()),
        Type::GetResourceProviders => reply.get_resource_providers = Some(Default::default()),
        Type::WaitContainer => {
            let id = required(call.wait_container, "wait_container")?.container_id;
            reply.wait_container = Some(waiting::Watch::new(api, snapshot, &id)?.end().await?);
        }
        _ => return Err(unsupported(kind)),
    }
    Ok(reply)
}

fn required<T>(member: Option<T>, name: &str) -> Result<T, Rejection> {
    member.ok_or_else(|| Rejection::missing("agent", name))
}

fn unsupported(kind: Type) -> Rejection {
    let reason = match kind {
        Type::LaunchNestedContainer
        | Type::LaunchNestedContainerSession
        | Type::WaitNestedContainer
        | Type::KillNestedContainer
        | Type::RemoveNestedContainer => "Ekiden has no nested containers",
        Type::LaunchContainer | Type::KillContainer | Type::RemoveContainer => {
            "every container belongs to a task; launch and kill tasks through their framework"
        }
        Type::AttachContainerInput => "the standard input of tasks is not connected to the agent",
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
