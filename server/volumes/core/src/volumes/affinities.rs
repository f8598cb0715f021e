//! Decides on which machine each service runs that mounts paths or uses the network of another.
//!
//! **Invariant:** no task that writes to a path starts, and no named volume of its service is made, before the volume of that
//! path has been requested. So paths and named volumes never begin on different agents.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use matching::Spread;
use matching::offer::Offer;
use model::{AppId, Instant, PathId};
use run_spec::{Disk, Mount, Persistent, RunSpec};

use super::creation::without_disks;
use crate::affinity::{Service, meet};
use crate::colocation::colocated;
use crate::host_paths::{SIZE, has_lasting_files};
use crate::parts::Timer;
use crate::volumes::handlers::{UserHandler, View};
use crate::{Affinity, Event, HostVolume, Neighbour, Owner, Site, User};

/// How long a co-location group looks for a machine on which all of it fits.
const FULL_FIT_TIMEOUT: Duration = Duration::from_secs(6);

#[derive(Debug, Default)]
pub(super) struct Affinities {
    /// The groups in which some service mounts a path or uses the network of another.
    /// Their members are in the order of their ids.
    groups: BTreeMap<PathId, Arc<[Service]>>,
    /// For each service, the members of its group that use its namespaces.
    namespace_users: BTreeMap<AppId, BTreeSet<AppId>>,
    /// Since when each undecided writer has been looking for a machine.
    searches: BTreeMap<AppId, Instant>,
    /// The volumes that each service uses through its paths.
    host_paths: BTreeMap<AppId, Vec<Mount>>,
}

impl Affinities {
    pub(super) fn members(&self, group: &PathId) -> Arc<[Service]> {
        self.groups.get(group).cloned().unwrap_or_default()
    }

    pub(super) fn host_paths_of(&self, id: &AppId) -> Vec<Mount> {
        self.host_paths.get(id).cloned().unwrap_or_default()
    }

    pub(super) fn has_group(&self, group: &PathId) -> bool {
        self.groups.contains_key(group)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    pub(super) fn namespace_users_of(&self, id: &AppId) -> Vec<AppId> {
        self.namespace_users.get(id).into_iter().flatten().cloned().collect()
    }
}

impl UserHandler<'_> {
    /// See [`crate::Volumes::note_group`].
    pub(super) fn note_group(&mut self, group: &PathId, mut neighbours: Vec<Neighbour>) {
        neighbours.sort_by(|a, b| a.definition.spec.id().cmp(b.definition.spec.id()));
        let mut new = self.inventory.services(neighbours);
        if new.iter().all(|it| it.mounted.is_empty() && it.namespace == *it.spec().id()) {
            new.clear();
        }
        let old = self.affinities.members(group);
        if *old == *new {
            return;
        }
        let present = BTreeSet::from_iter(new.iter().map(|it| it.spec().id()));
        for gone in old.iter().map(|it| it.spec().id()).filter(|it| !present.contains(it)) {
            self.set_affinity(gone, None, false);
            self.set_host_paths(gone, Vec::new());
        }
        for provider in old.iter().filter_map(|member| member.spec().guest_of()) {
            self.affinities.namespace_users.remove(&provider);
        }
        for spec in new.iter().map(Service::spec) {
            if let Some(provider) = spec.guest_of() {
                self.affinities
                    .namespace_users
                    .entry(provider)
                    .or_default()
                    .insert(spec.id().clone());
            }
        }
        let has_other_paths =
            !old.iter().map(|it| &it.written).eq(new.iter().map(|it| &it.written));
        if new.is_empty() {
            self.affinities.groups.remove(group);
        } else {
            self.affinities.groups.insert(group.clone(), new.into());
        }
        self.review_group(group);
        if has_other_paths {
            self.review_readers();
        }
    }

