//! Launches the runs that wait. Offers are answered at once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use matching::offer::Offer;
use matching::pass::{OfferInMatching, Pass, Placed, Queue, Turns};
use matching::{Mounted, Placement, RejectReason, Spread};
use model::standing::Standing;
use model::{AgentId, FrameworkId, Resources, Role, copying, identity};
use proto::mesos::v1;
use task_info::{Launch, task_info};

use super::Jobs;
use crate::{Attempt, Call, Context, Event, Job, JobId, Phase, Run, task};

const MAX_MATCH_ATTEMPTS: usize = 20_000;
const MAX_PER_OFFER: usize = 100;
const KEPT_ATTEMPTS: usize = 10;
/// How long the master withholds what no run could use.
const REFUSE: Duration = Duration::from_secs(5);

/// What launches need to know of the other parts.
#[derive(Debug, Clone, Default)]
pub struct Surroundings {
    /// The framework that keeps the map of the cluster's network.
    pub keeper: Option<FrameworkId>,
    /// `--env_vars_prefix`.
    pub env_vars_prefix: Arc<str>,
    /// How long before its maintenance an agent gets no more tasks.
    pub maintenance_lead: Option<Duration>,
    /// The named volumes of the [waiting](Jobs::waiting) jobs, as far as a run may start on them.
    pub mounted: BTreeMap<JobId, Mounted>,
    /// The paths in their containers of the folders with the policy `sync`.
    pub synced: BTreeMap<JobId, BTreeSet<String>>,
    /// The only agents on which some of them may start, because of paths or of another app's network.
    pub standings: BTreeMap<JobId, BTreeMap<AgentId, Standing>>,
    /// Those that depend on a service which is still waking.
    pub too_early: BTreeSet<JobId>,
}

/// The waiting jobs of one role, as the queue that offers are matched against.
struct Launching<'a> {
    jobs: &'a mut Jobs,
    cx: &'a mut Context,
    role: &'a Role,
    surroundings: &'a Surroundings,
}

impl Queue for Launching<'_> {
    type Launch = v1::TaskInfo;

    fn turns(&mut self) -> &mut Turns {
        self.jobs.turns.entry(self.role.clone()).or_default()
    }

    fn place(
        &mut self,
        id: &JobId,
        offer: &Offer,
        left: &Resources,
    ) -> Option<Result<Placed<v1::TaskInfo>, Vec<RejectReason>>> {
        let job = self.jobs.job(id)?;
        let task = &job.definition.task;
        if self.surroundings.too_early.contains(id) {
            return Some(Err(vec![RejectReason::DependencyWakes]));
        }
        if offer.is_avoided(self.surroundings.maintenance_lead, self.cx.wall) {
            return Some(Err(vec![RejectReason::AgentMaintenance]));
        }
        if task.spec.is_attached() && self.surroundings.keeper.is_none() {
            return Some(Err(vec![RejectReason::NoClusterNetwork]));
        }
        if task.spec.has_mounts()
            && self.surroundings.mounted.get(id).is_none_or(|mounted| mounted.agent != offer.agent)
        {
            return Some(Err(vec![RejectReason::NoCorrespondingReservationFound]));
        }
        if self
            .surroundings
            .standings
            .get(id)
            .is_some_and(|agents| !agents.contains_key(&offer.agent))
        {
            return Some(Err(vec![RejectReason::NoCorrespondingReservationFound]));
        }
        let placement =
            match matching::place(task, offer, left, &Spread::new(task), &mut self.jobs.entropy) {
                Ok(placement) => placement,
                Err(reasons) => return Some(Err(reasons)),
            };
        let launch = self.jobs.launch(self.cx, &job, offer, &placement, self.surroundings)?;
        Some(Ok(Placed {
            launch,
            left: placement.left,
            spreads: false,
            bytes: job.definition.bytes,
        }))
    }
}

impl Jobs {
    /// Takes offers of the master.
    pub fn offered(&mut self, cx: &mut Context, offers: Vec<Offer>, surroundings: &Surroundings) {
        self.changed.clone().iter().for_each(|id| self.advance_runs(cx, id));
        let mut by_role = BTreeMap::<Role, Vec<Offer>>::new();
        for offer in offers {
            by_role.entry(offer.role.clone()).or_default().push(offer);
        }
        for (role, offers) in by_role {
            let waiting = self
                .turns
                .get(&role)
                .into_iter()
                .flat_map(|turns| &turns.apps)
                .filter_map(|id| self.job(id));
            let urgent: Vec<_> =
                waiting.filter(|job| job.definition.json.high_priority == Some(true)).collect();
            let (count, mut pass) =
                (offers.len(), Pass::new(offers, MAX_MATCH_ATTEMPTS, MAX_PER_OFFER));
            let mut queue = Launching { jobs: self, cx, role: &role, surroundings };
            for (first, job) in urgent.iter().enumerate() {
                (0..count)
                    .for_each(|at| pass.out_of_turn((first + at) % count, job.id(), &mut queue));
            }
            pass.run(&mut queue);
            self.record_obstacles(&pass.offers);
            self.answer_offers(cx, pass.offers);
        }
    }

    /// The jobs of which a run may start with the next offers.
    pub fn waiting(&self) -> impl Iterator<Item = Arc<Job>> {
        self.turns
            .values()
            .flat_map(|turns| &turns.apps)
            .chain(&self.changed)
            .filter_map(|id| self.job(id))
    }

