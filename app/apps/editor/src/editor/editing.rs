//! Submits the dialog. Validates the definition first, then shows a review (unless it is a new app), and finally
//! sends the request.

use console_data::Review;
use kit::api::FailedChange;
use kit::boot::{Boot, Lang};
use kit::components::{Toasts, focus_on};
use leptos::ev::SubmitEvent;
use leptos::prelude::*;

use super::draft::Draft;
use super::rejection::Refused;
use crate::form::{Issue, NewSecrets};
use crate::strategy;
use app_definition::{Update, is_other_app, job, update};
use apps_kit::announce::announce;
use apps_kit::api::{Change, curl_of, review, send};
use apps_kit::i18n::phrases::Done;
use apps_kit::i18n::{FormWords, PodWords};
use apps_kit::urls;

/// What the definition is stored as.
#[derive(Debug, Clone)]
pub(super) enum Target {
    NewApp,
    App(ExistingApp),
    /// With its id, if it exists.
    Job(Option<String>),
}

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

/// Ends the dialog. It gets the address of what has been created.
pub(super) type Finish = Callback<Option<String>>;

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
    /// It is no part of the definition, but is saved with it.
    pub(super) strategy: Option<strategy::Draft>,
    pub(super) new_secrets: NewSecrets,
    target: StoredValue<Target>,
    lang: Lang,
    toasts: Toasts,
}

impl Editing {
    /// Starts editing a draft. If `reviewed` is set, the dialog opens on the review instead of the editor.
    pub(super) fn new(
        draft: Draft,
        target: Target,
        strategy: Option<strategy::Draft>,
        reviewed: Option<Review>,
    ) -> Self {
        Self {
            draft,
            reviewed: RwSignal::new(reviewed),
            refused: RwSignal::new(None),
            is_busy: RwSignal::new(false),
            was_tried: RwSignal::new(false),
            strategy,
            new_secrets: NewSecrets::default(),
            target: StoredValue::new(target),
            lang: Boot::here().lang,
            toasts: Toasts::here(),
        }
    }

    /// Builds the API request that saves the draft; `None` if the draft changes nothing in an existing app, and for a job.
    pub(super) fn change(self) -> Option<Change> {
        let definition = self.draft.definition.get();
        self.target.with_value(|target| {
            let existing = match target {
                Target::NewApp => return Some(Change::Create { definition }),
                Target::App(existing) => existing,
                Target::Job(_) => return None,
            };
            let latest = existing.latest.get();
            let latest = latest.as_ref().unwrap_or(&existing.text);
            let update = update(&existing.text, latest, &definition)?;
            Some(Change::Apply { app: existing.id.clone(), is_pod: existing.is_pod, update })
        })
    }

    /// What needs room once the draft is saved. For a job, that is one run.
    pub(super) fn demand(self) -> Option<Change> {
        if self.target.with_value(|it| matches!(it, Target::Job(_))) {
            return Some(Change::Create {
                definition: self.draft.definition.with(|it| job::as_app(it))?,
            });
        }
        self.change()
    }

    /// The request as a `curl` command.
    pub(super) fn curl(self, origin: &str) -> String {
        let request = match self.target.get_value() {
            Target::Job(id) => {
                let method = if id.is_some() { "PUT" } else { "POST" };
                let path = format!("{}{}", wire::jobs::PATH, id.unwrap_or_default());
                Some((method, path, Some(self.draft.definition.get())))
            }
            Target::NewApp | Target::App(_) => self.change().map(|it| it.request(false)),
        };
        request.map(|it| curl_of(origin, it)).unwrap_or_default()
    }

