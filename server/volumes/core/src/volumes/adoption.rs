//! Makes volumes of the folders that agents report for instances, where they are.
//!
//! **Invariant:** each step can be repeated. A folder's uuid becomes that of its volume, and so shows what has been done.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use model::content::messages::Slot;
use model::{AppId, Role, TaskId, VolumePath};

use crate::NewVolume;
use crate::own::FIRST_SIZE;
use crate::volumes::handlers::OwnershipHandler;

impl OwnershipHandler<'_> {
    /// See [`crate::Volumes::adopt_slots`].
    pub(super) fn adopt_slots(
        &mut self,
        app: &AppId,
        role: &Role,
        mut slots: Vec<(&str, &Slot)>,
        held: &BTreeSet<u32>,
    ) -> BTreeMap<TaskId, u32> {
        // Of several slots with one number, that counts which was used last.
        slots.sort_by_key(|(_, slot)| (slot.task.is_none(), slot.idle_since.map(Reverse)));
        let (mut adopted, mut used, mut numbers) =
            (BTreeMap::new(), BTreeSet::new(), BTreeMap::new());
        for (number, set) in self.inventory.own_sets(app) {
            used.insert(number);
            adopted.extend(set.volumes.iter().map(|it| (it.uuid().to_owned(), number)));
        }
        for (path, wanted) in &self.inventory.requested {
            if let Some((_, number, _)) = path.instance().filter(|it| it.0 == *app) {
                used.insert(number);
                adopted.extend(wanted.adopts.clone().zip(Some(number)));
            }
        }
        let claimed = BTreeSet::from_iter(
            slots.iter().filter_map(|(_, slot)| slot.number).chain(held.iter().copied()),
        );
        let beyond = self.apps.get(app).map_or(0, |it| it.spec.instances()) + 1;
        for (host, slot) in slots {
            let known = slot.folders.iter().find_map(|(_, uuid)| adopted.get(uuid).copied());
            // The data of one instance must not pass for that of another.
            let first = if slot.number.is_some() { beyond } else { 1 };
            let others = (first..=u32::MAX).filter(|it| !claimed.contains(it));
            let Some(number) = known
                .or_else(|| slot.number.into_iter().chain(others).find(|it| !used.contains(it)))
            else {
                continue;
            };
            used.insert(number);
            numbers.extend(slot.task.clone().zip(Some(number)));
            for (name, uuid) in slot.folders.iter().filter(|(_, uuid)| !adopted.contains_key(uuid))
            {
                let Some(path) = VolumePath::of_instance(app, number, name) else { continue };
                tracing::info!("a folder of {app} on {host} becomes the volume {path}");
                let (host, adopts) = (Some(host.to_owned()), Some(uuid.clone()));
                self.store().put_request(
                    &path,
                    Some(NewVolume { adopts, ..NewVolume::new(FIRST_SIZE, host, role.clone()) }),
                );
            }
        }
        numbers
    }
}
