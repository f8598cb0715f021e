//! Reconciles the snapshots, transfers and leases of sets. [`CopyHandler::reconcile_set`] is a reconciler: it compares a set's record with what
//! agents have reported, takes one step, and says which job is wanted now. So a new leader simply goes on.

mod automatic;
mod channels;
mod checks;
mod evicting;
mod holders;
mod jobs;
mod leases;
mod listing;
mod placing;
mod requests;
mod snapshots;
mod streams;
mod transfer_groups;
mod transfers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use matching::RejectReason;
use model::copying::{Job, Keys, Order, Place, Status};
use model::{AgentId, AppId, InstanceId, Instant};
use runtime::Channels;
use wire::volumes::Reason;

use crate::copies::{Lease, Observation, Purpose};
use crate::parts::AgentRules;
use crate::volumes::handlers::{CopyHandler, View};
use crate::{Attachment, Event, Inventory, Owner, VolumeSet};

/// A job fails once its agent has been silent for so long.
const JOB_TIMEOUT: Duration = Duration::from_secs(30);

/// What the core knows of copies beside the records.
#[derive(Debug, Default)]
pub(super) struct Copying {
    /// The sets that are to be reconciled.
    due: BTreeSet<InstanceId>,
    states: BTreeMap<InstanceId, CopyState>,
    /// The source of each transfer, and the owner that it is for.
    transfers: BTreeMap<InstanceId, Owner>,
    /// The exchange of requests and reports with each agent.
    pub(super) channels: Channels<channels::Channel>,
    peers: holders::Peers,
    automatic: automatic::Automatic,
    /// When copies were last evicted from each agent.
    evicted_at: BTreeMap<AgentId, Instant>,
    /// For each repository, where inspections have found it since a restore of the masters.
    found_holders: BTreeMap<String, BTreeMap<Place, AgentId>>,
}

/// The progress of the work on one set. It is kept in memory only.
#[derive(Debug, Default)]
struct CopyState {
    /// The job that is wanted, and of whom.
    job: Option<(AgentId, Job)>,
    /// The agents that get requests about it.
    agents: BTreeSet<AgentId>,
    /// Since when offers are awaited, to find a holder or a new agent.
    searches_since: Option<Instant>,
    /// The id of the job that its agent was last seen to work on, and since when. A job may first wait for its turn.
    working_since: Option<(String, Instant)>,
    /// Why the last agent that was asked cannot hold its snapshot.
    refusal: Option<String>,
    /// Why offers have not suited its transfer.
    rejections: BTreeSet<RejectReason>,
    /// The latest time at which its instance may have been paused.
    paused_until: Option<Instant>,
    /// Whether a move has begun whose end has not been announced.
    is_moving: bool,
}

impl Copying {
    /// Takes note of a set that has changed, or of its end.
    pub(super) fn note(&mut self, label: &InstanceId, set: Option<&VolumeSet>) {
        self.due.insert(label.clone());
        if set.is_none() {
            self.automatic.forget(label);
        }
        if set.is_some_and(|it| it.copies.is_moving()) {
            self.state(label).is_moving = true;
        }
        match set.and_then(|it| it.copies.transfer.as_ref()) {
            Some(transfer) => self.transfers.insert(label.clone(), transfer.owner.clone()),
            None => self.transfers.remove(label),
        };
    }

    pub(super) fn wake(&mut self, label: InstanceId) {
        self.due.insert(label);
    }

    /// Whether data is on its way to `owner`.
    fn is_awaited_by(&self, owner: &Owner) -> bool {
        self.transfers.values().any(|it| it == owner)
    }

    fn state(&mut self, label: &InstanceId) -> &mut CopyState {
        self.states.entry(label.clone()).or_default()
    }

    /// The next set that has to be reconciled.
    pub(super) fn next_due(&mut self) -> Option<InstanceId> {
        self.due.pop_first()
    }

