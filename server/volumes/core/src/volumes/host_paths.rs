//! Makes the volumes whose folders are paths of machines, lets go of them, and limits what may be done with them.
//!
//! **Invariant:** nothing here deletes a file of a machine. Such a volume is copied, moved or restored only when a request
//! names it or another of its kind.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use model::{AppId, PathId, Role, VolumePath};
use run_spec::RunSpec;
use wire::volumes::Reason;

use crate::affinity::Service;
use crate::colocation::colocated;
use crate::host_paths::SIZE;
use crate::volumes::handlers::{OwnershipHandler, UserHandler};
use crate::{
    CopyChange, CopyRefusal, HostFolder, HostVolume, NewVolume, Owner, ROLE, Refusal, Rename, Site,
    VolumeChange, VolumeRefusal, VolumeSet,
};

/// Keeps a record small. Further writers find the volume by its path.
const MAX_WRITERS: usize = 200;

impl OwnershipHandler<'_> {
    /// Sees to it that all that `writer` writes to on `site` is in a volume. Returns whether it has requested any.
    pub(super) fn claim_paths(&mut self, writer: &Service, site: &Site) -> bool {
        let (spec, mut has_requested) = (writer.spec(), false);
        for path in &writer.written {
            match self.inventory.internal.host_volumes.of_writer(spec, path, &site.host).cloned() {
                None => has_requested |= self.request_host_volume(spec.id(), site, path.clone()),
                // One-off jobs come and go, and would each leave their name.
                Some(volume) if writer.known.is_job || volume.host != site.host => {}
                Some(volume) => {
                    self.note_writer(&volume, spec.id(), true);
                    self.note_left(&(&volume.name).into(), spec.id(), false);
                }
            }
        }
        has_requested
    }

    /// A change has given `new` constraints that rule out machines on which it has written. Once they are gone again, it
    /// must stay with its newer data.
    pub(super) fn leave_ruled_out(&mut self, old: Option<&RunSpec>, new: &RunSpec) {
        let Some(group) = new.id().parent().filter(|_| !new.constraints().is_empty()) else {
            return;
        };
        for path in new.tying_paths() {
            let all = self.inventory.internal.host_volumes.overlapping(&group, &path).into_iter();
            let left = all.filter(|it| !it.suits(new) && old.is_none_or(|old| it.suits(old)));
            for volume in Vec::from_iter(left.cloned()) {
                self.note_writer(&volume, new.id(), false);
                self.note_left(&(&volume.name).into(), new.id(), true);
            }
        }
    }

    /// See [`crate::Volumes::bind`].
    pub(super) fn bind(&mut self, id: &AppId, site: &Site, path: PathBuf) {
        let known =
            id.parent().map(|it| self.inventory.internal.host_volumes.overlapping(&it, &path));
        if !known
            .unwrap_or_default()
            .iter()
            .any(|it| it.host == site.host || it.folder.writers.contains(id))
        {
            self.request_host_volume(id, site, path);
        }
    }

    fn request_host_volume(&mut self, writer: &AppId, site: &Site, path: PathBuf) -> bool {
        let Some(name) = self.free_name(writer, &path) else { return false };
        tracing::info!("{writer} stays on {}, because it writes to {}", site.host, path.display());
        let writers = BTreeSet::from([writer.clone()]);
        let folder = HostFolder { path, attributes: Arc::clone(&site.attributes), writers };
        self.store().put_request(&name, Some(request(&site.host, folder)));
        true
    }

    fn free_name(&self, writer: &AppId, path: &Path) -> Option<VolumePath> {
        // A name stays with its path, and so do its line and its protection.
        let is_free = |name: &VolumePath| {
            let is_same =
                |set: &Arc<VolumeSet>| set.folder.as_ref().is_none_or(|it| it.path == path);
            !self.inventory.has_name(name) && self.inventory.of(name).all(is_same)
        };
        VolumePath::for_host_path(&writer.parent()?, path).find(is_free)
    }

    /// A project under a new name takes over the paths that the same service has written to before it was taken down. So it
    /// waits for that machine too, and has their snapshots.
    pub(super) fn inherit_paths(&mut self, writer: &Service) {
        let (spec, id) = (writer.spec(), writer.spec().id());
        let Some(group) = id.parent() else { return };
        for path in &writer.written {
            let own = self.inventory.internal.host_volumes.overlapping(&group, path);
            if own.iter().any(|it| it.covers(path)) {
                continue;
            }
            let present = self.inventory.anchor_of(spec).map(|it| &it.host);
            let present = present.or(writer.volume.as_ref().map(|it| &it.host)).or(writer
                .known
                .seat
                .as_ref()
                .map(|(site, _)| &site.host));
            let is_left = |volume: &&Arc<HostVolume>| {
                let writers = &volume.folder.writers;
                volume.covers(path)
                    && volume.folder.holds_data()
                    && volume.suits(spec)
                    && present.is_none_or(|host| *host == volume.host)
                    && writers.iter().any(|it| it.name() == id.name())
                    && writers.iter().all(|it| self.apps.get(it).is_none())
                    && !self.affinities.has_group(volume.name.group())
            };
            let Some(left) = self
                .inventory
                .internal
                .host_volumes
                .foreign(&group, path)
                .into_iter()
                .find(is_left)
                .cloned()
            else {
                continue;
            };
            let Some(name) = self.free_name(id, &left.folder.path) else { continue };
            let rename = Rename { from: (&left.name).into(), to: Owner::Name(name) };
            if self.inventory.can_rename(&rename) {
                self.rename(&rename);
            }
        }
    }

    fn note_writer(&mut self, volume: &HostVolume, id: &AppId, writes: bool) {
        let known = &volume.folder.writers;
        if known.contains(id) == writes || (writes && known.len() >= MAX_WRITERS) {
            return;
        }
        let folder =
            HostFolder { writers: known ^ &BTreeSet::from([id.clone()]), ..volume.folder.clone() };
        match self.inventory.held_by(&volume.name) {
            Some(set) => {
                let set = VolumeSet { folder: Some(folder), ..VolumeSet::clone(set) };
                self.store().put(set);
            }
            None => self.store().put_request(&volume.name, Some(request(&volume.host, folder))),
        }
    }

    /// The services of a path that is missing begin anew on its machine, and those of a lost one anywhere.
    pub(super) fn wipe_host_volume(&mut self, set: &VolumeSet) {
        let Some(volume) = set.owner.path().and_then(|it| self.inventory.host_volume(it)).cloned()
        else {
            return;
        };
        if !self.view().is_out_of_reach(set) {
            return self.release_host_volume(&volume, Some(&volume.site()));
        }
        // After an earlier wipe, another path of these services may have been requested beside this one.
        let all = self
            .inventory
            .internal
            .host_volumes
            .all()
            .filter(|it| it.host == volume.host && it.name.group() == volume.name.group());
        let unmade =
            Vec::from_iter(all.filter(|it| self.inventory.held_by(&it.name).is_none()).cloned());
        unmade.iter().chain([&volume]).for_each(|it| self.release_host_volume(it, None));
    }

    fn release_host_volume(&mut self, volume: &HostVolume, to: Option<&Site>) {
        tracing::info!("letting go of {} on {}", volume.folder.path.display(), volume.host);
        let folder = |site: &Site| HostFolder {
            attributes: Arc::clone(&site.attributes),
            ..volume.folder.clone()
        };
        self.store().put_request(&volume.name, to.map(|site| request(&site.host, folder(site))));
        if let Some(set) = self.inventory.held_by(&volume.name).cloned() {
            self.copies().abort_transfer(&set, None);
            self.sets
                .get(&set.label)
                .cloned()
                .iter()
                .for_each(|it| self.store().keep(it, Reason::Replaced));
        }
    }

    /// Refuses what cannot be done with a path of a machine.
    pub(super) fn check_host_change(
        &self,
        name: &VolumePath,
        change: &VolumeChange,
    ) -> Result<(), Refusal> {
        let Some(HostVolume { folder, .. }) = self.inventory.host_volume(name).map(|it| &**it)
        else {
            return Ok(());
        };
        let refuse = |why| Err(VolumeRefusal::HostPath(name.clone(), why).into());
        match change {
            VolumeChange::Create(_) => refuse("it has no size"),
            VolumeChange::Wipe
                if !self.inventory.held_by(name).is_some_and(|it| self.view().is_unusable(it)) =>
            {
                refuse(
                    "Ekiden deletes none of its files; remove them there, or go on without that machine with `ekiden app release`",
                )
            }
            VolumeChange::Protect(it) if it.move_on_drain || it.restore_on_loss => refuse(
                "only an operator moves or restores it; leave out `move_on_drain` and `restore_on_loss`",
            ),
            VolumeChange::Protect(it) if !it.manual_only => check_files(folder),
            VolumeChange::Copy(
                CopyChange::Snapshot { .. }
                | CopyChange::Renew { .. }
                | CopyChange::Import(_)
                | CopyChange::Export(_),
            ) => check_files(folder),
            VolumeChange::Protect(_)
            | VolumeChange::Wipe
            | VolumeChange::Copy(_)
            | VolumeChange::Give { .. }
            | VolumeChange::Accept
            | VolumeChange::Delete => Ok(()),
        }
    }
}

