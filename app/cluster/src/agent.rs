//! The page of an agent, `/ui/agents/:id`.

use console_data::{
    AgentDetail, AgentQuery, AgentState, FrameworkRow, LossQuery, MapQuery, Reserved, TaskScope,
    Topic, UseOf, WhatIf,
};
use kit::api::Pending;
use kit::components::{
    CopyButton, Crumb, Crumbs, Modal, NeedsAttention, PageTitle, Status, TimeAgo, UsePanel,
};
use kit::format;
use kit::live::{Live, LiveCharts, live_page_with_charts};
use leptos::prelude::*;
use leptos_router::hooks::use_params_map;

use super::agents::state_of;
use super::amounts::AmountTable;
use super::executors::ExecutorTable;
use super::frameworks::FrameworkTable;
use super::home::TaskNumbers;
use super::tasks::PlainTaskTable;
use super::{agent_actions, links};
use crate::i18n::ClusterWords;
use crate::i18n::switches::SwitchWords;
use crate::i18n::what_if::WhatIfWords;

/// The page of an agent.
#[component]
pub fn AgentPage() -> impl IntoView {
    let params = use_params_map();
    let id = Memo::new(move |_| params.with(|params| params.get("id").unwrap_or_default()));
    let subject = Signal::derive(move || Some(UseOf::Agent(id.get())));
    let dialog = Modal::here().value("modal");
    live_page_with_charts(
        Memo::new(move |_| (id.get(), dialog.with(|name| name == "drain"))),
        &[Topic::Agent, Topic::Task, Topic::Attention],
        load,
        subject,
        agent,
    )
}

/// The agent, and what a drain would do while its dialog is open.
type Data = (AgentDetail, Option<WhatIf>);

fn load((id, is_drain_open): (String, bool)) -> Pending<Data> {
    let drain =
        is_drain_open.then(|| kit::read(LossQuery { agents: vec![id.clone()], is_drain: true }));
    let detail = kit::read(AgentQuery { id });
    Box::pin(async move {
        let detail = detail.await?;
        // An agent that is gone has a page, but cannot be drained.
        let drain = match drain.filter(|_| detail.agent.state != AgentState::Gone) {
            Some(drain) => Some(drain.await?),
            None => None,
        };
        Ok((detail, drain))
    })
}

fn agent(live: Live<Data>, charts: LiveCharts) -> impl IntoView {
    let words = ClusterWords::here();
    let id = live.pick(|(detail, _)| detail.agent.id.clone());
    let host = live.pick(|(detail, _)| detail.agent.name().to_owned());
    let state = live.pick(|(detail, _)| detail.agent.state);
    let row = live.pick(|(detail, _)| detail.agent.clone());
    let reserved = live.pick(|(detail, _)| detail.reserved.clone());
    let crumbs = move || {
        let here = format!("{} {}", words.agent, id.with(|id| format::short_id(id)));
        view! { <Crumbs steps=vec![Crumb::link(words.master, "/"), Crumb::link(words.agents, "/ui/agents"), Crumb::here(here)]/> }
    };
    let what_if = move || {
        let href = links::map(&MapQuery { without: id.get(), ..MapQuery::default() });
        (!matches!(state.get(), AgentState::Unreachable | AgentState::Gone))
            .then(|| view! { <a class="btn" href=href data-testid="open-what-if">{WhatIfWords::here().ask}</a> })
    };
    view! {
        <PageTitle text=host/>
        <div class="shell wide">
            <AgentFacts live=live/>
            <main class="main" id="main">
                {crumbs}
                <div class="page-head" data-testid="agent-head">
                    <h1>{host}</h1>
                    <Status
                        tone=Signal::derive(move || state_of(state.get()).0)
                        word=Signal::derive(move || state_of(state.get()).1.to_owned())
                    />
                    <span class="kid dim">{id}<CopyButton text=id/></span>
                    <span class="grow"></span>
                    <div class="row">{what_if}{agent_actions::action_links(row, "btn")}</div>
                </div>
                <NeedsAttention attention=live.pick(|(detail, _)| detail.attention.clone())/>
                {agent_actions::notes(row, "banner warn")}
                <UsePanel charts=charts/>
                <ExecutorTable rows=live.pick(|(detail, _)| detail.executors.clone())/>
                <PlainTaskTable scope=TaskScope::Active rows=live.pick(|(detail, _)| detail.tasks.clone())/>
                <FrameworkTable
                    title=words.frameworks
                    slug="table-frameworks"
                    empty=words.no_active_frameworks
                    rows=live.pick(|(detail, _)| -> Vec<FrameworkRow> { detail.frameworks.clone() })
                />
                <PlainTaskTable scope=TaskScope::Completed rows=live.pick(|(detail, _)| detail.completed.clone())/>
                {move || reserved.with(|all| (!all.is_empty()).then(|| reservations(all)))}
            </main>
        </div>
        {agent_actions::page_dialogs(row, live.pick(|(_, drain)| drain.clone()))}
    }
}

