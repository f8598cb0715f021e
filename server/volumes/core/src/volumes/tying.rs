//! Ties services to machines, and lets go of those on request.
//!
//! **Invariant:** no task that writes to a path starts, and no volume of its service is made, before its tie is stored. So
//! paths and named volumes never begin on different agents.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use matching::Spread;
use matching::offer::Offer;
use model::{AppId, Instant, PathId};

use super::Timer;
use super::creation::without_disks;
use crate::colocation::colocated;
use crate::records::{self, Path};
use crate::ties::{Sharer, meet};
use crate::{Berth, Effect, Neighbour, Owner, Site, Tie, VolumeRefusal, Volumes};

/// How long a party looks for a machine on which all of it fits.
const ROOMY: Duration = Duration::from_secs(6);
/// How many paths a tie remembers that its service no longer mounts.
const MAX_EARLIER_PATHS: usize = 100;

#[derive(Debug, Default)]
pub(super) struct Tying {
    /// The groups in which some service mounts a path or uses the network of another.
    /// Their members are in the order of their ids.
    groups: BTreeMap<PathId, Arc<[Sharer]>>,
    /// For each service, the members of its group that use its namespaces.
    guests: BTreeMap<AppId, BTreeSet<AppId>>,
    /// Since when each undecided writer has been looking for a machine.
    searches: BTreeMap<AppId, Instant>,
}

impl Volumes {
    /// Whether the services of `group` were of any interest at the last [`Self::note_group`].
    pub fn follows_group(&self, group: &PathId) -> bool {
        self.tying.groups.contains_key(group)
    }

    /// Whether those of any group are.
    pub fn follows_any_group(&self) -> bool {
        !self.tying.groups.is_empty()
    }

