//! The search of both consoles.
//!
//! The Mesos master answers for agents and tasks, and Marathon for everything else. Each asks the other, and makes do
//! with what it knows itself if no answer comes.

use std::time::Duration;

use axum::http::{Request, StatusCode};
use bytes::Bytes;
use console_data::{Closeness, FindQuery, FindResults, Pattern, Read, ReadUrl};
use marathon_core::access::Scope;
use model::PathId;
use observe::attention::Peer;
use tokio::time::timeout;

const PATIENCE: Duration = Duration::from_secs(2);

/// The search with which the leaders ask each other. It is no parameter of `/find`, because a leader that did not know
/// it would ask back.
pub(crate) struct OwnFindQuery(pub(crate) FindQuery);

impl Read for OwnFindQuery {
    const PATH: &str = "/ui/api/v1/find/own";
    type Answer = FindResults;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        FindQuery::parse(url).map(Self)
    }

    fn to_query(&self) -> String {
        self.0.to_query()
    }
}

/// Asks with the cluster's own rights, so the answer may hold more than the caller may see.
pub(crate) async fn ask(peer: Option<&Peer>, query: &FindQuery) -> Option<FindResults> {
    let other = &peer?.other;
    let request = Request::get(OwnFindQuery(query.clone()).url()).body(Bytes::new()).ok()?;
    let answer = timeout(PATIENCE, other.send(&(other.address)()?, request)).await;
    let Ok(Ok((StatusCode::OK, body))) = answer else { return None };
    serde_json::from_slice(&body).ok()
}

/// The best matches, and how many more there are. Equally close ones keep their order.
pub(crate) fn best<T>(
    query: &FindQuery,
    all: impl Iterator<Item = T>,
    judge: impl Fn(&Pattern, &T) -> Option<Closeness>,
) -> (Vec<T>, usize) {
    let pattern = Pattern::new(&query.text);
    let mut found: Vec<_> = all.filter_map(|it| Some((judge(&pattern, &it)?, it))).collect();
    if !query.typos || found.iter().any(|(closeness, _)| *closeness < Closeness::Typo) {
        found.retain(|(closeness, _)| *closeness < Closeness::Typo);
    }
    found.sort_by_key(|(closeness, _)| *closeness);
    let more = found.len().saturating_sub(query.limit);
    (found.into_iter().take(query.limit).map(|(_, it)| it).collect(), more)
}

/// Tells whether an id lies in the groups to which the other leader has narrowed its question.
pub(crate) fn within(query: &FindQuery) -> impl Fn(&str) -> bool {
    let scope: Scope = query.within.iter().filter_map(|it| PathId::parse(it).ok()).collect();
    move |id| query.within.is_empty() || scope.shows(id)
}

/// The best of some apps or groups. Short ids come first, so that `/web` is never hidden behind `/a/web`.
pub(crate) fn best_ids<'a>(
    query: &FindQuery,
    ids: impl Iterator<Item = &'a str>,
) -> (Vec<String>, usize) {
    let is_within = within(query);
    let mut ids: Vec<_> = ids.collect();
    ids.sort_by_key(|id| id.len());
    let (ids, more) =
        best(query, ids.into_iter(), |pattern, id| pattern.of_name(id).filter(|_| is_within(id)));
    (ids.into_iter().map(str::to_owned).collect(), more)
}