    /// Has the sets reconciled that a change of the instances of `app` may concern.
    pub(super) fn wake_sets_of(&mut self, inventory: &Inventory, agents: &AgentRules, app: &AppId) {
        let is_active =
            |set: &VolumeSet| agents.is_vacated(&set.agent) || self.states.contains_key(&set.label);
        let mounted =
            inventory.used_by(app).into_iter().filter_map(|owner| inventory.held_by(owner));
        self.due.extend(mounted.filter(|set| is_active(set)).map(|set| set.label.clone()));

        let owner = Owner::from(app);
        let is_protected = inventory.protections.contains_key(&owner);
        let own = inventory
            .of(&owner)
            .filter(|set| is_protected || is_active(set) || !set.copies.is_empty());
        self.due.extend(own.map(|set| set.label.clone()));
        let incoming = self.transfers.iter().filter(|(_, receiver)| **receiver == owner);
        self.due.extend(incoming.map(|(source, _)| source.clone()));
    }

    /// Forgets the search for an agent, and why agents were rejected in it.
    pub(super) fn end_search(&mut self, label: &InstanceId) {
        let state = self.state(label);
        (state.searches_since, state.rejections, state.refusal) = Default::default();
    }
}

impl CopyHandler<'_> {
    pub(super) fn reconcile_set(&mut self, label: &InstanceId) {
        let set = self.sets.get(label).cloned();
        let state = self.copying.state(label);
        let (job, agents) = (state.job.take(), std::mem::take(&mut state.agents));
        if let Some(set) = &set {
            self.advance_copies(set);
        }
        let set = self.sets.get(label).cloned();
        let is_watched = set.as_deref().filter(|it| self.is_watched(it));
        let state = self.copying.state(label);
        state.agents.extend(is_watched.map(|it| it.agent.clone()));
        let (wanted, concerned) = (state.job.clone(), state.agents.clone());
        self.copying.update_channels(self.cx.now, label, &agents, &concerned, job != wanted);
        if job.is_some()
            && job != wanted
            && let Some(set) = &set
        {
            // They may have waited for this job.
            self.inventory
                .neighbours(set)
                .iter()
                .for_each(|it| self.copying.wake(it.label.clone()));
        }
        self.observe_copies(label, set.as_deref());
        self.review_gate(label);
        let is_moving = set.as_ref().is_some_and(|it| it.copies.is_moving());
        if std::mem::replace(&mut self.copying.state(label).is_moving, is_moving) && !is_moving {
            self.cx.emit(Event::MoveEnded(label.clone()));
        }
        if set.is_none_or(|it| it.copies.is_empty())
            && concerned.is_empty()
            && !self.inventory.observations.contains_key(label)
        {
            self.copying.states.remove(label);
        }
    }

    /// Takes at most one step. A step that changes the record makes the set due again.
    fn advance_copies(&mut self, set: &VolumeSet) {
        if self.advance_lease(set) {
            return;
        }
        match &set.copies.transfer {
            // A snapshot or a check that is under way ends before a transfer goes on.
            _ if set.copies.is_busy() => self.snapshots().advance_series(set),
            Some(transfer) => self.advance_transfer(set, transfer),
            None if self.advance_export(set) => {}
            None if self.snapshots().begin_due_listing(set) || set.doubt().is_some() => {}
            None if self.begin_due_transfer(set) || self.snapshots().begin_due_check(set) => {}
            None => self.snapshots().begin_due_snapshot(set),
        }
    }

    /// Whether it matters that the agent answers, even without a job.
    fn is_watched(&self, set: &VolumeSet) -> bool {
        set.copies.lease != Lease::Off
            || set.copies.transfer.is_some()
            // No task may be there to show that the machine is lost.
            || (set.is_held() && (set.owner.is_name() || set.disk.is_unverified) && self.view().is_out_of_reach(set))
            || (set.copies.series.is_some()
                && self.inventory.attachment(set).is_some_and(Attachment::waits_for_launch))
    }

    fn observe_copies(&mut self, label: &InstanceId, set: Option<&VolumeSet>) {
        let (now, job) = (self.cx.now, self.copying.state(label).job.clone());
        let status = job.and_then(|(agent, job)| self.copying.job_status(&agent, &job.id).cloned());
        let state = self.copying.state(label);
        let is_paused = status == Some(Status::Pausing);
        state.paused_until = if is_paused {
            Some(now + JOB_TIMEOUT)
        } else {
            state.paused_until.map(|it| it.min(now))
        };
        let seen = set.map(|set| Observation {
            percent: if let Some(Status::Running(percent)) = status { percent } else { None },
            is_silent: self.view().is_fenced(self.cx, &set.agent),
            is_in_the_way: self.is_in_the_way(set),
        });
        match seen.filter(|it| *it != Observation::default()) {
            Some(seen) => self.inventory.observations.insert(label.clone(), seen),
            None => self.inventory.observations.remove(label),
        };
    }
}

