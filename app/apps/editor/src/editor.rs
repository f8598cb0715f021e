//! The dialog for editing an app definition, as a form or as JSON. Changes to existing apps, and new pods, are
//! reviewed before they are sent.
//!
//! The same component creates and edits apps and jobs, and takes compose files.

mod draft;
mod editing;
mod import;
mod import_panel;
mod no_script;
mod outcome;
mod rejection;
mod summary_panel;

use console_data::{Definition, Review};
use kit::boot::Boot;
use kit::components::{CopyButton, Dialog, Icon, focus_on, keep_unsaved};
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::use_navigate;

use crate::form::{AppForm, FormState, Issue};
use crate::i18n::{ComposeWords, EditorWords};
use crate::{SAVE_JOB, strategy};
use app_definition::{job, json};
use apps_kit::definition_text::text;
use apps_kit::fit::WhereItFits;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::FormWords;
use apps_kit::i18n::PodWords;
use apps_kit::i18n::definition::phrases;
use apps_kit::i18n::traffic::TrafficWords;
use apps_kit::json_editor::{JsonEditor, Note};
use apps_kit::review::ReviewPanel;
use draft::Draft;
use editing::{Editing, ExistingApp, Finish, Target};
use import::Import;
use import_panel::{ImportFoot, ImportPanel};
use no_script::NoScriptFallback;
use outcome::{Discard, Problems, UnknownMembers};
use summary_panel::SummaryPanel;

/// An existing app.
#[derive(Debug, Clone)]
pub(super) struct Running {
    /// The definition when the dialog was opened.
    pub(super) now: Definition,
    pub(super) start: Start,
    /// Number of running instances.
    pub(super) instances: u32,
    /// The app's current definition, including any changes that other users have made since the dialog was opened.
    pub(super) latest: Memo<Option<String>>,
    /// `None` for a pod, which has no form.
    pub(super) strategy: Option<strategy::Draft>,
}

/// How the dialog for an existing app opens.
#[derive(Debug, Clone)]
pub(super) enum Start {
    /// On the form.
    Editing,
    /// On the review of an earlier version.
    Restoring(Definition),
    /// On the review of a proposed fix.
    Fixing(Definition),
}

/// What is being edited.
#[derive(Debug, Clone)]
pub(super) enum Subject {
    /// A new app, by default in this group.
    New(String),
    /// An existing app.
    Running(Box<Running>),
    /// A compose file, for this group.
    Compose(String),
    /// A job, with its id and its version if it exists.
    Job(Option<(String, String)>),
}

/// The purpose of the dialog, which determines its title and buttons.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Create,
    Edit,
    Apply,
    Compose,
    CreateJob,
    EditJob,
}

impl Purpose {
    fn title(self) -> &'static str {
        let words = FormWords::here();
        match self {
            Self::Create => words.new_app,
            Self::Edit => words.edit_app,
            Self::Apply => words.apply_version,
            Self::Compose => ComposeWords::here().title,
            Self::CreateJob => EditorWords::here().new_job,
            Self::EditJob => EditorWords::here().edit_job,
        }
    }

    fn is_job(self) -> bool {
        matches!(self, Self::CreateJob | Self::EditJob)
    }
}

impl Subject {
    fn begin(self, draft: Draft) -> (Purpose, Editing) {
        let plain = |target| Editing::new(draft, target, None, None);
        let Running { now, start, latest, strategy, .. } = match self {
            Self::New(_) => return (Purpose::Create, plain(Target::NewApp)),
            Self::Compose(_) => return (Purpose::Compose, plain(Target::NewApp)),
            Self::Job(None) => return (Purpose::CreateJob, plain(Target::Job(None))),
            Self::Job(Some((id, _))) => return (Purpose::EditJob, plain(Target::Job(Some(id)))),
            Self::Running(running) => *running,
        };
        let existing =
            ExistingApp { id: now.id().to_owned(), is_pod: now.is_pod(), text: text(&now), latest };
        let (purpose, after) = match start {
            Start::Editing => (Purpose::Edit, None),
            Start::Restoring(after) => (Purpose::Apply, Some(after)),
            Start::Fixing(after) => (Purpose::Edit, Some(after)),
        };
        let reviewed = after.map(|after| Review { before: Some(now), after, ..Review::default() });
        (purpose, Editing::new(draft, Target::App(existing), strategy, reviewed))
    }
}

/// Closes the dialog, or goes on to the page that is in the stored value by then.
fn closing(close: Callback<()>) -> (StoredValue<Option<String>>, Callback<()>) {
    let (landing, navigate) = (StoredValue::new(None::<String>), use_navigate());
    let close = Callback::new(move |()| match landing.get_value() {
        Some(page) => {
            navigate(&page, NavigateOptions { replace: true, ..NavigateOptions::default() })
        }
        None => close.run(()),
    });
    (landing, close)
}

