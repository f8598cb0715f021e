//! Chooses the agents that hold the repositories of a series: others with room, or else a lone agent itself.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use matching::offer::Offer;
use model::copying::{Job, Order, Outcome, Room};
use model::{AgentId, Instant, Scalar};

use crate::VolumeSet;
use crate::copies::{Duty, Holder, Series};
use crate::volumes::handlers::{PlacementHandler, SnapshotHandler};

/// How long offers are collected before a holder is chosen, and how long if none of them will do.
const SEARCH: Duration = Duration::from_secs(1);
const LONG_SEARCH: Duration = Duration::from_secs(6);
/// For how long an offer shows that its agent is there.
const FRESH: Duration = Duration::from_secs(30);
/// A holder that has taken no snapshot for so long is replaced.
const MAX_FAILURE_MS: i64 = 120_000;
/// For how long an agent that has failed is chosen only if no other will do.
const FAILURE_BACKOFF: Duration = Duration::from_secs(600);

#[derive(Debug, Default)]
pub(super) struct Peers {
    offered: BTreeMap<AgentId, Peer>,
    /// When each has last failed.
    failed: BTreeMap<AgentId, Instant>,
}

#[derive(Debug)]
struct Peer {
    host: Arc<str>,
    free_disk: Scalar,
    at: Instant,
}

impl Peers {
    pub(super) fn note_failure(&mut self, agent: &AgentId, now: Instant) {
        self.failed.retain(|_, at| now.duration_since(*at) < FAILURE_BACKOFF);
        self.failed.insert(agent.clone(), now);
    }

    pub(super) fn has_failed_within(&self, agent: &AgentId, now: Instant, time: Duration) -> bool {
        self.failed.get(agent).is_some_and(|at| now.duration_since(*at) < time)
    }
}

