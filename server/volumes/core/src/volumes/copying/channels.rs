//! The exchange of requests and reports with each agent that has a job or a lease, or whose silence would matter.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::copying::{Job, LeaseStatus, Moment, Order, Report, Request, Status};
use model::{AgentId, InstanceId, Instant, Timestamp, VolumeId};

use super::Copying;
use super::leases::LEASE;
use crate::VolumeSet;
use crate::copies::{Discard, Lease};
use crate::parts::Timer;
use crate::records::{self, Path};
use crate::volumes::handlers::{DiskHandler, StoreHandler};

const INTERVAL: Duration = Duration::from_secs(2);
/// An agent that has been silent for [`LONG_SILENCE`] is asked only so often.
const SLOW_INTERVAL: Duration = Duration::from_secs(10);
const LONG_SILENCE: Duration = Duration::from_secs(60);
/// How long an agent is asked to delete a repository.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(30 * 86_400);

/// The state of the protocol with one agent.
#[derive(Debug, Default)]
pub(in crate::volumes) struct Channel {
    /// The sets that it is about.
    labels: BTreeSet<InstanceId>,
    /// The repositories to delete.
    discards: BTreeMap<String, Discard>,
    /// The agent's own clock in its last report. Leases are counted from that.
    moment: Option<Moment>,
    statuses: BTreeMap<String, Status>,
    sent: Request,
    /// Only from an answer to `sent`.
    leases: BTreeMap<VolumeId, LeaseStatus>,
}

impl Copying {
    pub(super) fn job_status(&self, agent: &AgentId, job: &str) -> Option<&Status> {
        self.channels.get(agent)?.statuses.get(job)
    }

    /// What the agent has said since it was told that the lease on `volume` is wanted, or that it is not.
    pub(super) fn lease_status(
        &self,
        agent: &AgentId,
        volume: &VolumeId,
        is_wanted: bool,
    ) -> Option<&LeaseStatus> {
        let channel = self.channels.get(agent)?;
        channel.leases.get(volume).filter(|_| channel.sent.leased.contains(volume) == is_wanted)
    }

    /// The channel to `agent`, who gets a request at the end of this command.
    pub(in crate::volumes) fn open_channel(
        &mut self,
        agent: &AgentId,
        now: Instant,
    ) -> &mut Channel {
        // A channel can be due only once it is open.
        self.channels.open(agent, now);
        self.channels.mark_due(agent);
        self.channels.open(agent, now)
    }

    /// The set with `label` has concerned the agents `before`, and now concerns those `after`.
    pub(super) fn update_channels(
        &mut self,
        now: Instant,
        label: &InstanceId,
        before: &BTreeSet<AgentId>,
        after: &BTreeSet<AgentId>,
        is_new_job: bool,
    ) {
        let has_news =
            |agent: &&AgentId| is_new_job || before.contains(*agent) != after.contains(*agent);
        for agent in before.union(after).filter(has_news) {
            let labels = &mut self.open_channel(agent, now).labels;
            if after.contains(agent) {
                labels.insert(label.clone());
            } else {
                labels.remove(label);
            }
        }
    }

    /// Starts all time-outs again after a new subscription, and has every agent asked.
    pub(in crate::volumes) fn resume_channels(&mut self, now: Instant) {
        self.channels.reset_silence(now);
        self.channels.mark_all_due();
        for (label, state) in &mut self.states {
            state.searches_since = None;
            self.due.insert(label.clone());
        }
    }

    /// Has the request to `agent` repeated, and the sets on its channel reconciled.
    pub(in crate::volumes) fn poll_channel(&mut self, agent: &AgentId) {
        let Some(channel) = self.channels.get(agent) else { return };
        self.due.extend(channel.labels.iter().cloned());
        self.channels.mark_due(agent);
    }

    pub(in crate::volumes) fn add_discard(
        &mut self,
        now: Instant,
        agent: &AgentId,
        repository: String,
        discard: Discard,
    ) {
        self.open_channel(agent, now).discards.insert(repository, discard);
    }
}

