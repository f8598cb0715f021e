//! The dialogs and buttons that change a job. All are forms that the server carries out.

use console_data::forms::{Accepted, Rejected};
use kit::boot::Boot;
use kit::components::{FormDialog, FormFields, Modal, Toasts, dialog_field};
use kit::viewer;
use leptos::ev::SubmitEvent;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::use_navigate;
use serde_json::{Value, json};
use wire::jobs::{Definition, Job, Overlap};

use super::outlook::outlook;
use crate::i18n::{self as say, JobWords};
use crate::job_form::{self, INPUTS, Input, Kind, REMOVE, SAVE};
use apps_common::i18n::AppWords;
use apps_common::images;

pub(super) const CREATE: &str = "create-job";
/// As for apps, so that the fix of a concern leads here.
pub(super) const EDIT: &str = "edit";

type Refusal = RwSignal<Option<Rejected>>;

/// A button that acts at once: the name of its form, and its text.
pub(super) fn button(
    action: Signal<(&'static str, &'static str)>,
    job: &str,
    run: Option<u64>,
) -> AnyView {
    let (lang, toasts, is_busy) = (Boot::here().lang, Toasts::here(), StoredValue::new(false));
    let mut fields = vec![("subject".to_owned(), job.to_owned())];
    fields.extend(run.map(|it| ("run".to_owned(), it.to_string())));
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        if is_busy.try_update_value(|it| std::mem::replace(it, true)) == Some(false) {
            leptos::task::spawn_local(async move {
                let outcome = kit::api::form::submit(event, lang).await;
                toasts.show(
                    outcome.map_or_else(|it| it.message, |it| it.notice.unwrap_or_default()),
                    None,
                );
                is_busy.try_set_value(false);
            });
        }
    };
    let subject = run.map_or_else(|| job.to_owned(), |it| format!("#{it}"));
    view! {
        <form method="post" action=move || format!("/ui/do/{}", action.get().0) on:submit=submit>
            <FormFields fields=fields/>
            <button type="submit" class="btn sm" aria-label=move || format!("{} {subject}", action.get().1) data-testid=move || action.get().0>{move || action.get().1}</button>
        </form>
    }
    .into_any()
}

/// The dialog that the address names. It keeps the job as it was when it opened.
pub(super) fn all(job: Memo<Job>, id: Memo<String>) -> impl IntoView {
    let (words, kind) = (JobWords::here(), Modal::here().value("modal"));
    move || match (kind.get().as_str(), id.with(|it| !it.is_empty() && viewer::may_deploy(it))) {
        (CREATE, _) => Some(dialog(SAVE, words.create, Job::default(), editor)),
        (EDIT, true) => Some(dialog(SAVE, words.save, job.get_untracked(), editor)),
        (REMOVE, true) => {
            Some(dialog(REMOVE, words.remove_title, job.get_untracked(), |job, _| {
                view! { <p><code>{job.id.clone()}</code></p><p>{JobWords::here().remove_help}</p> }
                    .into_any()
            }))
        }
        _ => None,
    }
}

fn dialog(
    action: &'static str,
    title: &'static str,
    job: Job,
    body: fn(&Job, Refusal) -> AnyView,
) -> AnyView {
    let (toasts, rejected, next) =
        (Toasts::here(), RwSignal::new(None), RwSignal::new(None::<String>));
    let navigate = use_navigate();
    Effect::new(move |_| {
        next.get().map(|it| {
            navigate(&it, NavigateOptions { replace: true, ..NavigateOptions::default() })
        })
    });
    let accepted = move |it: Accepted| {
        toasts.show(it.notice.unwrap_or_default(), None);
        next.try_set(it.next);
    };
    let (is_dangerous, size) = if action == REMOVE { (true, "small") } else { (false, "job") };
    view! {
        <FormDialog title=title action=action leave=AppWords::here().cancel is_dangerous=is_dangerous size=size rejected=rejected on_accepted=accepted on_close=Modal::here().closing()>
            <input type="hidden" name="subject" value=job.id.clone()/>
            <input type="hidden" name="version" value=job.version.clone()/>
            {body(&job, rejected)}
        </FormDialog>
    }
    .into_any()
}

pub(super) fn pretty(definition: &Definition) -> String {
    serde_json::to_string_pretty(&definition.masked(definition)).unwrap_or_default()
}

