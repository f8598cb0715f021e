//! `/ui/changes?scope=<id>` is the history of a group, of everything, or of an app that may no longer exist.
//! `/ui/changes/<version>` shows a single change.

mod detail;

use console_data::{ChangeList, ChangesQuery, HistoryQuery, Side, Topic, query_pairs, unescape};
use kit::components::{Crumb, Crumbs, PageTitle};
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use apps_kit::history::History;
use apps_kit::i18n::history::HistoryWords;
use apps_kit::urls;

const PATH: &str = "/ui/changes";
const TOPICS: &[Topic] = &[Topic::Deployment, Topic::App];
const HISTORY_TOPICS: &[Topic] = &[Topic::Deployment, Topic::App, Topic::Attention];

/// The history.
#[component]
pub fn ChangesPage() -> impl IntoView {
    live_page(query(false), HISTORY_TOPICS, kit::read, list)
}

/// The history of everything, as a section of another page.
pub(super) fn of_everything() -> AnyView {
    let search = use_location().search;
    let query = Memo::new(move |_| search.with(|search| read(PATH, search)).unwrap_or_default());
    let section = |live: Live<ChangeList>| {
        let (scope, timeline) =
            (live.pick(|it| it.scope.clone()), live.pick(|it| it.history.clone()));
        view! { <h2>{HistoryWords::here().title}</h2><History scope=scope timeline=timeline/> }
    };
    live_page(query, HISTORY_TOPICS, kit::read, section).into_any()
}

/// The page of one change.
#[component]
pub fn ChangePage() -> impl IntoView {
    let page_query = query(true);
    live_page(page_query, TOPICS, kit::read, move |live| detail::page(live, page_query))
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
    let history =
        version.is_empty().then(|| HistoryQuery::from_query(search.trim_start_matches('?')));
    Some(ChangesQuery { scope: value("scope").trim().to_owned(), version, restore, history })
}

fn list(live: Live<ChangeList>) -> AnyView {
    let words = HistoryWords::here();
    let scope = live.pick(|list| list.scope.clone());
    let timeline = live.pick(|list| list.history.clone());
    let trail = move || scope.with(|scope| (scope != "/").then(|| crumbs(scope, None)));
    let name = move || scope.with(|scope| (scope != "/").then(|| scope.clone()));
    view! {
        <PageTitle text=words.title/>
        <div class="shell solo">
            <main class="main" id="main">
                {trail}
                <div class="page-head"><h1>{words.title}</h1><span class="named">{name}</span></div>
                <History scope=scope timeline=timeline/>
            </main>
        </div>
    }
    .into_any()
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
        Crumb::link(name.unwrap_or(HistoryWords::here().title), urls::changes(id))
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
