//! Looks after the copies of sets. [`Volumes::reconcile_set`] is a reconciler: it compares a set's record with what
//! agents have reported, takes one step, and says which job is wanted now. So a new leader simply goes on.

mod automatic;
mod channels;
mod checks;
mod evicting;
mod holders;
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
use model::copying::{Job, Keys, Order, Outcome, Place, Status};
use model::{AgentId, AppId, InstanceId, Instant};
use wire::volumes::{Activity, Reason};

use crate::copies::{Copies, Lease, Observation, Purpose};
use crate::parts::Timer;
use crate::{Attachment, Context, Event, Owner, VolumeSet, Volumes};

/// A job fails once its agent has been silent for so long.
const JOB_PATIENCE: Duration = Duration::from_secs(30);
const FITNESS_POLL: Duration = Duration::from_millis(500);
const MAX_PROBLEM_CHARS: usize = 1_000;

/// What the core knows of copies beside the records.
#[derive(Debug, Default)]
pub(super) struct Copying {
    /// The sets that are to be reconciled.
    due: BTreeSet<InstanceId>,
    cases: BTreeMap<InstanceId, Case>,
    /// The source of each transfer, and the owner that it is for.
    transfers: BTreeMap<InstanceId, Owner>,
    channels: channels::Channels,
    peers: holders::Peers,
    automatic: automatic::Automatic,
    /// When copies were last evicted from each agent.
    evicted_at: BTreeMap<AgentId, Instant>,
    /// For each repository, where inspections have found it since a restore of the masters.
    found_holders: BTreeMap<String, BTreeMap<Place, AgentId>>,
}

/// What is going on for one set.
#[derive(Debug, Default)]
struct Case {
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
            self.case(label).is_moving = true;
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

    fn case(&mut self, label: &InstanceId) -> &mut Case {
        self.cases.entry(label.clone()).or_default()
    }
}

impl Volumes {
    /// Runs after an app has been reconciled.
    pub fn review_copies(&mut self, app: &AppId) {
        let mounted =
            self.inventory.used_by(app).into_iter().filter_map(|it| self.inventory.held_by(it));
        self.copying.due.extend(
            mounted
                .filter(|it| {
                    self.agents.is_vacated(&it.agent) || self.copying.cases.contains_key(&it.label)
                })
                .map(|it| it.label.clone()),
        );
        self.review_copies_of(&app.into());
    }

    fn review_copies_of(&mut self, owner: &Owner) {
        let is_protected = self.inventory.protections.contains_key(owner);
        let is_concerned = |it: &&Arc<VolumeSet>| {
            is_protected
                || self.agents.is_vacated(&it.agent)
                || !it.copies.is_empty()
                || self.copying.cases.contains_key(&it.label)
        };
        let own = self.inventory.of(owner).filter(is_concerned).map(|it| &it.label);
        let sources =
            self.copying.transfers.iter().filter(|(_, it)| *it == owner).map(|(label, _)| label);
        let labels: Vec<_> = own.chain(sources).cloned().collect();
        self.copying.due.extend(labels);
    }

    /// Takes a step with one set or one name that needs that. Returns whether there was one.
    pub fn reconcile_next(&mut self, cx: &mut Context) -> bool {
        self.copying.due.pop_first().inspect(|label| self.reconcile_set(cx, label)).is_some()
            || self.creation.due.pop_first().inspect(|path| self.review_name(cx, path)).is_some()
            || self.review_due_groups(cx)
    }

    /// Whether an instance may have been paused for a snapshot after `time`.
    pub fn was_paused_since(&self, instance: &InstanceId, time: Instant) -> bool {
        // The job of one volume may pause the users of all that are linked with it.
        let own = self.sets_of(instance);
        let linked = own.first().map(|it| self.inventory.neighbours(it)).unwrap_or_default();
        own.iter().chain(&linked).any(|it| {
            self.copying.cases.get(&it.label).is_some_and(|it| it.paused_until >= Some(time))
        })
    }

    /// The sets that an instance has or mounts.
    pub fn sets_of(&self, instance: &InstanceId) -> Vec<Arc<VolumeSet>> {
        let app = model::identity::app_of(instance).filter(|_| !self.inventory.users.is_empty());
        let owners = app.iter().flat_map(|it| self.inventory.used_by(it));
        owners
            .filter_map(|it| self.inventory.held_by(it).cloned())
            .chain(self.set_of(instance))
            .collect()
    }

