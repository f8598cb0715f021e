//! The sidebar of the ZooKeeper page: a node's owner, stat and ACL, and the size of the tree.

use console_data::{AclRow, ZnodeLookup, ZnodeOwner, ZnodeStat};
use kit::components::TimeAgo;
use kit::format;
use kit::live::Live;
use leptos::prelude::*;

use super::seconds;
use crate::i18n::{ClusterWords, ZnodeWords};

/// The sidebar.
#[component]
pub(super) fn Facts(live: Live<ZnodeLookup>) -> impl IntoView {
    let (words, cluster) = (ZnodeWords::here(), ClusterWords::here());
    let owner = live.pick(|lookup| lookup.node.as_ref().and_then(|node| node.owner.clone()));
    let stat = live.pick(|lookup| lookup.node.as_ref().map(|node| node.stat.clone()));
    let acl = live.pick(|lookup| lookup.node.as_ref().map(|node| node.acl.clone()));
    let nodes = live.pick(|lookup| format::count(lookup.tree_nodes));
    let memory = live.pick(|lookup| format::bytes(lookup.tree_bytes as f64));
    view! {
        <aside class="side" aria-label=words.details>
            {move || owner.get().map(|owner| owner_card(words, owner))}
            {move || stat.get().map(|stat| stat_card(words, stat))}
            {move || acl.get().map(|acl| acl_card(words, acl))}
            <section class="side-card">
                <h2>{words.tree}</h2>
                <dl class="facts num"><dt>{words.nodes}</dt><dd>{nodes}</dd><dt>{cluster.memory}</dt><dd>{memory}</dd></dl>
            </section>
        </aside>
    }
}

fn fact((name, value): (&'static str, String)) -> AnyView {
    view! { <dt>{name}</dt><dd>{value}</dd> }.into_any()
}

fn owner_card(words: &'static ZnodeWords, owner: ZnodeOwner) -> AnyView {
    let facts = [
        (words.client, owner.client.unwrap_or_else(|| words.master_itself.to_owned())),
        (words.session, owner.session),
        (words.master, format!("#{}", owner.master)),
    ];
    let timeout = owner.timeout_ms.map(|millis| (words.timeout, seconds(millis)));
    let facts = facts.into_iter().chain(timeout).map(fact).collect_view();
    view! {
        <section class="side-card" data-testid="znode-owner"><h2>{words.owner}</h2><dl class="facts num">{facts}</dl></section>
    }
    .into_any()
}

fn stat_card(words: &'static ZnodeWords, stat: ZnodeStat) -> AnyView {
    let (created, modified) = (stat.created_ms, stat.modified_ms);
    let facts = [
        ("cZxid", stat.czxid),
        ("mZxid", stat.mzxid),
        ("pZxid", stat.pzxid),
        ("dataVersion", stat.version.to_string()),
        ("cversion", stat.cversion.to_string()),
        ("aclVersion", stat.aversion.to_string()),
        ("dataLength", format::count(stat.data_length.into())),
        ("numChildren", format::count(stat.num_children.into())),
    ];
    let facts = facts.into_iter().map(fact).collect_view();
    view! {
        <section class="side-card" data-testid="znode-stat">
            <h2>{words.stat}</h2>
            <dl class="facts num">
                <dt>"ctime"</dt><dd><TimeAgo at=Signal::derive(move || created)/></dd>
                <dt>"mtime"</dt><dd><TimeAgo at=Signal::derive(move || modified)/></dd>
                {facts}
            </dl>
        </section>
    }
    .into_any()
}

fn acl_card(words: &'static ZnodeWords, acl: Vec<AclRow>) -> AnyView {
    let entry = |row: AclRow| view! { <dt>{row.id}</dt><dd>{row.permissions}</dd> };
    let entries = acl.into_iter().map(entry).collect_view();
    view! {
        <section class="side-card acl" data-testid="znode-acl">
            <h2>{words.acl}</h2>
            <dl class="facts mono">{entries}</dl>
            <p class="muted">{words.acl_legend}</p>
        </section>
    }
    .into_any()
}
