//! The state of the strategy form.
//!
//! Invariant: when the stored strategy changes, the form is updated only if it has no unsaved input.

use console_data::{AppDetail, query_pairs};
use kit::api::FailedChange;
use kit::boot::Lang;
use kit::components::{Toasts, focus_on};
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::strategy::Strategy;

use apps_kit::api::Change;
use apps_kit::api::send;
use apps_kit::i18n::traffic;
use apps_kit::strategy_form::{Expected, Field, Problems, StrategyForm};

/// State shared by all parts of the form.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Draft {
    pub(super) is_on_every_agent: Memo<bool>,
    stored: Memo<Strategy>,
    typed: RwSignal<Option<StrategyForm>>,
    shown: Memo<StrategyForm>,
    parsed: Memo<Result<Strategy, Problems>>,
    /// The form values that Marathon last accepted.
    saved: RwSignal<Option<StrategyForm>>,
    /// Whether to show validation errors. Set only after an attempt to save, so half-typed values are not flagged.
    shows_errors: RwSignal<bool>,
    /// Why the last request failed.
    pub(super) refusal: RwSignal<Option<String>>,
}

impl Draft {
    pub(crate) fn of(detail: Memo<AppDetail>) -> Self {
        let stored = Memo::new(move |_| detail.with(|it| it.strategy.clone()));
        let is_on_every_agent = Memo::new(move |_| detail.with(|it| it.row.per_agent.is_some()));
        // If the server rejects a form that was submitted without JavaScript, the entered values come back in the query
        // string.
        let search = use_location().search.get_untracked();
        let pairs: Vec<_> = query_pairs(search.trim_start_matches('?')).collect();
        let returned = StrategyForm::from_pairs(&pairs);
        let shows_errors = RwSignal::new(returned.is_some());
        let typed = RwSignal::new(returned);
        let shown =
            Memo::new(move |_| typed.get().unwrap_or_else(|| stored.with(StrategyForm::of)));
        let parsed = Memo::new(move |_| shown.with(StrategyForm::parse));
        let (saved, refusal) = (RwSignal::new(None), RwSignal::new(None));
        let draft =
            Self { is_on_every_agent, stored, typed, shown, parsed, saved, shows_errors, refusal };
        // After a save, discard the draft only once the page's data includes the saved values. Otherwise the old values
        // would briefly reappear.
        Effect::new(move |_| {
            let saved = draft.saved.get();
            if saved.is_some() && saved == typed.get() && draft.is_in_effect() {
                draft.discard();
            }
        });
        draft
    }

    pub(super) fn text(self, field: Field) -> Memo<String> {
        Memo::new(move |_| self.shown.with(|form| form.text(field).to_owned()))
    }

    pub(super) fn problem(self, field: Field) -> Option<Expected> {
        let problems = self.parsed.get().err().filter(|_| self.shows_errors.get())?;
        problems
            .into_iter()
            .find(|(candidate, _)| *candidate == field)
            .map(|(_, expected)| expected)
    }

    pub(crate) fn is_in_effect(self) -> bool {
        self.shown.get() == self.stored.with(StrategyForm::of)
            || self.parsed.get() == Ok(self.stored.get())
    }

    pub(super) fn edit(self, change: impl FnOnce(&mut StrategyForm)) {
        let mut form = self.shown.get_untracked();
        change(&mut form);
        self.typed.set(Some(form));
    }

    /// Discards unsaved input and resets the form to the stored strategy.
    pub(super) fn discard(self) {
        self.typed.set(None);
        self.saved.set(None);
        self.shows_errors.set(false);
        self.refusal.set(None);
    }

    /// What has been typed, if that is valid and not in effect.
    pub(crate) fn wanted(self) -> Option<Strategy> {
        self.parsed.get().ok().filter(|_| !self.is_in_effect())
    }

    /// Whether all fields are valid. Otherwise this focuses the first that is not.
    pub(crate) fn check(self) -> bool {
        let is_valid = self.parsed.with_untracked(Result::is_ok);
        if !is_valid {
            self.shows_errors.set(true);
            focus_on(".strategy [aria-invalid]");
        }
        is_valid
    }

    /// Sends the strategy, if it is valid.
    pub(crate) async fn save(
        self,
        app: String,
        lang: Lang,
        toasts: Toasts,
    ) -> Result<(), FailedChange> {
        let form = self.shown.try_get_untracked();
        let Some(Ok(strategy)) = form.as_ref().map(StrategyForm::parse) else { return Ok(()) };
        let message = traffic::saved(lang, &app);
        let result = send(Change::set_strategy(app, &strategy), false).await.map(drop);
        if result.is_ok() {
            toasts.show(message, None);
            self.saved.try_set(form);
        }
        self.refusal.try_set(result.as_ref().err().map(FailedChange::reason));
        result
    }
}
