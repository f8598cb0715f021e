//! The page of an executor, `/ui/agents/:id/frameworks/:framework/executors/:executor`.

use console_data::{ExecutorDetail, ExecutorQuery, TaskScope, Topic, UseOf, unescape};
use kit::components::{CopyButton, Crumb, Crumbs, PageTitle, UsePanel};
use kit::format;
use kit::live::{Live, LiveCharts, live_page_with_charts};
use leptos::ev::MouseEvent;
use leptos::prelude::*;
use leptos_router::hooks::{use_location, use_params_map};

use crate::amounts::AmountTable;
use crate::i18n::ClusterWords;
use crate::tasks::{TaskList, TaskTable};
use crate::{executors, links};

/// The page of an executor.
#[component]
pub fn ExecutorPage() -> impl IntoView {
    let (params, location) = (use_params_map(), use_location());
    let (path, search) = (location.pathname, location.search);
    // The router decodes its parameters twice, which changes an id with a percent sign.
    let id = Memo::new(move |_| {
        params.track();
        let path = path.get_untracked().replace('+', "%2B");
        unescape(path.trim_end_matches('/').rsplit('/').next().unwrap_or_default())
    });
    let param = move |name| params.with(|params| params.get(name).unwrap_or_default());
    let query = Memo::new(move |_| ExecutorQuery {
        agent: param("id"),
        framework: param("framework"),
        executor: id.get(),
        lists: search.with(|search| search.trim_start_matches('?').to_owned()),
    });
    let subject = Signal::derive(move || {
        let ExecutorQuery { agent, framework, executor, .. } = query.get();
        Some(UseOf::Executor { agent, framework, executor })
    });
    live_page_with_charts(query, &[Topic::Agent, Topic::Task], kit::read, subject, executor)
}

fn executor(live: Live<ExecutorDetail>, charts: LiveCharts) -> impl IntoView {
    let words = ClusterWords::here();
    let row = live.pick(|detail| detail.executor.clone());
    let id = live.pick(|detail| detail.executor.id.clone());
    let place = live
        .pick(|detail| (detail.executor.agent_id.clone(), detail.executor.framework_id.clone()));
    let framework_page = move || place.with(|(agent, id)| links::framework(Some(agent), id));
    let crumbs = move || {
        let steps = vec![
            Crumb::link(words.master, "/"),
            Crumb::link(words.agent, place.with(|(agent, _)| links::agent(agent))),
            Crumb::link(words.framework, framework_page()),
            Crumb::here(words.executor),
        ];
        view! { <Crumbs steps=steps/> }
    };
    // The links of the lists have this page's path, so keep them from the router if it would misread that path.
    let bypass_router = move |event: MouseEvent| {
        if id.with_untracked(|id| links::rel(id).is_some()) {
            event.stop_propagation();
        }
    };
    let name = live.pick(|detail| detail.executor.name.clone().unwrap_or_else(|| "-".to_owned()));
    let kind =
        live.pick(move |it| if it.executor.is_custom { words.custom } else { words.built_in });
    let framework = live.pick(|detail| {
        detail.framework.clone().unwrap_or_else(|| format::short_id(&detail.executor.framework_id))
    });
    let columns = live.pick(|detail| {
        let (own, all) = (detail.executor.own, detail.executor.allocated);
        vec![own, all.minus(own), all]
    });
    view! {
        <PageTitle text=id/>
        <div class="shell wide">
            <aside class="side" aria-label=words.executor>
                <section class="side-card" data-testid="sidebar-executor">
                    <dl class="facts">
                        <dt>{words.name_fact}</dt><dd>{name}</dd>
                        <dt>{words.kind_fact}</dt><dd>{kind}</dd>
                        <dt>{words.framework_fact}</dt><dd><a href=framework_page>{framework}</a></dd>
                        <dt>{words.agent_fact}</dt><dd>{executors::host(row)}</dd>
                    </dl>
                </section>
                <AmountTable heads=vec![words.executor_itself, words.tasks, words.total] columns=columns/>
            </aside>
            <main class="main" id="main" on:click=bypass_router>
                {crumbs}
                <div class="page-head" data-testid="executor-head">
                    <h1 class="verbatim">{id}</h1>
                    <CopyButton text=id/>
                    {executors::state(row)}
                    <span class="grow"></span>
                    {executors::sandbox(row, Some("btn"))}
                </div>
                <UsePanel charts=charts/>
                <TaskTable scope=TaskScope::Active prefix="" page=live.pick(|detail| detail.active.clone())/>
                <TaskTable scope=TaskList::Queued prefix="q-" page=live.pick(|detail| detail.queued.clone())/>
                <TaskTable scope=TaskScope::Completed prefix="c-" page=live.pick(|detail| detail.completed.clone())/>
            </main>
        </div>
    }
}
