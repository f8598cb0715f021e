//! The cluster console's home page: a summary next to the task tables.

use console_data::{Amount, Home, HomeQuery, Overview, TaskCounts, TaskScope, Topic, UseOf};
use kit::boot::Boot;
use kit::components::{
    CopyButton, Icon, Masters, NeedsAttention, NoAuthNotice, PageTitle, TimeAgo, UsePanel,
    log_warning,
};
use kit::format;
use kit::i18n::{ShellWords, phrases};
use kit::live::{Live, LiveCharts, live_page_with_charts};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use super::tasks::TaskTable;
use crate::i18n::ClusterWords;

/// The home page.
#[component]
pub fn HomePage() -> impl IntoView {
    let search = use_location().search;
    let query = Memo::new(move |_| {
        search.with(|search| HomeQuery::from_query(search.trim_start_matches('?')).abridged())
    });
    live_page_with_charts(
        query,
        &[Topic::Task, Topic::Agent, Topic::Framework, Topic::Leader, Topic::Attention],
        kit::read,
        Signal::stored(Some(UseOf::Cluster)),
        home,
    )
}

fn home(live: Live<Home>, charts: LiveCharts) -> impl IntoView {
    let words = ClusterWords::here();
    let overview = live.pick(|home| home.overview.clone());
    let title = move || {
        overview.with(|facts| facts.cluster.clone().unwrap_or_else(|| words.master.to_owned()))
    };
    let id = Memo::new(move |_| overview.with(|facts| facts.master_id.clone()));
    let unreachable = live.pick(|home| home.unreachable.clone());
    let has_unreachable = live.pick(|home| home.unreachable.total > 0);
    view! {
        <PageTitle text=title/>
        <Notices facts=overview/>
        <div class="shell wide">
            <Facts facts=overview/>
            <main class="main" id="main">
                <div class="page-head">
                    <h1>{words.master}</h1>
                    <span class="kid dim">{id}<CopyButton text=id/></span>
                </div>
                <NeedsAttention attention=live.pick(|home| home.attention.clone()) is_start=true left_out=live.pick(|home| home.left_out)/>
                <TaskTable scope=TaskScope::Active prefix="" page=live.pick(|home| home.active.clone())/>
                <Masters masters=live.pick(|home| home.overview.masters.clone()) leads=|master| master.leads_mesos/>
                <UsePanel charts=charts/>
                {move || has_unreachable.get().then(|| view! { <TaskTable scope=TaskScope::Unreachable prefix="u-" page=unreachable/> })}
                <TaskTable scope=TaskScope::Completed prefix="c-" page=live.pick(|home| home.completed.clone())/>
            </main>
        </div>
    }
}

/// Cluster-wide warnings, for example that there is no leader or that the cluster can be changed without signing in.
#[component]
fn Notices(facts: Memo<Overview>) -> impl IntoView {
    let words = ClusterWords::here();
    let no_leader = move || {
        facts.with(|facts| facts.leader.is_none()).then(|| {
            view! { <div class="strip warn" role="status" data-testid="leader-strip"><Icon name="warn"/><span>{words.no_leader}</span></div> }
        })
    };
    let no_history = move || {
        facts.with(|facts| facts.history_problem.clone()).map(|problem| {
            view! {
                <div class="strip warn" role="status" data-testid="history-strip">
                    <Icon name="warn"/>
                    <span>{words.no_history}" "{problem}</span>
                </div>
            }
        })
    };
    let log_warning =
        move || facts.with(|facts| log_warning(facts.disk_full, facts.log_problem.clone()));
    let opened = opened_server();
    let elsewhere = Memo::new(move |_| facts.with(|facts| other_leader(facts, &opened)));
    let not_leading = move || {
        let href = format!("//{}/", elsewhere.get()?);
        Some(view! {
            <div class="strip with-action" role="status" data-testid="leader-strip">
                <Icon name="info"/><span>{words.not_leading}</span><a class="btn sm" href=href rel="external">{words.go_to_leader}</a>
            </div>
        })
    };
    view! { {no_leader}{not_leading}{log_warning}<NoAuthNotice/>{no_history} }
}

