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
use crate::{Attempt, Call, Context, Job, JobId, Phase, Run, task};

const MAX_MATCH_ATTEMPTS: usize = 20_000;
const MAX_PER_OFFER: usize = 100;
const KEPT_ATTEMPTS: usize = 10;
/// How long the master withholds what no run could use.
const REFUSE: Duration = Duration::from_secs(5);

/// What the host knows about launches.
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

struct Launching<'a> {
    core: &'a mut Jobs,
    cx: &'a mut Context,
    role: &'a Role,
    around: &'a Surroundings,
}

impl Queue for Launching<'_> {
    type Launch = v1::TaskInfo;

    fn turns(&mut self) -> &mut Turns {
        self.core.turns.entry(self.role.clone()).or_default()
    }

    fn place(
        &mut self,
        id: &JobId,
        offer: &Offer,
        left: &Resources,
    ) -> Option<Result<Placed<v1::TaskInfo>, Vec<RejectReason>>> {
        let job = self.core.job(id)?;
        let task = &job.definition.task;
        if self.around.too_early.contains(id) {
            return Some(Err(vec![RejectReason::DependencyWakes]));
        }
        if offer.is_avoided(self.around.maintenance_lead, self.cx.wall) {
            return Some(Err(vec![RejectReason::AgentMaintenance]));
        }
        if task.spec.is_attached() && self.around.keeper.is_none() {
            return Some(Err(vec![RejectReason::NoClusterNetwork]));
        }
        if task.spec.has_mounts()
            && self.around.mounted.get(id).is_none_or(|it| it.agent != offer.agent)
        {
            return Some(Err(vec![RejectReason::NoCorrespondingReservationFound]));
        }
        if self.around.standings.get(id).is_some_and(|it| !it.contains_key(&offer.agent)) {
            return Some(Err(vec![RejectReason::NoCorrespondingReservationFound]));
        }
        let placement =
            match matching::place(task, offer, left, &Spread::new(task), &mut self.core.entropy) {
                Ok(placement) => placement,
                Err(reasons) => return Some(Err(reasons)),
            };
        let launch = self.core.launch(self.cx, &job, offer, &placement, self.around)?;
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
    pub fn offered(&mut self, cx: &mut Context, offers: Vec<Offer>, around: &Surroundings) {
        self.touched.clone().iter().for_each(|id| self.tend(cx, id));
        let mut by_role = BTreeMap::<Role, Vec<Offer>>::new();
        offers.into_iter().for_each(|it| by_role.entry(it.role.clone()).or_default().push(it));
        for (role, offers) in by_role {
            let waiting = self
                .turns
                .get(&role)
                .into_iter()
                .flat_map(|it| &it.apps)
                .filter_map(|id| self.job(id));
            let urgent: Vec<_> =
                waiting.filter(|it| it.definition.json.high_priority == Some(true)).collect();
            let (count, mut pass) =
                (offers.len(), Pass::new(offers, MAX_MATCH_ATTEMPTS, MAX_PER_OFFER));
            let mut queue = Launching { core: self, cx, role: &role, around };
            for (first, job) in urgent.iter().enumerate() {
                (0..count)
                    .for_each(|at| pass.out_of_turn((first + at) % count, job.id(), &mut queue));
            }
            pass.run(&mut queue);
            self.note_obstacles(&pass.offers);
            self.answer(cx, pass.offers);
        }
    }

    /// The jobs of which a run may start with the next offers.
    pub fn waiting(&self) -> impl Iterator<Item = Arc<Job>> {
        self.turns
            .values()
            .flat_map(|it| &it.apps)
            .chain(&self.touched)
            .filter_map(|id| self.job(id))
    }

    /// Offers that were declined may be of use now.
    pub fn revive(&mut self) {
        self.subscription.grown.extend(self.turns.keys().cloned());
    }

    pub(super) fn is_busy(&self, role: &Role) -> bool {
        self.turns.get(role).is_some_and(|it| !it.apps.is_empty())
    }

    pub(super) fn update_turn(&mut self, id: &JobId) {
        for turns in self.turns.values_mut() {
            turns.apps.remove(id);
        }
        if let Some(job) =
            self.job(id).filter(|it| next_waiting(it).is_some() && !self.state.is_held)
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
        around: &Surroundings,
    ) -> Option<v1::TaskInfo> {
        let (mut run, now) = (next_waiting(job)?.clone(), cx.wall);
        run.launches += 1;
        let attempt = Attempt {
            number: run.attempts.last().map_or(1, |it| it.number + 1),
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
        let standing = around.standings.get(job.id()).and_then(|it| it.get(&offer.agent));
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
            env_vars_prefix: Arc::clone(&around.env_vars_prefix),
            has_enforced_role: false,
            standing: standing.cloned().unwrap_or_default(),
            mounted: around.mounted.get(job.id()).cloned(),
            synced: around.synced.get(job.id()).cloned().unwrap_or_default(),
        })?;
        task::complete(&mut info, &job.definition, (&run, &attempt), around.keeper.as_ref());
        if attempt.is_attached || job.definition.spec().guest_of().is_some() {
            // Agents let only frameworks with this role onto the network.
            self.join(cx, &Role::from(copying::ROLE));
        }
        if run.started_at.is_none() {
            (run.started_at, run.deadline_seconds) =
                (Some(now), job.definition.json.deadline_seconds);
        }
        run.attempts.push(attempt);
        run.attempts.drain(..run.attempts.len().saturating_sub(KEPT_ATTEMPTS));
        self.put_run(cx, job.id(), Run { phase: Phase::Launched, ..run });
        self.change(job.id(), |it| it.obstacles.clear());
        self.update_turn(job.id());
        Some(info)
    }

    fn note_obstacles(&mut self, offers: &[OfferInMatching<v1::TaskInfo>]) {
        // An agent that the constraints allow says more than one that they rule out.
        let elsewhere =
            [RejectReason::NoCorrespondingReservationFound, RejectReason::UnfulfilledConstraint];
        let rank = |it: &[RejectReason]| (elsewhere.map(|why| it.contains(&why)), it.len());
        let mut best = BTreeMap::new();
        for (id, reasons) in offers.iter().flat_map(|it| &it.refused) {
            let known = best.entry(id).or_insert(reasons);
            *known = std::cmp::min_by_key(*known, reasons, |it| rank(it));
        }
        for (id, reasons) in best {
            if self
                .job(id)
                .is_some_and(|it| it.obstacles != *reasons && next_waiting(&it).is_some())
            {
                self.change(id, |it| it.obstacles.clone_from(reasons));
            }
        }
    }

    fn answer(&mut self, cx: &mut Context, offers: Vec<OfferInMatching<v1::TaskInfo>>) {
        let (unused, used): (Vec<_>, Vec<_>) =
            offers.into_iter().partition(|it| it.launches.is_empty());
        for OfferInMatching { offer, launches: tasks, .. } in used {
            let refuse = if self.is_busy(&offer.role) { Duration::ZERO } else { REFUSE };
            self.call(cx, Call::Launch { offer: offer.id.clone(), tasks, refuse });
        }
        if !unused.is_empty() {
            self.call(
                cx,
                Call::Decline {
                    offers: unused.iter().map(|it| it.offer.id.clone()).collect(),
                    refuse: REFUSE,
                },
            );
        }
    }
}

fn next_waiting(job: &Job) -> Option<&Run> {
    job.active().find(|it| it.phase == Phase::Waiting).map(Arc::as_ref)
}
