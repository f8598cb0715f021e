//! The dialog that shows a draft as one difference, and deploys exactly that.
//!
//! **Invariant:** the request that is sent is the one that is shown, with the revision from which it was made. The cluster
//! refuses it if the group has changed since.

mod choices;
mod difference;

use std::collections::BTreeMap;
use std::time::Duration;

use console_data::project::{Draft, DraftChange, Proposal};
use kit::api::FailedChange;
use kit::boot::Boot;
use kit::components::{Dialog, Icon, Modal, Toasts, focus_on};
use leptos::ev::SubmitEvent;
use leptos::prelude::*;
use leptos::task::spawn_local;
use wire::projects::Plan;

use self::choices::Choices;
use crate::i18n::{self as say, ProjectWords};
use crate::{Project, api};
use apps_kit::files::store;
use apps_kit::fit::PAUSE;
use apps_kit::i18n::{AppWords, phrases};
use apps_kit::urls;

/// The names of the two dialogs in addresses.
pub(crate) const OF_EDITS: &str = "review-edits";
pub(crate) const OF_FILE: &str = "review-file";

/// A review that the cluster has not answered is asked for again after so long.
const RETRY: Duration = Duration::from_secs(2);

/// What the servers have said about a draft.
#[derive(Debug, Clone, PartialEq)]
struct Answer {
    asked: Draft,
    proposal: Proposal,
    /// `None` if the proposal has no request.
    plan: Option<Result<Plan, FailedChange>>,
}

/// The state of an open dialog.
#[derive(Clone, Copy)]
struct Review {
    project: Project,
    is_file: bool,
    variables: RwSignal<BTreeMap<String, String>>,
    choices: Choices,
    question: Memo<Option<Draft>>,
    /// The last one stays until the next.
    answer: RwSignal<Option<Answer>>,
    /// Why the last attempt to deploy has failed.
    failure: RwSignal<Option<String>>,
    is_busy: RwSignal<bool>,
    /// It is not shown, since only texts are uploaded here.
    progress: store::Meter,
}

pub(crate) fn dialogs(project: Project) -> AnyView {
    let modal = Modal::here();
    let kind = modal.value("modal");
    let is_file = Memo::new(move |_| {
        kind.with(|it| [OF_EDITS, OF_FILE].contains(&&**it).then(|| it == OF_FILE))
    });
    (move || is_file.get().map(|it| untrack(|| dialog(Review::new(project, it), modal.closing()))))
        .into_any()
}

impl Review {
    fn new(project: Project, is_file: bool) -> Self {
        let (unsent, variables, lang) =
            (project.unsent, RwSignal::<BTreeMap<_, _>>::default(), Boot::here().lang);
        let question = project.pick(move |page| {
            let change = if is_file {
                let source =
                    unsent.file.get().map(|it| it.source).or_else(|| page.source.clone())?;
                DraftChange::File {
                    source,
                    variables: variables.get(),
                    others: unsent.others.get(),
                    folder: unsent.folder.get(),
                }
            } else {
                DraftChange::Edits(Some(unsent.edits.get()).filter(|it| !it.is_empty())?)
            };
            Some(Draft { group: project.group.get_value(), change, lang: lang.tag().to_owned() })
        });
        let (answer, choices, failure, is_busy, progress) = Default::default();
        let this = Self {
            project,
            is_file,
            variables,
            choices,
            question,
            answer,
            failure,
            is_busy,
            progress,
        };
        Effect::new(move |last: Option<()>| {
            let Some(draft) = question.get() else { return };
            this.ask_later(draft, last.map(|()| PAUSE).unwrap_or_default());
        });
        this
    }

    fn ask_later(self, draft: Draft, pause: Duration) {
        set_timeout(move || spawn_local(async move { self.ask(draft).await.unwrap_or(()) }), pause);
    }

    /// `None` if the user has typed on, or has closed the dialog.
    async fn ask(self, asked: Draft) -> Option<()> {
        let if_wanted =
            || self.question.try_with_untracked(|it| it.as_ref() == Some(&asked)).filter(|it| *it);
        if_wanted()?;
        let (proposal, plan) = match api::propose(&asked).await {
            Ok(proposal) if proposal.request.is_none() => (proposal, None),
            Ok(proposal) => {
                let plan = api::plan(&asked.group, &proposal).await;
                (proposal, Some(plan))
            }
            Err(failure) => (Proposal::default(), Some(Err(failure))),
        };
        if_wanted()?;
        if matches!(&plan, Some(Err(it)) if it.status == 0 || it.status >= 500) {
            self.ask_later(asked.clone(), RETRY);
        }
        self.answer.set(Some(Answer { asked, proposal, plan }));
        Some(())
    }

    /// The plan that is shown, if it is that of the present draft, does anything, and has no open question.
    fn ready(self) -> Option<(Proposal, Plan)> {
        let Answer { asked, proposal, plan } = self.answer.get()?;
        let plan = plan?
            .ok()
            .filter(|it| !it.is_empty && self.question.with(|it| it.as_ref() == Some(&asked)))?;
        Some((self.choices.answered(proposal, &plan)?, plan))
    }

