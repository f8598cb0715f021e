//! The page of a group, `/ui/apps?group=/shop`: its parts as a graph, and its logs, variables, history and file.
//!
//! Edits are collected in a draft, and deployed as one change after a review. The server lays the graph out and makes the
//! request; this crate only shows them.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]

mod api;
mod card;
mod chosen;
mod draft;
mod fates;
mod file;
mod graph;
mod head;
mod i18n;
mod place;
mod review;
mod variables;

use console_data::project::{Member, ProjectPage, ProjectQuery, ProjectTab};
use console_data::{AppDetail, AppList, AppPart, AppRow, GroupRow, Topic};
use kit::components::{Icon, NoAuthNotice, PageTitle, log_warning};
use kit::live::{Live, live_page};
use leptos::prelude::*;
use log_pages::Logs;

use self::draft::Unsent;
pub use self::fates::fates;
use apps_kit::history::History;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::folders::FolderWords;
use apps_kit::{deployer, events};

const TOPICS: &[Topic] = &[
    Topic::App,
    Topic::Deployment,
    Topic::Queue,
    Topic::Task,
    Topic::Leader,
    Topic::Attention,
    Topic::Metrics,
];

/// What the page shares with the list of all apps.
#[derive(Debug, Clone, Copy)]
pub struct Shared {
    /// The List tab, with its dialogs.
    pub list: fn(Live<AppList>) -> AnyView,
    /// The dialogs that act on the group or on its apps, for the other tabs.
    pub dialogs: fn(Memo<Vec<GroupRow>>, Memo<Vec<AppRow>>) -> AnyView,
}

/// What all views of the page need.
#[derive(Clone, Copy)]
struct Project {
    group: StoredValue<String>,
    query: Memo<ProjectQuery>,
    page: Memo<ProjectPage>,
    unsent: Unsent,
    may_deploy: bool,
}

impl Project {
    /// A part of the data, whose views change only with it.
    fn pick<T>(self, part: impl Fn(&ProjectPage) -> T + Send + Sync + 'static) -> Memo<T>
    where
        T: PartialEq + Send + Sync + 'static,
    {
        Memo::new(move |_| self.page.with(&part))
    }

    fn member(self, id: String) -> Memo<Option<Member>> {
        self.pick(move |page| page.members.iter().find(|it| it.id == id).cloned())
    }

    /// An id without the group.
    fn name_of(self, id: &str) -> String {
        let name = self.group.with_value(|group| id.strip_prefix(group)?.strip_prefix('/'));
        name.unwrap_or(id).to_owned()
    }

    fn address(self, tab: ProjectTab) -> String {
        self.group.with_value(|group| tab.address(group))
    }
}

/// The page of `group`, which is not the root.
pub fn page(group: String, shared: Shared) -> AnyView {
    let (query, logs) = (place::query(group.clone()), Logs::of_group(group.clone()));
    let (unsent, may_deploy) = (Unsent::of(&group), kit::viewer::may_deploy(&group));
    let group = StoredValue::new(group);
    let view = move |live: Live<Option<ProjectPage>>| {
        let exists = live.pick(Option::is_some);
        let found = live.pick(Clone::clone);
        // The views of a group that has just been destroyed run once more.
        let page = Memo::new(move |last: Option<&ProjectPage>| {
            found.get().or_else(|| last.cloned()).unwrap_or_default()
        });
        let project = Project { group, query, page, unsent, may_deploy };
        move || {
            if exists.get() {
                untrack(|| frame(project, live, logs, shared))
            } else {
                gone(project)
            }
        }
    };
    live_page(query, TOPICS, kit::read, view).into_any()
}

fn frame(project: Project, live: Live<Option<ProjectPage>>, logs: Logs, shared: Shared) -> AnyView {
    let tab = project.pick(|page| page.tab);
    let content = move || {
        let tab = tab.get();
        untrack(|| match tab {
            ProjectTab::Overview => overview(project),
            ProjectTab::List => (shared.list)(live.narrowed(|it| it.as_ref()?.list.clone())),
            ProjectTab::Logs => logs.tab(as_app(project)),
            ProjectTab::Variables => variables::tab(project),
            ProjectTab::History => {
                let (scope, timeline) = (
                    project.pick(|it| it.folder.id.clone()),
                    project.pick(|it| it.timeline.clone()),
                );
                view! { <History scope=scope timeline=timeline/> }.into_any()
            }
            ProjectTab::File => file::tab(project),
        })
    };
    let has_dialogs = Memo::new(move |_| project.may_deploy && tab.get() != ProjectTab::List);
    let dialogs = move || {
        has_dialogs.get().then(|| {
            let rows =
                project.pick(|it| it.members.iter().filter_map(|it| it.row().cloned()).collect());
            (shared.dialogs)(project.pick(|it| vec![it.folder.clone()]), rows)
        })
    };
    let state = project.pick(|it| (it.is_connected, it.storage.clone()));
    let warnings = move || {
        let (is_connected, (is_disk_full, problem)) = state.get();
        let strip = (!is_connected).then(|| {
            view! { <div class="strip warn" role="status" data-testid="leader-strip"><Icon name="warn"/><span>{AppWords::here().not_connected}</span></div> }
        });
        (strip, log_warning(is_disk_full, problem))
    };
    view! {
        <PageTitle text=project.group.get_value()/>
        {warnings}
        <NoAuthNotice/>
        <div class="shell solo">
            <main class="main project" id="main">
                {head::head(project)}
                {head::tabs(project)}
                {project.may_deploy.then(|| draft::banner(project))}
                {content}
            </main>
        </div>
        {dialogs}
        {project.may_deploy.then(|| review::dialogs(project))}
    }
    .into_any()
}

fn overview(project: Project) -> AnyView {
    let may_read = project.page.with_untracked(|it| it.may_read_logs);
    // On a phone, the list is about to take its place.
    let is_first = move || project.query.with(|it| it.tab.is_none());
    view! {
        <div class="beside" class:first=is_first>{graph::panel(project)}{chosen::panel(project)}</div>
        <div class="beside" class:first=is_first>
            {may_read.then(|| log_pages::tail(project.group.get_value()))}
            {events::panel(as_app(project))}
        </div>
    }
    .into_any()
}

/// The logs and the events of a group are shown like those of an app.
fn as_app(project: Project) -> Memo<AppDetail> {
    project.pick(|page| AppDetail {
        is_group: true,
        row: AppRow { id: page.folder.id.clone(), ..AppRow::default() },
        part: if page.tab == ProjectTab::Logs { AppPart::Logs } else { AppPart::Overview },
        timeline: page.timeline.clone(),
        log_tasks: page.log_tasks.clone(),
        last_config_change_ms: page.changed_ms,
        ..AppDetail::default()
    })
}

fn gone(project: Project) -> AnyView {
    let (words, group) = (AppWords::here(), project.group.get_value());
    let [title, text] = deployer::absence(&group, [FolderWords::here().gone, words.gone_text]);
    let history = apps_kit::urls::changes(&group);
    view! {
        <PageTitle text=title.clone()/>
        <div class="shell solo">
            <main class="main" id="main">
                <section class="panel empty" data-testid="empty">
                    <h1>{title}</h1>
                    <p><code>{group}</code></p>
                    <p>{text}</p>
                    <div class="row">
                        <a class="btn" href="/ui/apps">{words.show_all}</a>
                        <a class="btn" href=history>{FolderWords::here().history}</a>
                    </div>
                </section>
            </main>
        </div>
    }
    .into_any()
}