impl UserHandler<'_> {
    /// See [`crate::Volumes::release`].
    pub(super) fn release(
        &mut self,
        id: &PathId,
        to: Option<&str>,
        usable: &[Site],
    ) -> Result<(), VolumeRefusal> {
        let find = |host: &str| usable.iter().find(|it| &*it.host == host);
        let to = to.map(|it| find(it).ok_or_else(|| VolumeRefusal::NoMachine(it.to_owned())));
        let (to, mut all) = (to.transpose()?, self.host_volumes_of(id));
        let first = all.first().ok_or_else(|| VolumeRefusal::NotTied(id.clone()))?;
        let in_use = VolumeRefusal::MachineInUse(id.clone(), first.host.to_string());
        // A machine that was installed anew has the old name, and not the volume.
        let works = |volume: &HostVolume| {
            let set = self.inventory.held_by(&volume.name);
            find(&volume.host).is_some() && !set.is_some_and(|it| self.view().is_unusable(it))
        };
        all.retain(|it| !works(it) || to.is_some_and(|to| to.host != it.host));
        if all.is_empty() && to.is_none() {
            return Err(in_use);
        }
        all.iter().for_each(|it| self.ownership().release_host_volume(it, to));
        self.review_due_groups();
        Ok(())
    }

    /// Those within `id`, or those of the service `id` and of the services that have to be on its machine.
    fn host_volumes_of(&self, id: &PathId) -> Vec<Arc<HostVolume>> {
        let members = id.parent().map(|it| self.affinities.members(&it)).unwrap_or_default();
        let groups = colocated(&members);
        let own = groups.iter().find(|all| all.iter().any(|it| it.spec().id() == id));
        let others = own.into_iter().flatten().map(|it| it.spec().id());
        let beside =
            others.filter(|it| self.inventory.tied_host(it) == self.inventory.tied_host(id));
        let used = beside.flat_map(|user| {
            self.affinities.host_paths_of(user).into_iter().filter_map(|it| it.path(user))
        });
        let used = BTreeSet::from_iter(used);
        let is_meant = |it: &&Arc<HostVolume>| {
            it.name.group().is_within(id)
                || it.folder.writers.contains(id)
                || used.contains(&it.name)
        };
        self.inventory.internal.host_volumes.all().filter(is_meant).cloned().collect()
    }
}

fn request(host: &str, folder: HostFolder) -> NewVolume {
    NewVolume {
        folder: Some(folder),
        ..NewVolume::new(SIZE, Some(host.to_owned()), Role::from(ROLE))
    }
}

fn check_files(folder: &HostFolder) -> Result<(), Refusal> {
    if folder.is_of_engine() {
        Err(CopyRefusal::OfEngine.into())
    } else if folder.holds_data() {
        Ok(())
    } else {
        Err(CopyRefusal::NoData(folder.path.clone()).into())
    }
}
