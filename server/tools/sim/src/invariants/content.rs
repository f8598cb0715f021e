//! Checks that the content store never gives up what is needed, and ends with two copies of that and nothing else.

use std::collections::{BTreeMap, BTreeSet};

use marathon_core::Snapshot;
use model::content::Digest;

use crate::world::World;

/// What a run with content knows beside the masters.
#[derive(Debug, Default)]
pub(crate) struct Content {
    /// As of the latest state that a true leader has published.
    needed: BTreeSet<Digest>,
    /// How many copies of each root have gone with a work directory.
    pub(crate) destroyed: BTreeMap<Digest, usize>,
    pub(crate) releases: usize,
}

fn needed_in(state: &Snapshot) -> BTreeSet<Digest> {
    let versions = state.versions.values().flat_map(|it| it.values());
    let pushed =
        state.content.pushed_images().into_iter().filter_map(|(_, it)| Digest::split(&it).1);
    versions.flat_map(|it| it.spec.roots()).map(|it| it.digest).chain(pushed).collect()
}

impl World {
    /// Runs after the true leader has published a state.
    pub(crate) fn check_content(&mut self, node: usize) {
        let (Some(content), Some(marathon)) = (&mut self.check.content, &self.nodes[node].marathon)
        else {
            return;
        };
        content.needed = needed_in(&marathon.published);
        if let Some(root) =
            content.needed.iter().find(|it| !marathon.published.content.items.contains_key(*it))
        {
            let found = format!("{root:?} is needed, but has been swept");
            self.fail("content", found);
        }
    }

    /// Runs after `machine` has deleted its copy of `root`.
    pub(crate) fn check_released(&mut self, machine: usize, root: Digest) {
        let copies = self.copies_of(root);
        let Some(content) = &mut self.check.content else { return };
        content.releases += 1;
        // Nobody can know at once of a disk that has been emptied.
        let destroyed = content.destroyed.get(&root).copied().unwrap_or(0);
        if content.needed.contains(&root) && copies == 0 && destroyed < 2 {
            self.fail(
                "content",
                format!("agent {machine} has released the last copy of {root:?}, which is needed"),
            );
        }
    }

    pub(crate) fn copies_of(&self, root: Digest) -> usize {
        self.machines.iter().filter(|it| it.store.held.contains(&root)).count()
    }

    pub(crate) fn check_content_settled(&self, published: &Snapshot) -> Result<(), String> {
        let Some(content) = &self.check.content else { return Ok(()) };
        let needed = needed_in(published);
        let held = self.machines.iter().flat_map(|it| &it.store.held);
        for root in held.chain(published.content.items.keys()).chain(&needed) {
            match (needed.contains(root), self.copies_of(*root)) {
                (true, 2) => {}
                (true, 0) if content.destroyed.contains_key(root) => {}
                (true, copies) => {
                    return Err(format!("{root:?} is needed, and has {copies} copies"));
                }
                (false, _) => return Err(format!("{root:?} is not needed, but still there")),
            }
        }
        Ok(())
    }
}
