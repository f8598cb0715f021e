//! Submits the dialog. Validates the definition first, then shows a review (unless it is a new app), and finally
//! sends the request.

use console_data::Review;
use kit::api::FailedChange;
use kit::boot::Lang;
use kit::components::focus_on;
use leptos::prelude::*;

use super::draft::Draft;
use super::rejection::Refused;
use crate::form::Issue;
use app_definition::{Update, is_other_app, update};
use apps_common::api::Change;
use apps_common::api::Outcome;
use apps_common::api::review;
use apps_common::api::send;
use apps_common::i18n::FormWords;
use apps_common::i18n::PodWords;

/// The existing app that is being changed.
#[derive(Debug, Clone)]
pub(super) struct ExistingApp {
    pub(super) id: String,
    pub(super) is_pod: bool,
    /// The definition when the dialog was opened.
    pub(super) text: String,
    /// The current definition, including changes by others.
    pub(super) latest: Memo<Option<String>>,
}

/// The state of editing and submitting a definition.
#[derive(Clone, Copy)]
pub(super) struct Editing {
    pub(super) draft: Draft,
    /// The review (a diff of the changes) shown before sending; `None` while the definition is being edited.
    pub(super) reviewed: RwSignal<Option<Review>>,
    /// Marathon's last rejection.
    pub(super) refused: RwSignal<Option<Refused>>,
    /// Whether a request is in progress.
    pub(super) is_busy: RwSignal<bool>,
    /// Whether the user has tried to submit. From then on, all errors are also listed above the form.
    was_tried: RwSignal<bool>,
    existing: StoredValue<Option<ExistingApp>>,
}

impl Editing {
    /// Starts editing a draft. If `reviewed` is set, the dialog opens on the review instead of the editor.
    pub(super) fn new(
        draft: Draft,
        existing: Option<ExistingApp>,
        reviewed: Option<Review>,
    ) -> Self {
        Self {
            draft,
            reviewed: RwSignal::new(reviewed),
            refused: RwSignal::new(None),
            is_busy: RwSignal::new(false),
            was_tried: RwSignal::new(false),
            existing: StoredValue::new(existing),
        }
    }

    /// Builds the API request that saves the draft; `None` if the draft changes nothing in an existing app.
    pub(super) fn change(self) -> Option<Change> {
        let definition = self.draft.definition.get();
        self.existing.with_value(|existing| {
            let Some(existing) = existing else { return Some(Change::Create { definition }) };
            let latest = existing.latest.get();
            let latest = latest.as_ref().unwrap_or(&existing.text);
            let update = update(&existing.text, latest, &definition)?;
            Some(Change::Apply { app: existing.id.clone(), is_pod: existing.is_pod, update })
        })
    }

    /// Whether a running deployment blocked the last attempt to submit the form. If so, submitting again forces the
    /// change and cancels that deployment.
    pub(super) fn is_locked(self) -> bool {
        let definition = self.draft.definition.get();
        self.refused.with(|refused| {
            refused.as_ref().is_some_and(|rejection| rejection.is_locked(&definition))
        })
    }

    /// Whether the last attempt failed through no fault of the definition.
    pub(super) fn is_outage(self) -> bool {
        let definition = self.draft.definition.get();
        self.refused.with(|refused| refused.as_ref().is_some_and(|it| it.is_outage(&definition)))
    }

    /// All errors that still apply, found by the form or reported by Marathon.
    pub(super) fn issues(self, lang: Lang) -> Vec<Issue> {
        let mut issues = self.draft.issues(lang, self.was_tried.get());
        let definition = self.draft.definition.get();
        self.refused.with(|refused| {
            issues.extend(refused.iter().flat_map(|refused| refused.issues(lang, &definition)));
        });
        issues
    }

    /// Whether the errors are listed above the form.
    pub(super) fn shows_summary(self) -> bool {
        self.was_tried.get() || self.refused.with(Option::is_some)
    }

