//! The variables of one member, and the tab that has those of all.

use std::collections::BTreeSet;

use app_definition::dotenv;
use console_data::project::{Field, Member, VariableValue};
use kit::boot::Boot;
use kit::components::Icon;
use leptos::ev::SubmitEvent;
use leptos::prelude::*;

use crate::Project;
use crate::i18n::{self as say, ProjectWords};
use apps_kit::i18n::files::dotenv_mistake;

pub(crate) fn tab(project: Project) -> AnyView {
    let (lang, words) = (Boot::here().lang, ProjectWords::here());
    let ids = project.pick(|page| {
        let single = page.members.iter().filter(|it| it.row().is_none_or(|it| !it.is_pod));
        Vec::from_iter(single.map(|it| it.id.clone()))
    });
    let note = project.pick(move |page| {
        let (all, shown) = (page.folder.apps + page.counts.jobs, page.members.len() as u64);
        let none = ids.with(Vec::is_empty).then(|| words.no_members.to_owned());
        none.or((shown < all).then(|| say::only_first(lang, shown, all)))
    });
    let section = move |id: String| {
        let (name, member) = (project.name_of(&id), project.member(id.clone()));
        view! { <section data-testid="row" data-key=id><h2>{name}</h2><div>{of_member(project, member)}</div></section> }
    };
    view! {
        <div class="panel all-vars" data-testid="variables">
            {move || note.get().map(|it| view! { <p class="empty sm">{it}</p> })}
            <For each=move || ids.get() key=String::clone children=section/>
        </div>
    }
    .into_any()
}

/// Those that it has, those that the draft adds, and the way to add more.
pub(crate) fn of_member(project: Project, member: Memo<Option<Member>>) -> AnyView {
    let names = Memo::new(move |_| {
        let Some(member) = member.get() else { return BTreeSet::new() };
        let mut all = BTreeSet::from_iter(member.variables.into_iter().map(|it| it.name));
        for edit in project.unsent.edits.get().into_iter().filter(|it| it.member == member.id) {
            if let Field::Variable(name) = edit.field {
                all.insert(name);
            }
        }
        all
    });
    let none = move || {
        let is_bare = !project.may_deploy && names.with(BTreeSet::is_empty);
        is_bare.then(|| view! { <p class="muted">{ProjectWords::here().no_variables}</p> })
    };
    view! {
        <ul class="vars"><For each=move || names.get() key=String::clone children=move |name| row(project, member, name)/></ul>
        {none}
        {project.may_deploy.then(|| adder(project, member))}
    }
    .into_any()
}

fn row(project: Project, member: Memo<Option<Member>>, name: String) -> AnyView {
    let (lang, own) = (Boot::here().lang, name.clone());
    let cell = project.unsent.cell(member, Field::Variable(name.clone()));
    let deployed = Memo::new(move |_| {
        member
            .with(|it| Some(it.as_ref()?.variables.iter().find(|it| it.name == own)?.value.clone()))
    });
    let is_removed = move || cell.value().is_none();
    let name = StoredValue::new(name);
    let secret = Memo::new(move |_| match deployed.get() {
        Some(VariableValue::Secret(path)) if is_removed() || !cell.is_edited() => Some(path),
        _ => None,
    });
    let value = move || {
        if let Some(path) = secret.get() {
            return view! { <a href=format!("/ui/secrets?q={path}")><Icon name="role"/><span>{path.clone()}</span></a> }.into_any();
        }
        // What is not shown whole can only be replaced, so its field begins empty.
        let hint = move || match deployed.get() {
            Some(VariableValue::Partial(text)) => Some(text),
            _ => None,
        };
        let text = move || {
            cell.value().filter(|_| cell.is_edited() || hint().is_none()).unwrap_or_default()
        };
        let typed = move |event| match event_target_value(&event) {
            text if text.is_empty() && untrack(hint).is_some() => cell.reset(),
            text => cell.set(Some(text)),
        };
        view! {
            <input class="in code" class:edited=move || cell.is_edited() type="text" data-veiled=true aria-label=name.get_value() readonly=move || !project.may_deploy || is_removed()
                spellcheck="false" autocomplete="off" autocapitalize="none" placeholder=hint value=untrack(text) prop:value=text on:input=typed/>
        }
        .into_any()
    };
    let button = project.may_deploy.then(|| {
        let label = move || name.with_value(|it| say::remove_or_keep(lang, it, is_removed()));
        let press = move |_| if untrack(is_removed) { cell.reset() } else { cell.set(None) };
        let icon = Signal::derive(move || if is_removed() { "rollback" } else { "trash" });
        view! { <button type="button" class="btn icon quiet sm scripted" aria-label=label title=label on:click=press><Icon name=icon/></button> }
    });
    view! { <li class:removed=is_removed data-variable=name.get_value()><code>{name.get_value()}</code>{value}{button}</li> }.into_any()
}

/// One line adds a variable, and a pasted `.env` many.
fn adder(project: Project, member: Memo<Option<Member>>) -> AnyView {
    let (lang, words) = (Boot::here().lang, ProjectWords::here());
    let (text, mistake) = (RwSignal::new(String::new()), RwSignal::new(None));
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        match dotenv::read(&text.get_untracked()) {
            Ok(all) => {
                let Some(member) = member.get_untracked() else { return };
                all.into_iter().for_each(|(name, it)| {
                    project.unsent.set(&member, Field::Variable(name), Some(it))
                });
                text.set(String::new());
                mistake.set(None);
            }
            Err(it) => mistake.set(Some(dotenv_mistake(lang, &it))),
        }
    };
    view! {
        <details class="adder scripted">
            <summary data-testid="add-variables">{words.add_variables}</summary>
            <form on:submit=submit>
                <textarea class="in code" rows="3" aria-label=words.add_variables placeholder="LOG_LEVEL=debug" spellcheck="false" autocapitalize="none"
                    prop:value=text on:input=move |event| text.set(event_target_value(&event))></textarea>
                <p class="is-danger" role="alert">{mistake}</p>
                <button type="submit" class="btn sm">{words.add}</button>
            </form>
        </details>
    }
    .into_any()
}
