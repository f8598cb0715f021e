//! The state of the dialog while its text is a compose file or a `docker run` line. The server translates it.

use std::collections::BTreeMap;

use console_data::compose::{Pasted, Plan, Remark};
use kit::api::FailedChange;
use kit::boot::{Boot, Lang};
use kit::components::focus_on;
use leptos::prelude::*;
use leptos::task::spawn_local;

use super::draft::Draft;
use crate::api as compose;
use apps_common::api::Outcome;
use apps_common::fit::PAUSE;

/// What the user has typed, by the names of variables or the paths of files.
pub(super) type Answers = RwSignal<BTreeMap<String, String>>;

#[derive(Clone, Copy)]
pub(super) struct Import {
    draft: Draft,
    /// While the user has asked for this mode: the definition before that, and whether it was in JSON mode.
    left: RwSignal<Option<(String, bool)>>,
    pub(super) is_active: Memo<bool>,
    pub(super) group: RwSignal<String>,
    pub(super) variables: Answers,
    pub(super) files: Answers,
    /// The latest answer, which stays until the next one.
    pub(super) plan: RwSignal<Option<Plan>>,
    pub(super) is_busy: RwSignal<bool>,
    question: Memo<Option<Pasted>>,
}

impl Import {
    /// `parent` is the group that is being viewed; `None` if the dialog edits an app.
    pub(super) fn new(draft: Draft, parent: Option<String>) -> Self {
        let (left, group) = (RwSignal::new(None), RwSignal::new(String::new()));
        let (variables, files, lang): (Answers, Answers, Lang) =
            (RwSignal::default(), RwSignal::default(), Boot::here().lang);
        let is_new = parent.is_some();
        let is_active = Memo::new(move |_| {
            let is_meant = |text: &String| {
                wire::compose::is_meant(text)
                    || (left.with(Option::is_some) && !text.trim_start().starts_with('{'))
            };
            is_new && draft.is_json.get() && draft.text.with(is_meant)
        });
        let question = Memo::new(move |_| {
            let text =
                Some(draft.text.get()).filter(|it| is_active.get() && !it.trim().is_empty())?;
            Some(Pasted {
                text,
                group: group.get(),
                parent: parent.clone()?,
                variables: variables.get(),
                files: files.get(),
                lang: lang.tag().to_owned(),
                folder: None,
            })
        });
        let import = Self {
            draft,
            left,
            is_active,
            group,
            variables,
            files,
            plan: RwSignal::new(None),
            is_busy: RwSignal::new(false),
            question,
        };
        Effect::new(move |_| match question.get() {
            Some(asked) => set_timeout(
                move || spawn_local(async move { drop(import.ask(&asked).await) }),
                PAUSE,
            ),
            None => import.plan.set(None),
        });
        import
    }

    /// Enters this mode with an empty editor, or returns to what was there before, or else to `initial`.
    pub(super) fn toggle(self, initial: &str) {
        let draft = self.draft;
        if self.is_active.get_untracked() {
            let (text, is_json) = self.left.write().take().unwrap_or((initial.to_owned(), true));
            draft.text.set(text);
            return draft.switch(is_json);
        }
        self.left.set(Some((draft.definition.get_untracked(), draft.is_json.get_untracked())));
        draft.switch(true);
        draft.text.set(String::new());
        focus_on(EDITOR);
    }

    /// `None` if the user has typed on, or the server has not answered.
    async fn ask(self, asked: &Pasted) -> Option<Plan> {
        let if_wanted =
            || self.question.try_with_untracked(|it| it.as_ref() == Some(asked)).filter(|it| *it);
        if_wanted()?;
        let answer = compose::plan(asked).await;
        if_wanted()?;
        answer.inspect(|it| self.plan.set(Some(it.clone()))).inspect_err(|it| self.fail(it)).ok()
    }

    fn fail(self, failure: &FailedChange) {
        let refusal = Remark { text: failure.reason(), ..Remark::default() };
        self.plan.try_update(|it| it.get_or_insert_default().refusal = Some(refusal));
    }

    /// Plans once more, since the text or the cluster may have changed, and creates the result.
    pub(super) fn submit(self, on_created: Callback<Outcome>) {
        let Some(asked) = self.question.get_untracked() else { return focus_on(EDITOR) };
        if std::mem::replace(&mut *self.is_busy.write(), true) {
            return;
        }
        spawn_local(async move {
            if let Some(plan) = self.ask(&asked).await.filter(|it| !it.requests.is_empty()) {
                let app = Some(if let [only] = &plan.items[..] {
                    only.id.clone()
                } else {
                    plan.group.clone()
                });
                match compose::create(&plan).await {
                    Ok(deployment) => {
                        return on_created.try_run(Outcome { app, deployment }).unwrap_or(());
                    }
                    Err(failure) => self.fail(&failure),
                }
            }
            self.is_busy.try_set(false);
            focus_on("[data-testid=compose-refusal], [data-testid=compose-fit]");
        });
    }
}

const EDITOR: &str = "[data-testid=json-editor]";
