//! The exchange of requests and reports with each agent that has a job or a lease, or whose silence would matter.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::copying::{Job, LeaseStatus, Moment, Order, Report, Request, Status};
use model::{AgentId, InstanceId, Instant, Timestamp, VolumeId};

use super::leases::LEASE;
use crate::copies::{Discard, Lease};
use crate::parts::Timer;
use crate::records::{self, Path};
use crate::{Context, Volumes};

const INTERVAL: Duration = Duration::from_secs(2);
/// An agent that has been silent for [`LONG_SILENCE`] is asked only so often.
const SLOW_INTERVAL: Duration = Duration::from_secs(10);
const LONG_SILENCE: Duration = Duration::from_secs(60);
/// How long an agent is asked to delete a repository.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(30 * 86_400);

#[derive(Debug, Default)]
pub(super) struct Channels {
    all: BTreeMap<AgentId, Channel>,
    /// Those who get a request at the end of this command.
    due: BTreeSet<AgentId>,
}

#[derive(Debug, Default)]
struct Channel {
    /// The sets that it is about.
    labels: BTreeSet<InstanceId>,
    /// The repositories to delete.
    discards: BTreeMap<String, Discard>,
    /// When the agent last reported, or could first have done so. No lease is counted from later than that.
    reported_at: Instant,
    /// The time in that report.
    moment: Option<Moment>,
    statuses: BTreeMap<String, Status>,
    sent: Request,
    /// Only from an answer to `sent`.
    leases: BTreeMap<VolumeId, LeaseStatus>,
}

impl Channels {
    pub(super) fn status(&self, agent: &AgentId, job: &str) -> Option<&Status> {
        self.all.get(agent)?.statuses.get(job)
    }

    /// What the agent has said since it was told that the lease on `volume` is wanted, or that it is not.
    pub(super) fn lease(
        &self,
        agent: &AgentId,
        volume: &VolumeId,
        is_wanted: bool,
    ) -> Option<&LeaseStatus> {
        let channel = self.all.get(agent)?;
        channel.leases.get(volume).filter(|_| channel.sent.leased.contains(volume) == is_wanted)
    }

    pub(super) fn hasten(&mut self, agent: &AgentId) {
        self.due.insert(agent.clone());
    }

    fn open(&mut self, agent: &AgentId, now: Instant) -> &mut Channel {
        self.hasten(agent);
        self.all
            .entry(agent.clone())
            .or_insert_with(|| Channel { reported_at: now, ..Channel::default() })
    }
}

impl Volumes {
    /// Whether messages go to any agent. The master passes them on only for a framework with [`crate::ROLE`].
    pub fn has_channels(&self) -> bool {
        !self.copying.channels.all.is_empty()
    }

    /// For how long an agent has not answered although it could have.
    pub(in crate::volumes) fn silence_of(&self, cx: &Context, agent: &AgentId) -> Duration {
        let channel = self.copying.channels.all.get(agent).filter(|_| cx.is_connected);
        channel.map_or(Duration::ZERO, |it| cx.now.duration_since(it.reported_at))
    }

    pub(in crate::volumes) fn open_channel(&mut self, cx: &Context, agent: &AgentId) {
        self.copying.channels.open(agent, cx.now);
    }

    pub(super) fn update_channels(
        &mut self,
        cx: &Context,
        label: &InstanceId,
        before: &BTreeSet<AgentId>,
        after: &BTreeSet<AgentId>,
        is_new_job: bool,
    ) {
        for agent in before
            .union(after)
            .filter(|it| is_new_job || before.contains(*it) != after.contains(*it))
        {
            let labels = &mut self.copying.channels.open(agent, cx.now).labels;
            if after.contains(agent) {
                labels.insert(label.clone());
            } else {
                labels.remove(label);
            }
        }
    }

    /// After a new subscription, nobody has been silent yet.
    pub(in crate::volumes) fn resume_channels(&mut self, cx: &Context) {
        let Channels { all, due } = &mut self.copying.channels;
        all.values_mut().for_each(|it| it.reported_at = cx.now);
        due.extend(all.keys().cloned());
        for (label, case) in &mut self.copying.cases {
            case.searches_since = None;
            self.copying.due.insert(label.clone());
        }
    }

    pub(in crate::volumes) fn channel_is_due(&mut self, agent: &AgentId) {
        let Some(channel) = self.copying.channels.all.get(agent) else { return };
        self.copying.due.extend(channel.labels.iter().cloned());
        self.copying.channels.hasten(agent);
    }

