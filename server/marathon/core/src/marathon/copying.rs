//! Looks after the copies of residences. [`Marathon::tend`] is a reconciler: it compares a residence's record with what
//! agents have reported, takes one step, and says which job is wanted now. So a new leader simply goes on.

mod holders;
mod leases;
mod placing;
mod requests;
mod snapshots;
mod talks;
mod transfers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::copying::{Job, Keys, Order, Outcome, Status};
use model::{AgentId, AppId, InstanceId, Instant, TaskId};
use wire::volumes::Activity;

use super::Marathon;
use crate::copies::{Copies, Lease, Observation, Purpose};
use crate::effect::Call;
use crate::queue::RejectReason;
use crate::residence::Residence;
use crate::timers::Timer;

/// A job fails once its agent has been silent for so long.
const JOB_PATIENCE: Duration = Duration::from_secs(30);
const MAX_PROBLEM_CHARS: usize = 1_000;

/// What the core knows of copies beside the records.
#[derive(Debug, Default)]
pub(super) struct Copying {
    /// The residences that are to be tended.
    due: BTreeSet<InstanceId>,
    cases: BTreeMap<InstanceId, Case>,
    /// The source of each transfer, and the app that it is for.
    transfers: BTreeMap<InstanceId, AppId>,
    talks: talks::Talks,
    peers: holders::Peers,
}

/// What is going on for one residence.
#[derive(Debug, Default)]
struct Case {
    /// The job that is wanted, and of whom.
    job: Option<(AgentId, Job)>,
    /// Those with whom there is something to talk about.
    agents: BTreeSet<AgentId>,
    /// Since when offers are awaited, to find a holder or a new home.
    searches_since: Option<Instant>,
    /// Why offers have not suited its transfer.
    rejections: BTreeSet<RejectReason>,
    /// The latest time at which its instance may have been paused.
    paused_until: Option<Instant>,
    /// The acknowledgements that are held back during a move.
    withheld: BTreeMap<TaskId, Call>,
}

impl Copying {
    pub(super) fn next_due(&mut self) -> Option<InstanceId> {
        self.due.pop_first()
    }

    /// Takes note of a residence that has changed, or of its end.
    pub(super) fn note(&mut self, label: &InstanceId, home: Option<&Residence>) {
        self.due.insert(label.clone());
        match home.and_then(|it| it.copies.transfer.as_ref()) {
            Some(transfer) => self.transfers.insert(label.clone(), transfer.app.clone()),
            None => self.transfers.remove(label),
        };
    }

    pub(super) fn wake(&mut self, label: InstanceId) {
        self.due.insert(label);
    }

    /// Whether data is on its way to `app`.
    fn is_awaited_by(&self, app: &AppId) -> bool {
        self.transfers.values().any(|it| it == app)
    }

    /// Whether the instance of a residence may have been paused after `time`.
    pub(super) fn was_paused_since(&self, label: &InstanceId, time: Instant) -> bool {
        self.cases.get(label).and_then(|it| it.paused_until).is_some_and(|it| it >= time)
    }

    fn case(&mut self, label: &InstanceId) -> &mut Case {
        self.cases.entry(label.clone()).or_default()
    }
}

impl Marathon {
    /// Runs after an app has been reconciled.
    pub(super) fn review_copies(&mut self, app: &AppId) {
        let concerns_all = self.state.protections.contains_key(app) || self.vacating.concerns(app);
        let is_concerned = |it: &&Arc<Residence>| {
            concerns_all || !it.copies.is_empty() || self.copying.cases.contains_key(&it.label)
        };
        let own = self.state.residences_of(app).filter(is_concerned).map(|it| &it.label);
        let sources =
            self.copying.transfers.iter().filter(|(_, it)| *it == app).map(|(label, _)| label);
        let labels: Vec<_> = own.chain(sources).cloned().collect();
        self.copying.due.extend(labels);
    }

