//! Checks the structure of a scheduler call: its type must be known and the matching payload field must be set.

use proto::mesos::v1::offer::operation;
use proto::mesos::v1::scheduler::{Call, call};

use crate::operations::MAX_OPEN;

/// Why a call is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidCall {
    /// A required field is missing.
    #[error("Expecting '{0}' to be present")]
    Missing(&'static str),
    /// The call contains two different framework ids.
    #[error("'framework_id' differs from '{0}.framework_info.id'")]
    IdMismatch(&'static str),
    /// The uuid of an update is not a valid 16-byte UUID.
    #[error("Not a valid UUID")]
    Uuid,
    /// An ACCEPT has more operations than could succeed.
    #[error("An ACCEPT may have at most {MAX_OPEN} operations other than LAUNCH")]
    TooManyOperations,
}

/// Checks a call before it reaches the state machine.
///
/// # Errors
/// When the type or its payload field is missing, the framework ids differ, or a uuid is invalid.
pub fn call(call: &Call) -> Result<(), InvalidCall> {
    if call.r#type.is_none() {
        return Err(InvalidCall::Missing("type"));
    }
    let id = call.framework_id.as_ref().filter(|id| !id.value.is_empty());
    if call.r#type() == call::Type::Subscribe {
        let subscribe = call.subscribe.as_ref().ok_or(InvalidCall::Missing("subscribe"))?;
        return check_ids(id, &subscribe.framework_info, "subscribe");
    }
    if id.is_none() {
        return Err(InvalidCall::Missing("framework_id"));
    }
    check_payload(call)?;
    let operations = call.accept.iter().flat_map(|accept| &accept.operations);
    if operations.filter(|it| it.r#type() != operation::Type::Launch).count() > MAX_OPEN {
        return Err(InvalidCall::TooManyOperations);
    }
    if let Some(acknowledge) = &call.acknowledge
        && call.r#type() == call::Type::Acknowledge
    {
        return check_uuid(&acknowledge.uuid);
    }
    if let Some(update) = &call.update_framework
        && call.r#type() == call::Type::UpdateFramework
    {
        return check_ids(id, &update.framework_info, "update_framework");
    }
    Ok(())
}

fn check_ids(
    id: Option<&proto::mesos::v1::FrameworkId>,
    info: &proto::mesos::v1::FrameworkInfo,
    field: &'static str,
) -> Result<(), InvalidCall> {
    let inner = info.id.as_ref().filter(|id| !id.value.is_empty());
    if inner == id { Ok(()) } else { Err(InvalidCall::IdMismatch(field)) }
}

fn check_payload(call: &Call) -> Result<(), InvalidCall> {
    let (is_present, field) = match call.r#type() {
        call::Type::Accept => (call.accept.is_some(), "accept"),
        call::Type::Decline => (call.decline.is_some(), "decline"),
        call::Type::AcceptInverseOffers => {
            (call.accept_inverse_offers.is_some(), "accept_inverse_offers")
        }
        call::Type::DeclineInverseOffers => {
            (call.decline_inverse_offers.is_some(), "decline_inverse_offers")
        }
        call::Type::Kill => (call.kill.is_some(), "kill"),
        call::Type::Shutdown => (call.shutdown.is_some(), "shutdown"),
        call::Type::Acknowledge => (call.acknowledge.is_some(), "acknowledge"),
        call::Type::AcknowledgeOperationStatus => {
            (call.acknowledge_operation_status.is_some(), "acknowledge_operation_status")
        }
        call::Type::Reconcile => (call.reconcile.is_some(), "reconcile"),
        call::Type::ReconcileOperations => {
            (call.reconcile_operations.is_some(), "reconcile_operations")
        }
        call::Type::Message => (call.message.is_some(), "message"),
        call::Type::Request => (call.request.is_some(), "request"),
        call::Type::UpdateFramework => (call.update_framework.is_some(), "update_framework"),
        // The payload is optional for REVIVE and SUPPRESS, and TEARDOWN has no payload.
        call::Type::Unknown
        | call::Type::Subscribe
        | call::Type::Teardown
        | call::Type::Revive
        | call::Type::Suppress => (true, ""),
    };
    if is_present { Ok(()) } else { Err(InvalidCall::Missing(field)) }
}

