//! The raft leader's side of leases: it grants renewals and closes the sessions of unresponsive nodes. Voters also play
//! a part: they do not elect a new leader while the previous leader's lease may still be valid.
//!
//! Invariant: a renewal is granted only if a quorum has confirmed the leader since the renewal arrived. Otherwise a
//! deposed leader would go on extending a lease that its successor considers expired.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::Instant;
use serde::{Deserialize, Serialize};
use tracing::{debug, warn};
use zookeeper_core::lease::Deadlines;
use zookeeper_core::{Command, Election, Leader, SessionId};

use crate::cluster::{Member, Progress, Role};
use crate::features;
use crate::log::lock;
use crate::membership::Roster;
use crate::raft::{LeaderId, RaftId, node_of};
use crate::replica::{Replica, Round, Unavailable};

/// The status that a member sends to the raft leader with every lease renewal request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Report {
    /// The session to renew; `None` if the member is too unhealthy to lead.
    pub(crate) session: Option<SessionId>,
    pub(crate) applied: u64,
    pub(crate) version: String,
    pub(crate) newest_format: u16,
    pub(crate) is_disk_full: bool,
}

/// The raft leader's answer to a [`Report`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Renewal {
    pub(crate) is_granted: bool,
    /// Whether a majority of the initial masters have joined, so that the cluster can start serving.
    pub(crate) is_founded: bool,
    /// The commit index of the raft log.
    pub(crate) committed: u64,
    pub(crate) members: Vec<Member>,
    /// The current leader of each election in [`Election::ALL`]. This field is set when the renewing member is
    /// unhealthy, because that member's own log may be out of date.
    pub(crate) leaders: Option<[Option<Leader>; 2]>,
}

/// Tracks the leases that this node has helped to create. As raft leader, the node grants leases. As a voter, it
/// supports them by acknowledging the leader.
#[derive(Debug)]
pub(crate) struct Grants {
    /// When this node last acknowledged a leader. After a restart, the node assumes that it has only just acknowledged
    /// one.
    heard_leader_at: Instant,
    /// When this node, as raft leader, last asked a quorum to renew the node's own lease.
    asked_quorum_at: Instant,
    leading: Option<Leading>,
    /// The last raft leadership that this node transferred to another node.
    given_up: Option<LeaderId>,
    /// The last report of each member, and when it arrived.
    reports: BTreeMap<RaftId, (Instant, Progress)>,
}

/// This node's most recent term as raft leader.
#[derive(Debug)]
struct Leading {
    id: LeaderId,
    since: Instant,
    confirmed_at: Instant,
    deadlines: Deadlines,
}

/// One of this node's terms as raft leader, and the times at which a quorum first and last confirmed the leadership.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tenure {
    pub(crate) id: LeaderId,
    pub(crate) since: Instant,
    pub(crate) confirmed_at: Instant,
}

impl Grants {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            heard_leader_at: now,
            asked_quorum_at: now,
            leading: None,
            given_up: None,
            reports: BTreeMap::new(),
        }
    }
}

impl Replica {
    /// This node's current raft leadership; `None` if it is not the raft leader.
    pub(crate) fn tenure(&self) -> Option<Tenure> {
        let leader = self.leader()?;
        let Leading { id, since, confirmed_at, .. } = *lock(&self.grants).leading.as_ref()?;
        (id == leader).then_some(Tenure { id, since, confirmed_at })
    }

    /// Records that this node has just heard from the raft leader. Call this before acknowledging the leader's message.
    pub(crate) fn note_leader_contact(&self) {
        lock(&self.grants).heard_leader_at = self.now();
    }

    /// Whether this node may vote. After this node has acknowledged a raft leader, that leader may renew leases on the
    /// strength of the acknowledgement. This node must therefore not help to elect a new leader until those leases have
    /// expired. Openraft has a similar rule, but does not enforce it during a leadership transfer, or
    /// when a leader is deposed.
    pub(crate) fn may_vote(&self) -> bool {
        let (grants, timing, now) = (lock(&self.grants), self.config.timing, self.now());
        now >= grants.heard_leader_at + timing.election_timeout
            && now >= grants.asked_quorum_at + timing.quorum_lease()
    }

    /// Stops renewing leases for the current raft leadership, because that leadership is being transferred. Once a
    /// transfer has begun, raft never resumes the old leadership, so a new election is needed if the transfer fails. A
    /// node may not vote until the leases that it renewed have expired. So if this node kept renewing leases, it could
    /// not vote in that election.
    pub(crate) fn stop_granting(&self) {
        lock(&self.grants).given_up = self.leader();
    }

    /// Handles a lease renewal request from a member, which may be this node itself.
    pub(crate) async fn grant(&self, from: RaftId, report: Report) -> Result<Renewal, Unavailable> {
        if self.leader().is_none_or(|leader| Some(leader) == lock(&self.grants).given_up) {
            return Err(Unavailable::no_leader());
        }
        let (session, arrived) = (report.session, self.now());
        self.record_report(from, report);
        if !features::is_reached(&self.published.state(), self.config.newest_format) {
            // Nobody may lead until the level has risen, so that must not wait for the next round of housekeeping.
            self.reconcile_now.notify_one();
        }
        let round = session.map_or(Round::Own, |session| self.round_for(session, arrived));
        let confirmed = self.confirm_in(round).await?;
        let mut grants = lock(&self.grants);
        let deadlines = self.deadlines_of(confirmed.leader_id, &mut grants)?;
        let (state, roster) = (self.published.state(), self.roster());
        let is_granted = session.is_some_and(|session| match from == self.identity.id {
            true => state.session(session).is_some(),
            false => roster.includes(from) && deadlines.renewed(session, arrived),
        });
        Ok(Renewal {
            is_granted,
            is_founded: roster.is_founded(self.voters().len()),
            committed: confirmed.index(),
            members: self.describe(&roster, &grants),
            leaders: session
                .is_none()
                .then(|| Election::ALL.map(|election| election.leader(&state))),
        })
    }