/// The host and port in the browser's address. The data cannot tell, because it always comes from the leader.
fn opened_server() -> String {
    Boot::here().origin.rsplit('/').next().unwrap_or_default().to_owned()
}

/// The leader, if `opened` is the address of another master. A proxy's address, or a name, could be any of them.
fn other_leader(facts: &Overview, opened: &str) -> Option<String> {
    let host = |address| str::rsplit_once(address, ':').map(|(host, _)| host);
    let mut here = facts.masters.iter().filter(|it| host(&it.address) == host(opened)).peekable();
    facts.leader.clone().filter(|_| here.peek().is_some() && here.all(|it| !it.leads_mesos))
}

#[component]
fn Facts(facts: Memo<Overview>) -> impl IntoView {
    let words = ClusterWords::here();
    view! {
        <aside class="side" aria-label=words.facts>
            <Identity facts=facts/>
            <section class="side-card" data-testid="sidebar-agents">
                <h2>{words.agents}" "<a href="/ui/agents">{ShellWords::here().view}</a></h2>
                <dl class="facts num">
                    <Count label=words.activated count=move || facts.with(|facts| facts.agents.activated)/>
                    <Count label=words.deactivated count=move || facts.with(|facts| facts.agents.deactivated)/>
                    <Count label=words.unreachable count=move || facts.with(|facts| facts.agents.unreachable) is_alarm=true/>
                </dl>
            </section>
            <TaskNumbers counts=Signal::derive(move || facts.with(|facts| facts.tasks)) note=words.since_election/>
            <ResourceTable facts=facts/>
        </aside>
    }
}

#[component]
fn Identity(facts: Memo<Overview>) -> impl IntoView {
    let words = ClusterWords::here();
    let lang = Boot::here().lang;
    let fact = move |pick: fn(&Overview) -> Option<u64>| Signal::derive(move || facts.with(pick));
    let name = move || match facts.with(|facts| facts.cluster.clone()) {
        Some(name) => view! { <span>{name}</span> }.into_any(),
        None => {
            view! { <span class="muted" title=words.unnamed_hint>{words.unnamed}</span> }.into_any()
        }
    };
    let leader = move || match facts.with(|facts| facts.leader.clone()) {
        Some(leader) => {
            view! { <a href=format!("//{leader}/") rel="external">{leader.clone()}</a> }.into_any()
        }
        None => view! { <span class="muted">{words.unknown}</span> }.into_any(),
    };
    let by = move || {
        facts
            .with(|facts| facts.built_by.clone())
            .map(|user| view! { " "<em>{phrases::built_by(lang, &user)}</em> })
    };
    view! {
        <section class="side-card" data-testid="sidebar-cluster">
            <h2>{words.masters}" "<a href="/ui/masters">{ShellWords::here().view}</a></h2>
            <dl class="facts">
                <dt>{words.cluster}</dt><dd>{name}</dd>
                <dt>{words.leader}</dt><dd>{leader}</dd>
                <dt>{words.server}</dt><dd>{opened_server()}</dd>
                <dt>{words.version}</dt><dd>{move || facts.with(|facts| format!("Mesos API {}", facts.version))}</dd>
                <dt>{words.built}</dt><dd><TimeAgo at=fact(|facts| facts.built_ms)/>{by}</dd>
                <dt>{words.started_fact}</dt><dd><TimeAgo at=fact(|facts| Some(facts.started_ms))/></dd>
                <dt>{words.elected}</dt><dd><TimeAgo at=fact(|facts| facts.elected_ms)/></dd>
            </dl>
        </section>
    }
}