    /// See [`crate::Volumes::place_waiting`].
    pub(super) fn place_waiting(
        &mut self,
        mut waiting: Vec<AppId>,
        offers: &[Offer],
        usable: &dyn Fn() -> Vec<Site>,
    ) {
        // The agents may be about to report the volumes of these paths.
        if self.resync.is_under_way() {
            return;
        }
        // An upgrade keeps its old instances until a new volume has been made.
        for path in self.creation.searches.keys() {
            waiting
                .extend(self.inventory.users_of(&path.into()).into_iter().map(|it| it.0.clone()));
        }
        let mut by_group = BTreeMap::<_, BTreeSet<_>>::new();
        for id in waiting.into_iter().filter(|id| self.is_undecided(id)) {
            by_group.entry(id.parent().unwrap_or_else(PathId::root)).or_default().insert(id);
        }
        let usable = if by_group.is_empty() { Vec::new() } else { usable() };
        for (group, waiting) in by_group {
            self.refresh_group(&group);
            while self.place_next(&group, &waiting, offers, &usable) {
                self.review_group(&group);
            }
        }
    }

    fn is_undecided(&self, id: &AppId) -> bool {
        self.inventory.affinity_of(id) == Some(&Affinity::Undecided)
    }

    /// Finds a machine for one writer of each set of `group` in which a service waits. Returns whether it has found any.
    fn place_next(
        &mut self,
        group: &PathId,
        waiting: &BTreeSet<AppId>,
        offers: &[Offer],
        usable: &[Site],
    ) -> bool {
        let (members, mut has_chosen) = (self.affinities.members(group), false);
        for together in colocated(&members) {
            let undecided =
                || together.iter().filter(|member| self.is_undecided(member.spec().id()));
            let waits = |member: &Service| waiting.contains(member.spec().id());
            let writer = undecided()
                .filter(|member| !member.written.is_empty())
                .min_by_key(|member| !waits(member));
            if let Some(&writer) = writer.filter(|_| undecided().any(|member| waits(member)))
                && let Some(site) = self.choose_site(writer, &together, offers, usable)
            {
                has_chosen |= self.ownership().claim_paths(writer, &site);
            }
        }
        has_chosen
    }

    /// Reviews the groups whose volumes have changed. Returns whether there were any.
    pub(super) fn review_due_groups(&mut self) -> bool {
        let due = std::mem::take(&mut self.pending.groups);
        for group in &due {
            self.refresh_group(group);
            self.review_group(group);
        }
        if !due.is_empty() {
            self.review_readers();
        }
        !due.is_empty()
    }

    /// The volumes of its members may have been made or moved since it was noted.
    fn refresh_group(&mut self, group: &PathId) {
        let members = self.affinities.groups.get(group).into_iter().flat_map(|it| it.iter());
        let neighbours = members.map(|it| it.known.clone()).collect();
        self.note_group(group, neighbours);
    }

    /// Requests the volumes that need no offer, and gives each member its machine.
    fn review_group(&mut self, group: &PathId) {
        let members = self.affinities.members(group);
        for together in colocated(&members) {
            let writers = || together.iter().filter(|it| !it.written.is_empty());
            writers().for_each(|it| self.ownership().inherit_paths(it));
            // What one writer gets can decide for an earlier one.
            for writer in writers().chain(writers()) {
                if let Some(site) = self.implied_site(writer, &together) {
                    self.ownership().claim_paths(writer, &site);
                }
            }
            for member in &together {
                let (spec, affinity) = (member.spec(), self.affinity_in(member, &together));
                let host = affinity.as_ref().and_then(Affinity::host);
                let used = host
                    .into_iter()
                    .flat_map(|it| self.inventory.internal.host_volumes.used_by(spec, it));
                let mounts = used.map(|it| Mount {
                    name: it.name.name().to_owned(),
                    app: None,
                    demand: None,
                    tree: None,
                });
                self.set_host_paths(spec.id(), mounts.collect());
                self.set_affinity(spec.id(), affinity, !member.known.is_job);
            }
        }
    }

