//! Turns the volumes of an instance into named ones, in place. Compose projects from before 0.25.0 need that.
//!
//! **Invariant:** a failover may come between any two writes. The alias is written first and the set's own record last,
//! and the labels of the parts follow from that of the whole, so the next leader repeats the same steps.

use std::sync::Arc;

use model::copying::Stamp;
use model::{AppId, InstanceId, VolumePath};
use wire::volumes::Reason;

use crate::copies::{Copies, Series};
use crate::records::Path;
use crate::set::{PART, new_label};
use crate::volumes::handlers::OwnershipHandler;
use crate::{Disk, Event, Owner, VolumeSet};

impl OwnershipHandler<'_> {
    pub(super) fn announce_convertible(&mut self) {
        let apps = self.apps.ids().filter(|it| self.view().is_convertible(it)).cloned();
        self.cx.emit_all(Vec::from_iter(apps.map(Event::Changed)));
    }

    /// Gives the volumes of `app` names, if it is from a compose file and nothing is in the way.
    pub(super) fn convert(&mut self, app: &AppId) {
        let Some(definition) = self.apps.get(app).filter(|it| it.spec.is_resident()) else {
            return;
        };
        if definition.spec.with_named_volumes().is_none() {
            // Another kind of app may have got the id of one that was converted.
            if self.inventory.internal.aliases.remove(app).is_some() {
                self.cx.persist(Path::Alias(app.clone()).delete());
            }
            return;
        }
        let mut paths = definition
            .spec
            .persistent_volumes()
            .filter_map(|(name, _)| VolumePath::new(app.parent()?, name).ok());
        let held = Vec::from_iter(self.inventory.of(app).filter(|it| it.is_held()).cloned());
        let is_free = paths.all(|it| self.is_free_for(&it, held.first()));
        drop(paths);
        let is_stable = |it: &Arc<VolumeSet>| {
            it.is_confirmed
                && !it.disk.is_unverified
                && it.copies.transfer.is_none()
                && (it.volumes.len() == 1 || !it.copies.is_busy())
        };
        if is_free && held.len() <= 1 && held.iter().all(is_stable) && !self.view().awaits_data(app)
        {
            self.store().put_alias(app);
            held.iter().for_each(|it| self.split(it));
        }
    }

    /// A copy of an app has volumes with the same names. The oldest gets them, and the others stay as they are.
    fn is_free_for(&self, path: &VolumePath, own: Option<&Arc<VolumeSet>>) -> bool {
        let is_rival = |it: &Arc<VolumeSet>| {
            it.is_held()
                && it.volume(path.name()).is_some()
                && own.is_none_or(|own| (it.created_at, &it.label) < (own.created_at, &own.label))
                && it.owner.app().is_some_and(|app| {
                    app.parent().as_ref() == Some(path.group()) && self.view().is_convertible(app)
                })
        };
        match self.inventory.held_by(path) {
            // Masters from a backup learn from the disks that they have converted the app before.
            Some(named) => own.is_some_and(|it| {
                it.disk.conflict.is_some() || named.line().as_str().starts_with(it.line().as_str())
            }),
            None => !self.inventory.all().any(is_rival),
        }
    }

    /// Makes each volume of an app's set a set of its own, under its name in the app's group.
    pub(super) fn split(&mut self, whole: &VolumeSet) {
        let protection = self.inventory.protection_of(&whole.owner);
        for mut part in parts_of(whole).into_iter().rev() {
            if part.label != whole.label && self.sets.get(&part.label).is_some() {
                continue;
            }
            tracing::info!(
                "a volume of {} on {} is {} from now on",
                whole.owner,
                whole.host,
                part.owner
            );
            part.instance = new_label(self.entropy, self.cx.wall, &part.owner);
            if part.is_held() && !self.view().has_vacancy(&part.owner) {
                part.lifecycle = self.env.kept(self.cx, Reason::Lost);
            } else if part.is_held() {
                self.store().put_protection(&part.owner, protection);
            }
            if whole.disk.conflict.is_some() {
                // The disk knows more than the record, and has to be read again under the new name.
                part.disk = Disk {
                    is_unverified: true,
                    revision: Stamp::ZERO,
                    conflict: None,
                    ..part.disk
                };
                self.store().put_unrevised(part);
            } else {
                self.store().put(part);
            }
        }
        self.pending.scan_offers(self.cx);
    }
}

/// The first keeps the label of the whole.
fn parts_of(whole: &VolumeSet) -> Vec<VolumeSet> {
    let mut volumes = whole.volumes.clone();
    volumes.sort_by(|a, b| a.name.cmp(&b.name));
    let part = |(at, volume): (usize, crate::LocalVolume)| {
        let numbered = |it: &InstanceId| {
            if at == 0 { it.clone() } else { InstanceId::generate(format_args!("{it}{PART}{at}")) }
        };
        let owner = Owner::Name(VolumePath::new(whole.owner.app()?.parent()?, &volume.name).ok()?);
        let mut part = VolumeSet {
            label: numbered(&whole.label),
            owner,
            volumes: vec![volume],
            ..whole.clone()
        };
        part.lineage.line = whole.lineage.line.as_ref().map(numbered);
        if whole.volumes.len() > 1 {
            let inherited = whole.copies.series.clone().map(|it| only_part(it, at));
            part.copies = Arc::new(Copies {
                series: None,
                former: None,
                inherited,
                ..Copies::clone(&whole.copies)
            });
        }
        Some(part)
    };
    volumes.into_iter().enumerate().map(part).collect::<Option<_>>().unwrap_or_default()
}

fn only_part(mut series: Series, at: usize) -> Series {
    for (_, parts) in series.taken.iter_mut().flat_map(|it| &mut it.copies) {
        *parts = Vec::from_iter(parts.get(at).cloned());
    }
    series
}