/// The editor dialog.
#[component]
pub(super) fn Editor(
    subject: Subject,
    /// The text that the editor starts with.
    initial: String,
    /// Whether to start in JSON mode.
    is_json: bool,
    close: Callback<()>,
) -> impl IntoView {
    let (lang, draft) = (Boot::here().lang, Draft::new(&initial, is_json));
    let (parent, instances, stored_job) = match &subject {
        Subject::New(group) | Subject::Compose(group) => (Some(group.clone()), 0, None),
        Subject::Running(running) => (None, running.instances, None),
        Subject::Job(stored) => (None, 0, stored.clone()),
    };
    let (purpose, editing) = subject.begin(draft);
    let import = Import::new(draft, parent, purpose == Purpose::Compose);
    let opens_on_review = editing.reviewed.with_untracked(Option::is_some);
    if opens_on_review {
        Effect::new(move |_| untrack(|| editing.review_immediately()));
    }
    let is_asking = RwSignal::new(false);
    let is_unsaved = Memo::new(move |_| {
        draft.definition.with(|it| *it != initial)
            || editing.strategy.is_some_and(|it| !it.is_in_effect())
    });
    let (ask, (landing, close)) = (Callback::new(move |()| is_asking.set(true)), closing(close));
    let leave = keep_unsaved(is_unsaved, ask, close);
    let request_close = Callback::new(move |()| {
        let next = if is_unsaved.get_untracked() { ask } else { leave };
        next.run(());
    });
    let finish: Finish = Callback::new(move |page| {
        landing.set_value(page);
        leave.run(());
    });
    let submit = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        if import.is_active.get_untracked() {
            import.submit(finish)
        } else {
            editing.submit(event, finish)
        }
    };
    let issues = Memo::new(move |_| editing.issues(lang));
    let form_state = FormState::new(draft.form, draft.flagged, issues, editing.new_secrets);
    let is_reviewing = Memo::new(move |_| editing.reviewed.with(Option::is_some));
    let body = move || {
        if is_reviewing.get() {
            let panel = move || {
                let review = editing.reviewed.get()?;
                Some(view! { <ReviewPanel review=review running=instances/> })
            };
            panel.into_any()
        } else if draft.is_json.get() {
            view! { <JsonMode draft=draft import=import issues=form_state.issues/> }.into_any()
        } else {
            let is_running = !matches!(purpose, Purpose::Create | Purpose::CreateJob);
            view! { <AppForm form_state=form_state definition=draft.definition is_running=is_running strategy=editing.strategy/> }
                .into_any()
        }
    };
    let origin = Boot::here().origin;
    let command = Signal::derive(move || editing.curl(&origin));
    let changes = Signal::derive(move || {
        editing.demand().filter(|_| !draft.is_broken()).into_iter().collect()
    });
    let has_no_form = Memo::new(move |_| is_reviewing.get() || import.is_active.get());
    let switch =
        move || view! { <Switch draft=draft is_job=purpose.is_job() is_hidden=has_no_form/> };
    let only_json = move || {
        (draft.is_pod.get() && !is_reviewing.get()).then(|| view! { <p class="strip" data-testid="only-json"><Icon name="info"/><span>{PodWords::here().only_json}</span></p> })
    };
    // Without JavaScript the editor cannot handle input, so it is hidden. A review only shows a diff, and stays visible.
    let takes_input = !opens_on_review;
    let is_single = move || !import.is_active.get();
    view! {
        <Dialog title=purpose.title().to_owned() size="wide" on_close=request_close head=switch>
            <form class="dialog-form" method="post" action=format!("/ui/do/{}", if purpose.is_job() { SAVE_JOB } else { "create" }) novalidate on:submit=submit>
                {apps_kit::deployer::limits()}
                <Show when=is_single>
                    {only_json}
                    <Problems editing=editing issues=form_state.issues/>
                    {(!purpose.is_job()).then(|| view! { <UnknownMembers definition=draft.definition/> })}
                </Show>
                <NoScriptFallback purpose=purpose stored_job=stored_job definition=draft.definition command=command/>
                <div class="fill" class:scripted=takes_input>{body}</div>
                <Show when=is_single><WhereItFits changes=changes/></Show>
                <Discard is_asking=is_asking leave=leave/>
                <Show when=is_single fallback=move || view! { <ImportFoot import=import cancel=request_close/> }>
                    <Foot editing=editing purpose=purpose command=command cancel=request_close/>
                </Show>
            </form>
        </Dialog>
    }
}