    fn reconcile_set(&mut self, cx: &mut Context, label: &InstanceId) {
        let set = self.set(label);
        let case = self.copying.case(label);
        let (job, agents) = (case.job.take(), std::mem::take(&mut case.agents));
        if let Some(set) = &set {
            self.advance_copies(cx, set);
        }
        let set = self.set(label);
        let is_watched = set.as_deref().filter(|it| self.is_watched(it));
        let case = self.copying.case(label);
        case.agents.extend(is_watched.map(|it| it.agent.clone()));
        let (wanted, concerned) = (case.job.clone(), case.agents.clone());
        self.update_channels(cx, label, &agents, &concerned, job != wanted);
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
        self.observe_copies(cx, label, set.as_deref());
        self.review_gate(cx, label);
        let is_moving = set.as_ref().is_some_and(|it| it.copies.is_moving());
        if std::mem::replace(&mut self.copying.case(label).is_moving, is_moving) && !is_moving {
            cx.emit(Event::MoveEnded(label.clone()));
        }
        if set.is_none_or(|it| it.copies.is_empty())
            && concerned.is_empty()
            && !self.inventory.observations.contains_key(label)
        {
            self.copying.cases.remove(label);
        }
    }

    /// Takes at most one step. A step that changes the record makes the set due again.
    fn advance_copies(&mut self, cx: &mut Context, set: &VolumeSet) {
        if self.advance_lease(cx, set) {
            return;
        }
        match &set.copies.transfer {
            // What was asked for first comes first.
            _ if set.copies.is_busy() => self.advance_series(cx, set),
            Some(transfer) => self.advance_transfer(cx, set, transfer),
            None if self.advance_export(cx, set) => {}
            None if self.begin_due_listing(cx, set) || set.doubt().is_some() => {}
            None if self.begin_due_transfer(cx, set) || self.begin_due_check(cx, set) => {}
            None => self.begin_due_snapshot(cx, set),
        }
    }

    /// Whether it matters that the agent answers, even without a job.
    fn is_watched(&self, set: &VolumeSet) -> bool {
        set.copies.lease != Lease::Off
            || set.copies.transfer.is_some()
            // No task may be there to show that the machine is lost.
            || (set.is_held() && (set.owner.is_name() || set.disk.is_unverified) && self.is_out_of_reach(set))
            || (set.copies.series.is_some()
                && self.inventory.attachment(set).is_some_and(Attachment::waits_for_launch))
    }

    fn observe_copies(&mut self, cx: &Context, label: &InstanceId, set: Option<&VolumeSet>) {
        let (now, job) = (cx.now, self.copying.case(label).job.clone());
        let status =
            job.and_then(|(agent, job)| self.copying.channels.status(&agent, &job.id).cloned());
        let case = self.copying.case(label);
        let is_paused = status == Some(Status::Pausing);
        case.paused_until = if is_paused {
            Some(now + JOB_PATIENCE)
        } else {
            case.paused_until.map(|it| it.min(now))
        };
        let seen = set.map(|set| Observation {
            percent: if let Some(Status::Running(percent)) = status { percent } else { None },
            is_silent: self.is_fenced(cx, &set.agent),
            is_in_the_way: self.is_in_the_way(set),
        });
        match seen.filter(|it| *it != Observation::default()) {
            Some(seen) => self.inventory.observations.insert(label.clone(), seen),
            None => self.inventory.observations.remove(label),
        };
    }

    /// Wants `job` of `agent`, and returns its result once there is one.
    fn pursue(
        &mut self,
        cx: &mut Context,
        label: &InstanceId,
        (agent, host): (&AgentId, &str),
        job: Job,
    ) -> Option<Result<Outcome, String>> {
        let job = Job { host_paths: self.host_paths_for(label, &job), ..job };
        if !job.host_paths.is_empty() && self.inspections.fitness(agent).is_none() {
            return self.await_fitness(cx, label, (agent, host));
        }
        let (now, status) = (cx.now, self.copying.channels.status(agent, &job.id));
        let is_at_work = matches!(status, Some(Status::Running(Some(_)) | Status::Pausing));
        let ended = match status {
            Some(Status::Ended(result)) => {
                Some(result.clone().map_err(|problem| format!("{host}: {problem}")))
            }
            _ if self.silence_of(cx, agent) >= JOB_PATIENCE => Some(Err(silent(host))),
            Some(Status::Running(_) | Status::Pausing) | None => None,
        };
        let case = self.copying.case(label);
        case.working_since.take_if(|(id, _)| *id != job.id);
        if is_at_work {
            case.working_since.get_or_insert_with(|| (job.id.clone(), now));
        }
        case.agents.insert(agent.clone());
        case.job = Some((agent.clone(), job));
        ended
    }

