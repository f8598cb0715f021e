//! Keeps a definition from declaring a domain that leads to another app.

use std::collections::BTreeMap;

use model::PathId;
use network_core::domains::entries;
use wire::domains::Domain;

use crate::deployment::Intent;
use crate::domains::{DomainRefusal, Entry, declared_in};
use crate::snapshot::Snapshot;
use crate::tree::Tree;

/// `tree` has the definitions after the change. Labels may collide as they do under marathon-lb.
pub(super) fn check(
    state: &Snapshot,
    intents: &[Intent],
    tree: &Tree,
) -> Result<(), DomainRefusal> {
    let mut new = BTreeMap::new();
    for Intent { app, original, target } in intents {
        let had = Vec::from_iter(
            original.iter().flat_map(|it| it.spec.domains()).flat_map(Domain::names),
        );
        let has = target.iter().flat_map(|it| it.spec.domains()).flat_map(Domain::names);
        new.extend(has.filter(|it| !had.contains(it)).map(|it| (it.to_string(), (it, app))));
    }
    if new.is_empty() {
        return Ok(());
    }
    let added = state.all_added_domains().flat_map(|(app, own)| entries(&app, None, &own));
    let root = PathId::root();
    let declared = tree.apps_within(&root).flat_map(|(_, it)| declared_in(&it.spec));
    let mut rivals = added.chain(declared).filter_map(|entry| {
        let (name, _) = new.get(&entry.name).filter(|it| *it.1 != entry.app)?;
        // The domain behind an alias may be none of the caller's business.
        Some(Entry { alias_of: None, ..entry }.refusal(name.clone()))
    });
    rivals.next().map_or(Ok(()), Err)
}