    /// Whether only the strategy has been changed. That restarts nothing, and so needs no review.
    pub(super) fn is_only_strategy(self) -> bool {
        self.strategy.is_some_and(|it| !it.is_in_effect()) && self.change().is_none()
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

    /// Advances to the review, or sends the request.
    pub(super) fn submit(self, event: SubmitEvent, finish: Finish) {
        if self.is_busy.get_untracked() || untrack(|| self.draft.is_broken()) {
            return;
        }
        self.was_tried.set(true);
        if self.draft.show_all_errors() {
            return focus_on(SUMMARY);
        }
        if self.strategy.is_some_and(|it| !it.check()) {
            // The fields that are wrong are only in the form.
            if self.draft.is_json.get_untracked() {
                self.draft.switch(false);
            }
            return;
        }
        match untrack(|| self.next_step(event)) {
            Ok(step) => self.take(step, Some(finish)),
            Err(refusal) => self.refuse(self.draft.definition.get_untracked(), refusal),
        }
    }

    fn next_step(self, event: SubmitEvent) -> Result<Step, FailedChange> {
        let (words, definition) = (FormWords::of(self.lang), self.draft.definition.get());
        let app = match self.target.get_value() {
            Target::Job(_) => return Ok(Step::SaveJob(event)),
            Target::NewApp => String::new(),
            Target::App(existing) if is_other_app(&existing.id, &definition) => {
                return Err(Refused::at("/id", words.other_id));
            }
            Target::App(existing) => existing.id,
        };
        let (is_pod, is_reviewed) = (self.draft.is_pod.get(), self.reviewed.with(Option::is_some));
        let has_strategy = self.strategy.is_some_and(|it| !it.is_in_effect());
        match self.change() {
            Some(Change::Apply { is_pod: false, .. }) if is_pod => {
                Err(Refused::at("/containers", PodWords::of(self.lang).other_kind))
            }
            // A pod has no form that would show what its defaults are.
            Some(Change::Create { definition: body }) if is_pod && !is_reviewed => {
                Ok(Step::Review(app, Update { body, is_whole: true }))
            }
            None if !has_strategy => Err(Refused::at("/", words.nothing_differs)),
            Some(Change::Apply { update, .. }) if !is_reviewed => Ok(Step::Review(app, update)),
            change => Ok(Step::Send {
                strategy_of: has_strategy.then_some(app),
                change,
                force: self.is_locked(),
            }),
        }
    }

    /// Skips the editor and asks the server for the review (the preview of the change). Used when an earlier version is
    /// being restored. The browser cannot compute the review, because only Marathon knows which instances will restart.
    pub(super) fn review_immediately(self) {
        if let Some(Change::Apply { app, update, .. }) = self.change() {
            self.take(Step::Review(app, update), None);
        }
    }

    /// Shows why the definition was rejected, and moves the focus to the error list.
    fn refuse(self, definition: String, refusal: FailedChange) {
        // If a deployment blocks the change, the review stays open, and its button offers to force the change.
        let is_locked = !refusal.locked_by.is_empty();
        self.refused.try_set(Some(Refused::new(definition, refusal)));
        if !is_locked {
            self.reviewed.try_set(None);
        }
        focus_on(if is_locked { SUBMIT } else { SUMMARY });
    }

    /// The user may leave the page during a request, which disposes of all signals and callbacks.
    fn take(self, step: Step, finish: Option<Finish>) {
        let (definition, form) =
            (self.draft.definition.get_untracked(), self.draft.form.get_untracked());
        let strategy = untrack(|| self.strategy?.wanted());
        self.is_busy.set(true);
        leptos::task::spawn_local(async move {
            let result = async {
                self.new_secrets.store(self.lang, form).await?;
                let landing = match step {
                    Step::Review(app, update) => {
                        let review = review(&app, &update).await?;
                        self.refused.try_set(None);
                        let strategy = strategy.unwrap_or_else(|| review.strategy.clone());
                        self.reviewed.try_set(Some(Review { strategy, ..review }));
                        focus_on(SUBMIT);
                        return Ok(());
                    }
                    Step::Send { strategy_of, change, force } => {
                        self.send(strategy_of, change, force).await?
                    }
                    Step::SaveJob(event) => self.save_job(event).await?,
                };
                finish.and_then(|it| it.try_run(landing));
                Ok(())
            };
            let result = result.await;
            self.is_busy.try_set(false);
            if let Err(refusal) = result {
                self.refuse(definition, refusal);
            }
        });
    }

    /// The strategy goes first, so that the change follows it. Returns the page of a new app.
    async fn send(
        self,
        strategy_of: Option<String>,
        change: Option<Change>,
        force: bool,
    ) -> Result<Option<String>, FailedChange> {
        if let Some((app, strategy)) = strategy_of.zip(self.strategy) {
            strategy.save(app, self.lang, self.toasts).await?;
        }
        let Some(change) = change else { return Ok(None) };
        let outcome = send(change.clone(), force).await?;
        let (done, landing) = match change {
            Change::Apply { app, .. } => (Done::Applied(app), None),
            _ => (
                Done::Created(outcome.app.clone().unwrap_or_default()),
                outcome.app.as_deref().map(urls::app),
            ),
        };
        announce(self.lang, self.toasts, &done, &outcome);
        Ok(landing)
    }

    /// Through the server's form, which also says what it leaves out of a file for Metronome or Chronos.
    async fn save_job(self, event: SubmitEvent) -> Result<Option<String>, FailedChange> {
        let saved =
            kit::api::form::submit(event, self.lang).await.map_err(|why| match why.field {
                Some(path) => Refused::at(&path, &why.message),
                None => {
                    FailedChange { status: 422, message: why.message, ..FailedChange::default() }
                }
            })?;
        self.toasts.show(saved.notice.unwrap_or_default(), None);
        Ok(saved.next)
    }
}

/// What the dialog's button leads to.
enum Step {
    /// Of this app, or without an id of a new one.
    Review(String, Update),
    Send {
        strategy_of: Option<String>,
        change: Option<Change>,
        force: bool,
    },
    SaveJob(SubmitEvent),
}

/// CSS selector of the list of errors.
const SUMMARY: &str = "[data-testid=form-errors]";
/// CSS selector of the button that sends the request.
const SUBMIT: &str = "[data-testid=btn-submit-app]";
