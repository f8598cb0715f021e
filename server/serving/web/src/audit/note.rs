//! Details that a handler adds to an audit entry.

use wire::audit::Outcome;

/// What a request has changed, or has tried to change. A note contains only names, never values.
///
/// Attach the note to the response, as in `(Extension(Note::new("DRAIN_AGENT").with_subject(host)), response)`.
/// Alternatively, pass it to [`super::note()`] before making the change; it is then recorded even if the client
/// disconnects. Multiple notes are merged.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Note {
    pub(super) action: Option<String>,
    pub(super) subjects: Vec<String>,
    /// The version that identifies Marathon's change record for this request.
    pub(super) change: Option<String>,
    pub(super) outcome: Option<Outcome>,
}

impl Note {
    /// Links the entry to the change record of this version.
    pub fn with_change(self, version: String) -> Self {
        Self { change: Some(version), ..self }
    }

    /// Creates a note for `action`, which is named in the style of an operator API call, such as `DRAIN_AGENT`.
    pub fn new(action: impl Into<String>) -> Self {
        Self { action: Some(action.into()), ..Self::default() }
    }

    /// Adds an app, agent, role or anything else that the request concerns.
    pub fn with_subject(self, subject: impl ToString) -> Self {
        self.with_subjects([subject])
    }

    pub fn with_subjects(mut self, subjects: impl IntoIterator<Item = impl ToString>) -> Self {
        self.subjects.extend(subjects.into_iter().map(|subject| subject.to_string()));
        self
    }

    /// Sets the request's outcome explicitly. Use this when the HTTP status does not reveal the outcome, as with a
    /// redirect back to a form.
    pub fn ended(self, outcome: Outcome) -> Self {
        Self { outcome: Some(outcome), ..self }
    }
}