impl SnapshotHandler<'_> {
    /// Whether no other machine is there to hold the snapshots of `set`.
    pub(super) fn is_alone(&self, set: &VolumeSet) -> bool {
        let agents = &self.inspections.agents;
        self.inspections.is_complete
            && agents.contains_key(&set.agent)
            && agents.values().all(|it| it.host == set.host)
    }

    /// Whether `agent` is there, is going to stay, and has room.
    pub(super) fn is_good_holder(&self, agent: &AgentId) -> bool {
        self.inspections.agents.contains_key(agent)
            && !self.env.agents.is_vacated(agent)
            && self.inspections.room_of(agent) == Room::Ample
    }

    /// The hosts of the good holders that `set` could have.
    pub(super) fn good_hosts<'a>(
        &'a self,
        set: &'a VolumeSet,
    ) -> impl Iterator<Item = &'a Arc<str>> {
        let others = self.inspections.agents.iter().filter(|(_, it)| it.host != set.host);
        let good = others.filter(|(id, _)| {
            self.is_good_holder(id)
                && !self.copying.peers.has_failed_within(id, self.cx.now, FAILURE_BACKOFF)
        });
        good.map(|(_, it)| &it.host)
    }

    /// Whether another agent would serve better than `holder`.
    fn has_better_holder(&self, set: &VolumeSet, series: &Series, holder: &Holder) -> bool {
        let serves = |host: &Arc<str>| {
            series.holders.iter().any(|it| it.host == *host && it.duty != Duty::Retired)
        };
        if holder.host == set.host {
            return !self.is_alone(set) || holder.agent != set.agent;
        }
        let is_active = matches!(holder.duty, Duty::Active { .. });
        (is_active && self.inspections.is_complete && !self.is_good_holder(&holder.agent))
            && (self.is_alone(set) || self.good_hosts(set).any(|it| !serves(it)))
    }

    /// Takes a step towards the right holders. Returns whether no step is left.
    pub(super) fn has_holders(&mut self, set: &VolumeSet, series: &Series) -> bool {
        let wanted = self.inventory.protection_of(&set.owner).copies as usize;
        let (mut holders, mut serving, wall) =
            (series.holders.clone(), 0, self.cx.wall.as_millis());
        for holder in holders.iter_mut().filter(|it| it.duty != Duty::Retired) {
            let is_failing = matches!(holder.duty, Duty::Active { failing_since: Some(at) } if wall - at.as_millis() > MAX_FAILURE_MS);
            if is_failing {
                self.copying.peers.note_failure(&holder.agent, self.cx.now);
            }
            if is_failing || self.has_better_holder(set, series, holder) || serving == wanted {
                holder.duty = Duty::Retired;
            } else {
                serving += 1;
            }
        }
        if holders == series.holders {
            if let Some(at) = holders.iter().position(|it| it.duty == Duty::Asked) {
                self.ask_holder(set, series, &mut holders, at);
            } else if serving == wanted || (serving > 0 && self.is_alone(set)) {
                return true;
            } else if !self.is_alone(set) && !self.jobs().collect_offers_for(&set.label, SEARCH) {
                return false;
            } else if let Some((agent, host)) = self.best_peer(set, &holders) {
                self.store().forget_discard(&agent, &series.id);
                let place =
                    holders.extract_if(.., |it| it.agent == agent).last().and_then(|it| it.place);
                holders.push(Holder { agent, host, place, duty: Duty::Asked });
            } else {
                return self.jobs().collect_offers_for(&set.label, LONG_SEARCH);
            }
        }
        self.store().change_series(set, |it| it.holders = holders);
        false
    }

    fn ask_holder(
        &mut self,
        set: &VolumeSet,
        series: &Series,
        holders: &mut Vec<Holder>,
        at: usize,
    ) {
        let Holder { agent, host, .. } = holders[at].clone();
        let id = format!("{}/hold-{}", series.id, series.last_id);
        let job = Job {
            automatic_bytes: self.automatic_bytes(set),
            ..super::job(id, &series.id, None, Order::Hold)
        };
        match self.jobs().run_job(&set.label, (&agent, &host), job) {
            None => {}
            Some(Ok(Outcome::Held(place))) => {
                (holders[at].duty, holders[at].place) =
                    (Duty::Active { failing_since: None }, Some(place.clone()));
                // The same machine may have held the repository under an earlier id.
                holders.retain(|it| it.agent == agent || it.place.as_ref() != Some(&place));
            }
            Some(refusal) => {
                let why = refusal.err().unwrap_or_default();
                tracing::warn!("{host} cannot hold the snapshots of {}: {why}", set.instance);
                self.copying.state(&set.label).refusal =
                    Some(format!("no agent can hold the snapshot. {why}"));
                self.copying.peers.note_failure(&agent, self.cx.now);
                holders[at].duty = Duty::Retired;
            }
        }
    }

    /// The good holder with the most free disk, of those that have not failed lately if there are any.
    fn best_peer(&mut self, set: &VolumeSet, holders: &[Holder]) -> Option<(AgentId, Arc<str>)> {
        let (now, offered) = (self.cx.now, &mut self.copying.peers.offered);
        offered.retain(|_, it| now.duration_since(it.at) < FRESH);
        // An agent whose resources are all booked offers nothing, and may still have room on its disk.
        for (agent, it) in
            self.inspections.agents.iter().filter(|it| !self.env.agents.is_vacated(it.0))
        {
            let peer = || Peer { host: Arc::clone(&it.host), free_disk: Scalar::ZERO, at: now };
            offered.entry(agent.clone()).or_insert_with(peer);
        }
        let (peers, is_alone) = (&self.copying.peers, self.is_alone(set));
        let is_free = |(id, it): &(&AgentId, &Peer)| {
            let is_taken =
                holders.iter().any(|own| own.host == it.host && own.duty != Duty::Retired);
            let is_placed = if is_alone { **id == set.agent } else { it.host != set.host };
            is_placed && !is_taken && !peers.has_failed_within(id, now, FRESH)
        };
        let (agent, _) = peers.offered.iter().filter(is_free).max_by_key(|(id, it)| {
            (
                !peers.has_failed_within(id, now, FAILURE_BACKOFF),
                self.is_good_holder(id),
                it.free_disk,
            )
        })?;
        let (agent, peers) = (agent.clone(), &mut self.copying.peers);
        let peer = peers.offered.get_mut(&agent)?;
        // Copies are not booked, so the next offer will not show this. Those that are chosen together still spread.
        peer.free_disk = peer.free_disk.saturating_sub(set.size());
        Some((agent, Arc::clone(&peer.host)))
    }

    /// Gives up the retired holders that have no snapshot left.
    pub(super) fn remove_empty_holders(&mut self, series: &mut Series) {
        let has_copy = |holder: &Holder| {
            holder.place.iter().any(|place| series.taken.iter().any(|taken| taken.is_at(place)))
        };
        for holder in series.holders.extract_if(.., |it| it.duty == Duty::Retired && !has_copy(it))
        {
            if let Some(place) = holder.place {
                self.store().discard(
                    &holder.agent,
                    &series.id,
                    Some(series.unwanted.take(&[place])),
                );
            }
        }
    }
}

impl PlacementHandler<'_> {
    pub(in crate::volumes) fn note_peers(&mut self, offers: &[Offer]) {
        for offer in offers {
            let peer = Peer {
                host: Arc::clone(&offer.host),
                free_disk: offer.resources.unreserved().disk(),
                at: self.cx.now,
            };
            if self.env.avoids(self.cx, offer) {
                self.copying.peers.offered.remove(&offer.agent);
            } else {
                self.copying.peers.offered.insert(offer.agent.clone(), peer);
            }
        }
    }
}