/// A number with its label. Zeros are greyed out but never hidden.
#[component]
fn Count<F>(
    label: &'static str,
    count: F,
    /// Whether any number but 0 is bad news.
    #[prop(optional)]
    is_alarm: bool,
) -> impl IntoView
where
    F: Fn() -> u64 + Clone + Send + Sync + 'static,
{
    let (count_for_label, count_for_value) = (count.clone(), count.clone());
    view! {
        <dt class:z=move || count_for_label() == 0>{label}</dt>
        <dd class=move || if count_for_value() == 0 { "z" } else if is_alarm { "is-danger" } else { "" }>{move || format::count(count())}</dd>
    }
}

/// Task counts by state. Uncommon states are listed only if their count is not zero.
#[component]
pub(super) fn TaskNumbers(
    counts: Signal<TaskCounts>,
    #[prop(optional)] note: Option<&'static str>,
) -> impl IntoView {
    let words = ClusterWords::here();
    let count_of = move |pick: fn(&TaskCounts) -> u64| move || counts.with(pick);
    let rare = move |label: &'static str, pick: fn(&TaskCounts) -> u64| {
        move || (counts.with(pick) > 0).then(|| view! { <Count label=label count=count_of(pick)/> })
    };
    view! {
        <section class="side-card" data-testid="sidebar-tasks">
            <h2>{words.tasks}{note.map(|_| view! { " "<a href="/ui/tasks">{ShellWords::here().view}</a> })}</h2>
            <dl class="facts num two">
                <Count label=words.staging count=count_of(|tasks| tasks.staging)/>
                <Count label=words.starting count=count_of(|tasks| tasks.starting)/>
                <Count label=words.running count=count_of(|tasks| tasks.running)/>
                <Count label=words.unreachable count=count_of(|tasks| tasks.unreachable)/>
                <Count label=words.killing count=count_of(|tasks| tasks.killing)/>
                <Count label=words.finished count=count_of(|tasks| tasks.finished)/>
                <Count label=words.killed count=count_of(|tasks| tasks.killed)/>
                <Count label=words.failed count=count_of(|tasks| tasks.failed)/>
                <Count label=words.lost count=count_of(|tasks| tasks.lost)/>
                {rare(words.error, |tasks| tasks.error)}
                {rare(words.dropped, |tasks| tasks.dropped)}
                {rare(words.gone, |tasks| tasks.gone)}
            </dl>
            {note.map(|note| view! { <p class="note">{note}</p> })}
        </section>
    }
}

#[component]
fn ResourceTable(facts: Memo<Overview>) -> impl IntoView {
    let words = ClusterWords::here();
    // The figures need the room.
    let lacks_gpus = move || facts.with(|facts| facts.resources.total.gpus <= 0.0);
    let line = move |label: &'static str, pick: fn(&Overview) -> Amount| {
        let cell = move |text: fn(Amount) -> String| move || facts.with(|facts| text(pick(facts)));
        view! {
            <tr>
                <th scope="row">{label}</th>
                <td>{cell(|amount| format::precise(amount.cpus))}</td>
                <td hidden=lacks_gpus>{cell(|amount| format::precise(amount.gpus))}</td>
                <td>{cell(|amount| format::mebibytes(amount.mem))}</td>
                <td>{cell(|amount| format::mebibytes(amount.disk))}</td>
            </tr>
        }
    };
    view! {
        <section class="side-card" data-testid="sidebar-resources">
            <h2>{words.resources}</h2>
            <table class="mini">
                <thead>
                    <tr>
                        <td></td>
                        <th scope="col">{words.cpus}</th>
                        <th scope="col" hidden=lacks_gpus>{words.gpus}</th>
                        <th scope="col">{words.mem}</th>
                        <th scope="col">{words.disk}</th>
                    </tr>
                </thead>
                <tbody>
                    {line(words.total, |facts| facts.resources.total)}
                    {line(words.allocated, |facts| facts.resources.allocated)}
                    {line(words.offered, |facts| facts.resources.offered)}
                    {line(words.idle, |facts| facts.resources.idle)}
                </tbody>
            </table>
        </section>
    }
}
