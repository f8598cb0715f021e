//! Data of the cluster console's ZooKeeper page, read from one snapshot of this master's replica.
//!
//! The console has no ZooKeeper login, so it shows data and children only if `world:anyone` may read them, and it never
//! shows password hashes.

mod data;
#[cfg(test)]
pub(super) mod tests;

use std::time::Duration;

use console_data::{
    AclRow, Direction, Page, Topic, ZnodeContent, ZnodeDetail, ZnodeKind, ZnodeLookup, ZnodeOwner,
    ZnodeQuery, ZnodeRow, ZnodeStat,
};
use coordination::Cluster;
use kit::backend::ConsoleError;
use model::Timestamp;
use zookeeper_core::{Lifetime, SessionId, StateMachine, Tree, Znode, parent, validate};

use super::ChangeFeed;
use super::lists::page_start;

/// How often the znode tree is checked for changes. The console polls, so that it adds no work to the write path.
const REFRESH: Duration = Duration::from_secs(1);

/// Tells the console's change feed whenever znodes or client sessions have changed.
pub async fn mark_changes(cluster: Cluster, feed: ChangeFeed) {
    let mut last = cluster.state();
    loop {
        tokio::time::sleep(REFRESH).await;
        let now = cluster.state();
        if !now.client().is_same(last.client())
            || !now.client_sessions().ptr_eq(last.client_sessions())
        {
            feed.mark(&[Topic::ZooKeeper]);
        }
        last = now;
    }
}

/// Looks up a znode. The look-up runs on a blocking thread, because filtering the znode's children may require reading
/// millions of names.
pub(super) async fn answer(
    cluster: Option<&Cluster>,
    query: ZnodeQuery,
) -> Result<ZnodeLookup, ConsoleError> {
    let state = cluster.map(Cluster::state).unwrap_or_default();
    let lookup = tokio::task::spawn_blocking(move || look_up(&state, &query)).await;
    lookup.map_err(|error| ConsoleError::Unavailable {
        reason: format!("could not read the ZooKeeper tree: {error}"),
    })
}

/// Describes the requested znode, or reports that it does not exist.
pub(super) fn look_up(state: &StateMachine, query: &ZnodeQuery) -> ZnodeLookup {
    let (tree, path) = (state.client(), query.path.as_str());
    let mut ancestors = std::iter::successors(Some(path), |&path| parent(path));
    ZnodeLookup {
        path: path.to_owned(),
        is_valid: validate(path).is_ok(),
        closest: ancestors.find(|path| tree.get(path).is_some()).unwrap_or("/").to_owned(),
        node: tree.shown(path).map(|node| detail(state, &node, query)),
        tree_nodes: tree.len() as u64,
        tree_bytes: tree.bytes(),
    }
}

fn detail(state: &StateMachine, node: &Znode, query: &ZnodeQuery) -> ZnodeDetail {
    let acl = node.acl.masked().into_iter().map(|entry| AclRow {
        id: format!("{}:{}", entry.scheme, entry.id),
        permissions: entry.permissions.to_string(),
    });
    ZnodeDetail {
        kind: kind(node),
        stat: stat(node),
        acl: acl.collect(),
        owner: node.stat().ephemeral_owner.and_then(|session| owner(state, session)),
        content: node.acl.is_public().then(|| ZnodeContent {
            data: node.data.as_deref().map(|bytes| data::excerpt(bytes, query.format)),
            children: children(state.client(), node, query),
        }),
    }
}

fn kind(node: &Znode) -> ZnodeKind {
    match node.lifetime {
        Lifetime::Persistent => ZnodeKind::Persistent,
        Lifetime::Ephemeral(_) => ZnodeKind::Ephemeral,
        Lifetime::Container => ZnodeKind::Container,
        Lifetime::Ttl { millis } => ZnodeKind::Ttl(millis),
    }
}

fn stat(node: &Znode) -> ZnodeStat {
    let stat = node.stat();
    let millis = |time: Timestamp| u64::try_from(time.as_millis()).ok().filter(|ms| *ms > 0);
    ZnodeStat {
        czxid: stat.czxid.to_string(),
        mzxid: stat.mzxid.to_string(),
        pzxid: stat.pzxid.to_string(),
        created_ms: millis(stat.ctime),
        modified_ms: millis(stat.mtime),
        version: stat.version,
        cversion: stat.cversion,
        aversion: stat.aversion,
        data_length: stat.data_length,
        num_children: stat.num_children,
    }
}

fn owner(state: &StateMachine, id: SessionId) -> Option<ZnodeOwner> {
    let client = state.client_session(id);
    let master = client.map(|it| it.node).or_else(|| state.session(id).map(|it| it.node))?;
    Some(ZnodeOwner {
        session: id.to_string(),
        master: master.0,
        client: client.map(|it| it.address.to_string()),
        timeout_ms: client.and_then(|it| u64::try_from(it.timeout.as_millis()).ok()),
    })
}

/// Returns one page of a node's children. The child names are already sorted, so only the children on that page need to
/// be copied and looked up.
fn children(tree: &Tree, node: &Znode, query: &ZnodeQuery) -> Page<ZnodeRow> {
    let list = &query.list;
    let needle = list.q.trim().to_ascii_lowercase();
    let total = node.children.len() as u64;
    let matching = if needle.is_empty() { total } else { names(node, &needle).count() as u64 };
    let (page, before) = page_start(matching, list);
    let size = list.page_size();
    let shown: Vec<&str> = if list.sort == "name" && list.dir == Direction::Desc {
        names(node, &needle).rev().skip(before).take(size as usize).collect()
    } else {
        names(node, &needle).skip(before).take(size as usize).collect()
    };
    let rows = shown.into_iter().filter_map(|name| {
        let path = format!("{}/{name}", query.path.trim_end_matches('/'));
        let child = tree.get(&path)?;
        Some(ZnodeRow { kind: kind(child), stat: stat(child), path })
    });
    Page { rows: rows.collect(), total, matching, page, size, states: Vec::new() }
}

/// The child names that contain `needle`, ignoring ASCII case. `needle` must be lowercase.
fn names<'a>(node: &'a Znode, needle: &'a str) -> impl DoubleEndedIterator<Item = &'a str> {
    let mut lowercase = String::new();
    node.children.iter().map(|name| &**name).filter(move |name| {
        if needle.is_empty() {
            return true;
        }
        lowercase.clear();
        lowercase.push_str(name);
        lowercase.make_ascii_lowercase();
        lowercase.contains(needle)
    })
}