    /// An agent reports on its jobs and leases.
    pub fn reported(&mut self, cx: &mut Context, agent: &AgentId, report: Report) {
        let is_back = self.silence_of(cx, agent) > 2 * INTERVAL;
        let Some(channel) = self.copying.channels.all.get_mut(agent) else { return };
        let is_new = channel.moment.as_ref().is_none_or(|it| it.process != report.at.process);
        (channel.reported_at, channel.moment) = (cx.now, Some(report.at));
        channel.statuses = report.jobs.into_iter().collect();
        if report.serial == channel.sent.serial {
            channel.leases = report.leases.into_iter().collect();
        }
        self.copying.due.extend(channel.labels.iter().cloned());
        if (is_new || is_back) && !channel.sent.leased.is_empty() {
            self.copying.channels.hasten(agent);
        }
        if let Some(findings) = &report.findings {
            self.inspected(cx, agent, findings);
        }
    }

    /// Has an agent delete a repository, whenever it can be reached.
    pub(super) fn discard(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        repository: &str,
        known_parts: Option<Vec<String>>,
    ) {
        let discard = Discard { until: cx.wall_after(DISCARD_TIMEOUT), known_parts };
        cx.persist(records::put_discard(agent, repository, &discard));
        self.restore_discard(cx, agent, repository.to_owned(), discard);
    }

    pub(in crate::volumes) fn restore_discard(
        &mut self,
        cx: &Context,
        agent: &AgentId,
        repository: String,
        discard: Discard,
    ) {
        self.copying.channels.open(agent, cx.now).discards.insert(repository, discard);
    }

    pub(super) fn forget_discard(&mut self, cx: &mut Context, agent: &AgentId, repository: &str) {
        if self
            .copying
            .channels
            .all
            .get_mut(agent)
            .and_then(|it| it.discards.remove(repository))
            .is_some()
        {
            cx.persist(Path::Discard(agent.clone(), repository.to_owned()).delete());
        }
    }

    /// Sends the requests that are due. Runs at the end of each of the host's commands.
    pub fn send_requests(&mut self, cx: &mut Context) {
        if !cx.is_connected {
            return;
        }
        for agent in std::mem::take(&mut self.copying.channels.due) {
            let interval =
                if self.silence_of(cx, &agent) < LONG_SILENCE { INTERVAL } else { SLOW_INTERVAL };
            self.end_discards(cx, &agent);
            let Some(mut channel) = self.copying.channels.all.remove(&agent) else { continue };
            let mut request = self.request_for(&agent, &channel);
            if (&request.leased, &request.released)
                != (&channel.sent.leased, &channel.sent.released)
            {
                request.serial = self.env.entropy.next_u64();
                channel.leases.clear();
            }
            channel.sent = request.clone();
            request.inspection = self.inspection_for(&agent);
            if !channel.labels.is_empty()
                || !channel.discards.is_empty()
                || request.inspection.is_some()
            {
                cx.timers.arm(cx.now + interval, Timer::Channel(agent.clone()));
                self.copying.channels.all.insert(agent.clone(), channel);
            }
            cx.send(&agent, request);
        }
    }

    fn end_discards(&mut self, cx: &mut Context, agent: &AgentId) {
        let Some(channel) = self.copying.channels.all.get(agent) else { return };
        let is_over = |(repository, Discard { until, .. }): &(&String, &Discard)| {
            let status = channel.statuses.get(&discard_id(repository, *until));
            *until < cx.wall || matches!(status, Some(Status::Ended(_)))
        };
        let over: Vec<_> =
            channel.discards.iter().filter(is_over).map(|(it, _)| it.clone()).collect();
        over.iter().for_each(|repository| self.forget_discard(cx, agent, repository));
    }

    fn request_for(&self, agent: &AgentId, channel: &Channel) -> Request {
        let discard = |(name, it): (&String, &Discard)| Job {
            known_parts: it.known_parts.clone(),
            ..super::job(discard_id(name, it.until), name, None, Order::Discard)
        };
        let jobs = channel.labels.iter().filter_map(|it| self.copying.cases.get(it)?.job.as_ref());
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
            let list =
                if self.wants_lease(set) { &mut request.leased } else { &mut request.released };
            list.extend(set.volumes.iter().map(|it| it.id.clone()));
        }
        request
    }
}

fn discard_id(repository: &str, until: Timestamp) -> String {
    format!("{repository}/discard-{}", until.as_millis())
}
