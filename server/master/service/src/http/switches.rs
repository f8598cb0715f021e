//! The endpoints for weights, maintenance and drains. Only the leader answers.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Extension;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use master_core::{Snapshot, Switch};
use model::AgentId;
use proto::mesos::v1::maintenance::Schedule;
use proto::mesos::v1::master::call::ReactivateAgent;
use serde::de::{Error as _, IgnoredAny};
use serde_json::from_slice;
use web::auth::Caller;
use web::full_disk;

use super::paths::Control;
use super::responses::{self, Query};
use crate::Shared;
use crate::switches::{agent_list, note};

/// Maximum body size in bytes; enough for the largest maintenance schedule that can be stored.
const MAX_BODY: usize = 4 * 1_024 * 1_024;

type Read = fn(&Snapshot, &Query) -> Response;
type Parse = fn(&[u8]) -> serde_json::Result<Switch>;

/// Answers a request. Compat: the body is read as JSON whatever its content type.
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
    let Some(parse) = parser(endpoint, method) else {
        return responses::method_not_allowed(methods(endpoint), &head.method);
    };
    let switch = match full_disk::read_once(&head, body, MAX_BODY).await {
        Ok(body) => parse(&body),
        Err(error) => return responses::text(error.status(), error.to_string()),
    };
    match switch {
        Ok(switch) => operate(&shared, &caller, switch).await,
        Err(error) => {
            responses::text(StatusCode::BAD_REQUEST, format!("Failed to parse the body: {error}"))
        }
    }
}

/// Applies an operator action. As in Mesos, the response is empty on success and a plain-text reason on failure.
pub(super) async fn operate(shared: &Shared, caller: &Caller, switch: Switch) -> Response {
    let note = Extension(note(&switch));
    match shared.operate(caller, switch).await {
        Ok(()) => (note, StatusCode::OK).into_response(),
        Err(failure) => (note, responses::text(failure.status, failure.message)).into_response(),
    }
}

const fn methods(endpoint: Control) -> &'static str {
    match endpoint {
        Control::Weights => "GET, PUT",
        Control::Schedule => "GET, POST",
        Control::Status | Control::Agents => "GET",
        Control::Down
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
        Control::Agents => |state, query| responses::json(query, &agent_list(state)),
        _ => return None,
    };
    Some(read)
}

fn parser(endpoint: Control, method: &str) -> Option<Parse> {
    let parse: Parse = match (endpoint, method) {
        (Control::Weights, "PUT") => |body| from_slice(body).map(Switch::UpdateWeights),
        (Control::Schedule, "POST") => |body| schedule(body).map(Switch::UpdateSchedule),
        (Control::Down, "POST") => |body| from_slice(body).map(Switch::MachinesDown),
        (Control::Up, "POST") => |body| from_slice(body).map(Switch::MachinesUp),
        (Control::AddWindow, "POST") => |body| from_slice(body).map(Switch::AddWindow),
        (Control::CancelMaintenance, "POST") => {
            |body| from_slice(body).map(Switch::CancelMaintenance)
        }
        (Control::CancelDrain, "POST") => |body| {
            let ReactivateAgent { agent_id } = from_slice(body)?;
            AgentId::parse(&agent_id.value)
                .map(Switch::CancelDrain)
                .map_err(serde::de::Error::custom)
        },
        _ => return None,
    };
    Some(parse)
}

/// Parses a maintenance schedule. Rejects unknown fields, because a misspelt `windows` would erase the schedule.
fn schedule(body: &[u8]) -> serde_json::Result<Schedule> {
    let fields: BTreeMap<String, IgnoredAny> = from_slice(body)?;
    match fields.keys().find(|name| *name != "windows") {
        Some(name) => Err(serde_json::Error::unknown_field(name, &["windows"])),
        None => from_slice(body),
    }
}