    pub(super) fn tend(&mut self, label: &InstanceId) {
        let home = self.residence(label);
        let case = self.copying.case(label);
        let (job, agents) = (case.job.take(), std::mem::take(&mut case.agents));
        if let Some(home) = &home {
            self.advance_copies(home);
        }
        let home = self.residence(label);
        let is_watched = home.as_deref().filter(|it| self.is_watched(it));
        let case = self.copying.case(label);
        case.agents.extend(is_watched.map(|it| it.agent.clone()));
        let (wanted, concerned) = (case.job.clone(), case.agents.clone());
        self.update_talks(label, &agents, &concerned, job != wanted);
        self.observe_copies(label, home.as_deref());
        let is_moving = home.as_ref().is_some_and(|it| it.copies.is_moving());
        let withheld = (!is_moving).then(|| std::mem::take(&mut self.copying.case(label).withheld));
        withheld.into_iter().flatten().for_each(|(_, call)| self.call(call));
        if home.is_none_or(|it| it.copies.is_empty())
            && !self.state.observations.contains_key(label)
        {
            self.copying.cases.remove(label);
        }
    }

    /// Takes at most one step. A step that changes the record makes the residence due again.
    fn advance_copies(&mut self, home: &Residence) {
        if self.advance_lease(home) {
            return;
        }
        match &home.copies.transfer {
            // What was asked for first comes first.
            _ if home.copies.is_busy() => self.advance_series(home),
            Some(transfer) => self.advance_transfer(home, transfer),
            None if self.begin_due_transfer(home) => {}
            None => self.begin_due_snapshot(home),
        }
    }

    /// Whether it matters that the agent answers, even without a job.
    fn is_watched(&self, home: &Residence) -> bool {
        home.copies.lease != Lease::Off
            || home.copies.transfer.is_some()
            || (home.copies.series.is_some()
                && self.state.tenant(home).is_some_and(|it| it.waits_for_launch()))
    }

    fn observe_copies(&mut self, label: &InstanceId, home: Option<&Residence>) {
        let (now, job) = (self.now, self.copying.case(label).job.clone());
        let status =
            job.and_then(|(agent, job)| self.copying.talks.status(&agent, &job.id).cloned());
        let case = self.copying.case(label);
        let is_paused = status == Some(Status::Pausing);
        case.paused_until = if is_paused {
            Some(now + JOB_PATIENCE)
        } else {
            case.paused_until.map(|it| it.min(now))
        };
        let seen = home.map(|home| Observation {
            percent: if let Some(Status::Running(percent)) = status { percent } else { None },
            is_silent: self.is_fenced(&home.agent),
            is_in_the_way: self.is_in_the_way(home),
        });
        match seen.filter(|it| *it != Observation::default()) {
            Some(seen) => self.state.observations.insert(label.clone(), seen),
            None => self.state.observations.remove(label),
        };
    }

    /// Wants `job` of `agent`, and returns its result once there is one.
    fn pursue(
        &mut self,
        label: &InstanceId,
        (agent, host): (&AgentId, &str),
        job: Job,
    ) -> Option<Result<Outcome, String>> {
        let ended = match self.copying.talks.status(agent, &job.id) {
            Some(Status::Ended(result)) => {
                Some(result.clone().map_err(|problem| format!("{host}: {problem}")))
            }
            _ if self.silence_of(agent) >= JOB_PATIENCE => Some(Err(format!(
                "the agent {host} does not answer; it is down, or its version is older than 0.15.0"
            ))),
            Some(Status::Running(_) | Status::Pausing) | None => None,
        };
        let case = self.copying.case(label);
        case.agents.insert(agent.clone());
        case.job = Some((agent.clone(), job));
        ended
    }