/// Compat: Mesos also demands a UUID version from 1 to 5. Executors choose these bytes, and an update that cannot be
/// acknowledged would hold up all later ones of its task.
fn check_uuid(uuid: &[u8]) -> Result<(), InvalidCall> {
    if uuid.len() == 16 { Ok(()) } else { Err(InvalidCall::Uuid) }
}

#[cfg(test)]
mod tests {
    use proto::mesos::v1::{FrameworkId, FrameworkInfo};

    use super::*;

    fn id(text: &str) -> Option<FrameworkId> {
        Some(FrameworkId { value: text.into() })
    }

    fn call_of(r#type: call::Type) -> Call {
        Call { framework_id: id("F"), r#type: Some(r#type.into()), ..Call::default() }
    }

    fn problem(call_: &Call) -> String {
        call(call_).unwrap_err().to_string()
    }

    #[test]
    fn errors_name_the_missing_payload_field() {
        for (r#type, field) in [
            (call::Type::Accept, "accept"),
            (call::Type::Decline, "decline"),
            (call::Type::Kill, "kill"),
            (call::Type::Acknowledge, "acknowledge"),
            (call::Type::Reconcile, "reconcile"),
            (call::Type::Message, "message"),
            (call::Type::Request, "request"),
            (call::Type::Shutdown, "shutdown"),
            (call::Type::UpdateFramework, "update_framework"),
        ] {
            assert_eq!(problem(&call_of(r#type)), format!("Expecting '{field}' to be present"));
        }
        assert_eq!(problem(&Call::default()), "Expecting 'type' to be present");
    }

    #[test]
    fn revive_suppress_and_teardown_need_no_payload() {
        for r#type in [call::Type::Revive, call::Type::Suppress, call::Type::Teardown] {
            assert_eq!(call(&call_of(r#type)), Ok(()));
        }
    }

    #[test]
    fn only_subscribe_may_omit_the_framework_id() {
        let mut subscribe = call_of(call::Type::Subscribe);
        subscribe.framework_id = None;
        assert_eq!(problem(&subscribe), "Expecting 'subscribe' to be present");
        subscribe.subscribe = Some(call::Subscribe::default());
        assert_eq!(call(&subscribe), Ok(()));
        let mut revive = call_of(call::Type::Revive);
        revive.framework_id = None;
        assert_eq!(problem(&revive), "Expecting 'framework_id' to be present");
    }

    #[test]
    fn both_framework_ids_in_subscribe_must_match() {
        let mut subscribe = call_of(call::Type::Subscribe);
        let framework_info = FrameworkInfo { id: id("G"), ..FrameworkInfo::default() };
        subscribe.subscribe = Some(call::Subscribe { framework_info, ..Default::default() });
        assert_eq!(
            problem(&subscribe),
            "'framework_id' differs from 'subscribe.framework_info.id'"
        );
        subscribe.framework_id = id("G");
        assert_eq!(call(&subscribe), Ok(()));
    }

    #[test]
    fn an_acknowledgement_needs_a_valid_uuid() {
        let mut acknowledge = call_of(call::Type::Acknowledge);
        let mut uuid = [7; 16];
        uuid[6] = 0x40;
        for (bytes, is_valid) in [(&uuid[..], true), (&uuid[..15], false), (&[0xf0; 16], true)] {
            acknowledge.acknowledge = Some(call::Acknowledge {
                uuid: bytes.to_vec().into(),
                ..call::Acknowledge::default()
            });
            assert_eq!(call(&acknowledge).is_ok(), is_valid);
        }
    }
}