/// Either the inputs, with the definition that they change, or that definition as text.
fn editor(job: &Job, rejected: Refusal) -> AnyView {
    let (words, is_new) = (JobWords::here(), job.id.is_empty());
    let new = || json!({"id": viewer::group_for_new("") + "/", "task": {"cpus": 0.1, "mem": 128}});
    // The inputs have no place for `at` and `every`.
    let is_text = job.definition.iter().flat_map(|it| &it.schedules).any(|it| it.cron.is_none());
    let draft = RwSignal::new((job.definition.as_ref().map_or_else(new, |it| json!(it)), is_text));
    let toggle = move |event: leptos::ev::MouseEvent| {
        let (before, was_text) = draft.get_untracked();
        let after = if was_text {
            dialog_field("json").parse().unwrap_or_default()
        } else {
            job_form::apply(&before, &dialog_field)
        };
        if was_text && !after.is_object() {
            event.prevent_default();
            return rejected.set(Some(words.bad_json.to_owned().into()));
        }
        rejected.set(None);
        draft.set((after, !was_text));
    };
    let typed = Trigger::new();
    let content = move || {
        match draft.get() {
        (job, true) => view! {
            <textarea class="in code" name="json" rows="18" aria-label=words.definition spellcheck="false" autocapitalize="off" required=true>{format!("{job:#}")}</textarea>
        }.into_any(),
        (job, false) => view! {
            <input type="hidden" name="before" value=job.to_string()/>
            <div class="grid" on:input=move |_| typed.notify()>
                {INPUTS.iter().map(|it| (field(it, &job, is_new, rejected), (it.name == "timezone").then(|| outlook(typed)))).collect_view()}
            </div>
        }.into_any(),
    }
    };
    view! { <label class="check scripted"><input type="checkbox" checked=is_text on:click=toggle data-testid="json-mode"/>{words.json_mode}</label>{content}{images::choices()} }.into_any()
}

fn field(input: &'static Input, job: &Value, is_new: bool, rejected: Refusal) -> AnyView {
    let (lang, name, text) = (Boot::here().lang, input.name, input.text(job));
    let problem = Memo::new(move |_| {
        rejected.get().filter(|it| it.field.as_deref() == Some(name)).map(|it| it.message)
    });
    let (id, help) = (move || format!("job-{name}"), move || format!("job-{name}-help"));
    let is_invalid = move || problem.with(Option::is_some).then_some("true");
    let select = |options: Vec<(&'static str, String)>| {
        let options = options.into_iter().map(
            |(value, label)| view! { <option value=value selected=value == text>{label}</option> },
        );
        view! { <select class="in" id=id() name=name aria-describedby=help()>{options.collect_view()}</select> }.into_any()
    };
    let control = match input.kind {
        Kind::Overlap => {
            let all = [("skip", Overlap::Skip), ("queue", Overlap::Queue), ("replace", Overlap::Replace), ("allow", Overlap::Allow)];
            select(all.map(|(value, it)| (value, say::overlap(lang, it))).into())
        }
        Kind::Network => select(vec![("", kit::say!(lang, "No", "否")), ("on", kit::say!(lang, "Yes", "是"))]),
        Kind::Lines => view! {
            <textarea class="in code" id=id() name=name rows="2" autofocus=!is_new spellcheck="false" autocapitalize="off" aria-invalid=is_invalid aria-describedby=help()>{text}</textarea>
        }.into_any(),
        Kind::Text | Kind::Number | Kind::List => view! {
            <input class="in" id=id() name=name value=text data-path=name == "job" readonly=name == "job" && !is_new autofocus=name == "job" && is_new
                list=(name == "image").then_some(images::CHOICES) autocomplete="off" spellcheck="false" autocapitalize="off" aria-invalid=is_invalid aria-describedby=help()/>
        }.into_any(),
    };
    view! {
        <div class="field" style=format!("--c:{}", input.width) on:input=move |_| rejected.set(None)>
            <label for=id()>{input.label(lang)}</label>
            {control}
            <span class="help" class:wrong=move || is_invalid().is_some() id=help() aria-live="polite">{move || problem.get().unwrap_or_else(|| input.help(lang).to_owned())}</span>
        </div>
    }
    .into_any()
}
