//! The exchange of requests and reports with each agent that has a job or a lease, or whose silence would matter.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::copying::{Job, LeaseStatus, Moment, Order, Report, Request, Status};
use model::{AgentId, InstanceId, Instant, Timestamp, VolumeId};

use super::leases::LEASE;
use crate::copies::{Discard, Lease};
use crate::records::{self, Path};
use crate::volumes::Timer;
use crate::{Effect, Volumes};

const INTERVAL: Duration = Duration::from_secs(2);
/// An agent that has been silent for [`LONG_SILENCE`] is asked only so often.
const SLOW_INTERVAL: Duration = Duration::from_secs(10);
const LONG_SILENCE: Duration = Duration::from_secs(60);
/// How long an agent is asked to delete a repository.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(30 * 86_400);

#[derive(Debug, Default)]
pub(super) struct Talks {
    all: BTreeMap<AgentId, Talk>,
    /// Those who get a request at the end of this command.
    due: BTreeSet<AgentId>,
}

#[derive(Debug, Default)]
struct Talk {
    /// The sets that it is about.
    labels: BTreeSet<InstanceId>,
    /// The repositories to delete.
    discards: BTreeMap<String, Discard>,
    /// When the agent last reported, or could first have done so. No lease is counted from later than that.
    heard_at: Instant,
    /// The time in that report.
    moment: Option<Moment>,
    statuses: BTreeMap<String, Status>,
    sent: Request,
    /// Only from an answer to `sent`.
    leases: BTreeMap<VolumeId, LeaseStatus>,
}

impl Talks {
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
        let talk = self.all.get(agent)?;
        talk.leases.get(volume).filter(|_| talk.sent.leased.contains(volume) == is_wanted)
    }

    pub(super) fn hasten(&mut self, agent: &AgentId) {
        self.due.insert(agent.clone());
    }

    fn open(&mut self, agent: &AgentId, now: Instant) -> &mut Talk {
        self.hasten(agent);
        self.all.entry(agent.clone()).or_insert_with(|| Talk { heard_at: now, ..Talk::default() })
    }
}

impl Volumes {
    /// Whether messages go to any agent. The master passes them on only for a framework with [`crate::ROLE`].
    pub fn has_talks(&self) -> bool {
        !self.copying.talks.all.is_empty()
    }

    /// For how long an agent has not answered although it could have.
    pub(in crate::volumes) fn silence_of(&self, agent: &AgentId) -> Duration {
        let talk = self.copying.talks.all.get(agent).filter(|_| self.is_connected());
        talk.map_or(Duration::ZERO, |it| self.now.duration_since(it.heard_at))
    }

    pub(in crate::volumes) fn open_talk(&mut self, agent: &AgentId) {
        self.copying.talks.open(agent, self.now);
    }

    pub(super) fn update_talks(
        &mut self,
        label: &InstanceId,
        before: &BTreeSet<AgentId>,
        after: &BTreeSet<AgentId>,
        is_new_job: bool,
    ) {
        for agent in before
            .union(after)
            .filter(|it| is_new_job || before.contains(*it) != after.contains(*it))
        {
            let labels = &mut self.copying.talks.open(agent, self.now).labels;
            if after.contains(agent) {
                labels.insert(label.clone());
            } else {
                labels.remove(label);
            }
        }
    }

    /// After a new subscription, nobody has been silent yet.
    pub(in crate::volumes) fn resume_talks(&mut self) {
        let Talks { all, due } = &mut self.copying.talks;
        all.values_mut().for_each(|it| it.heard_at = self.now);
        due.extend(all.keys().cloned());
        for (label, case) in &mut self.copying.cases {
            case.searches_since = None;
            self.copying.due.insert(label.clone());
        }
    }

    pub(in crate::volumes) fn talk_is_due(&mut self, agent: &AgentId) {
        let Some(talk) = self.copying.talks.all.get(agent) else { return };
        self.copying.due.extend(talk.labels.iter().cloned());
        self.copying.talks.hasten(agent);
    }

