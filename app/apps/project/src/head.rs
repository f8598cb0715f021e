//! What stands above every tab: the group's name, its state, its buttons, and the tabs themselves.

use console_data::project::{ProjectPage, ProjectTab};
use console_data::{GroupRole, escape};
use kit::boot::{Boot, Now};
use kit::components::{Crumb, Crumbs, Icon, Modal, Tone, severity_class};
use kit::i18n::attention;
use leptos::prelude::*;
use wire::attention::{Severity, Subject};

use crate::Project;
use crate::i18n::{self as say, ProjectWords};
use apps_kit::api::batch::Operation;
use apps_kit::i18n::folders::FolderWords;
use apps_kit::i18n::{AppWords, phrases, roles};
use apps_kit::urls;

pub(crate) fn head(project: Project) -> AnyView {
    let (lang, words, group) = (Boot::here().lang, ProjectWords::here(), project.group.get_value());
    let name = group.rsplit('/').next().unwrap_or_default().to_owned();
    let above = urls::groups_above(&group).into_iter();
    let steps = [Crumb::link(AppWords::of(lang).applications, "/ui/apps")]
        .into_iter()
        .chain(above.map(|(name, id)| Crumb::link(name, urls::group(id))))
        .chain([Crumb::here(name.clone())]);
    let steps: Vec<_> = steps.collect();
    let contents = project.pick(move |it| say::contents(lang, &it.folder, it.counts));
    let file_name = project.pick(|it| it.file_name.clone());
    let origin = move || {
        let name = file_name.get().filter(|_| project.may_deploy)?;
        Some(view! { " · "{words.from}" "<a href=project.address(ProjectTab::File)>{name}</a> })
    };
    let role = project.pick(|it| it.role.clone());
    view! {
        <Crumbs steps=steps/>
        <div class="page-head ah">
            <span class="hex"><Icon name="group"/></span>
            <div class="who">
                <h1>{name}</h1>
                <span class="row">{state(project)}<span class="dim" data-testid="contents">{contents}{origin}</span></span>
            </div>
            {project.may_deploy.then(|| buttons(project))}
        </div>
        {move || role.get().map(|it| role_lines(&it))}
    }
    .into_any()
}

/// The worst that there is to say.
fn state(project: Project) -> AnyView {
    let (lang, now) = (Boot::here().lang, Now::here());
    let state = project.pick(move |page| {
        let concern = page.concerns.first().filter(|it| it.severity != Severity::Notice);
        let tally = page.folder.tally;
        if let Some(concern) = concern {
            let name = match &concern.subject {
                Subject::App { id, .. } | Subject::Job { id } => project.name_of(id),
                other => attention::subject(lang, other),
            };
            let text = format!("{name} {}", attention::predicate(lang, &concern.cause, now.get()));
            let icon = if concern.severity == Severity::Critical { "bad" } else { "warn" };
            Some((Tone { class: severity_class(concern.severity), icon }, text, None))
        } else if let Some(id) = &page.deployment {
            Some((Tone::WARN, AppWords::of(lang).deploying.to_owned(), Some(urls::deployment(id))))
        } else {
            let wanted = tally.wanted.saturating_sub(tally.ended);
            let tone = if tally.running < wanted { Tone::WARN } else { Tone::OK };
            (wanted > 0).then(|| (tone, say::running(lang, tally.running, wanted), None))
        }
    });
    let view = move || {
        let (tone, text, href) = state.get()?;
        let text = match href {
            Some(href) => view! { <a href=href>{text}</a> }.into_any(),
            None => text.into_any(),
        };
        Some(
            view! { <span class=format!("status {}", tone.class) data-testid="project-status"><Icon name=tone.icon/>{text}</span> },
        )
    };
    view.into_any()
}

fn role_lines(role: &GroupRole) -> AnyView {
    let lang = Boot::here().lang;
    let quota = role.quota.iter().map(|row| roles::quota(lang, row));
    let text = Vec::from_iter(roles::role(lang, role).into_iter().chain(quota)).join("\n");
    view! { <p class="group-role lines" data-testid="group-role">{text}</p> }.into_any()
}