    /// Reviews the groups that may read the paths of others.
    fn review_readers(&mut self) {
        let reads = |it: &Service| it.written.is_empty() && !it.mounted.is_empty();
        let groups = self.affinities.groups.iter().filter(|(_, all)| all.iter().any(reads));
        for group in Vec::from_iter(groups.map(|(it, _)| it.clone())) {
            self.review_group(&group);
        }
    }

    /// Where `writer` belongs, as far as the volumes and the instances of its co-location group say so.
    fn implied_site(&self, writer: &Service, together: &[&Service]) -> Option<Site> {
        let spec = writer.spec();
        if let Some(anchor) = self.inventory.anchor_of(spec) {
            return Some(anchor.site());
        }
        // A project that takes on the present behaviour has its data where its instances are.
        let has_written = |it: &&Service| {
            let (site, running) = it.known.seat.as_ref()?;
            meet(&running.spec.machine_paths(), &it.written).then(|| site.clone())
        };
        let anchors = together.iter().filter_map(|it| self.inventory.anchor_of(it.spec()));
        let mut all = has_written(&writer).into_iter().chain(anchors.map(|it| it.site()));
        all.find(|it| {
            it.suits(spec) && writer.volume.as_ref().is_none_or(|own| own.host == it.host)
        })
    }

    fn affinity_in(&self, member: &Service, together: &[&Service]) -> Option<Affinity> {
        let to_affinity = |volume: &Arc<HostVolume>| Affinity::Paths(Arc::clone(&volume.host));
        let own = self.inventory.anchor_of(member.spec()).map(to_affinity);
        if own.is_some() || !member.written.is_empty() {
            return own.or(Some(Affinity::Undecided));
        } else if member.spec().is_on_every_agent() {
            return None;
        }
        let peers = || together.iter().filter(|it| it.namespace == member.namespace);
        let is_followed = |writer: &&&Service| peers().any(|it| it.follows(writer));
        let leaders = || peers().chain(together.iter().filter(is_followed));
        let is_live = |app: &AppId| {
            let members = app.parent().and_then(|group| self.affinities.groups.get(&group));
            let is_writer =
                |service: &Service| service.spec().id() == app && !service.written.is_empty();
            members.is_some_and(|members| members.iter().any(is_writer))
        };
        let foreign = peers().flat_map(|it| self.inventory.foreign_volumes(it));
        let foreign = foreign.filter(|it| it.folder.writers.iter().any(is_live));
        let mut anchors =
            leaders().filter_map(|it| self.inventory.anchor_of(it.spec())).chain(foreign);
        // None of these is on a path that it shares within its group, so its named volumes count for more.
        let volume = peers().find_map(|it| it.volume.as_ref());
        let is_possible = |it: &&Arc<HostVolume>| {
            it.suits(member.spec()) && volume.is_none_or(|own| own.host == it.host)
        };
        let is_open =
            |it: &&Service| !it.written.is_empty() && self.inventory.anchor_of(it.spec()).is_none();
        let beside = volume.filter(|_| member.volume.is_none());
        (anchors.find(is_possible).map(to_affinity))
            .or_else(|| (volume.is_none() && leaders().any(is_open)).then_some(Affinity::Undecided))
            .or_else(|| beside.map(|it| Affinity::Beside(Arc::clone(&it.host))))
    }