    /// An agent of 0.32.0 would copy the empty folder of a volume in place of its path, so each is asked first.
    fn await_fitness(
        &mut self,
        cx: &mut Context,
        label: &InstanceId,
        (agent, host): (&AgentId, &str),
    ) -> Option<Result<Outcome, String>> {
        if self.inspections.has_answered(agent) {
            return Some(Err(format!(
                "the agent {host} cannot copy a path of its machine; upgrade it"
            )));
        } else if self.silence_of(cx, agent) >= JOB_PATIENCE {
            return Some(Err(silent(host)));
        }
        self.inspect(cx, agent, None);
        self.copying.case(label).agents.insert(agent.clone());
        cx.timers.arm_by(cx.now + FITNESS_POLL, Timer::Copies(label.clone()));
        None
    }

    /// For how long an agent has worked on the job that [`Self::pursue`] has just seen end.
    fn work_time(&mut self, cx: &Context, label: &InstanceId) -> Duration {
        let since = self.copying.case(label).working_since.take();
        since.map_or(Duration::ZERO, |(_, since)| cx.now.duration_since(since))
    }

    /// Takes offers for `time`, counted from the first call. Returns whether that is over.
    fn has_searched(&mut self, cx: &mut Context, label: &InstanceId, time: Duration) -> bool {
        let known = self.copying.case(label).searches_since.filter(|_| cx.is_connected);
        let since = known.unwrap_or(cx.now);
        if known.is_none() {
            self.scan_offers(cx);
        }
        self.copying.case(label).searches_since = Some(since);
        if since + time > cx.now {
            cx.timers.arm_by(since + time, Timer::Copies(label.clone()));
        }
        since + time <= cx.now
    }

    /// Whether the wall clock has passed `since` by `time`. If not, the set is reconciled then.
    fn has_waited(
        &mut self,
        cx: &mut Context,
        label: &InstanceId,
        since: i64,
        time: Duration,
    ) -> bool {
        // A time far in the future is from a clock that was wrong.
        let elapsed = Duration::from_millis(cx.wall.as_millis().abs_diff(since));
        let left = time.saturating_sub(elapsed);
        if !left.is_zero() {
            cx.timers.arm_by(cx.now + left, Timer::Copies(label.clone()));
        }
        left.is_zero()
    }

    fn change_copies(
        &mut self,
        cx: &mut Context,
        set: &VolumeSet,
        change: impl FnOnce(&mut Copies),
    ) {
        let mut changed = set.clone();
        change(Arc::make_mut(&mut changed.copies));
        self.store(cx, changed);
    }

    /// Like [`Self::change_copies`], and notes how a kind of work has ended.
    fn conclude(
        &mut self,
        cx: &mut Context,
        set: &VolumeSet,
        of: Activity,
        problem: Option<String>,
        change: impl FnOnce(&mut Copies),
    ) {
        let problem = problem.map(|it| it.chars().take(MAX_PROBLEM_CHARS).collect::<String>());
        if let Some(problem) = &problem {
            tracing::warn!("the volumes of {} have a problem ({of:?}): {problem}", set.instance);
        }
        let (wall, case) = (cx.wall, self.copying.case(&set.label));
        (case.searches_since, case.rejections, case.refusal) = Default::default();
        self.change_copies(cx, set, |copies| {
            copies.problems.remove(&of);
            copies.problems.extend(problem.map(|it| (of, (wall, it))));
            change(copies);
        });
    }

    /// Whether data is being restored for `owner` or may yet be found. It gets no empty volumes meanwhile.
    pub fn awaits_data(&self, owner: impl Into<Owner>) -> bool {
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
        self.is_resyncing()
            || found.any(|it| {
                it.disk.fault.is_none() && self.inspections.agents.contains_key(&it.agent)
            })
            || transfers.any(|it| matches!(it.purpose, Purpose::Copy { .. }))
    }

    /// The apps whose data is leaving an agent, each with that agent.
    pub fn moving(&self) -> impl Iterator<Item = (&AppId, &AgentId)> {
        let sources = self.copying.transfers.keys().filter_map(|it| self.sets.get(it));
        sources.filter(|it| it.copies.is_moving()).flat_map(|set| {
            let users =
                self.inventory.users_of(&set.owner).into_iter().filter(|(_, it)| !it.is_job);
            users.map(|(it, _)| it).chain(set.owner.app()).map(|it| (it, &set.agent))
        })
    }
}

fn silent(host: &str) -> String {
    format!("the agent {host} does not answer; see whether it runs")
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