fn reservations(all: &[Reserved]) -> AnyView {
    let (cluster, words) = (ClusterWords::here(), SwitchWords::here());
    let heads = [cluster.cpus, cluster.gpus, cluster.mem, cluster.disk, words.volumes];
    let row = |Reserved { role, amount, volumes }: &Reserved| {
        let texts = [
            format::number(amount.cpus),
            format::number(amount.gpus),
            format::mebibytes(amount.mem),
            format::mebibytes(amount.disk),
            volumes.to_string(),
        ];
        let cells = heads
            .into_iter()
            .zip(texts)
            .map(|(head, text)| view! { <td data-l=head>{text}</td> })
            .collect_view();
        view! { <tr><td class="head"><span class="name role-name">{role.clone()}</span></td>{cells}</tr> }
    };
    let rows = all.iter().map(row).collect_view();
    let heads = [cluster.role]
        .into_iter()
        .chain(heads)
        .map(|head| view! { <th scope="col">{head}</th> })
        .collect_view();
    view! {
        <section class="panel">
            <div class="panel-head"><h2>{words.reservations}</h2></div>
            <table class="tbl to-cards" data-testid="table-reservations">
                <caption class="sr">{words.reservations}</caption>
                <thead><tr>{heads}</tr></thead>
                <tbody>{rows}</tbody>
            </table>
        </section>
    }
    .into_any()
}

#[component]
fn AgentFacts(live: Live<Data>) -> impl IntoView {
    let words = ClusterWords::here();
    let text = move |pick: fn(&AgentDetail) -> String| live.pick(move |(detail, _)| pick(detail));
    let attributes = live.pick(|(detail, _)| detail.agent.attributes.clone());
    let labels = move || {
        let all = attributes.get();
        if all.is_empty() {
            return view! { <p class="muted">{words.no_attributes}</p> }.into_any();
        }
        all.into_iter()
            .map(|text| view! { <span class="label">{text}</span>" " })
            .collect_view()
            .into_any()
    };
    let columns = live.pick(|(detail, _)| {
        let (allocated, total) = (detail.agent.allocated, detail.agent.total);
        vec![allocated, total.minus(allocated), total]
    });
    let or_dash = |value: &Option<String>| value.clone().unwrap_or_else(|| "-".to_owned());
    view! {
        <aside class="side" aria-label=words.agent>
            <section class="side-card" data-testid="sidebar-agent">
                <dl class="facts">
                    <dt>{words.cluster}</dt><dd>{live.pick(move |(detail, _)| or_dash(&detail.cluster))}</dd>
                    <dt>{words.agent_fact}</dt><dd>{text(|detail| detail.agent.host.clone())}</dd>
                    <dt>{words.address_fact}</dt><dd>{text(|detail| detail.agent.address.clone())}</dd>
                    <dt>{words.version}</dt><dd>{text(|detail| detail.version.clone())}</dd>
                    <dt>{words.master_fact}</dt><dd>{live.pick(move |(detail, _)| or_dash(&detail.master))}</dd>
                    <dt>{words.ports_fact}</dt><dd class="mono">{text(|detail| detail.ports.clone())}</dd>
                    <dt>{words.registered_fact}</dt><dd><TimeAgo at=live.pick(|(detail, _)| detail.agent.registered_ms)/></dd>
                    <dt>{words.reregistered_fact}</dt><dd><TimeAgo at=live.pick(|(detail, _)| detail.agent.reregistered_ms)/></dd>
                </dl>
            </section>
            <section class="side-card"><h2>{words.attributes}</h2>{labels}</section>
            <TaskNumbers counts=live.pick(|(detail, _)| detail.counts).into()/>
            <AmountTable heads=vec![words.allocated, words.available, words.total] columns=columns/>
        </aside>
    }
}