impl<'a> View<'a> {
    /// See [`crate::Volumes::was_paused_since`].
    pub(super) fn was_paused_since(&self, instance: &InstanceId, time: Instant) -> bool {
        // The job of one volume may pause the users of all that are linked with it.
        let own = self.sets_of(instance);
        let linked = own.first().map(|it| self.inventory.neighbours(it)).unwrap_or_default();
        let mut states =
            own.iter().chain(&linked).filter_map(|set| self.copying.states.get(&set.label));
        states.any(|state| state.paused_until >= Some(time))
    }

    /// See [`crate::Volumes::sets_of`].
    pub(super) fn sets_of(&self, instance: &InstanceId) -> Vec<Arc<VolumeSet>> {
        let app = model::identity::app_of(instance).filter(|_| !self.inventory.users.is_empty());
        let owners = app.iter().flat_map(|it| self.inventory.used_by(it));
        owners
            .filter_map(|it| self.inventory.held_by(it).cloned())
            .chain(self.inventory.set_of(instance))
            .collect()
    }

    /// See [`crate::Volumes::awaits_data`].
    pub(super) fn awaits_data(&self, owner: impl Into<Owner>) -> bool {
        let owner = &owner.into();
        let sources = self.copying.transfers.iter().filter(|(_, it)| *it == owner);
        let mut transfers =
            sources.filter_map(|(label, _)| self.sets.get(label)?.copies.transfer.as_ref());
        // Until its description has been read, a named volume is known only by its group.
        let mut found = self
            .inventory
            .of(owner)
            .chain(self.inventory.of(owner.place()))
            .filter(|it| it.disk.is_unverified && it.reason() == Some(Reason::Found));
        self.resync.is_under_way()
            || found.any(|it| {
                it.disk.fault.is_none() && self.inspections.agents.contains_key(&it.agent)
            })
            || transfers.any(|it| matches!(it.purpose, Purpose::Copy { .. }))
    }

    /// See [`crate::Volumes::moving`].
    pub(super) fn moving(self) -> impl Iterator<Item = (&'a AppId, &'a AgentId)> {
        let sources = self.copying.transfers.keys().filter_map(move |label| self.sets.get(label));
        sources.filter(|set| set.copies.is_moving()).flat_map(move |set| {
            let users =
                self.inventory.users_of(&set.owner).into_iter().filter(|(_, it)| !it.is_job);
            users.map(|(it, _)| it).chain(set.owner.app()).map(|it| (it, &set.agent))
        })
    }
}

/// A job on all volumes of `set`, in the order of their names.
fn job(id: String, repository: &str, set: Option<&VolumeSet>, order: Order) -> Job {
    let mut volumes: Vec<_> = set.iter().flat_map(|it| &it.volumes).collect();
    volumes.sort_by_key(|it| &it.name);
    let volumes = volumes.into_iter().map(|it| it.id.clone()).collect();
    Job {
        id,
        repository: repository.to_owned(),
        volumes,
        order,
        known_parts: None,
        automatic_bytes: None,
        host_paths: Default::default(),
        keys: Keys::default(),
    }
}
