//! Keeps a definition from declaring a domain that leads to another app.

use std::collections::BTreeMap;

use model::PathId;

use crate::deployment::Intent;
use crate::domains::{DomainRefusal, declared_in};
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
        let had = original.as_ref().map_or(&[][..], |it| it.spec.domains());
        let has = target.iter().flat_map(|it| it.spec.domains());
        for domain in has.filter(|it| had.iter().all(|old| old.name != it.name)) {
            new.insert(domain.name.as_str(), (&domain.name, app));
        }
    }
    if new.is_empty() {
        return Ok(());
    }
    let contested =
        |name: &str, app: &PathId| new.get(name).filter(|it| it.1 != app).map(|it| it.0);
    for (app, added) in state.all_added_domains() {
        if let Some(name) = added.iter().find_map(|it| contested(it.name.as_str(), &app)) {
            return Err(DomainRefusal::Taken(name.clone(), app));
        }
    }
    for (app, definition) in tree.apps_within(&PathId::root()) {
        if let Some(name) =
            declared_in(&definition.spec).iter().find_map(|it| contested(&it.name, app))
        {
            return Err(DomainRefusal::Declared(name.clone(), app.clone()));
        }
    }
    Ok(())
}
