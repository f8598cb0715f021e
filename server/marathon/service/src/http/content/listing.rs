//! `GET /ekiden/v1/content`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::http::{Method, Uri};
use content_core::{Item, Kind, Name};
use marathon_core::Snapshot;
use model::PathId;
use model::content::Digest;
use model::content::calls::ImageFacts;
use web::query::Query;
use wire::content::{self as json, Listing, Tie};

use super::id;
use crate::http::Api;
use crate::http::description::require_read_method;
use crate::http::error::ApiError;

pub(super) async fn list(api: Api, method: Method, uri: Uri) -> Result<Json<Listing>, ApiError> {
    require_read_method(&method)?;
    let group =
        Query::of(&uri).get("group").map_or_else(|| Ok(PathId::root()), |it| id("group", it))?;
    let unavailable = api.why_unavailable().await?;
    let state = api.snapshot().await?;
    let own = state.present_specs().filter(|it| it.id().is_within(&group));
    let used = BTreeSet::from_iter(own.flat_map(|it| it.roots()).map(|it| it.digest));
    let is_meant = |root: &Digest, item: &Item| {
        group.is_root()
            || used.contains(root)
            || item.names.iter().any(|it| it.group.is_within(&group))
    };
    let whole = api.unfiltered_snapshot().await?;
    let platforms = super::claims::platforms(&whole).into_iter().map(str::to_owned).collect();
    Ok(Json(Listing {
        unavailable,
        items: items(&state, is_meant),
        ties: ties(&state, &group),
        platforms,
    }))
}

/// The items that `is_meant` accepts, the newest first.
pub(super) fn items(
    state: &Snapshot,
    is_meant: impl Fn(&Digest, &Item) -> bool,
) -> Vec<json::Item> {
    let mut users = BTreeMap::<_, BTreeSet<_>>::new();
    for spec in state.present_specs() {
        spec.roots().for_each(|it| users.entry(it.digest).or_default().extend([spec.id()]));
    }
    let content = &state.content;
    let mut meant = Vec::from_iter(content.items.iter().filter(|(root, it)| is_meant(root, it)));
    meant.sort_by_cached_key(|(_, it)| Reverse(it.named_at()));
    let all = meant.into_iter().map(|(root, item)| json::Item {
        digest: root.to_string(),
        bytes: item.bytes,
        image: if let Kind::Image(facts) = &item.kind { Some(image(facts.clone())) } else { None },
        names: item.names.iter().rev().map(name).collect(),
        hosts: content.live_holders(root).map(|(_, it)| it.host.to_string()).collect(),
        is_offsite: content.is_offsite(item),
        used_by: users.get(root).into_iter().flatten().map(ToString::to_string).collect(),
        problem: content.problem_of(root).map(str::to_owned),
    });
    all.collect()
}

pub(super) fn image(facts: ImageFacts) -> json::Image {
    json::Image { platform: facts.platform, volumes: facts.volumes }
}

fn name(name: &Name) -> json::Name {
    json::Name {
        group: name.group.to_string(),
        name: name.text.clone(),
        is_pushed: name.is_pushed,
        source: name.source.clone(),
        at_ms: name.at.as_millis(),
    }
}

fn ties(state: &Snapshot, group: &PathId) -> Vec<Tie> {
    let (content, mut ties) = (&state.content, state.volumes.engine_ties(group));
    for spec in state.present_specs().filter(|it| it.id().is_within(group)) {
        let seeded =
            spec.mounts().filter(|it| it.tree.is_some()).filter_map(|it| it.path(spec.id()));
        for path in BTreeSet::from_iter(seeded) {
            let held = state.volumes.held_by(&path);
            let written = held.filter(|set| !state.is_unwritten_set(set));
            ties.extend(written.map(|set| Tie {
                app: spec.id().to_string(),
                host: set.host.to_string(),
                volume: Some(path.to_string()),
                folder: None,
            }));
        }
    }
    for set in state
        .volumes
        .all()
        .filter(|it| it.is_held() && it.incarnation > 0 && !state.is_unwritten_set(it))
    {
        let app = set.owner.instance().map(|(app, _)| app).filter(|it| it.is_within(group));
        ties.extend(app.map(|app| Tie {
            app: app.to_string(),
            host: set.host.to_string(),
            ..Tie::default()
        }));
    }
    for (app, all) in content.copies.iter().filter(|(app, _)| app.is_within(group)) {
        ties.extend(all.iter().filter_map(|(agent, copies)| {
            let host = content.agents.get(agent)?.host.to_string();
            Some(Tie {
                app: app.to_string(),
                host,
                volume: None,
                folder: Some(copies.folder.clone()),
            })
        }));
    }
    ties
}
