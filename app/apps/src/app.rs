//! The page of an app, `/ui/apps/<id>`, including its tabs. Also contains the pages of the app's tasks.

use console_data::{AppDetail, AppPart, AppQuery, AppStatus, Tally, Topic, UseOf};
use kit::boot::Boot;
use kit::components::{Crumb, Crumbs, Icon, Modal, NeedsAttention, PageTitle, Toasts, UsePanel};
use kit::live::{Live, LiveCharts, live_page_with_charts};
use kit::viewer::ForDeployers;
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use super::actions::{ActionDialogs, Facts, act};
use super::addresses::AddressPanel;
use super::configuration::Configuration;
use super::debug::Debug;
use super::deployments::Waits;
use super::instances::{Instances, TaskPage};
use super::new::EditApp;
use super::state::AppState;
use super::strategy::StrategyTab;
use super::timeline::TimelineTab;
use super::urls::{self, AppRoute, Tab};
use crate::api;
use crate::api::Change;
use crate::health_bar::{HealthBar, segment_label, segments};
use crate::i18n::timeline::TimelineWords;
use crate::i18n::traffic::TrafficWords;
use crate::i18n::{AppWords, phrases};
use crate::step_bar::StepBar;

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
            AppPart::All | AppPart::Instances => Some(UseOf::App(app)),
            AppPart::Strategy | AppPart::Timeline | AppPart::Configuration | AppPart::Debug => None,
        }
    });
    live_page_with_charts(query, topics, api::app, subject, move |live, charts| {
        page(live, charts, query)
    })
}

/// Renders the app page. The tab content is chosen from the loaded data rather than from the URL, so it switches only
/// once the new tab's data has arrived.
fn page(live: Live<Option<AppDetail>>, charts: LiveCharts, query: Memo<AppQuery>) -> impl IntoView {
    let found = live.pick(|detail| detail.clone().map(AppDetail::with_all_labels));
    let exists = Memo::new(move |_| found.with(Option::is_some));
    let detail = Memo::new(move |last: Option<&AppDetail>| {
        found.get().or_else(|| last.cloned()).unwrap_or_default()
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
            view! { <TaskPage detail=detail charts=charts/> }.into_any()
        } else {
            view! { <AppView detail=detail charts=charts query=query/> }.into_any()
        }
    }
}

