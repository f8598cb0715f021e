//! The permissions that are required for the master's endpoints and for operator API calls.
//!
//! A new `Endpoint` variant or call type does not compile until it is listed here. If a route is added without an
//! `Endpoint` variant and is not listed here, only administrators may use it.

use axum::extract::{MatchedPath, Request};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use master_core::Snapshot;
use proto::mesos::v1::master::Call;
use proto::mesos::v1::master::call::Type;
use web::ApiError;
use web::auth::policy::{Action, Forbidden};
use web::auth::task_sessions::ADMIT_PATH;
use web::auth::{CHECK_PATH, Caller};
use web::operator::transport::Rejection;

use super::paths::{self, Classic, Control, Endpoint, Files};
use super::{MESOS_PATHS, VERSION_PATH, agent_calls};

/// Answers 403 unless the caller may use the route.
pub(super) async fn admit(route: MatchedPath, request: Request, next: Next) -> Response {
    let caller = Caller::of(request.extensions());
    match check_route(&caller, route.as_str(), &request) {
        Ok(()) => next.run(request).await,
        // The Mesos API and the agent link endpoint return errors as plain text. All other routes return errors as
        // JSON.
        Err(forbidden) if matches!(route.as_str(), MESOS_PATHS | proto::link::PATH) => {
            Rejection::from(forbidden).into_response()
        }
        Err(forbidden) => ApiError::from(forbidden).into_response(),
    }
}

fn check_route(caller: &Caller, route: &str, request: &Request) -> Result<(), Forbidden> {
    match route {
        MESOS_PATHS => paths::endpoint(request.uri().path())
            .map_or(Ok(()), |endpoint| check_endpoint(caller, endpoint, request)),
        VERSION_PATH | openapi::PATH | CHECK_PATH | ADMIT_PATH | wire::members::LEADER_PATH => {
            Ok(())
        }
        // The agent checks the caller's rights.
        agent_calls::PATH => Ok(()),
        // Reading the member list needs no permission, because clients use it to find the masters.
        wire::members::PATH if request.method().is_safe() => Ok(()),
        // The handlers filter these responses by the caller's permissions.
        wire::directory::PATH | "/ekiden/v1/history/tasks" => Ok(()),
        proto::link::PATH => caller.check(Action::RegisterAgent, None),
        _ => caller.check(Action::Administer, None),
    }
}

fn check_endpoint(caller: &Caller, endpoint: Endpoint, request: &Request) -> Result<(), Forbidden> {
    let classic = match endpoint {
        // Operator calls are authorized individually in `check_call`.
        Endpoint::Operator => return Ok(()),
        // The handler finds out who the sender is.
        Endpoint::Message => return Ok(()),
        // The ACLs are checked once the body has been read.
        Endpoint::Scheduler | Endpoint::Teardown => return caller.check_operator(),
        Endpoint::Control(control) if request.method().is_safe() => {
            return check_reading(caller, control);
        }
        Endpoint::Control(_) => return caller.check_operator(),
        Endpoint::Classic(classic) => classic,
    };
    match classic {
        Classic::Health
        | Classic::Version
        | Classic::Redirect
        | Classic::System
        | Classic::Help => Ok(()),
        // The handlers filter these responses by the caller's permissions.
        Classic::State
        | Classic::StateSummary
        | Classic::Slaves
        | Classic::Frameworks
        | Classic::Tasks
        | Classic::Roles => Ok(()),
        Classic::Flags => caller.check(Action::ViewFlags, None),
        Classic::Metrics | Classic::Prometheus => caller.check_endpoint("/metrics/snapshot"),
        Classic::Registry => caller.check(Action::Administer, None),
        Classic::Logging => caller.check_toggle(request),
        Classic::Files(Files::Debug) => caller.check_endpoint("/files/debug"),
        Classic::Files(Files::Browse | Files::Read | Files::Download) => {
            caller.check(Action::AccessLog, None)
        }
    }
}

fn check_reading(caller: &Caller, control: Control) -> Result<(), Forbidden> {
    match control {
        // The handlers filter these responses by the caller's permissions.
        Control::Weights | Control::Quota | Control::Agents => Ok(()),
        Control::Schedule => caller.check(Action::GetMaintenanceSchedule, None),
        Control::Status => caller.check(Action::GetMaintenanceStatus, None),
        // These requests need no further check, because they are rejected with 405.
        Control::Down
        | Control::Convert(_)
        | Control::Up
        | Control::AddWindow
        | Control::CancelMaintenance
        | Control::CancelDrain => Ok(()),
    }
}

/// Checks that the caller may make this operator API call.
pub(super) fn check_call(
    caller: &Caller,
    call: &Call,
    snapshot: &Snapshot,
) -> Result<(), Forbidden> {
    match call.r#type() {
        Type::GetHealth | Type::GetVersion | Type::GetLoggingLevel | Type::GetMaster => Ok(()),
        // The handlers filter these responses by the caller's permissions.
        Type::Subscribe
        | Type::GetState
        | Type::GetAgents
        | Type::GetFrameworks
        | Type::GetExecutors
        | Type::GetOperations
        | Type::GetTasks
        | Type::GetRoles
        | Type::GetWeights
        | Type::GetQuota => Ok(()),
        Type::GetFlags => caller.check(Action::ViewFlags, None),
        Type::GetMetrics => caller.check_endpoint("/metrics/snapshot"),
        Type::SetLoggingLevel => caller.check(Action::SetLogLevel, None),
        Type::ListFiles | Type::ReadFile => caller.check(Action::AccessLog, None),
        Type::GetMaintenanceSchedule => caller.check(Action::GetMaintenanceSchedule, None),
        Type::GetMaintenanceStatus => caller.check(Action::GetMaintenanceStatus, None),
        Type::Teardown => {
            let id = call.teardown.as_ref().map_or("", |it| it.framework_id.value.as_str());
            check_teardown(caller, id, snapshot)
        }
        // The ACLs for these calls are checked later, when the change is applied.
        Type::UpdateWeights
        | Type::UpdateMaintenanceSchedule
        | Type::StartMaintenance
        | Type::StopMaintenance
        | Type::DrainAgent
        | Type::DeactivateAgent
        | Type::ReactivateAgent
        | Type::MarkAgentGone
        | Type::Unknown
        | Type::ReserveResources
        | Type::UnreserveResources
        | Type::CreateVolumes
        | Type::DestroyVolumes
        | Type::GrowVolume
        | Type::ShrinkVolume
        | Type::UpdateQuota
        | Type::SetQuota
        | Type::RemoveQuota => caller.check_operator(),
    }
}

pub(super) fn check_teardown(
    caller: &Caller,
    framework: &str,
    snapshot: &Snapshot,
) -> Result<(), Forbidden> {
    match snapshot.frameworks.get(framework) {
        Some(known) => caller.check(Action::TeardownFramework, known.info.principal.as_deref()),
        // The snapshot lags behind the core, so the framework may exist even though the snapshot does not list it. We
        // cannot know the framework's principal in that case, so require permission to tear down all frameworks.
        None => caller.check_on_all(Action::TeardownFramework),
    }
}