    /// Whether the last [`Self::note_group`] has had the service `id` as it is now, or has rightly lacked it.
    pub fn is_noted(&self, id: &AppId, now: Option<&Neighbour>) -> bool {
        let Some(members) = id.parent().and_then(|group| self.tying.groups.get(&group)) else {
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

    /// The services that use the namespaces of `id`.
    pub fn guests_of(&self, id: &AppId) -> Vec<AppId> {
        self.tying.guests.get(id).into_iter().flatten().cloned().collect()
    }

    /// These are all services of `group` now.
    pub fn note_group(&mut self, group: &PathId, mut neighbours: Vec<Neighbour>) {
        neighbours.sort_by(|a, b| a.definition.spec.id().cmp(b.definition.spec.id()));
        let mut new = self.inventory.sharers(neighbours);
        if new.iter().all(|it| it.mounted.is_empty() && it.namespace == *it.spec().id()) {
            new.clear();
        }
        let old = self.tying.groups.get(group).cloned().unwrap_or_default();
        if *old == *new {
            return;
        }
        let present = BTreeSet::from_iter(new.iter().map(|it| it.spec().id()));
        for gone in old.iter().map(|it| it.spec().id()).filter(|it| !present.contains(it)) {
            self.set_berth(gone, None, false);
        }
        for host in old.iter().filter_map(|member| member.spec().guest_of()) {
            self.tying.guests.remove(&host);
        }
        for spec in new.iter().map(Sharer::spec) {
            if let Some(host) = spec.guest_of() {
                self.tying.guests.entry(host).or_default().insert(spec.id().clone());
            }
        }
        let has_other_paths = !old.iter().map(|it| &it.tying).eq(new.iter().map(|it| &it.tying));
        if new.is_empty() {
            self.tying.groups.remove(group);
        } else {
            self.tying.groups.insert(group.clone(), new.into());
        }
        if self.review_group(group) || has_other_paths {
            self.review_readers();
        }
    }

    /// Finds machines among `offers` for those of `waiting` that need one. `usable` are all machines that take tasks.
    pub fn tie_waiting(
        &mut self,
        mut waiting: Vec<AppId>,
        offers: &[Offer],
        usable: &dyn Fn() -> Vec<Site>,
    ) {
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
            while self.tie_next(&group, &waiting, offers, &usable) {
                self.review_group(&group);
                self.review_readers();
            }
        }
    }

    fn is_undecided(&self, id: &AppId) -> bool {
        self.inventory.berth_of(id) == Some(&Berth::Undecided)
    }

    /// Finds a machine for one writer of each set of `group` in which a service waits. Returns whether it has found any.
    fn tie_next(
        &mut self,
        group: &PathId,
        waiting: &BTreeSet<AppId>,
        offers: &[Offer],
        usable: &[Site],
    ) -> bool {
        let (members, mut has_tied) =
            (self.tying.groups.get(group).cloned().unwrap_or_default(), false);
        for party in colocated(&members) {
            let undecided = || party.iter().filter(|member| self.is_undecided(member.spec().id()));
            let waits = |member: &Sharer| waiting.contains(member.spec().id());
            let writer = undecided()
                .filter(|member| !member.tying.is_empty())
                .min_by_key(|member| !waits(member));
            if let Some(&writer) = writer.filter(|_| undecided().any(|member| waits(member)))
                && let Some(site) = self.choose_site(writer, &party, offers, usable)
            {
                has_tied |= self.tie(writer, site);
            }
        }
        has_tied
    }

    /// Keeps `id` on the machine on which it has been found to have data at `path`, unless it has another already.
    pub fn bind(&mut self, id: &AppId, site: Site, path: PathBuf) {
        let known = id.parent().and_then(|group| self.inventory.ties.get(&group)?.get(id));
        let mut tie = known.map_or(Tie { site, paths: BTreeSet::new() }, |tie| Tie::clone(tie));
        tie.paths.insert(path);
        self.store_tie(id, Some(tie));
    }

    /// Lets go of the machines of the services within `id`, and of those that share their paths. They go to `to`. Without
    /// that they go anywhere, but only from a machine that is not `usable`.
    ///
    /// # Errors
    /// If `to` is not usable, or there is no such tie.
    pub fn release(
        &mut self,
        id: &PathId,
        to: Option<&str>,
        usable: &[Site],
    ) -> Result<(), VolumeRefusal> {
        let find = |host: &str| usable.iter().find(|it| &*it.host == host);
        let to = to.map(|it| find(it).ok_or_else(|| VolumeRefusal::NoMachine(it.to_owned())));
        let to = to.transpose()?;
        let mut all = self.ties_of(id);
        let first = all.values().next().ok_or_else(|| VolumeRefusal::NotTied(id.clone()))?;
        let in_use = VolumeRefusal::MachineInUse(id.clone(), first.site.host.to_string());
        all.retain(|_, it| to.is_some() || find(&it.site.host).is_none());
        if all.is_empty() {
            return Err(in_use);
        }
        for (app, tie) in &all {
            tracing::info!("{app} lets go of its paths on {}", tie.site.host);
            self.store_tie(app, to.map(|it| Tie { site: it.clone(), paths: tie.paths.clone() }));
        }
        for group in BTreeSet::from_iter(all.keys().filter_map(AppId::parent)) {
            self.refresh_group(&group);
            self.review_group(&group);
        }
        self.review_readers();
        Ok(())
    }

    /// The berth that all users of `owner` and of its linked volumes leave to a new volume.
    pub(super) fn berth_of_volume(&self, owner: &Owner) -> Option<Berth> {
        if self.tying.groups.is_empty() {
            return None;
        }
        let linked = self.inventory.linked(owner);
        let users = linked.iter().flat_map(|it| self.inventory.users_of(it));
        let berths = users.filter_map(|(id, _)| {
            let running = || self.mates_of(id).find_map(|it| it.known.seat.as_ref());
            let beside = || running().map(|(site, _)| Berth::Beside(Arc::clone(&site.host)));
            self.inventory.berth_of(id).cloned().or_else(beside)
        });
        berths.min_by_key(|it| (!matches!(it, Berth::Tied(_)), it.host().is_some()))
    }

    /// Whether the volumes of `user` may go to `host`. Those of one network namespace follow the first that has left.
    pub(super) fn may_follow(&self, user: &AppId, host: &str) -> bool {
        if let Some(tied) = self.inventory.tied_host(user) {
            return tied == host;
        }
        let own = self.inventory.data_of(user);
        let others = self.mates_of(user).flat_map(|it| self.inventory.sets_named_in(it.spec()));
        let mut ahead = others.filter_map(|set| {
            let target = set.copies.transfer.as_ref().and_then(|it| it.target.as_ref());
            let is_apart = own.iter().all(|it| it.host != set.host) && !self.inventory.is_lost(set);
            target.map(|(_, host)| host).or(is_apart.then_some(&set.host))
        });
        ahead.next().is_none_or(|it| &**it == host)
    }

    /// The others with the network namespace of `id`.
    fn mates_of<'a>(&'a self, id: &'a AppId) -> impl Iterator<Item = &'a Sharer> {
        let group =
            id.parent().and_then(|it| self.tying.groups.get(&it)).map_or(&[][..], |it| &**it);
        let own = group.iter().find(|it| it.spec().id() == id).map(|it| &it.namespace);
        group.iter().filter(move |it| Some(&it.namespace) == own && it.spec().id() != id)
    }

    /// The ties within `id`, and those on the same machines that share a path or a party with a service there.
    fn ties_of(&self, id: &PathId) -> BTreeMap<AppId, Arc<Tie>> {
        let mut found = BTreeMap::new();
        for (group, ties) in &self.inventory.ties {
            let members = self.tying.groups.get(group).filter(|_| id.is_within(group));
            let parties = members.map(|it| colocated(it)).unwrap_or_default();
            let party = parties.iter().find(|party| party.iter().any(|it| it.spec().id() == id));
            let is_shared = |app: &AppId, tie: &Tie| {
                let mut party = party.into_iter().flatten();
                self.inventory.tied_host(id) == Some(&*tie.site.host)
                    && party.any(|it| it.spec().id() == app || meet(&it.mounted, &tie.paths))
            };
            let own = ties.iter().filter(|(app, tie)| app.is_within(id) || is_shared(app, tie));
            found.extend(own.map(|(app, tie)| (app.clone(), Arc::clone(tie))));
        }
        found
    }

    /// The volumes of its members may have been made or moved since it was noted.
    fn refresh_group(&mut self, group: &PathId) {
        let members = self.tying.groups.get(group).into_iter().flat_map(|it| it.iter());
        let neighbours = members.map(|it| it.known.clone()).collect();
        self.note_group(group, neighbours);
    }

    /// Stores the ties that need no offer, and gives each member its berth. Returns whether it has stored any.
    fn review_group(&mut self, group: &PathId) -> bool {
        let members = self.tying.groups.get(group).cloned().unwrap_or_default();
        let mut has_stored = false;
        for party in colocated(&members) {
            let writers = || party.iter().filter(|it| !it.tying.is_empty());
            // What one writer gets can decide for an earlier one.
            for writer in writers().chain(writers()) {
                if let Some(site) = self.evident_site(writer, &party) {
                    has_stored |= self.tie(writer, site);
                }
            }
            for member in &party {
                let berth = self.berth_in(member, &party);
                self.set_berth(member.spec().id(), berth, !member.known.is_job);
            }
        }
        has_stored
    }

    /// Reviews the groups that may read the paths of others.
    fn review_readers(&mut self) {
        let reads = |it: &Sharer| it.tying.is_empty() && !it.mounted.is_empty();
        let groups = self.tying.groups.iter().filter(|(_, all)| all.iter().any(reads));
        for group in Vec::from_iter(groups.map(|(it, _)| it.clone())) {
            self.review_group(&group);
        }
    }

    /// Where `writer` belongs, as far as the ties, the volumes and the instances of its party say so.
    fn evident_site(&self, writer: &Sharer, party: &[&Sharer]) -> Option<Site> {
        let spec = writer.spec();
        if let Some(tie) = self.inventory.tie_for(spec) {
            return Some(tie.site.clone());
        }
        // A project that takes on the present behaviour has its data where its instances are.
        let has_written = |it: &&Sharer| {
            let (site, running) = it.known.seat.as_ref()?;
            meet(&running.spec.machine_paths(), &it.tying).then(|| site.clone())
        };
        let ties = party.iter().filter_map(|it| self.inventory.tie_for(it.spec()));
        let mut all = has_written(&writer).into_iter().chain(ties.map(|it| it.site.clone()));
        all.find(|it| {
            it.suits(spec) && writer.volume.as_ref().is_none_or(|own| own.host == it.host)
        })
    }

    fn berth_in(&self, member: &Sharer, party: &[&Sharer]) -> Option<Berth> {
        let tied = |tie: &Arc<Tie>| Berth::Tied(Arc::clone(&tie.site.host));
        let own = self.inventory.tie_for(member.spec()).map(tied);
        if own.is_some() || !member.tying.is_empty() {
            return own.or(Some(Berth::Undecided));
        } else if member.spec().is_on_every_agent() {
            return None;
        }
        let mates = || party.iter().filter(|it| it.namespace == member.namespace);
        let is_followed = |writer: &&&Sharer| mates().any(|it| it.follows(writer));
        let leaders = || mates().chain(party.iter().filter(is_followed));
        let is_live = |app: &AppId| {
            let group = app.parent().and_then(|it| self.tying.groups.get(&it));
            group
                .is_some_and(|it| it.iter().any(|it| it.spec().id() == app && !it.tying.is_empty()))
        };
        let foreign = mates().flat_map(|it| self.inventory.foreign_ties(it));
        let foreign = foreign.filter(|(app, _)| is_live(app)).map(|(_, it)| it);
        let mut ties = leaders().filter_map(|it| self.inventory.tie_for(it.spec())).chain(foreign);
        // None of these ties is on a path that it shares within its group, so its volumes count for more.
        let volume = mates().find_map(|it| it.volume.as_ref());
        let is_possible = |it: &&Arc<Tie>| {
            it.site.suits(member.spec()) && volume.is_none_or(|own| own.host == it.site.host)
        };
        let is_open =
            |it: &&Sharer| !it.tying.is_empty() && self.inventory.tie_for(it.spec()).is_none();
        let beside = volume.filter(|_| member.volume.is_none());
        (ties.find(is_possible).map(tied))
            .or_else(|| (volume.is_none() && leaders().any(is_open)).then_some(Berth::Undecided))
            .or_else(|| beside.map(|it| Berth::Beside(Arc::clone(&it.host))))
    }

    fn choose_site(
        &mut self,
        writer: &Sharer,
        party: &[&Sharer],
        offers: &[Offer],
        usable: &[Site],
    ) -> Option<Site> {
        let (spec, site) = (writer.spec(), |it: &Offer| Site {
            host: Arc::clone(&it.host),
            attributes: Arc::clone(&it.attributes),
        });
        let mut open =
            Vec::from_iter(offers.iter().filter(|it| !self.avoids(it) && site(it).suits(spec)));
        let volumes = [&writer].into_iter().chain(party).filter_map(|it| it.volume.as_ref());
        let foreign =
            party.iter().flat_map(|it| self.inventory.foreign_ties(it)).map(|it| &it.1.site);
        let foreign = foreign.filter(|it| usable.iter().any(|own| own.host == it.host));
        if let Some(anchor) = volumes.chain(foreign).find(|it| it.suits(spec)) {
            return open.into_iter().find(|it| it.host == anchor.host).map(site);
        }
        // Whoever has put contradicting constraints on two services means each to have a folder of its own.
        let mut together = vec![writer];
        for &other in party.iter().filter(|it| it.spec().id() != spec.id()) {
            let mut own = usable.iter().filter(|it| it.suits(other.spec())).peekable();
            if own.peek().is_none() || own.any(|at| together.iter().all(|it| at.suits(it.spec()))) {
                together.push(other);
            }
        }
        open.retain(|offer| together.iter().all(|it| site(offer).suits(it.spec())));
        open.sort_by_cached_key(|it| std::cmp::Reverse(it.resources.unreserved().mem()));
        let since = *self.tying.searches.entry(spec.id().clone()).or_insert(self.now);
        if let Some(roomy) = open.iter().copied().find(|it| self.holds(&together, it)) {
            return Some(site(roomy));
        } else if self.now < since + ROOMY {
            self.timers.arm(since + ROOMY, Timer::Tying);
            return None;
        }
        open.into_iter().find(|it| self.holds(&[writer], it)).map(site)
    }

    /// Whether the instances of `members`, and the volumes that they have yet to get, fit into `offer`.
    fn holds(&mut self, members: &[&Sharer], offer: &Offer) -> bool {
        if members.iter().any(|it| self.withholds(it.spec().id(), &offer.agent)) {
            return false;
        }
        let owners =
            BTreeSet::from_iter(members.iter().flat_map(|it| self.inventory.named_in(it.spec())));
        let demands = owners.iter().filter_map(|it| self.inventory.demand(it.path()?));
        let Ok(mut left) = without_disks(offer, &Vec::from_iter(demands)) else { return false };
        for Sharer { known: Neighbour { definition, is_job, seat }, .. } in members {
            let is_there = seat.as_ref().is_some_and(|(it, _)| it.host == offer.host);
            let count = if *is_job { 1 } else { definition.spec.instances() };
            for _ in u32::from(is_there)..count {
                let alone = Spread::new(definition);
                match matching::place(definition, offer, &left, &alone, &mut self.entropy) {
                    Ok(placement) => left = placement.left,
                    Err(_) => return false,
                }
            }
        }
        true
    }

    /// Returns whether that was news.
    fn tie(&mut self, writer: &Sharer, site: Site) -> bool {
        let id = writer.spec().id();
        let covers = |it: &Tie| it.site.host == site.host && it.paths.is_superset(&writer.tying);
        let group = id.parent().and_then(|it| self.inventory.ties.get(&it));
        let own = group.and_then(|it| it.get(id));
        // One-off jobs come and go, and would each leave a record.
        let others = group.filter(|_| writer.known.is_job).into_iter().flat_map(|it| it.values());
        if own.into_iter().chain(others).any(|it| covers(it) && it.site.suits(writer.spec())) {
            return false;
        }
        tracing::info!("{id} stays on {}, because it mounts paths of that machine", site.host);
        let earlier =
            own.filter(|it| it.site.host == site.host).into_iter().flat_map(|it| &it.paths);
        let paths = writer.tying.iter().chain(earlier.take(MAX_EARLIER_PATHS)).cloned().collect();
        self.store_tie(id, Some(Tie { site, paths }));
        true
    }

    fn store_tie(&mut self, id: &AppId, tie: Option<Tie>) {
        self.persist(match &tie {
            Some(tie) => records::put_tie(id, tie),
            None => Path::Tie(id.clone()).delete(),
        });
        self.index_tie(id, tie);
    }

    pub(super) fn index_tie(&mut self, id: &AppId, tie: Option<Tie>) {
        let Some(group) = id.parent() else { return };
        let ties = self.inventory.ties.entry(group.clone()).or_default();
        match tie {
            Some(tie) => ties.insert(id.clone(), Arc::new(tie)),
            None => ties.remove(id),
        };
        if ties.is_empty() {
            self.inventory.ties.remove(&group);
        }
    }

    fn set_berth(&mut self, id: &AppId, berth: Option<Berth>, is_app: bool) {
        if self.inventory.berth_of(id) == berth.as_ref() {
            return;
        }
        match berth {
            Some(berth) => self.inventory.berths.insert(id.clone(), berth),
            None => self.inventory.berths.remove(id),
        };
        self.tying.searches.remove(id);
        self.effects.push(Effect::WantOffers);
        self.effects.extend(is_app.then(|| Effect::Changed(id.clone())));
    }
}
