//! What a pasted compose file would create, what it lacks, and where that fits.

use console_data::compose::{Item, Plan, Remark, Role};
use kit::boot::Boot;
use kit::components::{Icon, focus_on};
use leptos::prelude::*;
use wording::format::{mebibytes, precise};

use super::import::{Answers, Import};
use crate::i18n::{self as compose, ComposeWords, EditorWords};
use apps_kit::files::{DropZone, ProgressBar, Takes};
use apps_kit::fit;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::files::amount;
use apps_kit::i18n::phrases;

const DOTENV: &str = ".env";

/// Inputs are keyed, so that they keep the focus when an answer arrives. The group's comes first, so that no answer moves it
/// away from under a click.
#[component]
pub(super) fn ImportPanel(import: Import) -> impl IntoView {
    let words = ComposeWords::here();
    let plan = Memo::new(move |_| import.plan.get().unwrap_or_default());
    let refusal = move || {
        if let Some(group) = import.project.get() {
            let text = compose::has_project(Boot::here().lang, &group);
            return Some(view! { <div class="banner info" role="status" data-testid="compose-project"><Icon name="info"/><p class="grow">{text}</p></div> }.into_any());
        }
        plan.read().refusal.as_ref().map(|it| view! { <div class="banner danger" role="alert" tabindex="-1" data-testid="compose-refusal">{remark(it)}</div> }.into_any())
    };
    let is_new = move || import.project.with(Option::is_none);
    // What the folder has is not missing, and a `.env` has a field of its own.
    let missing = Memo::new(move |_| {
        let has = |path: &String| {
            import
                .folder
                .with(|it| it.as_ref().is_some_and(|it| it.listed.files.contains_key(path)))
        };
        Vec::from_iter(plan.read().files.iter().filter(|it| *it != DOTENV && !has(it)).cloned())
    });
    let left_behind = Memo::new(move |_| plan.read().left_behind.clone());
    let (dotenv, set_dotenv) = answer(import.files, DOTENV);
    let needs_dotenv = Memo::new(move |_| {
        let is_lacking =
            plan.with(|it| it.refusal.is_some() && it.files.iter().any(|it| it == DOTENV));
        is_lacking || import.files.with(|it| it.contains_key(DOTENV))
    });
    let open = Memo::new(move |was: Option<&bool>| needs_dotenv.get() || was == Some(&true));
    let variable = move |name: String| {
        let kind = if wire::secrets::is_proposed_for(&name) { "password" } else { "text" };
        let (value, set) = answer(import.variables, &name);
        view! { <label><code>{name.clone()}</code><input class="in" type=kind data-variable=name autocomplete="new-password" prop:value=value on:input=set/></label> }
    };
    let file = move |path: String| {
        let (value, set) = answer(import.files, &path);
        view! { <label><code>{path.clone()}</code><textarea class="in code" rows="3" data-file=path spellcheck="false" placeholder=words.content prop:value=value on:input=set></textarea></label> }
    };
    view! {
        <div class="import" data-testid="compose-plan">
            <label>
                <b>{words.group}</b>
                <input class="in code" data-testid="compose-group" spellcheck="false" placeholder=move || plan.read().group.clone()
                    prop:value=import.group on:input=move |event| import.group.set(event_target_value(&event))/>
            </label>
            {chooser(import)}
            <p class="muted" hidden=move || import.plan.with(Option::is_some)>{words.empty}</p>
            {refusal}
            <section hidden=move || !is_new() || (plan.with(|it| it.variables.is_empty()) && missing.with(Vec::is_empty))>
                <h3>{words.asked}</h3>
                <For each=move || plan.read().variables.clone() key=String::clone children=variable/>
                <For each=move || missing.get() key=String::clone children=file/>
            </section>
            <details class="dotenv" open=open hidden=move || !is_new()>
                <summary data-testid="paste-env">{EditorWords::here().paste_env}</summary>
                <textarea class="in code" rows="3" data-file=DOTENV aria-label=DOTENV placeholder="NAME=value" spellcheck="false" prop:value=dotenv on:input=set_dotenv></textarea>
            </details>
            {move || is_new().then(|| apps_kit::left_behind::question(left_behind.get(), import.data))}
            {move || is_new().then(|| plan.with(outcome))}
        </div>
    }
}

/// Where files are dropped, and the folder that has been.
fn chooser(import: Import) -> AnyView {
    let (words, lang) = (ComposeWords::here(), Boot::here().lang);
    let folder = move || {
        let (name, size) = import.folder.with(|it| {
            let listed = &it.as_ref()?.listed;
            Some((
                listed.name.clone(),
                amount(lang, listed.files.len(), listed.files.values().map(|it| it.size).sum()),
            ))
        })?;
        Some(view! {
            <p class="row chosen-files" data-testid="chosen">
                <Icon name="group"/><b>{name}</b><span class="grow">{size}</span>
                <button type="button" class="btn sm quiet" on:click=move |_| import.folder.set(None)>{words.forget}</button>
            </p>
        })
    };
    view! {
        <DropZone name="project" takes=Takes::Folder hint=words.drop on_chosen=Callback::new(move |all| import.choose(all))/>
        {move || import.file_problem.get().map(|it| view! { <p class="file-error" role="alert" data-testid="file-error">{it}</p> })}
        {folder}
    }
    .into_any()
}

