//! `POST /api/v1`: the master's operator API. Only the leader answers.

mod changes;
mod reads;
mod subscribe;

use std::sync::Arc;
use std::time::Duration;

use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use master_core::{Command, Refusal, Reply};
use model::{FrameworkId, RequestId};
use proto::mesos::v1::master::call::Type;
use proto::mesos::v1::master::{Call, response};
use web::auth::Caller;
use web::files;
use web::operator::logging;
use web::operator::transport::{self, Media, Rejection};

use super::{access, responses, scheduler, switches};
use crate::Shared;
use crate::leading::Leading;

/// Answers one call.
pub(super) async fn call(shared: Arc<Shared>, request: Request) -> Response {
    let Some(leading) = shared.leading() else {
        let uri = request.uri();
        let path = uri.path_and_query().map_or(uri.path(), |path| path.as_str());
        return responses::not_leading(&shared, path);
    };
    Box::pin(serve(shared, leading, request)).await.into_response()
}

/// Whether the call must be persisted before the master responds, and so needs disk space. Operator actions (`Switch`)
/// are also persisted, but this function returns false for them, because they check for disk space themselves.
pub(super) fn is_stored(headers: &HeaderMap, body: &Bytes) -> bool {
    let call = Media::of_content(headers).and_then(|media| media.decode::<Call>(body));
    call.is_ok_and(|call| call.r#type() == Type::Teardown)
}

async fn serve(
    shared: Arc<Shared>,
    leading: Arc<Leading>,
    request: Request,
) -> Result<Response, Rejection> {
    let (head, body) = request.into_parts();
    let mut call: Call = transport::read_call(&head, body, scheduler::MAX_CALL).await?;
    crate::audit::operator_call(&call);
    let kind = required(call.r#type.and_then(|number| Type::try_from(number).ok()), "type")?;
    let media = Media::accepted(&head.headers).ok_or_else(Rejection::not_acceptable)?;
    // Leadership may have been lost while the body was being read, in which case our state is stale.
    if !leading.handle.lease().is_held() {
        return Ok(responses::not_leading(&shared, head.uri.path()));
    }
    let caller = Caller::of(&head.extensions);
    if let Some(switch) = changes::take_switch(&mut call, &caller)? {
        return Ok(switches::operate(&shared, &caller, switch).await);
    }
    access::check_call(&caller, &call, &leading.snapshot())?;
    match kind {
        Type::Subscribe => Ok(subscribe::subscribe(leading, caller, media).await),
        Type::Teardown => {
            let id = required(call.teardown, "teardown")?.framework_id;
            crate::audit::name_of(&id.value, &leading.snapshot());
            let unknown =
                || Rejection::new(StatusCode::BAD_REQUEST, Refusal::NoSuchFramework.to_string());
            let framework = FrameworkId::named(&id.value).ok_or_else(unknown)?;
            Ok(change(&leading, |request| Command::Teardown { request, framework }).await)
        }
        Type::SetLoggingLevel => {
            let args = required(call.set_logging_level, "set_logging_level")?;
            let nanoseconds = u64::try_from(args.duration.nanoseconds).map_err(|_| {
                let text = "'set_logging_level.duration' must not be negative";
                Rejection::new(StatusCode::BAD_REQUEST, text)
            })?;
            logging::set_level(args.level, Duration::from_nanos(nanoseconds));
            Ok(StatusCode::OK.into_response())
        }
        Type::ListFiles => {
            let path = required(call.list_files, "list_files")?.path;
            let file_infos = files::list_v1(&shared.config, &path).await?.file_infos;
            let mut reply = reads::empty(kind);
            reply.list_files = Some(response::ListFiles { file_infos });
            Ok(media.response(&reply))
        }
        Type::ReadFile => {
            let args = required(call.read_file, "read_file")?;
            let (size, data) =
                files::part(&shared.config, &args.path, args.offset, args.length).await?;
            let mut reply = reads::empty(kind);
            reply.read_file = Some(response::ReadFile { size, data: data.into() });
            Ok(media.response(&reply))
        }
        Type::GetMetrics if call.get_metrics.is_none() => {
            Err(Rejection::missing("master", "get_metrics"))
        }
        _ => {
            let snapshot = leading.snapshot();
            // A large cluster's state runs to megabytes, so render it on a blocking thread to avoid
            // delaying other requests.
            let rendered = tokio::task::spawn_blocking(move || {
                reads::read(kind, &shared, &caller, &snapshot).map(|reply| media.response(&reply))
            });
            let failed = |_| {
                Rejection::new(StatusCode::INTERNAL_SERVER_ERROR, "failed to build the response")
            };
            let unknown = || {
                Rejection::new(
                    StatusCode::BAD_REQUEST,
                    "'type' names no call that this master serves",
                )
            };
            rendered.await.map_err(failed)?.ok_or_else(unknown)
        }
    }
}

fn required<T>(field: Option<T>, name: &str) -> Result<T, Rejection> {
    field.ok_or_else(|| Rejection::missing("master", name))
}

/// Sends a command to the core, and answers once its change has been stored.
async fn change(leading: &Leading, command: impl FnOnce(RequestId) -> Command) -> Response {
    match leading.call(command).await {
        Ok(Reply::Refused(refusal)) => {
            responses::text(scheduler::status(&refusal), refusal.to_string())
        }
        Ok(_) => StatusCode::OK.into_response(),
        Err(busy) => responses::unavailable(busy),
    }
}