#[component]
fn Gone(id: Memo<String>) -> impl IntoView {
    let words = AppWords::here();
    view! {
        <PageTitle text=words.gone/>
        <div class="shell solo">
            <main class="main" id="main">
                <section class="panel empty" data-testid="error-row">
                    <h1>{words.gone}</h1>
                    <p><code>{id}</code></p>
                    <p>{words.gone_text}</p>
                    <a class="btn" href="/ui/apps">{words.back_to_list}</a>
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
fn AppView(detail: Memo<AppDetail>, charts: LiveCharts, query: Memo<AppQuery>) -> impl IntoView {
    let id = Memo::new(move |_| detail.with(|detail| detail.row.id.clone()));
    let attention = Memo::new(move |_| detail.with(|detail| detail.attention.clone()));
    let title = move || id.get();
    let crumbs = move || {
        id.with(|id| crumbs(id, vec![Crumb::here(id.rsplit('/').next().unwrap_or_default())]))
    };
    let part = Memo::new(move |_| detail.with(|detail| detail.part.clone()));
    let content = move || {
        match part.get() {
        AppPart::All | AppPart::Instances | AppPart::Task(_) => {
            view! { <Instances detail=detail/><AddressPanel detail=detail/><UsePanel charts=charts/> }.into_any()
        }
        AppPart::Strategy => view! { <StrategyTab detail=detail id=id/> }.into_any(),
        AppPart::Timeline => view! { <TimelineTab detail=detail/> }.into_any(),
        AppPart::Configuration => view! { <Configuration detail=detail/> }.into_any(),
        AppPart::Debug => view! { <Debug detail=detail/> }.into_any(),
    }
    };
    view! {
        <PageTitle text=title/>
        <div class="shell solo">
            <main class="main" id="main">
                {crumbs}
                <Head detail=detail id=id/>
                <NeedsAttention attention=attention/>
                <Bar detail=detail/>
                <CurrentDeployment detail=detail/>
                <Tabs detail=detail id=id query=query/>
                {content}
            </main>
        </div>
        <ActionDialogs app=id facts=facts_of(detail)/>
        <ForDeployers><EditApp detail=detail/></ForDeployers>
    }
}

/// Returns a callback that supplies the action dialogs with details of the app.
pub(super) fn facts_of(detail: Memo<AppDetail>) -> Callback<String, Facts> {
    Callback::new(move |_: String| Facts {
        instances: detail.with(|detail| detail.row.tally.wanted),
        ..Facts::default()
    })
}

#[component]
fn Head(detail: Memo<AppDetail>, id: Memo<String>) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let modal = Modal::here();
    let toasts = Toasts::here();
    let row = Memo::new(move |_| detail.with(|detail| detail.row.clone()));
    let tally = Memo::new(move |_| row.with(|row| row.tally));
    let status = Memo::new(move |_| row.with(|row| row.status));
    let reset = move || {
        (status.get() == AppStatus::Delayed).then(|| {
            let reset = move |_| act(lang, toasts, Change::ResetDelay { app: id.get_untracked() });
            view! { <button type="button" class="btn scripted" data-testid="btn-reset-delay" on:click=reset><Icon name="refresh"/>{words.reset_delay}</button> }
        })
    };
    let has_instances = Memo::new(move |_| tally.with(|tally| tally.wanted > 0));
    // An app with 0 instances can be neither restarted nor suspended.
    let restart = move || {
        has_instances.get().then(|| {
            view! { <a class="btn" href=move || modal.href("restart", "") data-noscroll="" data-testid="btn-restart"><Icon name="restart"/>{words.restart}</a> }
        })
    };
    let suspend = move || {
        has_instances.get().then(|| {
            view! { <a href=move || modal.href("suspend", "") data-noscroll="" data-testid="btn-suspend"><Icon name="pause"/>{words.suspend}</a> }
        })
    };
    view! {
        <div class="page-head ah">
            <span class="hex"><Icon name="app"/></span>
            <div>
                <h1>{move || id.with(|id| id.rsplit('/').next().unwrap_or_default().to_owned())}</h1>
                <span class="row" data-testid="app-status" data-status=move || status.get().name()>
                    <AppState row=row/>
                    " "
                    <span class="dim" data-testid="app-instances">
                        {move || tally.with(|tally| phrases::instances_in_brackets(lang, tally.running, tally.wanted))}
                    </span>
                </span>
            </div>
            <span class="grow"></span>
            <ForDeployers>
                <a class="btn primary" href=move || modal.href("scale", "") data-noscroll="" data-testid="btn-scale"><Icon name="scale"/>{words.scale_app}</a>
                {restart}
                {reset}
                <button type="button" class="btn icon" aria-label=words.more_actions title=words.more_actions popovertarget="app-menu" style="anchor-name:--app-menu" data-testid="btn-gear">
                    <Icon name="more"/>
                </button>
                <div class="menu" popover="auto" id="app-menu" style="position-anchor:--app-menu">
                    {suspend}
                    <a class="danger" href=move || modal.href("destroy", "") data-noscroll="" data-testid="btn-destroy"><Icon name="trash"/>{words.destroy}</a>
                </div>
            </ForDeployers>
        </div>
    }
}

/// The health bar and its instance counts, plus the app's labels and endpoints.
#[component]
fn Bar(detail: Memo<AppDetail>) -> impl IntoView {
    let tally = Memo::new(move |_| detail.with(|detail| detail.row.tally));
    let labels = Memo::new(move |_| detail.with(|detail| detail.row.labels.clone()));
    let labels = move || labels.with(|all| kit::components::labels(all));
    view! {
        <div class="hline">
            <HealthBar tally=tally is_large=true/>
            <span class="row gap-4 cnt">{move || numbers(tally.get())}</span>
            <span class="grow"></span>
            <span class="row">{labels}</span>
        </div>
    }
}

/// Counts of healthy, unhealthy and unknown instances, plus any other non-zero counts.
fn numbers(tally: Tally) -> impl IntoView {
    let always = [("ok", tally.healthy), ("bad", tally.unhealthy), ("unk", tally.unknown())];
    let others =
        segments(tally).into_iter().filter(|part| !["ok", "bad", "unk"].contains(&part.class));
    let others = others.map(|part| (part.class, part.number));
    let numbers = always.into_iter().chain(others).map(|(class, number)| {
        let percent = (number > 0 && tally.wanted > 0).then(|| {
            let percent = (100 * number + tally.wanted / 2) / tally.wanted;
            view! { " "<span class="muted">{format!("({percent}%)")}</span> }
        });
        let dot_class = format!("dot {}", class.trim_end_matches(" go"));
        view! { <span class:muted=number == 0><i class=dot_class></i>{format!("{number} {}", segment_label(class))}{percent}</span> }
    });
    numbers.collect_view()
}

/// The deployment that is currently changing the app.
#[component]
fn CurrentDeployment(detail: Memo<AppDetail>) -> impl IntoView {
    let lang = Boot::here().lang;
    let deployment = Memo::new(move |_| detail.with(|detail| detail.deployment.clone()));
    let exists = Memo::new(move |_| deployment.with(Option::is_some));
    let row = Memo::new(move |last: Option<&_>| {
        deployment.get().or_else(|| last.cloned()).unwrap_or_default()
    });
    move || {
        exists.get().then(|| {
            let text = move || row.with(|row| phrases::deployment(lang, urls::short(&row.id)));
            view! {
                <section class="panel strip-dep" data-testid="app-deployment">
                    <a href=move || row.with(|row| urls::deployment(&row.id))>{text}</a>
                    <StepBar deployment=row/>
                    <Waits row=row/>
                </section>
            }
        })
    }
}

#[component]
fn Tabs(detail: Memo<AppDetail>, id: Memo<String>, query: Memo<AppQuery>) -> impl IntoView {
    let words = AppWords::here();
    let count = Memo::new(move |_| detail.with(|detail| detail.instance_count));
    // Highlight a clicked tab immediately, even before its content has arrived.
    let active = Memo::new(move |_| {
        query.with(|query| match query.part {
            AppPart::Strategy => Tab::Strategy,
            AppPart::Timeline => Tab::Timeline,
            AppPart::Configuration => Tab::Configuration,
            AppPart::Debug => Tab::Debug,
            AppPart::All | AppPart::Instances | AppPart::Task(_) => Tab::Instances,
        })
    });
    let aria_current = move |tab: Tab| move || (active.get() == tab).then_some("page");
    let href = move |tab: Tab| move || id.with(|id| urls::tab(id, tab));
    view! {
        <nav class="tabs" aria-label=words.applications>
            <a href=href(Tab::Instances) aria-current=aria_current(Tab::Instances) data-noscroll="" data-testid="tab-instances">
                {words.instances_tab}<span class="n">{count}</span>
            </a>
            <a href=href(Tab::Timeline) aria-current=aria_current(Tab::Timeline) data-noscroll="" data-testid="tab-timeline">{TimelineWords::here().timeline}</a>
            <a href=href(Tab::Configuration) aria-current=aria_current(Tab::Configuration) data-noscroll="" data-testid="tab-configuration">{words.configuration}</a>
            <a href=href(Tab::Strategy) aria-current=aria_current(Tab::Strategy) data-noscroll="" data-testid="tab-strategy">{TrafficWords::here().strategy}</a>
            <a href=href(Tab::Debug) aria-current=aria_current(Tab::Debug) data-noscroll="" data-testid="tab-debug">{words.debug}</a>
        </nav>
    }
}
