//! The page of an app, `/ui/apps/<id>`, including its tabs. Also contains the pages of the app's tasks.

mod deployment;
mod head;
mod tabs;

use console_data::{AppDetail, AppPart, AppQuery, AppsQuery, Read as _, Topic, UseOf};
use kit::components::{Crumb, Crumbs, NeedsAttention, PageTitle};
use kit::lazy_view;
use kit::live::{Live, LiveCharts, live_page_with_charts};
use kit::viewer::ForDeployers;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::{use_location, use_navigate};

use self::deployment::CurrentDeployment;
use self::head::{Bar, Head};
use crate::actions::ActionDialogs;
use crate::actions::Facts;
use crate::instances::TaskPage;
use apps_kit::api;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::history::HistoryWords;
use apps_kit::i18n::overview::OverviewWords;
use apps_kit::urls::{self, AppRoute, Tab};
use editor_pages::EditApp;
use log_pages::Logs;
use log_pages::i18n::LogWords;

/// The page of an app.
#[component]
pub fn AppPage() -> impl IntoView {
    let location = use_location();
    // While the user is navigating away from this page, the URL no longer names an app. Keep the last query in that
    // case.
    let query = Memo::new(move |last: Option<&AppQuery>| {
        let place = location.pathname.with(|path| AppRoute::from_path(path));
        let query = place.map(|place| location.search.with(|search| place.into_query(search)));
        query.or_else(|| last.cloned()).unwrap_or_default()
    });
    let topics = &[
        Topic::App,
        Topic::Deployment,
        Topic::Queue,
        Topic::Task,
        Topic::Attention,
        Topic::Metrics,
    ];
    let subject = Signal::derive(move || {
        let AppQuery { id: app, part, .. } = query.get();
        match part {
            AppPart::Task(task) => Some(UseOf::Task { app, task }),
            AppPart::Overview => Some(UseOf::App(app)),
            _ => None,
        }
    });
    let logs = Logs::start();
    live_page_with_charts(query, topics, kit::read, subject, move |live, charts| {
        page(live, charts, logs, query)
    })
}

/// Renders the app page. The tab content is chosen from the loaded data rather than from the URL, so it switches only
/// once the new tab's data has arrived.
fn page(
    live: Live<Option<AppDetail>>,
    charts: LiveCharts,
    logs: Logs,
    query: Memo<AppQuery>,
) -> impl IntoView {
    let found = live.pick(|detail| detail.clone().map(AppDetail::with_all_labels));
    let detail = Memo::new(move |last: Option<&AppDetail>| {
        found.get().unwrap_or_else(|| AppDetail { task: None, ..last.cloned().unwrap_or_default() })
    });
    let pathname = use_location().pathname;
    let exists = Memo::new(move |_| {
        // The text of a terminal outlasts its app.
        let was_seen = || detail.with(|detail| query.with(|query| detail.part == query.part));
        found.with(Option::is_some)
            || (pathname.with(|it| urls::is_terminal(it)) == Some(true) && was_seen())
    });
    #[cfg(feature = "ssr")]
    if !exists.get_untracked() {
        let what = query.with_untracked(|query| query.id.clone());
        kit::components::set_response_status(&kit::backend::ConsoleError::NotFound { what });
    }
    let is_task = Memo::new(move |_| detail.with(|detail| matches!(detail.part, AppPart::Task(_))));
    move || {
        if !exists.get() {
            view! { <Gone id=Memo::new(move |_| query.with(|query| query.id.clone()))/> }.into_any()
        } else if is_task.get() {
            lazy_view!(Page, instances, task_page(detail: Memo<AppDetail>, charts: LiveCharts))
        } else {
            view! { <AppView detail=detail charts=charts logs=logs query=query/> }.into_any()
        }
    }
}

fn task_page(detail: Memo<AppDetail>, charts: LiveCharts) -> impl IntoView {
    view! { <TaskPage detail=detail charts=charts/> }
}

#[component]
fn Gone(id: Memo<String>) -> impl IntoView {
    let words = AppWords::here();
    let texts =
        Memo::new(move |_| apps_kit::deployer::absence(&id.get(), [words.gone, words.gone_text]));
    // The server redirects the address of a group, but does not see a link that is followed within the page.
    let (location, navigate) = (use_location(), use_navigate());
    Effect::new(move |_| {
        let group = AppsQuery { group: Some(id.get()), ..AppsQuery::default() };
        let (list, navigate) = (api::apps(group), navigate.clone());
        leptos::task::spawn_local(async move {
            let found = list.await.ok().and_then(|it| it.folder);
            let route = AppRoute::from_path(&location.pathname.get_untracked());
            if let Some(route) = route.filter(|route| found.is_some_and(|it| it.id == route.id)) {
                let options = NavigateOptions { replace: true, ..NavigateOptions::default() };
                navigate(&route.of_group(&location.search.get_untracked()), options);
            }
        });
    });
    let [title, text] = [0, 1].map(|at| move || texts.with(|texts| texts[at].clone()));
    view! {
        <PageTitle text=title/>
        <div class="shell solo">
            <main class="main" id="main">
                <section class="panel empty" data-testid="error-row">
                    <h1>{title}</h1>
                    <p><code>{id}</code></p>
                    <p>{text}</p>
                    <div class="row">
                        <a class="btn" href="/ui/apps">{words.back_to_list}</a>
                        <a class="btn" href=move || id.with(|id| urls::changes(id))>{HistoryWords::here().title}</a>
                    </div>
                </section>
            </main>
        </div>
    }
}

