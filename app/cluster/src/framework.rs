//! The page of a framework, `/ui/frameworks/:framework`, and of its part on one agent,
//! `/ui/agents/:id/frameworks/:framework`.

use console_data::{FrameworkDetail, FrameworkQuery, FrameworkRow, TaskScope, Topic};
use kit::components::{CopyButton, Crumb, Crumbs, PageTitle, Status, TimeAgo, Tone};
use kit::format;
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::hooks::{use_location, use_params_map};

use crate::amounts::AmountTable;
use crate::executors::ExecutorTable;
use crate::frameworks::web_ui_url;
use crate::i18n::ClusterWords;
use crate::links;
use crate::tasks::TaskTable;

/// The page of a framework.
#[component]
pub fn FrameworkPage() -> impl IntoView {
    let (params, search) = (use_params_map(), use_location().search);
    let query = Memo::new(move |_| FrameworkQuery {
        agent: params.with(|params| params.get("id")),
        framework: params.with(|params| params.get("framework").unwrap_or_default()),
        lists: search.with(|search| search.trim_start_matches('?').to_owned()),
    });
    live_page(query, &[Topic::Agent, Topic::Framework, Topic::Task], kit::read, framework)
}

fn framework(live: Live<FrameworkDetail>) -> impl IntoView {
    let words = ClusterWords::here();
    let id = live.pick(|detail| detail.framework.id.clone());
    let name = live.pick(|detail| detail.framework.name.clone());
    let agent = live.pick(|detail| detail.agent_id.clone());
    let crumbs = move || {
        let parent = match agent.get() {
            Some(id) => {
                Crumb::link(format!("{} {}", words.agent, format::short_id(&id)), links::agent(&id))
            }
            None => Crumb::link(words.frameworks, "/ui/frameworks"),
        };
        view! { <Crumbs steps=vec![Crumb::link(words.master, "/"), parent, Crumb::here(words.framework)]/> }
    };
    let state = live.pick(move |detail| match detail.framework {
        FrameworkRow { unregistered_ms: Some(_), .. } => (Tone::NEUTRAL, words.ended),
        FrameworkRow { active: true, .. } => (Tone::OK, words.agent_active),
        FrameworkRow { active: false, .. } => (Tone::WARN, words.framework_inactive),
    });
    let url = live.pick(|detail| web_ui_url(&detail.framework));
    let web_ui = move || {
        url.get()
            .map(|url| view! { <a class="btn" href=url rel="external noopener">{words.web_ui}</a> })
    };
    view! {
        <PageTitle text=name/>
        <div class="shell wide">
            <FrameworkFacts live=live/>
            <main class="main" id="main">
                {crumbs}
                <div class="page-head" data-testid="framework-head">
                    <h1 class="verbatim">{name}</h1>
                    <Status tone=Signal::derive(move || state.get().0) word=Signal::derive(move || state.get().1.to_owned())/>
                    <span class="kid dim" title=id>{move || id.with(|id| format::short_id(id))}<CopyButton text=id/></span>
                    <span class="grow"></span>
                    {web_ui}
                </div>
                <ExecutorTable
                    rows=live.pick(|detail| detail.executors.rows.clone())
                    page=live.pick(|detail| detail.executors.clone())
                />
                <TaskTable scope=TaskScope::Active prefix="" page=live.pick(|detail| detail.active.clone())/>
                <TaskTable scope=TaskScope::Unreachable prefix="u-" page=live.pick(|detail| detail.unreachable.clone())/>
                <TaskTable scope=TaskScope::Completed prefix="c-" page=live.pick(|detail| detail.completed.clone())/>
            </main>
        </div>
    }
}

#[component]
fn FrameworkFacts(live: Live<FrameworkDetail>) -> impl IntoView {
    let words = ClusterWords::here();
    let text = move |pick: fn(&FrameworkRow) -> String| live.pick(move |it| pick(&it.framework));
    let columns = live.pick(|detail| vec![detail.framework.used, detail.framework.offered]);
    view! {
        <aside class="side" aria-label=words.framework>
            <section class="side-card" data-testid="sidebar-framework">
                <dl class="facts">
                    <dt>{words.host_fact}</dt><dd>{text(|row| if row.host.is_empty() { "-".to_owned() } else { row.host.clone() })}</dd>
                    <dt>{words.user_fact}</dt><dd>{text(|row| row.user.clone())}</dd>
                    <dt>{words.roles_fact}</dt><dd>{text(|row| row.roles.join(", "))}</dd>
                    <dt>{words.principal_fact}</dt><dd>{text(|row| row.principal.clone().unwrap_or_else(|| "-".to_owned()))}</dd>
                    <dt>{words.registered_fact}</dt><dd><TimeAgo at=live.pick(|detail| detail.framework.registered_ms)/></dd>
                    <dt>{words.reregistered_fact}</dt><dd><TimeAgo at=live.pick(|detail| detail.framework.reregistered_ms)/></dd>
                </dl>
            </section>
            <AmountTable heads=vec![words.allocated, words.offered] columns=columns/>
        </aside>
    }
}