/// The editor dialog's buttons.
#[component]
fn Foot(
    editing: Editing,
    purpose: Purpose,
    /// The request as a `curl` command.
    command: Signal<String>,
    cancel: Callback<()>,
) -> impl IntoView {
    let words = FormWords::here();
    let is_reviewing = Memo::new(move |_| editing.reviewed.with(Option::is_some));
    let label = move || match (purpose, is_reviewing.get()) {
        _ if editing.is_locked() => words.deploy_forced,
        (Purpose::CreateJob, _) => EditorWords::here().create_job,
        (Purpose::EditJob, _) => EditorWords::here().save_job,
        (Purpose::Compose, _) => ComposeWords::here().create,
        _ if editing.is_only_strategy() => TrafficWords::here().save,
        (Purpose::Create, true) => PodWords::here().create,
        (Purpose::Create, false) if editing.draft.is_pod.get() => PodWords::here().review,
        (Purpose::Create, false) => words.create_app,
        (Purpose::Edit | Purpose::Apply, true) => words.deploy,
        (Purpose::Edit | Purpose::Apply, false) => words.review,
    };
    let test_id = move || {
        let sends = (purpose == Purpose::Create && !editing.draft.is_pod.get())
            || purpose.is_job()
            || editing.is_only_strategy()
            || is_reviewing.get();
        if sends { "btn-submit-app" } else { "btn-review" }
    };
    let back = move || {
        let back = move |_| {
            editing.reviewed.set(None);
            // This button is about to disappear, so move the focus elsewhere.
            focus_on("dialog .fill :is(input:not([readonly]), textarea)");
        };
        is_reviewing.get().then(|| {
            view! { <button type="button" class="btn" data-testid="btn-back" on:click=back>{words.back}</button> }
        })
    };
    view! {
        <footer class="scripted">
            <span class="copy-as"><CopyButton text=command label=words.copy_curl/>{words.copy_curl}</span>
            <span class="grow"></span>
            <button type="button" class="btn" data-testid="dialog-cancel" on:click=move |_| cancel.run(())>{AppWords::here().cancel}</button>
            {back}
            <button
                type="submit"
                class="btn primary"
                data-testid=test_id
                disabled=move || editing.is_busy.get() || editing.draft.is_broken()
            >
                {label}
            </button>
        </footer>
    }
}

/// The switch between form mode and JSON mode. The user cannot leave JSON mode while the JSON is invalid, or of
/// another kind than the form.
#[component]
fn Switch(draft: Draft, is_job: bool, is_hidden: Memo<bool>) -> impl IntoView {
    let words = FormWords::here();
    view! {
        <label class="toggle scripted" hidden=is_hidden>
            {words.json_mode}
            <input
                type="checkbox"
                role="switch"
                data-testid="json-toggle"
                disabled=move || draft.is_broken() || draft.is_pod.get() || draft.definition.with(|it| job::is_job(it)) != is_job
                prop:checked=draft.is_json
                checked=draft.is_json.get_untracked()
                on:change=move |event| draft.switch(event_target_checked(&event))
            />
        </label>
    }
}

#[component]
fn JsonMode(draft: Draft, import: Import, issues: Memo<Vec<Issue>>) -> impl IntoView {
    let words = FormWords::here();
    let lang = Boot::here().lang;
    let (text, definition) = (draft.text, draft.definition);
    let notes = Signal::derive(move || {
        if import.is_active.get() {
            // The panel beside it has the texts.
            let plan = import.plan.read();
            let remarks = plan.iter().flat_map(|it| it.refusal.iter().chain(&it.warnings));
            return remarks.map(|it| Note { line: it.line, text: String::new() }).collect();
        }
        if let Some(mistake) = draft.mistake.get() {
            return vec![Note { line: mistake.line, text: phrases::not_json(lang, &mistake.kind) }];
        }
        let note = |issue: &Issue| {
            let line = definition.with(|text| json::line_of(text, &issue.path))?;
            Some(Note { line, text: issue.text.clone() })
        };
        issues.with(|issues| issues.iter().filter_map(note).collect())
    });
    let tools = move || {
        let format = move |_| {
            if let Some(pretty) = definition.with_untracked(|text| json::pretty(text)) {
                text.set(pretty);
            }
        };
        view! { <button type="button" class="btn quiet sm" hidden=import.is_active on:click=format>{words.format_json}</button> }
    };
    let label = ComposeWords::here().label;
    let other_label = Signal::derive(move || import.is_active.get().then_some(label));
    view! {
        <div class="cols json">
            <JsonEditor text=text notes=notes tools=tools other_label=other_label/>
            <Show when=move || import.is_active.get() fallback=move || view! { <SummaryPanel definition=definition/> }>
                <ImportPanel import=import/>
            </Show>
        </div>
    }
}
