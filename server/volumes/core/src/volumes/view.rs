//! Questions that several handlers ask. Nothing here changes any state.

use std::sync::Arc;

use model::copying::Place;
use model::{AgentId, AppId, Resources};

use crate::copies::Transfer;
use crate::reservation::SET_LABEL;
use crate::volumes::handlers::View;
use crate::{Attachment, Context, Lineage, Owner, VolumeSet};

impl<'a> View<'a> {
    /// Whether `owner` could go on with the volumes of `set`.
    pub(super) fn can_take(&self, owner: &Owner, set: &VolumeSet) -> bool {
        match owner {
            Owner::App(app) => self.apps.get(app).is_some_and(|it| set.can_serve(&it.spec)),
            Owner::Name(_) => set.volumes.len() == 1,
        }
    }

    /// Whether `owner` can take a set without giving one up.
    pub(super) fn has_vacancy(&self, owner: &Owner) -> bool {
        match owner {
            Owner::App(app) => {
                self.apps.get(app).is_some_and(|it| self.inventory.has_vacancy(&it.spec))
            }
            Owner::Name(path) => self.inventory.held_by(path).is_none(),
        }
    }

    pub(super) fn is_convertible(&self, app: &AppId) -> bool {
        self.apps.get(app).is_some_and(|it| it.spec.with_named_volumes().is_some())
    }

    /// Has every place listed in which `set` may have snapshots.
    pub(super) fn require_listing(&self, set: &mut VolumeSet, is_offsite: bool) {
        let is_offsite = is_offsite || self.inventory.protection_of(&set.owner).offsite;
        let Some(series) = &mut Arc::make_mut(&mut set.copies).series else { return };
        let offsite = (is_offsite || series.is_offsite()).then_some(Place::Offsite);
        series.unlisted =
            series.holders.iter().filter_map(|it| it.place.clone()).chain(offsite).collect();
        (series.wanted, series.queued, series.reading, series.complete_up_to) = Default::default();
        (series.is_pruning, series.awaits_listing) = (false, true);
    }

    /// The other sets of a transfer's group that are still on their way, with their transfers.
    pub(super) fn others_in_group(&self, transfer: &Transfer) -> Vec<(Arc<VolumeSet>, Transfer)> {
        let sources = transfer.group.iter().filter_map(|it| self.sets.get(it).cloned());
        let is_other = |it: &&Transfer| it.group == transfer.group && it.id != transfer.id;
        sources
            .filter_map(|set| {
                Some((Arc::clone(&set), set.copies.transfer.as_ref().filter(is_other)?.clone()))
            })
            .collect()
    }

    /// See [`crate::Volumes::has_paths_on`].
    pub(super) fn has_paths_on(&self, cx: &Context, user: &AppId, agent: &AgentId) -> bool {
        self.affinities.host_paths_of(user).iter().all(|mount| {
            let set = mount.path(user).and_then(|it| self.inventory.held_by(&it));
            set.is_some_and(|it| it.agent == *agent && it.is_mountable() && self.is_ready(cx, it))
        })
    }

    pub(super) fn is_unusable(&self, set: &VolumeSet) -> bool {
        self.is_out_of_reach(set) || set.disk.fault.is_some()
    }

    /// See [`crate::Volumes::awaited_in`].
    pub(super) fn awaited_in(
        self,
        cx: &Context,
        agent: &AgentId,
        offered: &Resources,
    ) -> impl Iterator<Item = &'a Arc<VolumeSet>> {
        offered.volumes().filter_map(move |(kind, volume)| {
            let set = self
                .sets
                .reserved_as(kind.label(SET_LABEL)?)
                .find(|set| set.volumes.first().is_some_and(|first| first.id == volume.id))?;
            let is_awaited = !set.owner.is_name()
                && set.agent == *agent
                && self.is_ready(cx, set)
                && !set.copies.is_halted()
                && self.inventory.attachment(set).is_some_and(Attachment::waits_for_launch);
            is_awaited.then_some(set)
        })
    }

    /// Whether the disk says that an app has left `set`, which by the records still uses it.
    pub(super) fn has_been_left(&self, set: &VolumeSet, on_disk: &Lineage) -> bool {
        on_disk.left_by.difference(&set.lineage.left_by).any(|app| {
            self.inventory.used_by(app).contains(&set.owner)
                || set.folder.iter().any(|it| it.writers.contains(app))
        })
    }

    pub(super) fn is_out_of_reach(&self, set: &VolumeSet) -> bool {
        self.inventory.is_lost(set)
            || (self.inspections.is_complete && !self.inspections.agents.contains_key(&set.agent))
    }

    /// The lineage of a set that takes the place of `replaced`.
    pub(super) fn successor_of(&self, replaced: &VolumeSet) -> Lineage {
        let line = self.inventory.of(&replaced.owner).filter(|it| it.line() == replaced.line());
        let listed = replaced.copies.series.as_ref().map(|it| it.generation);
        let highest = line.map(|it| it.lineage.generation).chain(listed).max().unwrap_or_default();
        Lineage {
            line: Some(replaced.line().clone()),
            generation: self.resync.next(highest),
            replaces: Some(replaced.label.clone()),
            ..Lineage::default()
        }
    }
}
