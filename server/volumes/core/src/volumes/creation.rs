//! Makes named volumes, and lets them grow.
//!
//! A volume that only a definition asks for gets its agent when the first task needs it. All users are known by then.
//!
//! **Invariant:** a name gets an empty volume only while it holds none, and none is being restored for it or looked for.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use matching::offer::Offer;
use matching::{RejectReason, disks};
use model::{
    AgentId, AppId, Conversion, Instant, OfferId, Resources, Role, Scalar, VolumeId, VolumePath,
};
use proto::mesos::v1::offer::Operation;
use run_spec::Persistent;

use super::room::Need;
use super::spreading::Siblings;
use crate::parts::Timer;
use crate::reservation::Reserved;
use crate::set::new_label;
use crate::volumes::handlers::PlacementHandler;
use crate::{Affinity, LocalVolume, Owner, User, VolumeSet, role_within};

/// How long a new volume waits for an offer of the agents that have the others of its group.
const PREFERRED_AGENT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long it looks for an agent on which all instances of its users fit.
const FULL_FIT_TIMEOUT: Duration = Duration::from_secs(6);

#[derive(Debug, Default)]
pub(super) struct Creation {
    /// The names that need disk.
    pub(super) searches: BTreeMap<VolumePath, Search>,
    /// The waiting instances that have not fitted beside their own volumes.
    pub(super) refused: BTreeSet<(AppId, u32)>,
}

#[derive(Debug)]
pub(super) struct Search {
    since: Instant,
    role: Role,
    /// The agents without room.
    declined: BTreeSet<AgentId>,
}