    /// Lets a renewal wait for the leader's own if the lease has time, so that one round of heartbeats serves all masters.
    fn round_for(&self, session: SessionId, arrived: Instant) -> Round {
        let (leader, mut grants) = (self.leader(), lock(&self.grants));
        let leading = grants.leading.as_mut().filter(|leading| Some(leading.id) == leader);
        match leading.is_some_and(|leading| leading.deadlines.postpone(session, arrived)) {
            true => Round::Shared,
            false => Round::Own,
        }
    }

    fn record_report(&self, from: RaftId, report: Report) {
        let Report { applied, version, newest_format, is_disk_full, .. } = report;
        let lag = self.published.index().saturating_sub(applied);
        let (mut grants, now) = (lock(&self.grants), self.now());
        grants.reports.insert(from, (now, Progress { lag, version, newest_format, is_disk_full }));
        if from == self.identity.id {
            grants.asked_quorum_at = now;
        }
    }

    /// Updates and returns the session deadlines of the other masters. Call this right after a quorum has confirmed
    /// that this node is the raft leader. `id` identifies the leadership term that was confirmed.
    fn deadlines_of<'a>(
        &self,
        id: LeaderId,
        grants: &'a mut Grants,
    ) -> Result<&'a mut Deadlines, Unavailable> {
        let (state, timing, now) = (self.published.state(), self.config.timing, self.now());
        let others = || state.sessions().filter(|(_, session)| session.node != self.config.node);
        grants.leading.take_if(|earlier| earlier.id < id);
        let is_new = grants.leading.is_none();
        let leading = grants.leading.get_or_insert_with(|| Leading {
            id,
            since: now,
            confirmed_at: now,
            deadlines: Deadlines::new(timing),
        });
        if leading.id != id {
            return Err(Unavailable::no_leader());
        }
        leading.deadlines.observe(others().map(|(id, _)| id), now);
        if is_new {
            let former =
                self.published.position.borrow().former_leader.map(|id| node_of(id.node_id));
            for (id, _) in others().filter(|(_, session)| Some(session.node) == former) {
                leading.deadlines.leader_replaced(id, grants.heard_leader_at);
            }
        } else if now >= leading.confirmed_at + timing.quorum_lease() {
            // This node was stalled or had no quorum, so the other masters had no chance to renew their sessions.
            // Extend the deadlines of all those sessions.
            leading.deadlines.restart(now);
        }
        leading.confirmed_at = now;
        Ok(&mut leading.deadlines)
    }

    /// Closes the sessions that had already expired when a quorum last confirmed this node as raft leader.
    pub(crate) fn close_expired_sessions(self: &Arc<Self>) {
        let mut grants = lock(&self.grants);
        let Some(Leading { id, confirmed_at, deadlines, .. }) = &mut grants.leading else { return };
        let state = self.published.state();
        for session in deadlines.due(*confirmed_at).collect::<Vec<_>>() {
            let Some(node) = state.session(session).map(|session| session.node) else { continue };
            warn!(session.id = %session, "master {node} did not renew its session in time; closing the session");
            deadlines.closing(session, *confirmed_at + self.config.timing.stall_timeout());
            // Close the session in a separate task, so that a slow disk cannot delay this node's own lease renewal.
            let (replica, leader) = (Arc::clone(self), *id);
            tokio::spawn(async move {
                if let Err(reason) =
                    replica.commit_as(leader, vec![Command::CloseSession { session }]).await
                {
                    debug!("could not close session {session}: {reason}");
                }
            });
        }
    }

    pub(crate) fn current_members(&self) -> Vec<Member> {
        self.describe(&self.roster(), &lock(&self.grants))
    }

    /// Lists the members from this node's point of view. Assumes that this node is the raft leader.
    pub(crate) fn describe(&self, roster: &Roster, grants: &Grants) -> Vec<Member> {
        let (voters, now) = (self.voters(), self.now());
        let members = roster.seats().map(|(id, seat)| {
            let report = grants
                .reports
                .get(&id)
                .filter(|(at, _)| now < *at + self.config.timing.session_timeout())
                // A report shows only that the member reaches the leader.
                .filter(|_| !self.peers.is_unreachable(id));
            let role = if id == self.identity.id {
                Role::Leader
            } else if voters.contains(&id) {
                Role::Follower
            } else if seat.is_observer() {
                Role::Observer
            } else if seat.has_joined() {
                Role::Learner
            } else {
                Role::Invited
            };
            let progress = report.map(|(_, progress)| progress.clone());
            let in_use = match role {
                Role::Leader if self.config.masters.len() > 1 => Some(self.config.address.clone()),
                _ => self.peers.found_instead_of(id, Some(&seat.address)),
            };
            let address = in_use.unwrap_or_else(|| seat.address.clone());
            Member { node: node_of(id), address, role, progress }
        });
        members.collect()
    }
}
