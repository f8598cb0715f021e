//! The permissions, the audit entry and the HTTP status of a change to reservations or volumes.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use master_core::{InvalidOperation, OperatorOperation};
use model::{Conversion, Kind, Role};
use proto::mesos::v1::offer::Operation;
use proto::mesos::v1::offer::operation::Type;
use web::audit::Note;
use web::auth::Caller;
use web::auth::policy::{Action, Forbidden};

/// Applies the ACLs. An invalid operation passes, since the core refuses it with a better reason.
pub(crate) fn check(caller: &Caller, operation: &Operation) -> Result<(), Forbidden> {
    caller.check_operator()?;
    let Ok(conversion) = Conversion::of(operation) else { return Ok(()) };
    let by_role = |action, kind: &Kind| caller.check(action, kind.role().map(Role::as_str));
    conversion
        .reservations_made()
        .try_for_each(|it| caller.check(Action::Reserve, Some(it.role.as_str())))?;
    conversion
        .reservations_removed()
        .try_for_each(|it| caller.check(Action::Unreserve, it.principal()))?;
    conversion.volumes_created().try_for_each(|(kind, _)| by_role(Action::CreateVolume, kind))?;
    conversion.volumes_resized().try_for_each(|(kind, _)| by_role(Action::ResizeVolume, kind))?;
    conversion
        .volumes_destroyed()
        .try_for_each(|(_, it)| caller.check(Action::DestroyVolume, it.principal.as_deref()))
}

/// Names the operator API's call, and the volumes, or else the roles, that it concerns.
pub(crate) fn note(change: &OperatorOperation) -> Note {
    let action = match change.operation.r#type() {
        Type::Reserve => "RESERVE_RESOURCES",
        Type::Unreserve => "UNRESERVE_RESOURCES",
        Type::Create => "CREATE_VOLUMES",
        Type::Destroy => "DESTROY_VOLUMES",
        other => other.as_str_name(),
    };
    Note::new(action).with_subjects(subjects(&change.operation)).with_subject(&change.agent)
}

pub(crate) fn subjects(operation: &Operation) -> BTreeSet<String> {
    let Ok(conversion) = Conversion::of(operation) else { return BTreeSet::new() };
    let volumes = conversion.consumed().volumes().chain(conversion.converted().volumes());
    let reservations = conversion.reservations_made().chain(conversion.reservations_removed());
    volumes
        .map(|(_, it)| it.id.to_string())
        .chain(reservations.map(|it| it.role.to_string()))
        .collect()
}

pub(crate) fn status(problem: &InvalidOperation) -> StatusCode {
    match problem {
        InvalidOperation::Unavailable(_)
        | InvalidOperation::InUse(_)
        | InvalidOperation::VolumeInUse(_) => StatusCode::CONFLICT,
        InvalidOperation::Disconnected
        | InvalidOperation::Unconfirmed
        | InvalidOperation::TooMany => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::BAD_REQUEST,
    }
}
