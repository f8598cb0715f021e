//! The panel of the chosen card: what is wrong with it, and the fields that are edited most.

use console_data::project::{Field, Member, ProjectTab};
use kit::boot::Boot;
use kit::components::{Concerns, Icon, Modal, focus_on};
use leptos::ev::KeyboardEvent;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::use_navigate;
use wire::attention::Subject;

use crate::graph::CHOSEN;
use crate::i18n::{self as say, ProjectWords};
use crate::{Project, variables};
use apps_kit::i18n::AppWords;
use apps_kit::urls::{self, Tab};

pub(crate) fn panel(project: Project) -> AnyView {
    let wanted = Modal::here().value(CHOSEN);
    let id = project.pick(move |page| {
        Some(wanted.get()).filter(|id| page.members.iter().any(|it| it.id == *id))
    });
    // The focus follows a choice, but does not jump when the page opens.
    Effect::new(move |last: Option<()>| {
        if id.with(Option::is_some) && last.is_some() {
            focus_on("#chosen-title");
        }
    });
    (move || id.get().map(|id| untrack(|| of_member(project, id)))).into_any()
}

fn of_member(project: Project, id: String) -> AnyView {
    let (words, member) = (ProjectWords::here(), project.member(id.clone()));
    let is_pod = member.with_untracked(|it| it.as_ref()?.row().map(|it| it.is_pod));
    let (name, closed) = (project.name_of(&id), project.address(ProjectTab::Overview));
    let page = if is_pod.is_some() { urls::app(&id) } else { urls::job(&id) };
    let links = is_pod.map(|is_pod| {
        let run = (project.may_deploy && !is_pod).then(|| {
            view! { <a class="btn sm" href=format!("{page}?modal=run")><Icon name="terminal"/>{words.run}</a> }
        });
        view! { <div class="row"><a class="btn sm" href=urls::tab(&id, Tab::Logs)><Icon name="logs"/>{words.logs}</a>{run}</div> }
    });
    let card = StoredValue::new(format!(".part[data-key='{id}'] a"));
    let concerns = project.pick(move |page| {
        let is_own = |it: &Subject| matches!(it, Subject::App { id: own, .. } | Subject::Job { id: own } if *own == id);
        let all = Vec::from_iter(page.concerns.iter().filter(|it| is_own(&it.subject)).cloned());
        let of_row = || member.with(|it| Vec::from_iter(it.as_ref().and_then(|it| it.row()?.concern.clone())));
        if all.is_empty() { of_row() } else { all }
    });
    let (navigate, target) = (use_navigate(), closed.clone());
    let on_key = move |event: KeyboardEvent| {
        if event.key() == "Escape" && !event.is_composing() {
            focus_on(card.get_value());
            navigate(&target, NavigateOptions { scroll: false, ..NavigateOptions::default() });
        }
    };
    let is_single = is_pod != Some(true);
    let fields = [
        (Field::Image, words.image, true),
        (Field::Instances, words.instances, true),
        (Field::Cpus, words.cpus, is_single),
        (Field::Mem, words.memory, is_single),
    ];
    let fields = fields
        .into_iter()
        .filter(|it| it.2)
        .map(|(field, label, _)| input(project, member, field, label));
    view! {
        <section class="panel chosen" aria-labelledby="chosen-title" data-testid="chosen" on:keydown=on_key>
            <div class="panel-head">
                <h2 id="chosen-title" tabindex="-1">{name}</h2>
                <span class="grow"></span>
                <a href=page data-testid="open-page">{words.open_page}</a>
                <a class="btn icon quiet sm" href=closed data-noscroll="" aria-label=AppWords::here().close on:click=move |_| focus_on(card.get_value())><Icon name="x"/></a>
            </div>
            <Concerns concerns=concerns/>
            <div class="fields">{fields.collect_view()}</div>
            {is_single.then(|| view! { <h3>{words.variables}</h3>{variables::of_member(project, member)} })}
            {links}
        </section>
    }
    .into_any()
}

/// `None` if the member has no such field.
fn input(
    project: Project,
    member: Memo<Option<Member>>,
    field: Field,
    label: &'static str,
) -> Option<AnyView> {
    let (lang, name) = (Boot::here().lang, format!("edit-{}", field.path()));
    let (id, hook) = (name.clone(), name.clone());
    let is_image = field == Field::Image;
    let cell = project.unsent.cell(member, field);
    let first = cell.deployed.get_untracked()?;
    let was = move || {
        cell.is_edited().then(|| view! { " "<span class="opt">{say::was(lang, &cell.deployed.get().unwrap_or_default())}</span> })
    };
    Some(view! {
        <div class="field" class:whole=is_image>
            <label for=name>{label}{(!is_image).then_some(was)}</label>
            <input class="in" class:code=is_image class:edited=move || cell.is_edited() id=id data-testid=hook readonly=!project.may_deploy
                inputmode=if is_image { "text" } else { "decimal" } spellcheck="false" autocomplete="off" autocapitalize="none"
                value=first prop:value=move || cell.value().unwrap_or_default() on:input=move |event| cell.set(Some(event_target_value(&event)))/>
        </div>
    }
    .into_any())
}