fn buttons(project: Project) -> AnyView {
    let (words, folder, modal) = (ProjectWords::here(), FolderWords::here(), Modal::here());
    let item = move |kind: &'static str,
                     hook: &'static str,
                     icon: &'static str,
                     label: &'static str| {
        let class = (kind == Operation::DestroyGroup.name()).then_some("danger");
        view! { <a class=class href=move || modal.href(kind, "") data-noscroll="" data-testid=hook><Icon name=icon/>{label}</a> }.into_any()
    };
    let of_group = move |it: Operation, icon, label| item(it.name(), it.name(), icon, label);
    let has_instances = project.pick(|it| it.folder.tally.wanted > 0);
    let scaling = move || {
        has_instances.get().then(|| {
            let scale = of_group(Operation::ScaleGroup, "scale", folder.scale_group);
            (scale, of_group(Operation::SuspendGroup, "pause", folder.suspend_group))
        })
    };
    let running = project.pick(restartable);
    let restart = move || {
        let (tab, apps) = running.get()?;
        let href =
            format!("{}&modal={}{apps}", project.address(tab), Operation::RestartApps.name());
        Some(
            view! { <a class="btn" href=href data-noscroll="" data-testid="btn-restart-all"><Icon name="restart"/>{words.restart}</a> },
        )
    };
    let has_file = project.pick(|it| it.file_name.is_some());
    let is_attached = project.pick(|it| it.is_attached);
    let add = move |[kind, hook, icon, label]: [&'static str; 4], suits: Memo<bool>, template| {
        let href =
            move || modal.href_with(kind, "template", if suits.get() { template } else { "" });
        view! { <a href=href data-noscroll="" data-testid=hook><Icon name=icon/>{label}</a> }
            .into_any()
    };
    let edit = move || {
        has_file.get().then(|| view! { <a class="btn" href=project.address(ProjectTab::File) data-testid="btn-edit-file"><Icon name="edit"/>{words.edit_file}</a> })
    };
    let group = project.group.get_value();
    let more = phrases::actions_for(Boot::here().lang, group.trim_start_matches('/'));
    view! {
        <button type="button" class="btn" popovertarget="project-add" style="anchor-name:--project-add" data-testid="btn-add"><Icon name="plus"/>{words.add}</button>
        <div class="menu" popover="auto" id="project-add" style="position-anchor:--project-add">
            {add(["new-app", "btn-create-app", "app", words.add_app], is_attached, "attached")}
            {add(["new-database", "add-database", "volume", words.add_database], has_file, "beside-file")}
            {add(["new-job", "add-job", "clock", words.add_job], is_attached, "attached")}
            <a href=format!("/ui/domains?group={group}") data-testid="add-domain"><Icon name="globe"/>{words.add_domain}</a>
            <a href=project.address(ProjectTab::File) hidden=has_file><Icon name="file"/>{words.add_file}</a>
            {item(Operation::NewGroup.name(), "btn-create-group", "group", words.add_group)}
        </div>
        {edit}
        {restart}
        <button type="button" class="btn icon" aria-label=more popovertarget="project-menu" style="anchor-name:--project-menu" data-testid="folder-menu"><Icon name="more"/></button>
        <div class="menu" popover="auto" id="project-menu" style="position-anchor:--project-menu">
            {scaling}
            {of_group(Operation::DestroyGroup, "trash", folder.destroy_group)}
        </div>
    }
    .into_any()
}

/// The open tab, and the parameters that name the apps with instances. `None` unless the page has all apps, and some run.
fn restartable(page: &ProjectPage) -> Option<(ProjectTab, String)> {
    let rows = Vec::from_iter(page.members.iter().filter_map(|it| it.row()));
    let running = rows.iter().filter(|it| it.tally.wanted > 0);
    let apps = String::from_iter(running.map(|it| format!("&app={}", escape(&it.id))));
    (!apps.is_empty() && rows.len() as u64 == page.folder.apps).then_some((page.tab, apps))
}

pub(crate) fn tabs(project: Project) -> AnyView {
    let words = ProjectWords::here();
    // A tab is marked as soon as it is clicked.
    let open = project.pick(move |page| project.query.with(|it| it.tab).unwrap_or(page.tab));
    let may_read = project.page.with_untracked(|it| it.may_read_logs);
    let link = move |tab: ProjectTab| {
        let label = match tab {
            ProjectTab::Overview => words.overview,
            ProjectTab::List => words.list,
            ProjectTab::Logs => may_read.then_some(words.logs)?,
            ProjectTab::Variables => words.variables,
            ProjectTab::History => words.history,
            ProjectTab::File => project.may_deploy.then_some(words.file)?,
        };
        let count = project.pick(move |page| match tab {
            ProjectTab::List => page.folder.apps,
            ProjectTab::Variables => page.counts.variables,
            _ => 0,
        });
        let count = move || {
            (count.get() > 0)
                .then(|| view! { <span class="n">{kit::format::count(count.get())}</span> })
        };
        let current = move || (open.get() == tab).then_some("page");
        Some(
            view! { <a href=project.address(tab) aria-current=current data-noscroll="" data-testid=format!("tab-{}", tab.name())>{label}{count}</a> },
        )
    };
    view! { <nav class="tabs" aria-label=words.tabs>{ProjectTab::ALL.into_iter().map(link).collect_view()}</nav> }.into_any()
}