    fn choose_site(
        &mut self,
        writer: &Service,
        together: &[&Service],
        offers: &[Offer],
        usable: &[Site],
    ) -> Option<Site> {
        let (spec, site) = (writer.spec(), |it: &Offer| Site {
            host: Arc::clone(&it.host),
            attributes: Arc::clone(&it.attributes),
        });
        let mut open = Vec::from_iter(
            offers.iter().filter(|it| !self.env.avoids(self.cx, it) && site(it).suits(spec)),
        );
        let volumes = [&writer].into_iter().chain(together).filter_map(|it| it.volume.clone());
        let foreign = together.iter().flat_map(|it| self.inventory.foreign_volumes(it));
        let foreign = foreign.filter(|it| usable.iter().any(|own| own.host == it.host));
        let earlier =
            self.earlier_sites(writer).filter(|it| usable.iter().any(|own| own.host == it.host));
        let anchor =
            volumes.chain(foreign.map(|it| it.site())).chain(earlier).find(|it| it.suits(spec));
        if let Some(anchor) = anchor {
            return open.into_iter().find(|it| it.host == anchor.host).map(site);
        }
        // Two services with contradicting constraints cannot share a machine, so each gets a folder of its own.
        let mut fitting = vec![writer];
        for &other in together.iter().filter(|it| it.spec().id() != spec.id()) {
            let mut own = usable.iter().filter(|it| it.suits(other.spec())).peekable();
            if own.peek().is_none() || own.any(|at| fitting.iter().all(|it| at.suits(it.spec()))) {
                fitting.push(other);
            }
        }
        open.retain(|offer| fitting.iter().all(|it| site(offer).suits(it.spec())));
        open.sort_by_cached_key(|it| std::cmp::Reverse(it.resources.unreserved().mem()));
        let since = *self.affinities.searches.entry(spec.id().clone()).or_insert(self.cx.now);
        if let Some(offer) = open.iter().copied().find(|it| self.fits_offer(&fitting, it)) {
            return Some(site(offer));
        } else if self.cx.now < since + FULL_FIT_TIMEOUT {
            self.cx.timers.arm(since + FULL_FIT_TIMEOUT, Timer::Colocation);
            return None;
        }
        open.into_iter().find(|it| self.fits_offer(&[writer], it)).map(site)
    }

    /// The machines on which `writer` has had data in other places. Its owner has put the files into its new path there, if anywhere.
    fn earlier_sites<'a>(&'a self, writer: &'a Service) -> impl Iterator<Item = Site> + use<'a> {
        let id = writer.spec().id();
        let has_data = |spec: &RunSpec| {
            spec.has_mounts() || spec.tying_paths().iter().any(|it| has_lasting_files(it))
        };
        let placed = writer.known.seat.iter().filter(move |(_, running)| {
            has_data(&running.spec) && running.spec.tying_paths() != writer.written
        });
        let own = id
            .parent()
            .map(|group| self.inventory.internal.host_volumes.overlapping(&group, Path::new("/")));
        let written = own
            .into_iter()
            .flatten()
            .filter(move |it| it.folder.must_exist() && it.folder.writers.contains(id));
        placed.map(|(site, _)| site.clone()).chain(written.map(|it| it.site()))
    }

    /// Whether the instances of `members`, and the volumes that they have yet to get, fit into `offer`.
    fn fits_offer(&mut self, members: &[&Service], offer: &Offer) -> bool {
        if members.iter().any(|it| self.env.agents.withholds(it.spec().id(), &offer.agent)) {
            return false;
        }
        let owners =
            BTreeSet::from_iter(members.iter().flat_map(|it| self.inventory.named_in(it.spec())));
        let paths = BTreeSet::from_iter(members.iter().flat_map(|it| &it.written));
        let of_path = Persistent { size: SIZE, disk: Disk::Root, constraints: Vec::new() };
        let demands = owners.iter().filter_map(|it| self.inventory.demand(it.path()?));
        let demands = demands.chain(std::iter::repeat_n(of_path, paths.len()));
        let Ok(mut left) = without_disks(offer, &Vec::from_iter(demands)) else { return false };
        for Service { known: Neighbour { definition, is_job, seat: placed }, .. } in members {
            let is_there = placed.as_ref().is_some_and(|(site, _)| site.host == offer.host);
            let count = if *is_job { 1 } else { definition.spec.instances() };
            for _ in u32::from(is_there)..count {
                let alone = Spread::new(definition);
                match matching::place(definition, offer, &left, &alone, self.entropy) {
                    Ok(placement) => left = placement.left,
                    Err(_) => return false,
                }
            }
        }
        true
    }