impl DiskHandler<'_> {
    /// See [`crate::Volumes::reported`].
    pub(in crate::volumes) fn reported(&mut self, agent: &AgentId, report: Report) {
        let is_back = self.copying.channels.silence(self.cx, agent) > 2 * INTERVAL;
        let Some(channel) = self.copying.channels.heard_from(agent, self.cx.now) else { return };
        let is_new = channel.moment.as_ref().is_none_or(|it| it.process != report.at.process);
        channel.moment = Some(report.at);
        channel.statuses = report.jobs.into_iter().collect();
        if report.serial == channel.sent.serial {
            channel.leases = report.leases.into_iter().collect();
        }
        self.copying.due.extend(channel.labels.iter().cloned());
        if (is_new || is_back) && !channel.sent.leased.is_empty() {
            self.copying.channels.mark_due(agent);
        }
        if let Some(findings) = &report.findings {
            self.apply_disk_report(agent, findings);
        }
    }

    /// See [`crate::Volumes::send_requests`].
    pub(in crate::volumes) fn send_requests(&mut self) {
        for agent in self.copying.channels.take_due(self.cx) {
            self.send_request(&agent);
        }
    }

    /// Sends `agent` all that is wanted of it now. If that is nothing, this is the last request, and the channel closes.
    fn send_request(&mut self, agent: &AgentId) {
        let silence = self.copying.channels.silence(self.cx, agent);
        let interval = if silence < LONG_SILENCE { INTERVAL } else { SLOW_INTERVAL };
        self.end_discards(agent);
        let Some(mut request) = self.request_for(agent) else { return };
        let Some(channel) = self.copying.channels.get_mut(agent) else { return };
        if (&request.leased, &request.released) != (&channel.sent.leased, &channel.sent.released) {
            request.serial = self.entropy.next_u64();
            channel.leases.clear();
        }
        channel.sent = request.clone();
        let is_idle = channel.labels.is_empty() && channel.discards.is_empty();
        request.inspection = self.inspection_for(agent);
        if is_idle && request.inspection.is_none() {
            self.copying.channels.close(agent);
        } else {
            self.cx.timers.arm(self.cx.now + interval, Timer::Channel(agent.clone()));
        }
        self.cx.send(agent, request);
    }

    fn end_discards(&mut self, agent: &AgentId) {
        let Some(channel) = self.copying.channels.get(agent) else { return };
        let is_over = |(repository, Discard { until, .. }): &(&String, &Discard)| {
            let status = channel.statuses.get(&discard_id(repository, *until));
            *until < self.cx.wall || matches!(status, Some(Status::Ended(_)))
        };
        let over: Vec<_> =
            channel.discards.iter().filter(is_over).map(|(it, _)| it.clone()).collect();
        over.iter().for_each(|repository| self.store().forget_discard(agent, repository));
    }

    fn request_for(&self, agent: &AgentId) -> Option<Request> {
        let channel = self.copying.channels.get(agent)?;
        let discard = |(name, it): (&String, &Discard)| Job {
            known_parts: it.known_parts.clone(),
            ..super::job(discard_id(name, it.until), name, None, Order::Discard)
        };
        let jobs = channel.labels.iter().filter_map(|it| self.copying.states.get(it)?.job.as_ref());
        let jobs = jobs.filter(|(of, _)| of == agent).map(|(_, job)| job.clone());
        let mut request = Request {
            serial: channel.sent.serial,
            jobs: jobs.chain(channel.discards.iter().map(discard)).collect(),
            until: channel.moment.clone().map(|it| Moment {
                millis: (Instant::from_millis(it.millis) + LEASE).as_millis(),
                ..it
            }),
            ..Request::default()
        };
        let sets = channel.labels.iter().filter_map(|it| self.sets.get(it));
        for set in sets.filter(|it| it.agent == *agent && it.copies.lease != Lease::Off) {
            let list = if self.view().wants_lease(set) {
                &mut request.leased
            } else {
                &mut request.released
            };
            list.extend(set.volumes.iter().map(|it| it.id.clone()));
        }
        Some(request)
    }
}

impl StoreHandler<'_> {
    /// Has an agent delete a repository, whenever it can be reached.
    pub(super) fn discard(
        &mut self,
        agent: &AgentId,
        repository: &str,
        known_parts: Option<Vec<String>>,
    ) {
        let discard = Discard { until: self.cx.wall_after(DISCARD_TIMEOUT), known_parts };
        self.cx.persist(records::put_discard(agent, repository, &discard));
        self.copying.add_discard(self.cx.now, agent, repository.to_owned(), discard);
    }

    pub(super) fn forget_discard(&mut self, agent: &AgentId, repository: &str) {
        let channel = self.copying.channels.get_mut(agent);
        if channel.and_then(|it| it.discards.remove(repository)).is_some() {
            self.cx.persist(Path::Discard(agent.clone(), repository.to_owned()).delete());
        }
    }

    /// Has all repositories of a set deleted, except the one off-site.
    pub(in crate::volumes) fn discard_snapshots(&mut self, set: &mut VolumeSet) {
        let copies = Arc::make_mut(&mut set.copies);
        for series in [copies.series.take(), copies.inherited.take()].into_iter().flatten() {
            // The parts of a split set name the same repositories, and after a restore of the masters so may two of a line.
            let others = self.sets.all().filter(|it| it.label != set.label);
            if others.flat_map(|it| it.copies.all_series()).all(|it| it.id != series.id) {
                series.holders.iter().for_each(|it| self.discard(&it.agent, &series.id, None));
            }
        }
    }
}

fn discard_id(repository: &str, until: Timestamp) -> String {
    format!("{repository}/discard-{}", until.as_millis())
}
