//! Pages for change records. `/ui/changes?scope=<id>` lists the changes to an app, a group or all apps.
//! `/ui/changes/<version>` shows a single change.

mod detail;

use console_data::{ChangeList, ChangesQuery, Side, TimelineEntry, Topic, query_pairs, unescape};
use kit::components::{Crumb, Crumbs, PageTitle};
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use super::timeline::Entries;
use super::urls;
use crate::api;
use crate::i18n::timeline::TimelineWords;

const PATH: &str = "/ui/changes";
const TOPICS: &[Topic] = &[Topic::Deployment, Topic::App];

/// The list of changes.
#[component]
pub fn ChangesPage() -> impl IntoView {
    live_page(query(false), TOPICS, api::changes, list)
}

/// The page of one change.
#[component]
pub fn ChangePage() -> impl IntoView {
    let page_query = query(true);
    live_page(page_query, TOPICS, api::changes, move |live| detail::page(live, page_query))
}

/// Parses the page's query from the URL. If the URL no longer matches this page because the user is navigating away,
/// the previous query is kept.
fn query(has_version: bool) -> Memo<ChangesQuery> {
    let location = use_location();
    Memo::new(move |last: Option<&ChangesQuery>| {
        let page_query =
            location.pathname.with(|path| location.search.with(|search| read(path, search)));
        let page_query =
            page_query.filter(|page_query| page_query.version.is_empty() != has_version);
        page_query.or_else(|| last.cloned()).unwrap_or_default()
    })
}

fn read(path: &str, search: &str) -> Option<ChangesQuery> {
    let version = unescape(path.strip_prefix(PATH)?.trim_matches('/'));
    let value = |name: &str| {
        let found = query_pairs(search.trim_start_matches('?')).find(|(key, _)| key == name);
        found.map(|(_, value)| value).unwrap_or_default()
    };
    let side = value("modal").strip_prefix("restore-").and_then(Side::from_name);
    let restore = side.filter(|_| value("version") == version).map(|side| (side, value("app")));
    Some(ChangesQuery { scope: value("scope").trim().to_owned(), version, restore })
}

fn list(live: Live<ChangeList>) -> AnyView {
    let words = TimelineWords::here();
    let scope = live.pick(|list| list.scope.clone());
    let entries =
        live.pick(|list| list.rows.iter().cloned().map(TimelineEntry::Change).collect::<Vec<_>>());
    let trail = move || scope.with(|scope| (scope != "/").then(|| crumbs(scope, None)));
    view! {
        <PageTitle text=words.changes/>
        <div class="shell solo">
            <main class="main" id="main">
                {trail}
                <div class="page-head"><h1>{words.changes}</h1><span class="grow"></span><ScopeForm scope=scope/></div>
                <Entries scope=scope entries=entries/>
            </main>
        </div>
    }
    .into_any()
}

#[component]
fn ScopeForm(scope: Memo<String>) -> impl IntoView {
    let words = TimelineWords::here();
    view! {
        <form class="row scope-form" method="get" action=PATH>
            <label for="scope">{words.scope}</label>
            <input class="in" id="scope" name="scope" autocomplete="off" prop:value=scope value=scope.get_untracked()/>
            <button type="submit" class="btn">{words.show}</button>
        </form>
    }
}

/// The root, the groups above `scope`, and `scope` itself.
fn enclosing(scope: &str) -> Vec<&str> {
    let mut ids = vec!["/"];
    ids.extend(urls::groups_above(scope).into_iter().map(|(_, id)| id));
    ids.extend((scope != "/").then_some(scope));
    ids
}

/// Breadcrumbs that link to the change lists of the enclosing groups.
fn crumbs(scope: &str, version: Option<&str>) -> AnyView {
    let links = enclosing(scope).into_iter().map(|id| {
        let name = id.rsplit('/').next().filter(|name| !name.is_empty());
        Crumb::link(name.unwrap_or(TimelineWords::here().changes), urls::changes(id))
    });
    let mut steps: Vec<Crumb> = links.chain(version.map(Crumb::here)).collect();
    if let Some(last) = steps.last_mut() {
        last.href = None;
    }
    view! { <Crumbs steps=steps/> }.into_any()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rollback_is_previewed_only_for_the_change_that_the_page_shows() {
        let dialog = "?scope=%2Fa%2Fb&modal=restore-before&app=%2Fa&version=1%3A2";
        let page_query = read("/ui/changes/1:2", dialog).unwrap();
        assert_eq!(page_query.scope, "/a/b");
        assert_eq!(page_query.restore, Some((Side::Before, "/a".to_owned())));
        assert_eq!(read("/ui/changes/1:3", dialog).unwrap().restore, None);
        assert_eq!(read("/ui/apps", ""), None);
    }

    #[test]
    fn each_enclosing_scope_is_listed_once() {
        assert_eq!(enclosing("/a/b"), ["/", "/a", "/a/b"]);
        assert_eq!(enclosing("/"), ["/"]);
    }
}
