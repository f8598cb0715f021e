//! The dialog for editing an app definition, as a form or as JSON. Changes to existing apps, and new pods, are
//! reviewed before they are sent.
//!
//! The same component creates and edits apps, and takes pasted compose files. It sends only requests of the public API.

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
use kit::components::{CopyButton, Dialog, Icon, Toasts, focus_on, keep_unsaved};
use leptos::prelude::*;

use crate::form::{AppForm, FormState, Issue};
use crate::i18n::ComposeWords;
use app_definition::json;
use apps_common::announce::announce;
use apps_common::api::Change;
use apps_common::api::Outcome;
use apps_common::api::curl;
use apps_common::definition_text::text;
use apps_common::fit::WhereItFits;
use apps_common::i18n::AppWords;
use apps_common::i18n::FormWords;
use apps_common::i18n::PodWords;
use apps_common::i18n::definition::phrases;
use apps_common::i18n::phrases::Done;
use apps_common::json_editor::{JsonEditor, Note};
use apps_common::review::ReviewPanel;
use draft::Draft;
use editing::{Editing, ExistingApp};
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

/// The app that is being edited.
#[derive(Debug, Clone)]
pub(super) enum Subject {
    /// A new app, by default in this group.
    New(String),
    /// An existing app.
    Running(Box<Running>),
}

/// The purpose of the dialog, which determines its title and buttons.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Create,
    Edit,
    Apply,
}

impl Purpose {
    fn title(self, words: &FormWords) -> &'static str {
        match self {
            Self::Create => words.new_app,
            Self::Edit => words.edit_app,
            Self::Apply => words.apply_version,
        }
    }
}

/// The app editor dialog.
#[component]
pub(super) fn Editor(
    /// The app that is being edited.
    subject: Subject,
    /// The JSON definition that the editor starts with.
    initial: String,
    /// Whether to start in JSON mode.
    is_json: bool,
    close: Callback<()>,
) -> impl IntoView {
    let words = FormWords::here();
    let (lang, toasts) = (Boot::here().lang, Toasts::here());
    let draft = Draft::new(&initial, is_json);
    let import = Import::new(
        draft,
        if let Subject::New(group) = &subject { Some(group.clone()) } else { None },
    );
    let (purpose, existing, reviewed, instances) = match subject {
        Subject::New(_) => (Purpose::Create, None, None, 0),
        Subject::Running(running) => {
            let Running { now, start, instances, latest } = *running;
            let existing = ExistingApp {
                id: now.id().to_owned(),
                is_pod: now.is_pod(),
                text: text(&now),
                latest,
            };
            let (purpose, after) = match start {
                Start::Editing => (Purpose::Edit, None),
                Start::Restoring(after) => (Purpose::Apply, Some(after)),
                Start::Fixing(after) => (Purpose::Edit, Some(after)),
            };
            let reviewed =
                after.map(|after| Review { before: Some(now), after, ..Review::default() });
            (purpose, Some(existing), reviewed, instances)
        }
    };
    let opens_on_review = reviewed.is_some();
    let editing = Editing::new(draft, existing, reviewed);
    if opens_on_review {
        Effect::new(move |_| untrack(|| editing.review_immediately()));
    }
    let is_asking = RwSignal::new(false);
    let offer = (purpose == Purpose::Create)
        .then(|| view! { <ImportOffer import=import editing=editing initial=initial.clone()/> });
    let is_unsaved = Memo::new(move |_| draft.definition.with(|definition| *definition != initial));
    let ask = Callback::new(move |()| is_asking.set(true));
    let leave = keep_unsaved(is_unsaved, ask, close);
    let request_close = Callback::new(move |()| {
        let next = if is_unsaved.get_untracked() { ask } else { leave };
        next.run(());
    });
    let on_sent = Callback::new(move |(change, outcome): (Change, Outcome)| {
        let notification = match &change {
            Change::Apply { app, .. } => Done::Applied(app.clone()),
            _ => Done::Created(outcome.app.clone().unwrap_or_default()),
        };
        announce(lang, toasts, &notification, &outcome);
        leave.run(());
    });
    let on_created = Callback::new(move |outcome: Outcome| {
        announce(lang, toasts, &Done::Created(outcome.app.clone().unwrap_or_default()), &outcome);
        leave.run(());
    });
    let submit = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        if import.is_active.get_untracked() {
            import.submit(on_created)
        } else {
            editing.submit(lang, on_sent)
        }
    };
    let form_state =
        FormState::new(draft.form, draft.flagged, Memo::new(move |_| editing.issues(lang)));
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
            let is_running = purpose != Purpose::Create;
            view! { <AppForm form_state=form_state definition=draft.definition is_running=is_running/> }
                .into_any()
        }
    };
    let origin = Boot::here().origin;
    let command = Signal::derive(move || {
        editing.change().map(|change| curl(&origin, &change)).unwrap_or_default()
    });
    let changes = Signal::derive(move || {
        editing.change().filter(|_| !draft.is_broken()).into_iter().collect()
    });
    let has_no_form = Memo::new(move |_| is_reviewing.get() || import.is_active.get());
    let switch = move || view! { <Switch draft=draft is_hidden=has_no_form/> };
    let only_json = move || {
        (draft.is_pod.get() && !is_reviewing.get()).then(|| view! { <p class="strip" data-testid="only-json"><Icon name="info"/><span>{PodWords::here().only_json}</span></p> })
    };
    // Without JavaScript the editor cannot handle input, so it is hidden. A review only shows a diff, and stays visible.
    let takes_input = !opens_on_review;
    let is_single = move || !import.is_active.get();
    view! {
        <Dialog title=purpose.title(words).to_owned() size="wide" on_close=request_close head=switch>
            <form class="dialog-form" method="post" action="/ui/do/create" novalidate on:submit=submit>
                {apps_common::deployer::limits()}
                {offer}
                <Show when=is_single>
                    {only_json}
                    <Problems editing=editing issues=form_state.issues/>
                    <UnknownMembers definition=draft.definition/>
                </Show>
                <NoScriptFallback is_new=purpose == Purpose::Create definition=draft.definition command=command/>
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

/// The way to a compose file, and back.
#[component]
fn ImportOffer(import: Import, editing: Editing, initial: String) -> impl IntoView {
    let words = ComposeWords::here();
    view! {
        <p class="import-offer scripted" hidden=move || editing.reviewed.with(Option::is_some)>
            <button type="button" class="btn quiet sm" data-testid="compose-toggle" on:click=move |_| import.toggle(&initial)>
                <Icon name="file"/>{move || if import.is_active.get() { words.back } else { words.offer }}
            </button>
        </p>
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
        (Purpose::Create, true) => PodWords::here().create,
        (Purpose::Create, false) if editing.draft.is_pod.get() => PodWords::here().review,
        (Purpose::Create, false) => words.create_app,
        (Purpose::Edit | Purpose::Apply, true) => words.deploy,
        (Purpose::Edit | Purpose::Apply, false) => words.review,
    };
    let test_id = move || {
        let sends =
            (purpose == Purpose::Create && !editing.draft.is_pod.get()) || is_reviewing.get();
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

/// The switch between form mode and JSON mode. The user cannot leave JSON mode while the JSON is invalid, or a pod.
#[component]
fn Switch(draft: Draft, is_hidden: Memo<bool>) -> impl IntoView {
    let words = FormWords::here();
    view! {
        <label class="toggle scripted" hidden=is_hidden>
            {words.json_mode}
            <input
                type="checkbox"
                role="switch"
                data-testid="json-toggle"
                disabled=move || draft.is_broken() || draft.is_pod.get()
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
