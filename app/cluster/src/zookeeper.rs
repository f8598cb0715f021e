//! A read-only view of the ZooKeeper tree, one node at a time: `/ui/zookeeper?path=…`.
//!
//! The node's path is read from the raw query string rather than from the router. The router decodes query parameters
//! twice, which would corrupt names that contain `%`.

mod children;
mod data;
mod facts;

use console_data::{Topic, ZnodeContent, ZnodeKind, ZnodeLookup, ZnodeQuery};
use kit::boot::Boot;
use kit::components::{CopyButton, Crumb, Crumbs, Icon, PageTitle};
use kit::format;
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use self::children::ChildTable;
use self::data::DataPanel;
use self::facts::Facts;
use super::links;
use crate::i18n::zookeeper::go_to;
use crate::i18n::{ClusterWords, ZnodeWords};

/// Maximum number of ancestors in the breadcrumbs. Each link holds a full path, so without a limit the HTML would grow
/// quadratically with the znode's depth.
const MAX_ANCESTORS: usize = 12;
/// Names longer than this many characters are shortened.
const MAX_NAME: usize = 120;

/// The page of a znode.
#[component]
pub fn ZooKeeperPage() -> impl IntoView {
    let search = use_location().search;
    let query = Memo::new(move |_| {
        search.with(|search| ZnodeQuery::from_query(search.trim_start_matches('?')))
    });
    live_page(query, &[Topic::ZooKeeper], kit::read, move |live| page(live, query))
}

fn page(live: Live<ZnodeLookup>, query: Memo<ZnodeQuery>) -> impl IntoView {
    let (words, cluster) = (ZnodeWords::here(), ClusterWords::here());
    let path = live.pick(|lookup| lookup.path.clone());
    let title = live.pick(|lookup| format!("{} · ZooKeeper", lookup.path));
    let kind =
        live.pick(move |lookup| lookup.node.as_ref().map(|node| kind_text(words, node.kind)));
    let is_readable = live.pick(|lookup| lookup.node.as_ref().map(|node| node.content.is_some()));
    let data = live.pick(|lookup| content(lookup).and_then(|znode| znode.data.clone()));
    let listing =
        live.pick(|lookup| content(lookup).map(|znode| znode.children.clone()).unwrap_or_default());
    let crumbs = move || {
        let mut steps = vec![Crumb::link(cluster.master, "/")];
        steps.extend(path.with(|path| crumbs_of(path)));
        view! { <Crumbs steps=steps/> }
    };
    let panels = move || match is_readable.get() {
        Some(true) => view! { <DataPanel query data/><ChildTable listing/> }.into_any(),
        Some(false) => view! {
            <section class="panel empty" data-testid="znode-protected">
                <h2>{words.protected_title}</h2>
                <p>{words.protected_text}</p>
            </section>
        }
        .into_any(),
        None => view! { <Missing live=live/> }.into_any(),
    };
    let badge = move || {
        kind.get().map(|kind| view! { <span class="badge" data-testid="znode-kind">{kind}</span> })
    };
    view! {
        <PageTitle text=title/>
        <div class="shell wide znode">
            <Facts live=live/>
            <main class="main" id="main">
                {crumbs}
                <div class="page-head">
                    <h1>{move || path.with(|path| name_of(path))}</h1>
                    {badge}
                    <CopyButton text=path label=cluster.copy_path/>
                    <GoTo path=path/>
                </div>
                {panels}
            </main>
        </div>
    }
}

#[component]
fn GoTo(path: Memo<String>) -> impl IntoView {
    let words = ZnodeWords::here();
    view! {
        <form class="go-to" method="get" action=links::ZOOKEEPER>
            <label class="find mono">
                <Icon name="tree"/>
                <span class="sr">{words.go_to_path}</span>
                <input
                    name="path"
                    placeholder=words.go_to_path
                    autocomplete="off"
                    autocapitalize="off"
                    spellcheck="false"
                    data-testid="znode-path"
                    value=path.get_untracked()
                    prop:value=move || path.get()
                />
            </label>
            <button type="submit" class="btn">{words.go}</button>
        </form>
    }
}

/// Explains why the requested znode cannot be shown, and links to its closest ancestor.
#[component]
fn Missing(live: Live<ZnodeLookup>) -> impl IntoView {
    let (words, lang) = (ZnodeWords::here(), Boot::here().lang);
    #[cfg(feature = "ssr")]
    kit::components::set_response_status(&kit::backend::ConsoleError::NotFound {
        what: String::new(),
    });
    let is_valid = live.pick(|lookup| lookup.is_valid);
    let title = move || if is_valid.get() { words.missing_title } else { words.invalid_title };
    let text = move || if is_valid.get() { words.missing_text } else { words.invalid_text };
    let href = live.pick(|lookup| links::znode(&lookup.closest));
    let label = live.pick(move |lookup| go_to(lang, &format::clipped(&lookup.closest, MAX_NAME)));
    view! {
        <section class="panel empty" role="status" data-testid="znode-missing">
            <h2>{title}</h2>
            <p>{text}</p>
            <a class="btn" href=href data-testid="way-back">{label}</a>
        </section>
    }
}

fn content(lookup: &ZnodeLookup) -> Option<&ZnodeContent> {
    lookup.node.as_ref()?.content.as_ref()
}

/// The last segment of a path, or "ZooKeeper" for the root.
fn name_of(path: &str) -> String {
    let name = path.rsplit('/').find(|name| !name.is_empty());
    format::clipped(name.unwrap_or("ZooKeeper"), MAX_NAME)
}

fn crumbs_of(path: &str) -> Vec<Crumb> {
    let link = |path: &str| Crumb::link(name_of(path), links::znode(path));
    let mut ancestors =
        path.rmatch_indices('/').map(|(at, _)| &path[..at]).filter(|prefix| !prefix.is_empty());
    let mut steps = vec![Crumb::here(name_of(path))];
    steps.extend(ancestors.by_ref().take(MAX_ANCESTORS).map(link));
    steps.extend(ancestors.next().map(|path| Crumb::link("…", links::znode(path))));
    steps.extend((path != "/").then(|| link("/")));
    steps.reverse();
    steps
}

fn kind_text(words: &ZnodeWords, kind: ZnodeKind) -> String {
    match kind {
        ZnodeKind::Persistent => words.persistent.to_owned(),
        ZnodeKind::Ephemeral => words.ephemeral.to_owned(),
        ZnodeKind::Container => words.container.to_owned(),
        ZnodeKind::Ttl(millis) => format!("TTL {}", seconds(millis)),
    }
}

fn seconds(millis: u64) -> String {
    format!("{} s", format::number(millis as f64 / 1000.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn breadcrumbs_link_to_the_ancestors() {
        assert_eq!(crumbs_of("/"), [Crumb::here("ZooKeeper")]);
        let expected = [
            Crumb::link("ZooKeeper", "/ui/zookeeper?path=%2F"),
            Crumb::link("a #", "/ui/zookeeper?path=%2Fa%20%23"),
            Crumb::here("配置"),
        ];
        assert_eq!(crumbs_of("/a #/配置"), expected);
    }
}
