//! The tasks of all frameworks, `/ui/tasks`.

use console_data::{Home, HomeQuery, TaskScope, Topic};
use kit::components::PageTitle;
use kit::i18n::ShellWords;
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use crate::tasks::TaskTable;

#[component]
pub fn TasksPage() -> impl IntoView {
    let search = use_location().search;
    let query = Memo::new(move |_| {
        search.with(|search| HomeQuery::from_query(search.trim_start_matches('?')))
    });
    live_page(query, &[Topic::Task, Topic::Agent, Topic::Framework], kit::read, page)
}

fn page(live: Live<Home>) -> AnyView {
    let title = ShellWords::here().tasks;
    view! {
        <PageTitle text=title/>
        <div class="shell solo">
            <main class="main" id="main">
                <div class="page-head"><h1>{title}</h1></div>
                <TaskTable scope=TaskScope::Active prefix="" page=live.pick(|home| home.active.clone())/>
                <TaskTable scope=TaskScope::Unreachable prefix="u-" page=live.pick(|home| home.unreachable.clone())/>
                <TaskTable scope=TaskScope::Completed prefix="c-" page=live.pick(|home| home.completed.clone())/>
            </main>
        </div>
    }
    .into_any()
}
