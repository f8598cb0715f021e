//! Audit notes for scheduler API and operator API calls.

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::TryStreamExt as _;
use proto::mesos::v1::{master, scheduler};
use wire::audit::Outcome;

use super::draft::Shared;
use super::{Note, note};
use crate::operator::transport::Media;

pub(super) const SUBSCRIBE: &str = "SUBSCRIBE";

/// Adds a scheduler API call to the audit entry. Routine calls are skipped.
pub(crate) fn scheduler_call(call: &scheduler::Call) {
    use scheduler::call::Type;
    if matches!(call.r#type(), Type::Subscribe | Type::Teardown | Type::UpdateFramework) {
        let id = call.framework_id.iter().map(|id| &id.value);
        let name = call.subscribe.iter().map(|it| &it.framework_info.name);
        note(Note::new(call.r#type().as_str_name()).with_subjects(id).with_subjects(name));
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

/// Keeps the audit entry open until the subscription's first event. The HTTP status does not show the outcome: a
/// rejected subscription also gets status 200, followed by an ERROR event.
pub(super) fn await_subscription(draft: Shared, response: Response) -> Response {
    let Ok(media) = Media::of_content(response.headers()) else { return response };
    let mut draft = Some(draft);
    let read = move |chunk: &Bytes| {
        if let Some(draft) = draft.take()
            && let Some(event) = first_event(media, chunk)
        {
            let note = match event.subscribed {
                Some(it) => {
                    Note::default().with_subject(it.framework_id.value).ended(Outcome::Done)
                }
                None => Note::default().ended(Outcome::Refused),
            };
            draft.edit(|draft| draft.add(note));
        }
    };
    response.map(|body| Body::from_stream(body.into_data_stream().inspect_ok(read)))
}

/// Decodes the first event in `chunk`. The master never splits a record across chunks.
fn first_event(media: Media, chunk: &Bytes) -> Option<scheduler::Event> {
    let mut parts = chunk.splitn(2, |byte| *byte == b'\n');
    let length: usize = String::from_utf8_lossy(parts.next()?).parse().ok()?;
    media.decode(&chunk.slice_ref(parts.next()?.get(..length)?)).ok()
}
