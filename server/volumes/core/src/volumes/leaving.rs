//! Notes on a volume's disk that an app has gone on with other data in its place.
//!
//! The volume stays as it is, so nothing else would tell restored masters that their definitions lead to older data.

use std::collections::BTreeSet;

use model::AppId;
use run_spec::{RunSpec, Storage};

use crate::volumes::handlers::OwnershipHandler;
use crate::{Owner, VolumeSet};

impl OwnershipHandler<'_> {
    /// See [`crate::Volumes::note_change`].
    pub(super) fn note_change(&mut self, pairs: &[[Option<RunSpec>; 2]]) {
        let [before, after] = [0, 1].map(|side| {
            let specs = pairs.iter().filter_map(|it| it[side].as_ref());
            let volumes = specs.flat_map(|spec| spec.volumes().map(move |it| (spec.id(), it)));
            let named = volumes.filter_map(|(id, it)| {
                let Storage::Named(mount) = &it.storage else { return None };
                Some((id, &it.container_path, self.inventory.owner_of(id, mount)?))
            });
            Vec::from_iter(named)
        });
        let [known, kept] =
            [&before, &after].map(|all| BTreeSet::from_iter(all.iter().map(|it| &it.2)));
        let taken =
            BTreeSet::from_iter(after.iter().filter(|it| !known.contains(&it.2)).map(|it| it.1));
        for (app, _, owner) in
            before.iter().filter(|(_, path, it)| taken.contains(path) && !kept.contains(it))
        {
            self.note_left(owner, app, true);
        }
        for (app, _, owner) in &after {
            self.note_left(owner, app, false);
        }
        for [old, new] in pairs {
            new.iter()
                .filter(|it| it.follows_paths())
                .for_each(|new| self.leave_ruled_out(old.as_ref(), new));
        }
    }

    pub(super) fn note_left(&mut self, owner: &Owner, app: &AppId, is_left: bool) {
        let held =
            self.inventory.held_by(owner).filter(|it| it.lineage.left_by.contains(app) != is_left);
        let Some(mut set) = held.map(|it| VolumeSet::clone(it)) else { return };
        set.lineage.left_by.retain(|it| it != app);
        set.lineage.left_by.extend(is_left.then(|| app.clone()));
        self.store().put(set);
    }
}