    fn deploy(self, close: Callback<()>) {
        let Some((proposal, plan)) =
            untrack(|| self.ready()).filter(|_| !self.is_busy.get_untracked())
        else {
            return;
        };
        let Some(asked) = self.question.get_untracked() else { return };
        let (lang, toasts, unsent) = (Boot::here().lang, Toasts::here(), self.project.unsent);
        let data = self.choices.data.get_untracked();
        self.is_busy.set(true);
        spawn_local(async move {
            let deploying = async {
                let uploading =
                    store::upload(lang, &proposal.uploads, BTreeMap::new(), self.progress);
                uploading
                    .await
                    .map_err(|message| FailedChange { message, ..FailedChange::default() })?;
                api::deploy(&asked.group, &proposal, !plan.locked_by.is_empty(), data).await
            };
            match deploying.await {
                Ok(deployment) => {
                    let link = deployment.map(|id| {
                        (urls::deployment(&id), phrases::deployment(lang, urls::short(&id)))
                    });
                    toasts.show(say::deploying(lang, &asked.group), link);
                    close.try_run(());
                    if self.is_file {
                        unsent.drop_file();
                    } else {
                        unsent.edits.try_set(Vec::new());
                    }
                }
                Err(failure) => {
                    self.ask(asked).await;
                    let is_overtaken = self.answer.try_with_untracked(|it| {
                        failure.status == 409
                            && it
                                .as_ref()
                                .is_some_and(|it| it.proposal.revision != proposal.revision)
                    });
                    let overtaken = ProjectWords::of(lang).overtaken.to_owned();
                    self.failure.try_set(Some(if is_overtaken == Some(true) {
                        overtaken
                    } else {
                        failure.reason()
                    }));
                    self.is_busy.try_set(false);
                    focus_on("[data-testid=form-errors]");
                }
            }
        });
    }
}

fn dialog(review: Review, close: Callback<()>) -> AnyView {
    let (lang, words) = (Boot::here().lang, ProjectWords::here());
    let title = say::review_title(lang, &review.project.group.get_value());
    let owner = Owner::current().unwrap_or_default();
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        owner.with(|| review.deploy(close));
    };
    let failure = move || {
        // The review itself says so while the cluster does not answer.
        let is_said =
            review.answer.with(|it| it.as_ref().is_some_and(|it| matches!(it.plan, Some(Err(_)))));
        let text = review.failure.get().filter(|_| !is_said)?;
        Some(
            view! { <div class="banner danger" role="alert" tabindex="-1" data-testid="form-errors"><Icon name="warn"/><div class="grow lines">{text}</div></div> },
        )
    };
    let is_locked = Memo::new(move |_| review.ready().map(|(_, plan)| !plan.locked_by.is_empty()));
    let body = move || match (review.question.with(Option::is_some), review.answer.get()) {
        (false, _) => view! { <p class="muted">{words.nothing_edited}</p> }.into_any(),
        (true, None) => view! { <p class="muted" role="status">{words.comparing}</p> }.into_any(),
        (true, Some(answer)) => untrack(|| {
            (review.choices.view(&answer), difference::view(review.project, answer)).into_any()
        }),
    };
    view! {
        <Dialog title=title size="project-review" on_close=close>
            <form class="dialog-form" on:submit=submit>
                <div class="body" tabindex="0" role="group" aria-labelledby="dialog-title" data-testid="review">{failure}{questions(review)}{body}</div>
                <footer>
                    <span class="grow"></span>
                    <button type="button" class="btn" data-testid="dialog-cancel" on:click=move |_| close.run(())>{AppWords::of(lang).cancel}</button>
                    <button type="submit" class=move || if is_locked.get() == Some(true) { "btn danger solid" } else { "btn primary" }
                        disabled=move || review.is_busy.get() || is_locked.get().is_none() data-testid="dialog-confirm">
                        {move || if is_locked.get() == Some(true) { words.deploy_forced } else { words.deploy }}
                    </button>
                </footer>
            </form>
        </Dialog>
    }
    .into_any()
}

/// The variables and files that the compose file needs. They are keyed, and so keep the focus when an answer arrives.
fn questions(review: Review) -> AnyView {
    let words = ProjectWords::here();
    let proposal = Memo::new(move |_| {
        review.answer.with(|it| {
            it.as_ref()
                .map(|it| (it.proposal.variables.clone(), it.proposal.files.clone()))
                .unwrap_or_default()
        })
    });
    let answer = |all: RwSignal<BTreeMap<String, String>>, name: String| {
        let value = all.read_untracked().get(&name).cloned().unwrap_or_default();
        (value, move |event: leptos::ev::Event| match event_target_value(&event) {
            text if text.is_empty() => drop(all.write().remove(&name)),
            text => drop(all.write().insert(name.clone(), text)),
        })
    };
    let variable = move |name: String| {
        let (kind, own) = (
            if wire::secrets::is_proposed_for(&name) { "password" } else { "text" },
            (name.clone(), true),
        );
        let hint = move || proposal.with(|it| it.0.contains(&own)).then_some(words.as_deployed);
        let (value, set) = answer(review.variables, name.clone());
        view! { <label><code>{name.clone()}</code><input class="in" type=kind data-variable=name placeholder=hint autocomplete="new-password" prop:value=value on:input=set/></label> }
    };
    let file = move |path: String| {
        let (value, set) = answer(review.project.unsent.others, path.clone());
        view! { <label><code>{path.clone()}</code><textarea class="in code" rows="3" data-file=path spellcheck="false" prop:value=value on:input=set></textarea></label> }
    };
    view! {
        <section class="asked" hidden=move || proposal.with(|it| it.0.is_empty() && it.1.is_empty())>
            <h3>{words.asked}</h3>
            <For each=move || Vec::from_iter(proposal.get().0.into_iter().map(|it| it.0)) key=String::clone children=variable/>
            <For each=move || proposal.get().1 key=String::clone children=file/>
        </section>
    }
    .into_any()
}
