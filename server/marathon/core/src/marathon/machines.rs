//! Keeps services on the machines that the core of volumes has chosen for them, and in the network namespaces of others.
//!
//! **Invariant:** a task that uses the network of another app is launched only beside a running task of that, and is killed
//! once that has ended.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use jobs_core::JobId;
use model::standing::Standing;
use model::{AgentId, AppId, PathId};
use volumes_core::{Neighbour, Site};

use super::Marathon;
use crate::effect::Refusal;
use crate::instance::{Condition, Instance};
use crate::offer::Offer;
use crate::roster::Agent;
use crate::run_spec::{RunSpec, VersionedRunSpec};
use crate::tree::within;

impl Marathon {
    /// Notes that an app or a job may have changed. It runs before the app is reconciled, while its instances still show
    /// where it has run.
    pub(super) fn review_machine(&mut self, id: &AppId) {
        let Some(group) = id.parent() else { return };
        let has_needs = |it: &RunSpec| it.guest_of().is_some() || it.follows_paths();
        if !self.volumes.follows_group(&group)
            && !self.state.present_spec(id).is_some_and(has_needs)
        {
            return;
        }
        // A deployment has every member reviewed, and the first has all of them noted.
        if !self.volumes.is_noted(id, self.neighbour(id).as_ref()) {
            self.note_group(&group);
        }
        for guest in self.volumes.guests_of(id) {
            if self.state.jobs.jobs.contains_key(&guest) {
                self.jobs.revive();
            } else {
                self.follow_network(&guest);
            }
        }
        self.follow_network(id);
        self.end_tasks(id, Self::is_succeeded);
        // A deployment replaces the instances in its own order.
        if !self.state.locks.contains_key(id) {
            self.gather(id);
        }
    }

    fn note_group(&mut self, group: &PathId) {
        let apps = self.state.tree.apps_within(group).map(|(id, _)| id);
        let ids = apps.chain(within(&self.state.jobs.jobs, group).map(|(id, _)| id));
        let members = ids.filter(|id| id.parent().as_ref() == Some(group));
        let all = Vec::from_iter(members.filter_map(|id| self.neighbour(id)));
        self.with_volumes(|it| it.note_group(group, all));
    }

    /// `None` unless `id` is a service.
    fn neighbour(&self, id: &AppId) -> Option<Neighbour> {
        let job = self.state.jobs.jobs.get(id).map(|job| &job.definition.task);
        let definition =
            self.state.tree.get(id).or(job).filter(|it| it.spec.service().is_some())?;
        Some(Neighbour {
            definition: Arc::clone(definition),
            is_job: job.is_some(),
            seat: self.seat_of(id),
        })
    }

    fn seat_of(&self, app: &AppId) -> Option<(Site, Arc<VersionedRunSpec>)> {
        self.state.live_instances(app).find_map(|it| {
            let run = it.run.as_ref()?;
            let is_closed = self.vacating.includes(&run.agent)
                || self.state.roster.agents.get(&run.agent).is_some_and(|it| it.is_deactivated);
            let site =
                Site { host: Arc::clone(&run.host), attributes: Arc::clone(&run.attributes) };
            let definition = self.state.definition_of(it)?;
            (!is_closed && !it.condition.is_unreachable()).then(|| (site, Arc::clone(definition)))
        })
    }

    /// Ends the tasks of `app` that are on another machine than its affinity, unless its volumes keep it from that.
    fn gather(&mut self, app: &AppId) {
        let Some(host) = self.state.volumes.affinity_of(app).and_then(|it| it.host()) else {
            return;
        };
        if self.state.volumes.data_of(app).iter().all(|it| &*it.host == host) {
            let host = host.to_owned();
            self.end_tasks(app, |_, it| it.host() != Some(&*host));
        }
    }

    /// Whether the instance waits for an agent whose machine has come back with another id.
    fn is_succeeded(&self, instance: &Instance) -> bool {
        let mut agents = self.state.roster.agents.iter();
        instance.condition.is_unreachable()
            && self.is_bound(instance)
            && instance.agent().is_some_and(|it| !self.state.roster.agents.contains_key(it))
            && agents.any(|(_, it)| instance.host() == Some(&*it.host))
    }

    /// Has the apps reviewed that may wait for one of these machines.
    pub(super) fn machines_listed(&mut self, agents: &[(AgentId, Option<Agent>)]) {
        let hosts = BTreeSet::from_iter(agents.iter().flat_map(|(_, it)| it).map(|it| &*it.host));
        let tied = self.state.volumes.tied().filter(|(_, host)| hosts.contains(host));
        for (app, _) in tied.filter(|(app, _)| self.state.instances.contains_key(*app)) {
            self.pending.touch(app);
        }
    }

    /// Ends the tasks of `app` that are left alone in the network namespace of a task that has ended.
    fn follow_network(&mut self, app: &AppId) {
        self.end_tasks(app, |core, it| {
            let used = it.run.as_ref().and_then(|it| it.standing.guest_of.as_ref());
            let lives =
                |task| core.state.instance_of_task(task).is_some_and(|it| it.condition.is_active());
            !it.condition.is_unreachable() && used.is_some_and(|it| !lives(it))
        });
        let follows = self.state.tree.get(app).is_some_and(|it| it.spec.guest_of().is_some());
        self.subscription.wants_offers |= follows && self.launches.waiting(app).next().is_some();
    }