/// Breadcrumbs of an app: links to its groups, followed by `last`.
pub(super) fn crumbs(id: &str, last: Vec<Crumb>) -> impl IntoView + use<> {
    let above = urls::groups_above(id).into_iter();
    let above = above.map(|(name, group)| Crumb::link(name, urls::group(group)));
    let all = [Crumb::link(AppWords::here().applications, "/ui/apps")];
    view! { <Crumbs steps=all.into_iter().chain(above).chain(last).collect()/> }
}

#[component]
fn AppView(
    detail: Memo<AppDetail>,
    charts: LiveCharts,
    logs: Logs,
    query: Memo<AppQuery>,
) -> impl IntoView {
    let id = Memo::new(move |_| detail.with(|detail| detail.row.id.clone()));
    let attention = Memo::new(move |_| detail.with(|detail| detail.attention.clone()));
    let title = move || id.get();
    let crumbs = move || {
        id.with(|id| crumbs(id, vec![Crumb::here(id.rsplit('/').next().unwrap_or_default())]))
    };
    let part = Memo::new(move |_| detail.with(|detail| detail.part.clone()));
    let content = move || tabs::content(&part.get(), detail, charts, logs);
    let preview = Memo::new(move |_| {
        detail
            .with(|detail| detail.preview.clone())
            .filter(|it| it.query == query.with(AppQuery::to_query))
    });
    view! {
        <PageTitle text=title/>
        <div class="shell solo">
            <main class="main" id="main">
                {crumbs}
                <Head detail=detail id=id/>
                <NeedsAttention attention=attention/>
                <Bar detail=detail/>
                <Tabs detail=detail id=id query=query/>
                <CurrentDeployment detail=detail/>
                {content}
            </main>
        </div>
        <ActionDialogs app=id facts=facts_of(detail) preview=preview/>
        <ForDeployers><EditApp detail=detail/>{crate::run::dialog(id)}</ForDeployers>
    }
}

/// Returns a callback that supplies the action dialogs with details of the app.
pub(super) fn facts_of(detail: Memo<AppDetail>) -> Callback<String, Facts> {
    Callback::new(move |subject: String| {
        detail.with(|detail| {
            let deployment =
                detail.deployment.clone().filter(|it| it.id == subject).unwrap_or_default();
            Facts {
                is_pod: detail.row.is_pod,
                is_on_every_agent: detail.row.per_agent.is_some(),
                autoscale: detail.row.autoscale.clone(),
                instances: detail.row.tally.wanted,
                apps: deployment.apps,
                created: deployment.created,
            }
        })
    })
}

#[component]
fn Tabs(detail: Memo<AppDetail>, id: Memo<String>, query: Memo<AppQuery>) -> impl IntoView {
    let words = AppWords::here();
    let count = Memo::new(move |_| detail.with(|detail| detail.instance_count));
    // Highlight a clicked tab immediately, even before its content has arrived.
    let active = Memo::new(move |_| {
        query.with(|query| match query.part {
            AppPart::Overview => Tab::Overview,
            AppPart::History | AppPart::Timeline => Tab::History,
            AppPart::Configuration | AppPart::Strategy => Tab::Configuration,
            AppPart::Logs => Tab::Logs,
            AppPart::Debug => Tab::Debug,
            AppPart::All | AppPart::Instances | AppPart::Task(_) => Tab::Instances,
        })
    });
    let aria_current = move |tab: Tab| move || (active.get() == tab).then_some("page");
    let href = move |tab: Tab| move || id.with(|id| urls::tab(id, tab));
    view! {
        <nav class="tabs" aria-label=words.applications>
            <a href=href(Tab::Overview) aria-current=aria_current(Tab::Overview) data-noscroll="" data-testid="tab-overview">{OverviewWords::here().overview}</a>
            <a href=href(Tab::Instances) aria-current=aria_current(Tab::Instances) data-noscroll="" data-testid="tab-instances">
                {words.instances_tab}<span class="n">{count}</span>
            </a>
            <a href=href(Tab::Logs) aria-current=aria_current(Tab::Logs) data-noscroll="" data-testid="tab-logs">{LogWords::here().logs}</a>
            <a href=href(Tab::History) aria-current=aria_current(Tab::History) data-noscroll="" data-testid="tab-history">{HistoryWords::here().title}</a>
            <a href=href(Tab::Configuration) aria-current=aria_current(Tab::Configuration) data-noscroll="" data-testid="tab-configuration">{words.configuration}</a>
            <a href=href(Tab::Debug) aria-current=aria_current(Tab::Debug) data-noscroll="" data-testid="tab-debug">{words.debug}</a>
        </nav>
    }
}
