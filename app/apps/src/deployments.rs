//! Pages for deployments. `/ui/deployments` lists the running ones above the history, and `/ui/deployments/<id>` shows one that runs or has
//! ended.

mod controls;
mod ended;
mod running;

use console_data::{
    DeploymentList, DeploymentRow, DeploymentsQuery, Read as _, Topic, query_pairs, unescape,
};
use kit::boot::Boot;
use kit::components::{Crumb, Crumbs, PageTitle};
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use crate::actions::ActionDialogs;
use crate::actions::Facts;
use crate::changes;
use apps_kit::i18n::DeploymentWords;
use apps_kit::i18n::deployments;
use apps_kit::urls;
use ended::EndedPage;
use running::Running;

pub(super) use controls::{Controls, Waits};

const PATH: &str = "/ui/deployments";

/// Parses the query from a URL; `None` if the URL belongs to another page.
fn read(path: &str, search: &str) -> Option<DeploymentsQuery> {
    let id = path.strip_prefix(PATH)?.trim_matches('/');
    let value = |name: &str| {
        let found = query_pairs(search.trim_start_matches('?')).find(|(key, _)| key == name);
        found.map(|(_, value)| value).unwrap_or_default()
    };
    let rollback = if value("modal") == "rollback" { value("app") } else { String::new() };
    Some(DeploymentsQuery { id: unescape(id), rollback, ..DeploymentsQuery::default() })
}

#[component]
pub fn DeploymentsPage() -> impl IntoView {
    let location = use_location();
    let page_query = Memo::new(move |last: Option<&DeploymentsQuery>| {
        let page_query =
            location.pathname.with(|path| location.search.with(|search| read(path, search)));
        page_query.or_else(|| last.cloned()).unwrap_or_default()
    });
    let topics = &[Topic::Deployment, Topic::App, Topic::Queue, Topic::Task, Topic::Attention];
    live_page(page_query, topics, kit::read, move |live| page(live, page_query))
}

fn page(live: Live<DeploymentList>, page_query: Memo<DeploymentsQuery>) -> impl IntoView {
    let rows = live.pick(|list| list.rows.clone());
    let facts = Callback::new(move |id: String| {
        let found = rows.with(|rows| rows.iter().find(|row| row.id == id).cloned());
        let DeploymentRow { apps, created, .. } = found.unwrap_or_default();
        Facts { apps, created, ..Facts::default() }
    });
    let preview = live.pick(move |list| {
        list.preview
            .clone()
            .filter(|loaded| loaded.query == page_query.with(DeploymentsQuery::to_query))
    });
    let selected_id = Memo::new(move |_| page_query.with(|page_query| page_query.id.clone()));
    let content = move || match selected_id.get().as_str() {
        "" => view! { <AllDeployments rows=rows/> }.into_any(),
        id => view! { <SingleDeployment live=live rows=rows id=id.to_owned()/> }.into_any(),
    };
    view! {
        <div class="shell solo"><main class="main" id="main">{content}</main></div>
        <ActionDialogs app=String::new() facts=facts preview=preview/>
    }
}

/// Lists the running deployments.
#[component]
fn AllDeployments(rows: Memo<Vec<DeploymentRow>>) -> impl IntoView {
    let words = DeploymentWords::here();
    let is_idle = Memo::new(move |_| rows.with(Vec::is_empty));
    let running = move || {
        if is_idle.get() {
            return view! { <p class="calm row dim" data-testid="empty">{words.none_running}</p> }
                .into_any();
        }
        view! { <section class="panel" data-testid="table-deployments"><Running rows=rows/></section> }.into_any()
    };
    view! {
        <PageTitle text=words.title/>
        <div class="page-head"><h1>{words.title}</h1></div>
        {running}
        {changes::of_everything()}
    }
}

/// Shows one deployment, whether it is in progress, has ended, or is unknown.
#[component]
fn SingleDeployment(
    live: Live<DeploymentList>,
    rows: Memo<Vec<DeploymentRow>>,
    id: String,
) -> impl IntoView {
    let words = DeploymentWords::here();
    let lang = Boot::here().lang;
    let title = deployments::title(lang, urls::short(&id));
    let steps = vec![Crumb::link(words.title, PATH), Crumb::here(urls::short(&id))];
    let ended = live.pick(|list| list.ended.first().cloned());
    // Use a memo so that progress updates do not recreate the buttons. Recreating them would lose the keyboard focus.
    let is_running = Memo::new(move |_| !rows.with(Vec::is_empty));
    let content = move || {
        if is_running.get() {
            return view! {
                <section class="panel" data-testid="table-deployments"><Running rows=rows/></section>
            }
            .into_any();
        }
        match ended.get() {
            Some(deployment) => view! { <EndedPage deployment=deployment/> }.into_any(),
            None => view! {
                <section class="panel empty" data-testid="error-row">
                    <h2>{words.unknown}</h2>
                    <p>{words.unknown_text}</p>
                    <a class="btn" href=PATH>{words.all}</a>
                </section>
            }
            .into_any(),
        }
    };
    view! {
        <PageTitle text=title.clone()/>
        <Crumbs steps=steps/>
        <div class="page-head"><h1 title=id>{title}</h1></div>
        {content}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_url_selects_one_deployment_or_the_list() {
        let selected_id = read("/ui/deployments/97c136bf-aa", "").unwrap();
        assert_eq!(selected_id.id, "97c136bf-aa");
        assert_eq!(read("/ui/deployments", "?before=17-x"), Some(DeploymentsQuery::default()));
        assert_eq!(read("/ui/apps", ""), None);
    }
}