    /// Advances to the review, or sends the request. Calls `on_sent` on success.
    pub(super) fn submit(self, lang: Lang, on_sent: Callback<(Change, Outcome)>) {
        let words = FormWords::of(lang);
        if self.is_busy.get_untracked() || untrack(|| self.draft.is_broken()) {
            return;
        }
        self.was_tried.set(true);
        if self.draft.show_all_errors() {
            return focus_on(SUMMARY);
        }
        let definition = self.draft.definition.get_untracked();
        let is_other = self.existing.with_value(|existing| {
            existing.as_ref().is_some_and(|existing| is_other_app(&existing.id, &definition))
        });
        if is_other {
            return self.refuse(definition, Refused::at("/id", words.other_id));
        }
        let (is_pod, is_reviewed) =
            (self.draft.is_pod.get_untracked(), self.reviewed.with_untracked(Option::is_some));
        match untrack(|| self.change()) {
            Some(Change::Apply { is_pod: false, .. }) if is_pod => {
                self.refuse(definition, Refused::at("/containers", PodWords::of(lang).other_kind))
            }
            // A pod has no form that would show what its defaults are.
            Some(Change::Create { definition: body }) if is_pod && !is_reviewed => {
                self.request_review(definition, String::new(), Update { body, is_whole: true });
            }
            None => self.refuse(definition, Refused::at("/", words.nothing_differs)),
            Some(Change::Apply { app, update, .. }) if !is_reviewed => {
                self.request_review(definition, app, update);
            }
            Some(change) => self.send(definition, change, on_sent),
        }
    }

    /// Skips the editor and asks the server for the review (the preview of the change). Used when an earlier version is
    /// being restored. The browser cannot compute the review, because only Marathon knows which instances will restart.
    pub(super) fn review_immediately(self) {
        if let Some(Change::Apply { app, update, .. }) = self.change() {
            self.request_review(self.draft.definition.get_untracked(), app, update);
        }
    }

    /// Shows why the definition was rejected, and moves the focus to the error list.
    fn refuse(self, definition: String, refusal: FailedChange) {
        self.refused.try_set(Some(Refused::new(definition, refusal)));
        self.reviewed.try_set(None);
        focus_on(SUMMARY);
    }

    fn request_review(self, definition: String, app: String, update: Update) {
        self.is_busy.set(true);
        leptos::task::spawn_local(async move {
            let result = review(&app, &update).await;
            self.is_busy.try_set(false);
            match result {
                Ok(review) => {
                    self.refused.try_set(None);
                    self.reviewed.try_set(Some(review));
                    focus_on(SUBMIT);
                }
                Err(refusal) => self.refuse(definition, refusal),
            }
        });
    }

    fn send(self, definition: String, change: Change, on_sent: Callback<(Change, Outcome)>) {
        let force = untrack(|| self.is_locked());
        self.is_busy.set(true);
        leptos::task::spawn_local(async move {
            let result = send(change.clone(), force).await;
            self.is_busy.try_set(false);
            match result {
                Ok(outcome) => {
                    // Use `try_run`, because the user may have left the page during the request. Leaving the page
                    // disposes of the callback.
                    on_sent.try_run((change, outcome));
                }
                // A deployment blocks the change. Keep the review open; the submit button now offers to force the
                // change.
                Err(refusal) if !refusal.locked_by.is_empty() => {
                    self.refused.try_set(Some(Refused::new(definition, refusal)));
                    // Refocus the submit button, which lost the focus while it was disabled.
                    focus_on(SUBMIT);
                }
                Err(refusal) => self.refuse(definition, refusal),
            }
        });
    }
}

/// CSS selector of the list of errors.
const SUMMARY: &str = "[data-testid=form-errors]";
/// CSS selector of the button that sends the request.
const SUBMIT: &str = "[data-testid=btn-submit-app]";
