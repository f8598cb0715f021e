//! Audit notes for scheduler API and operator API calls.

use master_core::{Snapshot, Switch};
use proto::mesos::v1::{master, scheduler};
use web::audit::{Note, note};

/// Adds a scheduler API call to the audit entry. Routine calls are skipped.
pub(crate) fn scheduler_call(call: &scheduler::Call) {
    use scheduler::call::Type;
    if matches!(call.r#type(), Type::Subscribe | Type::Teardown | Type::UpdateFramework) {
        let id = call.framework_id.iter().map(|id| &id.value);
        let name = call.subscribe.iter().map(|it| &it.framework_info.name);
        note(Note::new(call.r#type().as_str_name()).with_subjects(id).with_subjects(name));
    }
    let operations = call.accept.iter().flat_map(|it| &it.operations);
    let destroyed: Vec<_> = operations
        .filter(|it| it.destroy.is_some())
        .flat_map(crate::operations::subjects)
        .collect();
    if !destroyed.is_empty() {
        let framework = call.framework_id.iter().map(|id| &id.value);
        note(Note::new("ACCEPT with DESTROY").with_subjects(destroyed).with_subjects(framework));
    }
}

/// Adds an operator API call to the audit entry. Read-only calls are skipped.
pub(crate) fn operator_call(call: &master::Call) {
    use master::call::Type;
    let (kind, name) = (call.r#type(), call.r#type().as_str_name());
    if name.starts_with("GET_")
        || matches!(kind, Type::Unknown | Type::Subscribe | Type::ListFiles | Type::ReadFile)
    {
        return;
    }
    let subject = match kind {
        Type::Teardown => call.teardown.as_ref().map(|it| &it.framework_id.value),
        Type::DrainAgent => call.drain_agent.as_ref().map(|it| &it.agent_id.value),
        Type::DeactivateAgent => call.deactivate_agent.as_ref().map(|it| &it.agent_id.value),
        Type::ReactivateAgent => call.reactivate_agent.as_ref().map(|it| &it.agent_id.value),
        Type::MarkAgentGone => call.mark_agent_gone.as_ref().map(|it| &it.agent_id.value),
        _ => None,
    };
    note(Note::new(name).with_subjects(subject));
}

/// Adds the host name of the agent that a switch concerns. Its id tells a reader nothing, least of all once it is gone.
pub(crate) fn host_of(switch: &Switch, state: &Snapshot) {
    let (Switch::MarkGone(id)
    | Switch::Deactivate(id)
    | Switch::Reactivate(id)
    | Switch::Drain(id, _)
    | Switch::CancelDrain(id)) = switch
    else {
        return;
    };
    let lost = state.unreachable_agents.get(id).map(|it| &it.record);
    let absent = lost.or_else(|| state.recovered_agents.get(id).map(AsRef::as_ref));
    let present = state.agents.get(id).map(|it| it.hostname());
    note(
        Note::default()
            .with_subjects(present.or(absent.map(|it| it.description.info.hostname.as_str()))),
    );
}

/// Adds the name of a framework that is about to be torn down.
pub(crate) fn name_of(framework: &str, state: &Snapshot) {
    note(Note::default().with_subjects(state.frameworks.get(framework).map(|it| &it.info.name)));
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::body::Body;
    use http::Request;
    use tower::ServiceExt as _;
    use web::audit::samples::Recorder;

    use super::*;

    #[tokio::test]
    async fn only_calls_that_change_something_are_recorded() {
        let recorder = Recorder::start(tempfile::tempdir().unwrap());
        let router = recorder.without_accounts(Router::new().fallback(|body: String| async move {
            operator_call(&serde_json::from_str(&body).unwrap());
        }));
        let drain = r#"{"type":"DRAIN_AGENT","drain_agent":{"agent_id":{"value":"S1"}}}"#;
        for call in [r#"{"type":"GET_STATE"}"#, drain] {
            let request = Request::post("/api/v1").body(Body::from(call)).unwrap();
            router.clone().oneshot(request).await.unwrap();
        }
        assert_eq!(recorder.lines(1).await, ["POST /api/v1 DRAIN_AGENT S1 done"]);
    }
}
