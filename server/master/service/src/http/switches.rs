//! The endpoints for weights, quota, reservations, volumes, maintenance and drains. Only the leader answers.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Extension;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use master_core::{OperatorOperation, Snapshot, Switch, view};
use model::v1::operations;
use model::{AgentId, Resources};
use percent_encoding::percent_decode_str;
use proto::mesos::v1::maintenance::Schedule;
use proto::mesos::v1::master::call::ReactivateAgent;
use serde::de::{Error as _, IgnoredAny};
use serde_json::from_slice;
use web::auth::Caller;
use web::full_disk;

use super::paths::{Control, Convert};
use super::responses::{self, Query};
use crate::Shared;
use crate::switches::{agent_list, note};

/// Maximum body size in bytes; enough for the largest maintenance schedule that can be stored.
const MAX_BODY: usize = 4 * 1_024 * 1_024;

type Read = fn(&Snapshot, &Query) -> Response;

/// Answers a request. Compat: the body is read as JSON, or as a form, whatever its content type.
pub(super) async fn serve(shared: Arc<Shared>, endpoint: Control, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let Some(leading) = shared.leading() else {
        let path = head.uri.path_and_query().map_or(head.uri.path(), |path| path.as_str());
        return responses::not_leading(&shared, path);
    };
    let caller = Caller::of(&head.extensions);
    let method = head.method.as_str();
    if let ("GET" | "HEAD", Some(read)) = (method, reader(endpoint)) {
        // `access::admit` has already checked the permission to read.
        let (snapshot, query) = (leading.snapshot(), Query::of(&head.uri));
        let build = move || read(&super::visible(&caller, &snapshot), &query);
        return tokio::task::spawn_blocking(build).await.unwrap_or_else(|_| {
            responses::text(StatusCode::INTERNAL_SERVER_ERROR, "failed to build the response")
        });
    }
    if !methods(endpoint).split(", ").any(|allowed| allowed == method) {
        return responses::method_not_allowed(methods(endpoint), &head.method);
    }
    let switch = match full_disk::read_once(&head, body, MAX_BODY).await {
        Ok(body) => parse(endpoint, &head, &body),
        Err(error) => return responses::text(error.status(), error.to_string()),
    };
    match switch {
        Ok(switch) => operate(&shared, &caller, switch).await,
        Err(problem) => responses::text(StatusCode::BAD_REQUEST, problem),
    }
}

/// Applies an operator action. As in Mesos, the response is empty on success and a plain-text reason on failure.
pub(super) async fn operate(shared: &Shared, caller: &Caller, switch: Switch) -> Response {
    let note = Extension(note(&switch));
    let success =
        if matches!(switch, Switch::Convert(_)) { StatusCode::ACCEPTED } else { StatusCode::OK };
    match shared.operate(caller, switch, ToString::to_string).await {
        Ok(()) => (note, success).into_response(),
        Err(failure) => (note, responses::text(failure.status, failure.message)).into_response(),
    }
}

const fn methods(endpoint: Control) -> &'static str {
    match endpoint {
        Control::Weights => "GET, PUT",
        Control::Schedule => "GET, POST",
        Control::Status | Control::Agents => "GET",
        Control::Quota => "GET, POST, DELETE",
        Control::Down
        | Control::Convert(_)
        | Control::Up
        | Control::AddWindow
        | Control::CancelMaintenance
        | Control::CancelDrain => "POST",
    }
}

fn reader(endpoint: Control) -> Option<Read> {
    let read: Read = match endpoint {
        Control::Weights => |state, query| responses::json(query, &state.switches.weight_infos()),
        Control::Schedule => {
            |state, query| responses::json(query, state.switches.maintenance.schedule())
        }
        Control::Status => |state, query| responses::json(query, &state.maintenance_status()),
        Control::Quota => |state, query| responses::json(query, &view::v1::quota(state)),
        Control::Agents => |state, query| responses::json(query, &agent_list(state)),
        _ => return None,
    };
    Some(read)
}

fn parse(endpoint: Control, head: &Parts, body: &[u8]) -> Result<Switch, String> {
    let parsed = match endpoint {
        Control::Status | Control::Agents => return Err("This endpoint changes nothing".to_owned()),
        Control::Convert(kind) => return conversion(kind, head, body),
        Control::Quota if head.method == "DELETE" => {
            let path = percent_decode_str(head.uri.path()).decode_utf8_lossy();
            let (_, role) =
                path.split_once("/quota/").ok_or("Name the role in the path: /quota/ROLE")?;
            Ok(Switch::RemoveQuota(role.trim_end_matches('/').to_owned()))
        }
        Control::Quota => from_slice(body).map(Switch::SetQuota),
        Control::Weights => from_slice(body).map(Switch::UpdateWeights),
        Control::Schedule => schedule(body).map(Switch::UpdateSchedule),
        Control::Down => from_slice(body).map(Switch::MachinesDown),
        Control::Up => from_slice(body).map(Switch::MachinesUp),
        Control::AddWindow => from_slice(body).map(Switch::AddWindow),
        Control::CancelMaintenance => from_slice(body).map(Switch::CancelMaintenance),
        Control::CancelDrain => from_slice(body).and_then(|ReactivateAgent { agent_id }| {
            AgentId::parse(&agent_id.value)
                .map(Switch::CancelDrain)
                .map_err(serde::de::Error::custom)
        }),
    };
    parsed.map_err(|error| format!("Failed to parse the body: {error}"))
}

/// Reads a form such as `slaveId=…&resources=[…]`.
fn conversion(kind: Convert, head: &Parts, body: &[u8]) -> Result<Switch, String> {
    let form = Query::parse(&String::from_utf8_lossy(body));
    let field = |name| {
        form.get(name)
            .ok_or_else(|| format!("Missing '{name}' query parameter in the request body"))
    };
    let list = |name| {
        let text = field(name)?.trim_start_matches('\u{feff}');
        Resources::strict_list(text).map_err(|error| format!("Error in parsing '{name}': {error}"))
    };
    let agent =
        AgentId::parse(field("slaveId")?).map_err(|error| format!("Invalid agent id: {error}"))?;
    let operation = match kind {
        Convert::Reserve if form.get("source").is_some() => {
            operations::rereserve(list("source")?, list("resources")?)
        }
        Convert::Reserve => operations::reserve(list("resources")?),
        Convert::Unreserve => operations::unreserve(list("resources")?),
        Convert::Create => operations::create(list("volumes")?),
        Convert::Destroy => operations::destroy(list("volumes")?),
    };
    let principal = Caller::of(&head.extensions).name().map(str::to_owned);
    Ok(Switch::Convert(Box::new(OperatorOperation { agent, operation, principal })))
}

/// Parses a maintenance schedule. Rejects unknown fields, because a misspelt `windows` would erase the schedule.
fn schedule(body: &[u8]) -> serde_json::Result<Schedule> {
    let fields: BTreeMap<String, IgnoredAny> = from_slice(body)?;
    match fields.keys().find(|name| *name != "windows") {
        Some(name) => Err(serde_json::Error::unknown_field(name, &["windows"])),
        None => from_slice(body),
    }
}
