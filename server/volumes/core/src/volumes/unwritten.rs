//! Lets a named volume that has only the files of its tree stay behind, so that its users need not wait for its machine.
//!
//! **Invariant:** such a set is kept without a time limit. It is deleted only once its agent reports no writes,
//! because a program may have written after the last report.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::content::messages::{Seeded, Writes};
use model::{AgentId, AppId, VolumeId};
use run_spec::RunSpec;
use wire::volumes::Reason;

use crate::volumes::handlers::{OwnershipHandler, View};
use crate::{Lifecycle, NewVolume, Presence, VolumeSet};

impl OwnershipHandler<'_> {
    /// See [`crate::Volumes::give_up`].
    pub(super) fn give_up(&mut self, set: &VolumeSet) {
        let Some(path) = set.owner.path() else { return };
        tracing::info!("{path} has no writes, so it is made anew away from {}", set.host);
        if self.inventory.demand(path).is_none() && path.instance().is_none() {
            let (size, role) = (set.whole_size(), set.role.clone());
            self.store().put_request(path, Some(NewVolume::new(size, None, role)));
        }
        self.store().evict_users(set);
        let lifecycle = self.env.kept(self.cx, Reason::Replaced);
        self.store().put(VolumeSet { lifecycle, is_given_up: true, ..set.clone() });
        self.pending.scan_offers(self.cx);
    }

    /// Deletes the given-up sets on `agent` that have no writes. One with writes was given up too early, and is left to a person.
    pub(super) fn clean_up_given_up(&mut self, agent: &AgentId, reported: &[Seeded]) {
        let has = |set: &VolumeSet, state| {
            let mut own =
                reported.iter().filter(|seen| set.volumes.iter().any(|it| it.id == seen.id));
            own.any(|seen| seen.state == state)
        };
        for set in self.view().given_up_on(agent) {
            if has(&set, Writes::None) {
                self.store().delete(&set);
            }
        }
        for set in self.sets.on(agent) {
            if set.is_given_up && set.reason() == Some(Reason::Replaced) && has(&set, Writes::Some)
            {
                tracing::warn!(
                    "{} on {} has writes that were not known when it was made anew",
                    set.owner,
                    set.host
                );
                self.store().keep(&set, Reason::Lost);
            }
        }
    }

    /// See [`crate::Volumes::delete_needless`].
    pub(super) fn delete_needless(&mut self, set: &VolumeSet) {
        if let Some(instance) = set.owner.instance() {
            self.creation.refused.remove(&instance);
        }
        self.store().delete(&VolumeSet { is_given_up: true, ..set.clone() });
    }

    /// See [`crate::Volumes::leave_behind`].
    pub(super) fn leave_behind(&mut self, set: &VolumeSet, is_unwritten: bool) {
        if is_unwritten { self.give_up(set) } else { self.store().keep(set, Reason::Wiped) }
    }
}

impl View<'_> {
    /// See [`crate::Volumes::dispensable_sets`].
    pub(super) fn dispensable_sets(
        &self,
        user: &AppId,
        is_unwritten: impl Fn(&AgentId, &VolumeId) -> bool,
        has_looked: impl Fn(&AgentId) -> bool,
        has_room: impl Fn(&AgentId, &[&RunSpec]) -> bool,
    ) -> Vec<Arc<VolumeSet>> {
        let Some(first) =
            self.inventory.used_by(user).into_iter().find_map(|it| {
                self.inventory.held_by(it).filter(|set| set.folder.is_none()).cloned()
            })
        else {
            return Vec::new();
        };
        let is_lost = self.is_out_of_reach(&first);
        let is_vacated = self.env.agents.is_vacated(&first.agent) && has_looked(&first.agent);
        if !(is_lost || is_vacated) || self.resync.is_under_way() {
            return Vec::new();
        }
        let mut sets = self.inventory.linked_sets(&first.owner);
        // `has_room` knows where the paths of its users are.
        sets.retain(|it| it.folder.is_none());
        sets.push(Arc::clone(&first));
        let is_dispensable = |set: &Arc<VolumeSet>| {
            set.owner.is_name()
                && set.agent == first.agent
                && set.copies.transfer.is_none()
                && set.doubt().is_none()
                && set.volumes.iter().all(|it| is_unwritten(&set.agent, &it.id))
        };
        if !sets.iter().all(is_dispensable) {
            return Vec::new();
        }
        let users = Vec::from_iter(
            sets.iter().flat_map(|it| self.inventory.users_of(&it.owner)).map(|(_, it)| it),
        );
        // Nothing evicts a run, which may still write.
        let has_run = users.iter().any(|user| {
            user.is_job && user.tasks_on(&first.agent).any(|task| task != Presence::Unreachable)
        });
        let specs = Vec::from_iter(users.iter().flat_map(|it| &it.definition).map(|it| &it.spec));
        // Without a tree, nothing would fill the new volume. That of an instance is unwritten only while it is empty.
        let has_tree = |set: &Arc<VolumeSet>| {
            let mut mounts = specs.iter().flat_map(|it| it.mounts());
            set.owner.instance().is_some()
                || mounts.any(|it| it.tree.is_some() && set.volume(&it.name).is_some())
        };
        if !has_run && sets.iter().all(has_tree) && has_room(&first.agent, &specs) {
            sets
        } else {
            Vec::new()
        }
    }

    /// See [`crate::Volumes::users_at`].
    pub(super) fn users_at(&self, agent: &AgentId) -> Vec<AppId> {
        let ids = self.users_on(agent).into_keys().map(|(id, _)| id);
        Vec::from_iter(BTreeSet::from_iter(ids))
    }

    /// See [`crate::Volumes::drop_outdated`].
    pub(super) fn drop_outdated(
        &self,
        agent: &AgentId,
        reported: &mut Vec<Seeded>,
        is_looking: bool,
    ) {
        let sets = if reported.is_empty() { Vec::new() } else { self.sets.on(agent) };
        let filled = sets.iter().filter(|set| {
            set.lifecycle == Lifecycle::Incoming || (is_looking && set.lineage.replaces.is_some())
        });
        let filled = BTreeSet::from_iter(filled.flat_map(|set| &set.volumes).map(|it| &it.id));
        reported.retain(|it| it.state == Writes::Some || !filled.contains(&it.id));
    }

    /// See [`crate::Volumes::has_given_up`].
    pub(super) fn has_given_up(&self, agent: &AgentId) -> bool {
        !self.given_up_on(agent).is_empty()
    }

    fn given_up_on(&self, agent: &AgentId) -> Vec<Arc<VolumeSet>> {
        let has_task = |set: &VolumeSet| {
            self.inventory
                .users_of(&set.owner)
                .iter()
                .any(|(_, it)| it.tasks_on(agent).next().is_some())
        };
        let mut sets = self.sets.on(agent);
        sets.retain(|it| {
            it.is_given_up
                && it.agent == *agent
                && it.reason() == Some(Reason::Replaced)
                && it.copies.transfer.is_none()
                && !(it.disk.is_unverified || self.resync.is_under_way() || has_task(it))
        });
        sets
    }
}