    fn end_tasks(&mut self, app: &AppId, is_meant: impl Fn(&Self, &Instance) -> bool) {
        let all = self
            .state
            .live_instances(app)
            .filter(|it| !self.is_being_killed(it) && is_meant(self, it));
        for instance in Vec::from_iter(all.cloned()) {
            self.kill_or_forget(&instance);
        }
    }

    /// Whether the instance is on the only machine that its app can have, and so waits out a drain.
    pub(super) fn is_bound(&self, instance: &Instance) -> bool {
        let affinity = self.state.volumes.affinity_of(&instance.app);
        affinity.and_then(|it| it.host()).is_some_and(|it| instance.host() == Some(it))
    }

    /// Gives machines to the services that wait for their first.
    pub(super) fn place_waiting(&mut self, offers: &[Offer]) {
        if !self.volumes.follows_any_group() {
            return;
        }
        let jobs = self.jobs.waiting().map(|it| it.id().clone());
        let waiting = Vec::from_iter(self.launches.apps().cloned().chain(jobs));
        let usable = self.usable_sites();
        self.with_volumes(|it| it.place_waiting(waiting, offers, &usable));
    }

    /// Lists the machines that take tasks, when it is called.
    fn usable_sites(&self) -> impl Fn() -> Vec<Site> + use<> {
        let (agents, vacated) = (self.state.roster.agents.clone(), self.vacating.all());
        move || {
            let open =
                agents.iter().filter(|(id, it)| !it.is_deactivated && !vacated.contains(*id));
            let site = |it: &Agent| Site {
                host: Arc::clone(&it.host),
                attributes: Arc::clone(&it.attributes),
            };
            open.map(|(_, it)| site(it)).collect()
        }
    }

    /// What a task of `spec` would have on the agent of `offer`, but for its number; `None` if it may not start there.
    pub(super) fn standing_on(&self, spec: &RunSpec, offer: &Offer) -> Option<Standing> {
        if let Some(affinity) = self.state.volumes.affinity_of(spec.id())
            && (affinity.host() != Some(&*offer.host)
                || !self.volumes.has_paths_on(spec.id(), &offer.agent)
                || self.volumes.has_stray(spec.id(), &offer.agent))
        {
            return None;
        }
        let Some(other) = spec.guest_of() else { return Some(Standing::default()) };
        let is_on_all = self.state.tree.get(&other)?.spec.is_on_every_agent();
        let running = self.state.live_instances(&other).filter(|it| {
            it.condition == Condition::Running
                && !self.is_being_killed(it)
                && (!is_on_all || it.agent() == Some(&offer.agent))
        });
        // Compose takes the first container. Of two in its place, the one that will stay saves a restart.
        let first =
            running.min_by_key(|it| (self.displaces(it), it.number(), Reverse(it.version)))?;
        let run = first.run.as_ref().filter(|it| it.agent == offer.agent)?;
        Some(Standing { guest_of: Some(run.lead().clone()), ..Standing::default() })
    }

    /// The same for each job that waits and cannot run anywhere, on each agent of `offers` that it can.
    pub(super) fn standings_of_jobs(
        &mut self,
        offers: &[Offer],
    ) -> BTreeMap<JobId, BTreeMap<AgentId, Standing>> {
        self.survey_ports(offers);
        self.place_waiting(offers);
        let bound = self.jobs.waiting().filter(|it| {
            self.state.volumes.affinity_of(it.id()).is_some()
                || it.definition.spec().guest_of().is_some()
        });
        let standings = |spec: &RunSpec| {
            offers
                .iter()
                .filter_map(|it| Some((it.agent.clone(), self.standing_on(spec, it)?)))
                .collect()
        };
        bound.map(|it| (it.id().clone(), standings(it.definition.spec()))).collect()
    }

    pub(super) fn bind_to_machine(
        &mut self,
        id: &PathId,
        agent: &AgentId,
        path: PathBuf,
    ) -> Result<(), Refusal> {
        let unknown = || volumes_core::VolumeRefusal::NoMachine(agent.to_string());
        let Agent { host, attributes, .. } =
            self.state.roster.agents.get(agent).ok_or_else(unknown)?;
        let site = Site { host: Arc::clone(host), attributes: Arc::clone(attributes) };
        self.with_volumes(|it| it.bind(id, &site, path));
        Ok(())
    }

    /// A person lets go of the machine of the services within `id`.
    pub(super) fn release_machine(&mut self, id: &PathId, to: Option<&str>) -> Result<(), Refusal> {
        if !self.state.roster.is_complete {
            // Every machine would pass for lost.
            return Err(volumes_core::VolumeRefusal::MachinesUnknown.into());
        }
        // A drain or a loss may have come since the seats were noted.
        let groups = self.state.tree.groups_within(id).map(|(it, _)| it.clone()).chain(id.parent());
        for group in Vec::from_iter(groups.filter(|it| self.volumes.follows_group(it))) {
            self.note_group(&group);
        }
        let (usable, before) = (self.usable_sites()(), self.state.volumes.clone());
        self.with_volumes(|it| it.release(id, to, &usable))?;
        let has_left =
            |app: &&AppId| before.affinity_of(app) != self.state.volumes.affinity_of(app);
        for app in Vec::from_iter(self.state.instances.keys().filter(has_left).cloned()) {
            self.end_tasks(&app, |_, it| it.condition.is_unreachable());
        }
        Ok(())
    }
}
