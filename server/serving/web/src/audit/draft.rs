//! The audit entry of the current request. The entry is kept in task-local storage, so a form handler and the API calls
//! that it makes all share one entry.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};

use axum::extract::ConnectInfo;
use http::request::Parts;
use http::{Extensions, HeaderName};
use store::AuditRecord;
use wire::audit::Outcome;

use super::{Note, Trail};
use crate::auth::Identity;
use crate::relay::Relayed;

/// In a forwarded request, this header carries the id of the audit entry. In a response, the header tells the
/// forwarding master that the leader has taken over the entry, so the forwarding master need not record it.
pub(super) const ENTRY: HeaderName = HeaderName::from_static("ekiden-audit-entry");
/// Maximum number of subjects (apps, agents and so on) in one entry. Also the maximum number of Marathon change records
/// that one entry refers to.
const MAX_LISTED: usize = 100;
/// Maximum number of subjects that the audit entry of a failed anonymous request lists. Such entries must stay small.
const MAX_ATTEMPTED: usize = 5;
const MAX_TEXT: usize = 256;

tokio::task_local! {
    pub(super) static CURRENT: Option<Shared>;
}

/// Which requests to a path are audited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AuditMode {
    Always,
    /// A request is audited only if it fails authentication, or if its handler adds a note that names an action.
    IfNoted,
    Never,
}

pub(super) struct Draft {
    trail: Arc<Trail>,
    pub(super) record: AuditRecord,
    pub(super) wanted: AuditMode,
    pub(super) outcome: Option<Outcome>,
    subjects: BTreeSet<String>,
    is_admitted: bool,
}

/// A draft, which is stored when the last clone is dropped.
#[derive(Clone)]
pub(super) struct Shared(Arc<Mutex<Draft>>);

impl Shared {
    pub(super) fn new(
        trail: Arc<Trail>,
        wanted: AuditMode,
        request: &str,
        extensions: &Extensions,
    ) -> Self {
        let record = AuditRecord {
            id: trail.next_id(),
            client_ip: client_ip(extensions),
            request: shortened(request),
            ..AuditRecord::default()
        };
        let subjects = BTreeSet::new();
        Self(Arc::new(Mutex::new(Draft {
            trail,
            record,
            wanted,
            outcome: None,
            subjects,
            is_admitted: false,
        })))
    }

    pub(super) fn edit<T>(&self, edit: impl FnOnce(&mut Draft) -> T) -> T {
        let mut draft = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        edit(&mut draft)
    }
}

impl Draft {
    pub(super) fn add(&mut self, note: Note) {
        if let Some(action) = note.action {
            self.record.action = Some(shortened(&action));
        }
        self.subjects.extend(note.subjects.iter().map(|subject| shortened(subject)));
        self.record.changes.extend(note.change);
        self.outcome = note.outcome.or(self.outcome);
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        let is_routine = self.is_admitted && self.record.action.is_none();
        if self.wanted == AuditMode::Never || (self.wanted == AuditMode::IfNoted && is_routine) {
            return;
        }
        let mut record = std::mem::take(&mut self.record);
        let outcome = self.outcome.unwrap_or(Outcome::Unknown);
        let limit = if outcome == Outcome::Done || record.user.is_some() {
            MAX_LISTED
        } else {
            MAX_ATTEMPTED
        };
        record.outcome = outcome.name().to_owned();
        record.subjects = self.subjects.iter().take(limit).cloned().collect();
        record.omitted =
            u32::try_from(self.subjects.len().saturating_sub(limit)).unwrap_or(u32::MAX);
        record.changes.truncate(MAX_LISTED);
        self.trail.add(record);
    }
}

/// Adds a note to the current request's audit entry. Does nothing if there is no such entry.
pub fn note(note: Note) {
    edit_current(|draft| draft.add(note));
}

/// Records the client's address, and whether the request was forwarded by another master. A forwarded request reuses
/// the id of the forwarding master's audit entry. So the request produces only one entry, even if the leader's response
/// is lost and both masters record the request.
pub(crate) fn arrived(head: &mut Parts) {
    edit_current(|draft| {
        let record = &mut draft.record;
        record.client_ip = client_ip(&head.extensions);
        record.is_relayed = head.extensions.get::<Relayed>().is_some();
        let relayed_id = head.headers.insert(ENTRY, record.id.into()).filter(|_| record.is_relayed);
        record.id = relayed_id.and_then(|id| id.to_str().ok()?.parse().ok()).unwrap_or(record.id);
    });
}

/// Records who sent the request.
pub(crate) fn admitted(identity: &Identity) {
    edit_current(|draft| {
        draft.is_admitted = true;
        draft.record.user = match identity {
            Identity::Anonymous => None,
            Identity::Principal(name) | Identity::User { name, .. } => Some(name.clone()),
            // No account can have this name, so it cannot be mistaken for a user.
            Identity::Cluster => Some("(cluster)".to_owned()),
        };
    });
}

/// Makes the entry describe a request that an agent has received, and not the agent's report of it.
pub(crate) fn reported(identity: &Identity, client: IpAddr, request: &str) {
    admitted(identity);
    edit_current(|draft| {
        draft.record.client_ip = Some(client.to_canonical().to_string());
        request.clone_into(&mut draft.record.request);
    });
}

/// Wraps `work` so that it can still add notes to the current audit entry when it runs in another tokio task.
pub(crate) fn carry<F: Future>(work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(current(), work)
}

fn current() -> Option<Shared> {
    CURRENT.try_with(Clone::clone).ok().flatten()
}

fn edit_current(edit: impl FnOnce(&mut Draft)) {
    if let Some(draft) = current() {
        draft.edit(edit);
    }
}

fn client_ip(extensions: &Extensions) -> Option<String> {
    extensions.get::<ConnectInfo<SocketAddr>>().map(|peer| peer.0.ip().to_canonical().to_string())
}

fn shortened(text: &str) -> String {
    match text.char_indices().find(|(at, _)| *at >= MAX_TEXT) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