/// What has been given for `name`, and the handler that keeps it. An empty field is no answer.
fn answer(all: Answers, name: &str) -> (Memo<String>, impl Fn(leptos::ev::Event) + use<>) {
    let (key, name) = (name.to_owned(), name.to_owned());
    (Memo::new(move |_| all.with(|it| it.get(&key).cloned().unwrap_or_default())), move |event| {
        match event_target_value(&event) {
            text if text.is_empty() => all.write().remove(&name),
            text => all.write().insert(name.clone(), text),
        };
    })
}

fn outcome(plan: &Plan) -> AnyView {
    let (words, lang) = (ComposeWords::here(), Boot::here().lang);
    let made = (!plan.items.is_empty()).then(|| {
        let secrets = plan.secrets.iter().map(|it| view! { <li><Icon name="role"/><b>{it.clone()}</b><span>{words.secret}</span></li> });
        let items = plan.items.iter().map(|it| item(it, plan));
        view! { <section><h3>{words.made}</h3><ul class="made">{secrets.collect_view()}{items.collect_view()}</ul></section> }
    });
    let warnings = (!plan.warnings.is_empty()).then(|| {
        let all = plan.warnings.iter().map(|it| view! { <li>{remark(it)}</li> }).collect_view();
        view! { <section tabindex="-1" data-testid="compose-warnings" data-lacks-image=plan.lacks_image><h3>{words.differs}</h3><ul class="left-out">{all}</ul></section> }
    });
    let fit = plan.fit.clone().map(|it| {
        view! { <section tabindex="-1" data-testid="compose-fit"><h3>{words.fits}</h3><div class="fit">{fit::line(lang, &Ok(it))}</div></section> }
    });
    (made, warnings, fit).into_any()
}

fn item(it: &Item, plan: &Plan) -> AnyView {
    let (words, lang) = (ComposeWords::here(), Boot::here().lang);
    let (icon, role) = match &it.role {
        Role::App => ("app", None),
        Role::Step => ("task", Some(words.step.to_owned())),
        Role::OnDemand => ("task", Some(words.on_demand.to_owned())),
        Role::Scheduled(cron) => ("clock", Some(format!("{} {cron}", words.scheduled))),
    };
    let mut notes = Vec::from_iter(role);
    notes.extend(
        it.volumes
            .iter()
            .map(|(name, size)| format!("{} {name} · {}", words.volume, mebibytes((*size).into()))),
    );
    notes
        .extend((!it.ports.is_empty()).then(|| format!("{} {}", words.ports, it.ports.join(", "))));
    let outlooks = plan
        .fit
        .iter()
        .flat_map(|it| &it.apps)
        .map(|it| &it.outlook)
        .filter(|own| own.app == it.id);
    let hosts = Vec::from_iter(outlooks.flat_map(|it| &it.landings).map(|it| it.host.as_str()));
    notes.extend((!hosts.is_empty()).then(|| format!("{} {}", words.lands, hosts.join(", "))));
    view! {
        <li>
            <Icon name=icon/>
            <span><b>{it.id.clone()}</b>" "<span class="muted">{it.image.clone()}</span></span>
            <span>{phrases::each(lang, &it.instances.to_string(), &precise(it.cpus), &precise(it.mem))}</span>
            {notes.into_iter().map(|it| view! { <small>{it}</small> }).collect_view()}
        </li>
    }
    .into_any()
}

fn remark(Remark { line, key, text }: &Remark) -> AnyView {
    let line = (*line > 0).then(|| compose::line(Boot::here().lang, *line));
    let piece = |(at, text): (usize, &str)| {
        if at % 2 == 1 {
            view! { <code>{text.to_owned()}</code> }.into_any()
        } else {
            text.to_owned().into_any()
        }
    };
    let key = (!key.is_empty()).then(|| view! { <b>{key.clone()}": "</b> });
    view! { <Icon name="warn"/><p class="grow">{key}{text.split('`').enumerate().map(piece).collect_view()}</p><small>{line}</small> }.into_any()
}

#[component]
pub(super) fn ImportFoot(import: Import, cancel: Callback<()>) -> impl IntoView {
    let (words, lang) = (ComposeWords::here(), Boot::here().lang);
    let count = move || {
        let is_new = import.project.with(Option::is_none);
        import.plan.read().as_ref().filter(|_| is_new).map_or(0, |it| it.warnings.len())
    };
    view! {
        <footer class="scripted">
            <button type="button" class="btn quiet is-warn" hidden=move || count() == 0 on:click=|_| focus_on("[data-testid=compose-warnings]")>
                <Icon name="warn"/>{move || compose::warnings(lang, count())}
            </button>
            <div class="grow"><ProgressBar progress=import.progress/></div>
            <button type="button" class="btn" data-testid="dialog-cancel" on:click=move |_| cancel.run(())>{AppWords::here().cancel}</button>
            <button type="submit" class="btn primary" data-testid="btn-submit-app" disabled=move || import.is_busy.get() || import.progress.with(Option::is_some)>
                {move || if import.project.with(Option::is_some) { words.review } else { words.create }}
            </button>
        </footer>
    }
}