impl PlacementHandler<'_> {
    /// Decides whether a name needs disk.
    pub(super) fn review_name(&mut self, path: &VolumePath) {
        let (held, request) = (self.inventory.held_by(path), self.inventory.requested.get(path));
        if held.zip(request).is_some_and(|(set, it)| set.is_confirmed && !lacks(set, it.size)) {
            return self.store().put_request(path, None);
        }
        let users = self.inventory.users_of(&path.into());
        // The task of an instance may be from a definition without this volume.
        let is_due = |id: &AppId, user: &User| match user.own {
            Some(_) => {
                user.waiting > 0
                    && self.inventory.users.get(id).is_some_and(|it| !it.replicas.awaits_adoption)
            }
            None => user.is_active(),
        };
        let active = users
            .iter()
            .filter(|(id, it)| is_due(id, it))
            .find_map(|(_, it)| it.definition.as_ref());
        let role = self.inventory.demand(path).and_then(|demand| match held {
            Some(set) => lacks(set, demand.size).then(|| set.role.clone()),
            None => request
                .map(|it| it.role.clone())
                .or_else(|| active.map(|it| role_within(it.spec.role()))),
        });
        let Some(role) = role else { return drop(self.creation.searches.remove(path)) };
        self.cx.want_offers();
        if self.creation.searches.get(path).is_none_or(|it| it.role != role) {
            self.pending.scan.add_roles([role.clone()]);
            self.creation.searches.insert(
                path.clone(),
                Search { since: self.cx.now, role, declined: BTreeSet::new() },
            );
            self.cx.timers.arm(self.cx.now + PREFERRED_AGENT_TIMEOUT, Timer::Placing(path.clone()));
        }
    }

    pub(super) fn widen_search(&mut self, path: VolumePath) {
        let Some(search) = self.creation.searches.get(&path) else { return };
        self.cx.want_offers();
        if search.since + FULL_FIT_TIMEOUT > self.cx.now || self.view().awaits_data(&path) {
            self.cx.timers.arm(self.cx.now + PREFERRED_AGENT_TIMEOUT, Timer::Placing(path));
        }
    }

    /// Gives disk to the names that need some. Adds the operations for that, and applies them to `offers`.
    pub(super) fn place_names(
        &mut self,
        role: &Role,
        offers: &mut [Offer],
        operations: &mut BTreeMap<OfferId, Vec<Operation>>,
    ) {
        let mut siblings = Siblings::default();
        let searching = self.creation.searches.iter().filter(|(_, it)| it.role == *role);
        for path in Vec::from_iter(searching.map(|(it, _)| it.clone())) {
            let Some(demand) =
                self.inventory.demand(&path).filter(|_| !self.view().awaits_data(&path))
            else {
                continue;
            };
            let placed = match self.inventory.held_by(&path).cloned() {
                Some(set) => offers
                    .iter_mut()
                    .find_map(|it| Some((self.grow(&set, &demand, it)?, it.id.clone()))),
                None => self.choose_agent(&path, offers, &mut siblings).and_then(|at| {
                    let (offer, owner) = (&mut offers[at], Owner::from(&path));
                    let operations = self.create(&path, &demand, offer)?;
                    if self.inventory.linked_sets(&owner).is_empty() {
                        siblings.add(self.inventory, &owner, &offer.agent);
                    }
                    Some((operations, offer.id.clone()))
                }),
            };
            if let Some((more, offer)) = placed {
                operations.entry(offer).or_default().extend(more);
                self.pending.names.insert(path);
            }
        }
    }

    /// The position of the offer on which a new volume is made.
    fn choose_agent(
        &mut self,
        path: &VolumePath,
        offers: &[Offer],
        siblings: &mut Siblings,
    ) -> Option<usize> {
        let (owner, host) = (
            Owner::from(path),
            self.inventory.requested.get(path).and_then(|it| it.host.as_deref()),
        );
        let (demand, anchors) = (self.inventory.demand(path)?, self.inventory.linked_sets(&owner));
        let own = self.inventory.instance_user(path).and_then(|(_, it)| it.own.as_ref());
        if let Some(agent) = own.and_then(|it| it.agent.as_ref()).filter(|_| host.is_none()) {
            return offers.iter().position(|it| {
                it.agent == *agent && without_disks(it, std::slice::from_ref(&demand)).is_ok()
            });
        }
        // After a release, the paths are ahead of the linked volumes.
        let affinity = self.view().affinity_of_volume(&owner).filter(|it| {
            host.is_none() && (anchors.is_empty() || matches!(it, Affinity::Paths(_)))
        });
        let host = match &affinity {
            Some(affinity) => Some(affinity.host()?),
            None => host,
        };
        if host.is_some() || !anchors.is_empty() {
            // Beside a volume that is leaving, it would be left behind.
            let anchor = anchors
                .iter()
                .find(|it| it.copies.transfer.is_none() && !self.inventory.is_lost(it));
            let is_meant = |it: &Offer| {
                host.map_or(anchor.is_some_and(|set| set.agent == it.agent), |host| {
                    host == &*it.host
                })
            };
            return offers.iter().position(|it| {
                is_meant(it) && without_disks(it, std::slice::from_ref(&demand)).is_ok()
            });
        }
        let linked = self.inventory.linked(&owner);
        let demands =
            Vec::from_iter(linked.iter().filter_map(|it| self.inventory.demand(it.path()?)));
        let siblings = siblings.of(self.inventory, &owner);
        let (nearby, spread) =
            (self.preferred_agents(path, &siblings), self.inventory.spread_beside(path));
        let mut open = Vec::from_iter(
            offers.iter().enumerate().filter(|(_, it)| !self.env.avoids(self.cx, it)),
        );
        open.sort_by_cached_key(|(_, it)| {
            (
                siblings.get(&it.agent).copied(),
                !nearby.contains(&it.agent),
                std::cmp::Reverse(it.resources.unreserved().disk()),
            )
        });
        let waited = self.cx.now.duration_since(self.creation.searches.get(path)?.since);
        for need in
            [Need::All].into_iter().chain((waited >= FULL_FIT_TIMEOUT).then_some(Need::Least))
        {
            for (at, offer) in &open {
                let fits = without_disks(offer, &demands)
                    .and_then(|left| self.fit_users(&linked, offer, &left, need, spread.as_ref()))
                    .is_ok();
                let declined = &mut self.creation.searches.get_mut(path)?.declined;
                if fits {
                    return (waited >= PREFERRED_AGENT_TIMEOUT
                        || nearby.contains(&offer.agent)
                        || nearby.is_subset(declined))
                    .then_some(*at);
                }
                declined.extend(nearby.get(&offer.agent).cloned());
            }
        }
        None
    }

    /// The agents for whose offers a new volume waits a moment: those with the fewest siblings of its users, or without any
    /// such, those with the other volumes of its group.
    fn preferred_agents(
        &self,
        path: &VolumePath,
        siblings: &BTreeMap<AgentId, usize>,
    ) -> BTreeSet<AgentId> {
        if siblings.is_empty() {
            return if path.instance().is_some() {
                BTreeSet::new()
            } else {
                self.agents_of_group(path)
            };
        }
        let agents =
            || self.inspections.agents.keys().filter(|agent| !self.env.agents.is_vacated(agent));
        let fewest = agents().map(|agent| siblings.get(agent)).min();
        agents().filter(|agent| Some(siblings.get(*agent)) == fewest).cloned().collect()
    }

    /// The root group is no project, so its volumes spread.
    fn agents_of_group(&self, path: &VolumePath) -> BTreeSet<AgentId> {
        let (sets, owner) = (&self.inventory.sets, Owner::from(path));
        let is_near =
            |it: &Owner| it.is_name() && it.place() == path.group() && !path.group().is_root();
        let before = sets.range(..owner.clone()).rev().take_while(|(it, _)| is_near(it));
        let all = before.chain(sets.range(owner..).take_while(|(it, _)| is_near(it)));
        all.flat_map(|(_, it)| it.values())
            .filter(|it| it.is_held())
            .map(|it| it.agent.clone())
            .collect()
    }

    fn create(
        &mut self,
        path: &VolumePath,
        demand: &Persistent,
        offer: &mut Offer,
    ) -> Option<Vec<Operation>> {
        let wanted = self.inventory.requested.get(path);
        let (adopted, folder) =
            wanted.map(|it| (it.adopts.clone(), it.folder.clone())).unwrap_or_default();
        let incarnation = (adopted.is_some() || folder.is_some()).into();
        let (set, operations) = self.reserve_name(path, demand, adopted, offer)?;
        tracing::info!("making the volume {path} on {}", set.host);
        self.store().protect_by_default(&set.owner);
        // Restored masters then know what has taken the place of a volume whose disk may never have been told.
        let earlier = self.inventory.of(path).filter(|it| {
            (it.is_given_up && path.instance().is_some())
                || (it.folder.is_some() && folder.is_some())
        });
        let last = earlier.max_by_key(|it| it.lineage.generation);
        let lineage = last.map(|it| self.view().successor_of(it)).unwrap_or_default();
        self.store().put(VolumeSet { incarnation, lineage, folder, ..set });
        Some(operations)
    }

    /// Returns a new set for a name, which is not stored yet.
    pub(super) fn reserve_name(
        &mut self,
        path: &VolumePath,
        demand: &Persistent,
        uuid: Option<String>,
        offer: &mut Offer,
    ) -> Option<(VolumeSet, Vec<Operation>)> {
        let (disk, name) =
            (disks::smallest(demand, &offer.resources.unreserved())?, path.name().to_owned());
        let id = VolumeId::generate(format_args!(
            "{}#{name}#{}",
            path.group().safe_path(),
            uuid.unwrap_or_else(|| self.entropy.random_uuid())
        ));
        let source = disk.kinds().find_map(|it| it.source().cloned());
        let volumes = vec![LocalVolume { id, name, size: disk.disk(), source }];
        let set = VolumeSet {
            volumes,
            ..VolumeSet::new(
                path.into(),
                new_label(self.entropy, self.cx.wall, &path.into()),
                offer,
                self.cx.wall,
            )
        };
        let operations = self.add_disk(&set, &disk, offer)?;
        Some((set, operations))
    }

    fn grow(
        &mut self,
        set: &Arc<VolumeSet>,
        demand: &Persistent,
        offer: &mut Offer,
    ) -> Option<Vec<Operation>> {
        let is_here = set.agent == offer.agent
            && set.is_confirmed
            && Reserved::of(&offer.resources, set).has_all(&set.volumes);
        let mut set = is_here.then(|| VolumeSet::clone(set))?;
        let volume = set.volumes.first_mut()?;
        let more = disks::growth(demand, volume, &offer.resources.unreserved())?;
        volume.size = volume.size.saturating_add(more.disk());
        let operations = self.add_disk(&set, &more, offer)?;
        self.store().put(set);
        Some(operations)
    }

    fn add_disk(
        &self,
        set: &VolumeSet,
        disk: &Resources,
        offer: &mut Offer,
    ) -> Option<Vec<Operation>> {
        let reserved = Reserved::of(&offer.resources, set);
        let (operations, _) = reserved.reserve(
            &self.reservation_of(set, &reserved)?,
            &Resources::new(),
            set.volumes.iter().zip([disk]),
        )?;
        let apply = |left: Resources, it| Conversion::of(it).ok()?.apply(&left).ok();
        offer.resources = operations.iter().try_fold(offer.resources.clone(), apply)?;
        Some(operations)
    }
}

/// Whether a set is smaller than `size`, and could grow.
pub(super) fn lacks(set: &VolumeSet, size: u32) -> bool {
    set.size() < Scalar::from_units(size)
        && set.volumes.iter().flat_map(|it| &it.source).all(|it| !it.is_mount)
}

/// What is left of `offer` once it has new volumes for `demands`.
pub(super) fn without_disks(
    offer: &Offer,
    demands: &[Persistent],
) -> Result<Resources, Vec<RejectReason>> {
    let take = |left: Resources, it| left.checked_sub(&disks::smallest(it, &left.unreserved())?);
    demands
        .iter()
        .try_fold(offer.resources.clone(), take)
        .ok_or_else(|| vec![RejectReason::InsufficientDisk])
}