    fn set_host_paths(&mut self, id: &AppId, host_paths: Vec<Mount>) {
        if host_paths.is_empty() {
            self.affinities.host_paths.remove(id);
        } else {
            self.affinities.host_paths.insert(id.clone(), host_paths.clone());
        }
        let known = self.inventory.users.get(id).filter(|it| it.host_paths != host_paths);
        if let Some(old) = known.cloned() {
            self.change_user(id, &old, User { host_paths, ..User::clone(&old) });
        }
    }

    fn set_affinity(&mut self, id: &AppId, affinity: Option<Affinity>, is_app: bool) {
        if self.inventory.affinity_of(id) == affinity.as_ref() {
            return;
        }
        match affinity {
            Some(affinity) => self.inventory.internal.affinities.insert(id.clone(), affinity),
            None => self.inventory.internal.affinities.remove(id),
        };
        self.affinities.searches.remove(id);
        self.cx.want_offers();
        self.cx.emit_all(is_app.then(|| Event::Changed(id.clone())));
    }
}

impl View<'_> {
    /// See [`crate::Volumes::is_noted`].
    pub(super) fn is_noted(&self, id: &AppId, now: Option<&Neighbour>) -> bool {
        let Some(members) = id.parent().and_then(|group| self.affinities.groups.get(&group)) else {
            return false;
        };
        let noted = members
            .binary_search_by(|member| member.spec().id().cmp(id))
            .ok()
            .map(|at| &members[at]);
        noted.map(|member| &member.known) == now
            && noted
                .is_none_or(|member| member.volume == self.inventory.site_of_volumes(member.spec()))
    }

    /// The affinity that all users of `owner` and of its linked volumes leave to a new volume.
    pub(super) fn affinity_of_volume(&self, owner: &Owner) -> Option<Affinity> {
        if self.affinities.is_empty() {
            return None;
        }
        let linked = self.inventory.linked(owner);
        let users = linked.iter().flat_map(|it| self.inventory.users_of(it));
        let affinities = users.filter_map(|(id, _)| {
            let running = || self.namespace_peers(id).find_map(|it| it.known.seat.as_ref());
            let beside = || running().map(|(site, _)| Affinity::Beside(Arc::clone(&site.host)));
            self.inventory.affinity_of(id).cloned().or_else(beside)
        });
        affinities.min_by_key(|it| (!matches!(it, Affinity::Paths(_)), it.host().is_some()))
    }

    /// Whether the volumes of `user` may go to `host`. Those of one network namespace follow the first that has left.
    pub(super) fn may_follow(&self, user: &AppId, host: &str) -> bool {
        if let Some(required) = self.inventory.tied_host(user) {
            return required == host;
        }
        let own = self.inventory.data_of(user);
        let others =
            self.namespace_peers(user).flat_map(|it| self.inventory.sets_named_in(it.spec()));
        let mut ahead = others.filter_map(|set| {
            let target = set.copies.transfer.as_ref().and_then(|it| it.target.as_ref());
            let is_apart = own.iter().all(|it| it.host != set.host) && !self.inventory.is_lost(set);
            target.map(|(_, host)| host).or(is_apart.then_some(&set.host))
        });
        ahead.next().is_none_or(|it| &**it == host)
    }

    /// The others with the network namespace of `id`.
    fn namespace_peers<'a>(&'a self, id: &'a AppId) -> impl Iterator<Item = &'a Service> {
        let group =
            id.parent().and_then(|it| self.affinities.groups.get(&it)).map_or(&[][..], |it| &**it);
        let own = group.iter().find(|it| it.spec().id() == id).map(|it| &it.namespace);
        group.iter().filter(move |it| Some(&it.namespace) == own && it.spec().id() != id)
    }
}