    /// Offers that were declined may be of use now.
    pub fn revive(&mut self) {
        for role in self.turns.keys() {
            self.subscription.want_offers(role);
        }
    }

    /// Revives the roles that have new work, and suppresses those that have none left.
    pub(super) fn update_offer_demand(&mut self, cx: &mut Context) {
        self.subscription.revive_and_suppress(cx, |role| is_busy(&self.turns, role));
    }

    /// Puts a job into the queue of its role if a run of it may start, and takes it out otherwise.
    pub(super) fn update_turn(&mut self, id: &JobId) {
        for turns in self.turns.values_mut() {
            turns.apps.remove(id);
        }
        if let Some(job) =
            self.job(id).filter(|job| next_waiting(job).is_some() && !self.state.is_held)
        {
            self.turns
                .entry(job.definition.spec().role().clone())
                .or_default()
                .apps
                .insert(id.clone());
        }
    }

    fn launch(
        &mut self,
        cx: &mut Context,
        job: &Job,
        offer: &Offer,
        placement: &Placement,
        surroundings: &Surroundings,
    ) -> Option<v1::TaskInfo> {
        let (mut run, now) = (next_waiting(job)?.clone(), cx.wall);
        run.launches += 1;
        let attempt = Attempt {
            number: run.attempts.last().map_or(1, |last| last.number + 1),
            task: identity::task_of(&run.instance, run.launches),
            framework: self.state.framework.clone()?,
            agent: offer.agent.clone(),
            host: Arc::clone(&offer.host),
            launched_at: now,
            is_attached: job.definition.spec().is_attached(),
            addresses: Vec::new(),
            has_arrived: false,
            has_started: false,
            unreachable_since: None,
            end: None,
        };
        let standing =
            surroundings.standings.get(job.id()).and_then(|agents| agents.get(&offer.agent));
        let mut info = task_info(&Launch {
            definition: Arc::clone(&job.definition.task),
            instance: run.instance.clone(),
            incarnation: run.launches,
            tasks: vec![attempt.task.clone()],
            agent: offer.agent.clone(),
            host: Arc::clone(&offer.host),
            role: offer.role.clone(),
            ports: placement.ports.clone(),
            resources: placement.used.clone(),
            env_vars_prefix: Arc::clone(&surroundings.env_vars_prefix),
            has_enforced_role: false,
            standing: standing.cloned().unwrap_or_default(),
            mounted: surroundings.mounted.get(job.id()).cloned(),
            synced: surroundings.synced.get(job.id()).cloned().unwrap_or_default(),
        })?;
        task::complete(&mut info, &job.definition, (&run, &attempt), surroundings.keeper.as_ref());
        if attempt.is_attached || job.definition.spec().guest_of().is_some() {
            // Agents let only frameworks with this role onto the network.
            self.subscription.join(cx, &Role::from(copying::ROLE));
        }
        if run.started_at.is_none() {
            (run.started_at, run.deadline_seconds) =
                (Some(now), job.definition.json.deadline_seconds);
        }
        run.attempts.push(attempt);
        run.attempts.drain(..run.attempts.len().saturating_sub(KEPT_ATTEMPTS));
        self.put_run(cx, job.id(), Run { phase: Phase::Launched, ..run });
        self.change(job.id(), |job| job.obstacles.clear());
        self.update_turn(job.id());
        Some(info)
    }

    /// Records for each waiting job why the best of `offers` could not take its run.
    fn record_obstacles(&mut self, offers: &[OfferInMatching<v1::TaskInfo>]) {
        // The reasons of an agent that the constraints allow are more useful than those of one that they rule out.
        let elsewhere =
            [RejectReason::NoCorrespondingReservationFound, RejectReason::UnfulfilledConstraint];
        let rank =
            |reasons: &[RejectReason]| (elsewhere.map(|why| reasons.contains(&why)), reasons.len());
        let mut best = BTreeMap::new();
        for (id, reasons) in offers.iter().flat_map(|offer| &offer.refused) {
            let known = best.entry(id).or_insert(reasons);
            *known = std::cmp::min_by_key(*known, reasons, |reasons| rank(reasons));
        }
        for (id, reasons) in best {
            if self
                .job(id)
                .is_some_and(|job| job.obstacles != *reasons && next_waiting(&job).is_some())
            {
                self.change(id, |job| job.obstacles.clone_from(reasons));
            }
        }
    }

    fn answer_offers(&self, cx: &mut Context, offers: Vec<OfferInMatching<v1::TaskInfo>>) {
        let (unused, used): (Vec<_>, Vec<_>) =
            offers.into_iter().partition(|offer| offer.launches.is_empty());
        for OfferInMatching { offer, launches: tasks, .. } in used {
            let refuse = if is_busy(&self.turns, &offer.role) { Duration::ZERO } else { REFUSE };
            cx.emit(Event::Call(Call::Launch { offer: offer.id.clone(), tasks, refuse }));
        }
        if !unused.is_empty() {
            let offers = unused.iter().map(|unused| unused.offer.id.clone()).collect();
            cx.emit(Event::Call(Call::Decline { offers, refuse: REFUSE }));
        }
    }
}

/// Whether a run of `role` waits for an offer.
fn is_busy(turns: &BTreeMap<Role, Turns>, role: &Role) -> bool {
    turns.get(role).is_some_and(|turns| !turns.apps.is_empty())
}

fn next_waiting(job: &Job) -> Option<&Run> {
    job.active().find(|run| run.phase == Phase::Waiting).map(Arc::as_ref)
}
