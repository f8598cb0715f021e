//! Deployments: `/ui/deployments` lists those in progress and those that have ended, `/ui/deployments/<id>` shows a
//! single one.

mod controls;
mod ended;
mod running;

use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::console::{
    DeploymentList, DeploymentRow, DeploymentsQuery, Topic, query_pairs, unescape,
};

use ended::{EndedPage, EndedTable};
use running::Running;

use super::actions::{ActionDialogs, Facts};
use super::place;
use crate::api;
use crate::boot::Boot;
use crate::components::{Crumb, Crumbs, PageTitle};
use crate::i18n::DeploymentWords;
use crate::i18n::apps::deployments;
use crate::live::{Live, live_page};

pub(super) use controls::Waits;

const PATH: &str = "/ui/deployments";

/// Parses the query from a URL; `None` if the URL belongs to another page.
fn read(path: &str, search: &str) -> Option<DeploymentsQuery> {
    let id = path.strip_prefix(PATH)?.trim_matches('/');
    let value = |name: &str| {
        let found = query_pairs(search.trim_start_matches('?')).find(|(key, _)| key == name);
        found.map(|(_, value)| value).unwrap_or_default()
    };
    let rollback = if value("modal") == "rollback" { value("app") } else { String::new() };
    Some(DeploymentsQuery { id: unescape(id), with_ended: true, before: value("before"), rollback })
}

#[component]
pub fn DeploymentsPage() -> impl IntoView {
    let location = use_location();
    let asked = Memo::new(move |last: Option<&DeploymentsQuery>| {
        let asked =
            location.pathname.with(|path| location.search.with(|search| read(path, search)));
        asked.or_else(|| last.cloned()).unwrap_or_default()
    });
    let topics = &[Topic::Deployment, Topic::App, Topic::Queue, Topic::Task];
    live_page(asked, topics, api::apps::all_deployments, move |live| page(live, asked))
}

fn page(live: Live<DeploymentList>, asked: Memo<DeploymentsQuery>) -> impl IntoView {
    let rows = live.pick(|list| list.rows.clone());
    let facts = Callback::new(move |id: String| {
        let found = rows.with(|rows| rows.iter().find(|row| row.id == id).cloned());
        let DeploymentRow { apps, created, .. } = found.unwrap_or_default();
        Facts { apps, created, ..Facts::default() }
    });
    let preview = live.pick(move |list| {
        list.preview.clone().filter(|it| it.query == asked.with(DeploymentsQuery::to_query))
    });
    let one = Memo::new(move |_| asked.with(|asked| asked.id.clone()));
    let content = move || match one.get().as_str() {
        "" => view! { <All live=live rows=rows/> }.into_any(),
        id => view! { <One live=live rows=rows id=id.to_owned()/> }.into_any(),
    };
    view! {
        <div class="shell solo"><main class="main" id="main">{content}</main></div>
        <ActionDialogs app=String::new() facts=facts preview=preview/>
    }
}

/// Lists running and past deployments.
#[component]
fn All(live: Live<DeploymentList>, rows: Memo<Vec<DeploymentRow>>) -> impl IntoView {
    let words = DeploymentWords::here();
    let none = move || {
        rows.with(Vec::is_empty).then(|| {
            view! {
                <div class="empty" data-testid="empty"><h2>{words.none_running}</h2><p>{words.none_running_text}</p></div>
            }
        })
    };
    let count = move || rows.with(Vec::len);
    view! {
        <PageTitle text=words.title/>
        <div class="page-head"><h1>{words.title}</h1><span class="muted">{count}</span></div>
        <section class="panel" data-testid="table-deployments">
            <Running rows=rows/>
            {none}
        </section>
        <EndedTable live=live/>
    }
}

/// Shows one deployment, whether it is in progress, has ended, or is unknown.
#[component]
fn One(live: Live<DeploymentList>, rows: Memo<Vec<DeploymentRow>>, id: String) -> impl IntoView {
    let words = DeploymentWords::here();
    let lang = Boot::here().lang;
    let title = deployments::title(lang, place::short(&id));
    let steps = vec![Crumb::link(words.title, PATH), Crumb::here(place::short(&id))];
    let ended = live.pick(|list| list.ended.first().cloned());
    // Use a memo so that progress updates do not recreate the buttons, which would lose the keyboard focus.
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
    fn an_address_names_one_deployment_or_a_page_of_all() {
        let one = read("/ui/deployments/97c136bf-aa", "").unwrap();
        assert_eq!(one.id, "97c136bf-aa");
        let older = read("/ui/deployments", "?before=17-x&modal=rollback").unwrap();
        assert_eq!((older.id.as_str(), older.before.as_str()), ("", "17-x"));
        assert_eq!(read("/ui/apps", ""), None);
    }
}