    /// Takes offers for `time`, counted from the first call. Returns whether that is over.
    fn has_searched(&mut self, label: &InstanceId, time: Duration) -> bool {
        let known =
            self.copying.case(label).searches_since.filter(|_| self.subscription.is_connected);
        let since = known.unwrap_or(self.now);
        if known.is_none() {
            self.survey();
        }
        self.copying.case(label).searches_since = Some(since);
        if since + time > self.now {
            self.timers.arm_by(since + time, Timer::Copies(label.clone()));
        }
        since + time <= self.now
    }

    /// Whether the wall clock has passed `since` by `time`. If not, the residence is tended then.
    fn has_waited(&mut self, label: &InstanceId, since: i64, time: Duration) -> bool {
        // A time far in the future is from a clock that was wrong.
        let elapsed = Duration::from_millis(self.wall().as_millis().abs_diff(since));
        let left = time.saturating_sub(elapsed);
        if !left.is_zero() {
            self.timers.arm_by(self.now + left, Timer::Copies(label.clone()));
        }
        left.is_zero()
    }

    fn change_copies(&mut self, home: &Residence, change: impl FnOnce(&mut Copies)) {
        let mut changed = home.clone();
        change(Arc::make_mut(&mut changed.copies));
        self.store_residence(changed);
    }

    /// Like [`Self::change_copies`], and notes how a kind of work has ended.
    fn conclude(
        &mut self,
        home: &Residence,
        of: Activity,
        problem: Option<String>,
        change: impl FnOnce(&mut Copies),
    ) {
        let problem = problem.map(|it| it.chars().take(MAX_PROBLEM_CHARS).collect::<String>());
        if let Some(problem) = &problem {
            tracing::warn!("the volumes of {} have a problem ({of:?}): {problem}", home.instance);
        }
        let (wall, case) = (self.wall(), self.copying.case(&home.label));
        (case.searches_since, case.rejections) = Default::default();
        self.change_copies(home, |copies| {
            copies.problems.remove(&of);
            copies.problems.extend(problem.map(|it| (of, (wall, it))));
            change(copies);
        });
    }

    /// Holds back the acknowledgement of a task's end while its data moves. Until then the master does not call the agent
    /// drained, and so nobody switches it off.
    pub(super) fn acknowledge_end(&mut self, instance: &InstanceId, task: TaskId, call: Call) {
        let home = model::identity::app_of(instance)
            .and_then(|app| self.state.residences.get(&app)?.get(instance));
        match home.filter(|it| it.copies.is_moving()).map(|it| it.label.clone()) {
            Some(label) => drop(self.copying.case(&label).withheld.insert(task, call)),
            None => self.call(call),
        }
    }

    /// Whether a snapshot is being restored for `app`, which then gets no empty volumes meanwhile.
    pub(super) fn awaits_copy(&self, app: &AppId) -> bool {
        let sources = self.copying.transfers.iter().filter(|(_, it)| *it == app);
        let mut transfers =
            sources.filter_map(|(label, _)| self.register.get(label)?.copies.transfer.as_ref());
        transfers.any(|it| matches!(it.purpose, Purpose::Copy { .. }))
    }

    /// The apps whose data is leaving an agent, each with that agent.
    pub(super) fn moving(&self) -> impl Iterator<Item = (&AppId, &AgentId)> {
        let sources = self.copying.transfers.keys().filter_map(|it| self.register.get(it));
        sources.filter(|it| it.copies.is_moving()).map(|it| (&it.app, &it.agent))
    }
}

/// A job on all volumes of `home`, in the order of their names.
fn job(id: String, repository: &str, home: Option<&Residence>, order: Order) -> Job {
    let mut volumes: Vec<_> = home.iter().flat_map(|it| &it.volumes).collect();
    volumes.sort_by_key(|it| &it.name);
    let volumes = volumes.into_iter().map(|it| it.id.clone()).collect();
    Job {
        id,
        repository: repository.to_owned(),
        volumes,
        order,
        known_parts: None,
        keys: Keys::default(),
    }
}