    /// An agent reports on its jobs and leases.
    pub fn reported(&mut self, agent: &AgentId, report: Report) {
        let is_back = self.silence_of(agent) > 2 * INTERVAL;
        let Some(talk) = self.copying.talks.all.get_mut(agent) else { return };
        let is_new = talk.moment.as_ref().is_none_or(|it| it.process != report.at.process);
        (talk.heard_at, talk.moment) = (self.now, Some(report.at));
        talk.statuses = report.jobs.into_iter().collect();
        if report.serial == talk.sent.serial {
            talk.leases = report.leases.into_iter().collect();
        }
        self.copying.due.extend(talk.labels.iter().cloned());
        if (is_new || is_back) && !talk.sent.leased.is_empty() {
            self.copying.talks.hasten(agent);
        }
        if let Some(findings) = &report.findings {
            self.inspected(agent, findings);
        }
    }

    /// Has an agent delete a repository, whenever it can be reached.
    pub(super) fn discard(
        &mut self,
        agent: &AgentId,
        repository: &str,
        known_parts: Option<Vec<String>>,
    ) {
        let discard = Discard { until: self.wall_after(DISCARD_TIMEOUT), known_parts };
        self.persist(records::put_discard(agent, repository, &discard));
        self.restore_discard(agent, repository.to_owned(), discard);
    }

    pub(in crate::volumes) fn restore_discard(
        &mut self,
        agent: &AgentId,
        repository: String,
        discard: Discard,
    ) {
        self.copying.talks.open(agent, self.now).discards.insert(repository, discard);
    }

    pub(super) fn forget_discard(&mut self, agent: &AgentId, repository: &str) {
        if self
            .copying
            .talks
            .all
            .get_mut(agent)
            .and_then(|it| it.discards.remove(repository))
            .is_some()
        {
            self.persist(Path::Discard(agent.clone(), repository.to_owned()).delete());
        }
    }

    /// Sends the requests that are due. Runs at the end of each of the host's commands.
    pub fn talk(&mut self) {
        if !self.is_connected() {
            return;
        }
        for agent in std::mem::take(&mut self.copying.talks.due) {
            let interval =
                if self.silence_of(&agent) < LONG_SILENCE { INTERVAL } else { SLOW_INTERVAL };
            self.end_discards(&agent);
            let Some(mut talk) = self.copying.talks.all.remove(&agent) else { continue };
            let mut request = self.request_for(&agent, &talk);
            if (&request.leased, &request.released) != (&talk.sent.leased, &talk.sent.released) {
                request.serial = self.entropy.next_u64();
                talk.leases.clear();
            }
            talk.sent = request.clone();
            request.inspection = self.inspection_for(&agent);
            if !talk.labels.is_empty() || !talk.discards.is_empty() || request.inspection.is_some()
            {
                self.timers.arm(self.now + interval, Timer::Talk(agent.clone()));
                self.copying.talks.all.insert(agent.clone(), talk);
            }
            self.effects.push(Effect::Tell(agent, request));
        }
    }

    fn end_discards(&mut self, agent: &AgentId) {
        let Some(talk) = self.copying.talks.all.get(agent) else { return };
        let is_over = |(repository, Discard { until, .. }): &(&String, &Discard)| {
            let status = talk.statuses.get(&discard_id(repository, *until));
            *until < self.wall || matches!(status, Some(Status::Ended(_)))
        };
        let over: Vec<_> = talk.discards.iter().filter(is_over).map(|(it, _)| it.clone()).collect();
        over.iter().for_each(|repository| self.forget_discard(agent, repository));
    }

    fn request_for(&self, agent: &AgentId, talk: &Talk) -> Request {
        let discard = |(name, it): (&String, &Discard)| Job {
            known_parts: it.known_parts.clone(),
            ..super::job(discard_id(name, it.until), name, None, Order::Discard)
        };
        let jobs = talk.labels.iter().filter_map(|it| self.copying.cases.get(it)?.job.as_ref());
        let jobs = jobs.filter(|(of, _)| of == agent).map(|(_, job)| job.clone());
        let mut request = Request {
            serial: talk.sent.serial,
            jobs: jobs.chain(talk.discards.iter().map(discard)).collect(),
            until: talk.moment.clone().map(|it| Moment {
                millis: (Instant::from_millis(it.millis) + LEASE).as_millis(),
                ..it
            }),
            ..Request::default()
        };
        let sets = talk.labels.iter().filter_map(|it| self.by_label.get(it));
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
