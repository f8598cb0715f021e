//! Keeps services on the machines that have their data, and beside the apps whose network namespace they share.
//!
//! **Invariant:** a task that shares the network of another app is launched only beside a running task of that app, and is
//! killed once that task has ended.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use model::standing::Standing;
use model::{AgentId, AppId, PathId};
use volumes_core::{Neighbour, Site};

use crate::apps::handlers::{PlacementHandler, View};
use crate::instance::{Condition, Instance};
use crate::roster::Agent;
use crate::run_spec::{RunSpec, VersionedRunSpec};
use crate::tree::within;

impl View<'_> {
    /// `None` unless `id` is a service.
    pub(crate) fn neighbour(&self, id: &AppId) -> Option<Neighbour> {
        let job = self.state.jobs.jobs.get(id).map(|job| &job.definition.task);
        let definition =
            self.state.tree.get(id).or(job).filter(|it| it.spec.service().is_some())?;
        Some(Neighbour {
            definition: Arc::clone(definition),
            is_job: job.is_some(),
            seat: self.current_site(id),
        })
    }

    /// The machine and the definition of an instance of `app` that can stay where it is.
    fn current_site(&self, app: &AppId) -> Option<(Site, Arc<VersionedRunSpec>)> {
        self.state.live_instances(app).find_map(|instance| {
            let run = instance.run.as_ref()?;
            let is_closed = self.agents.vacating.includes(&run.agent)
                || self
                    .state
                    .roster
                    .agents
                    .get(&run.agent)
                    .is_some_and(|agent| agent.is_deactivated);
            let site =
                Site { host: Arc::clone(&run.host), attributes: Arc::clone(&run.attributes) };
            let definition = self.state.definition_of(instance)?;
            (!is_closed && !instance.condition.is_unreachable())
                .then(|| (site, Arc::clone(definition)))
        })
    }

    /// Whether the instance waits for an agent whose machine has come back with another id.
    fn has_new_agent(&self, instance: &Instance) -> bool {
        let mut agents = self.state.roster.agents.iter();
        instance.condition.is_unreachable()
            && self.state.is_bound(instance)
            && instance.agent().is_some_and(|it| !self.state.roster.agents.contains_key(it))
            && agents.any(|(_, it)| instance.host() == Some(&*it.host))
    }

    /// Lists the machines that take tasks, when it is called.
    pub(crate) fn usable_sites(&self) -> impl Fn() -> Vec<Site> + use<> {
        let (agents, vacated) = (self.state.roster.agents.clone(), self.agents.vacating.all());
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

    /// The services and their jobs that are directly in `group`.
    pub(crate) fn neighbours_in(&self, group: &PathId) -> Vec<Neighbour> {
        let apps = self.state.tree.apps_within(group).map(|(id, _)| id);
        let jobs = within(&self.state.jobs.jobs, group).map(|(id, _)| id);
        let members = apps.chain(jobs).filter(|id| id.parent().as_ref() == Some(group));
        members.filter_map(|id| self.neighbour(id)).collect()
    }

    /// The task whose network namespace a task of `spec` would share on `agent`, if it shares one. `None` if it cannot
    /// start there.
    pub(crate) fn network_standing(&self, spec: &RunSpec, agent: &AgentId) -> Option<Standing> {
        let Some(owner) = spec.guest_of() else { return Some(Standing::default()) };
        let is_on_every_agent = self.state.tree.get(&owner)?.spec.is_on_every_agent();
        let running = self.state.live_instances(&owner).filter(|instance| {
            instance.condition == Condition::Running
                && !self.is_being_killed(instance)
                && (!is_on_every_agent || instance.agent() == Some(agent))
        });
        // Compose takes the first container. If two have that number, the one that will stay saves a restart.
        let first =
            running.min_by_key(|it| (self.displaces(it), it.number(), Reverse(it.version)))?;
        let run = first.run.as_ref().filter(|run| run.agent == *agent)?;
        Some(Standing { guest_of: Some(run.lead().clone()), ..Standing::default() })
    }
}

impl PlacementHandler<'_> {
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

    /// Has the apps reviewed that may wait for one of these machines.
    pub(crate) fn machines_listed(&mut self, agents: &[(AgentId, Option<Agent>)]) {
        let hosts = BTreeSet::from_iter(agents.iter().flat_map(|(_, it)| it).map(|it| &*it.host));
        let tied = self.state.volumes.tied().filter(|(_, host)| hosts.contains(host));
        for (app, _) in tied.filter(|(app, _)| self.state.instances.contains_key(*app)) {
            self.tracking.pending.touch(app);
        }
    }

    /// Ends the tasks of `app` that are left alone in the network namespace of a task that has ended.
    pub(crate) fn follow_network(&mut self, app: &AppId) {
        self.end_tasks(app, |view, it| {
            let used = it.run.as_ref().and_then(|it| it.standing.guest_of.as_ref());
            let lives =
                |task| view.state.instance_of_task(task).is_some_and(|it| it.condition.is_active());
            !it.condition.is_unreachable() && used.is_some_and(|it| !lives(it))
        });
        let follows = self.state.tree.get(app).is_some_and(|it| it.spec.guest_of().is_some());
        if follows && self.tracking.launches.waiting(app).next().is_some() {
            self.cx.want_offers();
        }
    }

    fn end_tasks(&mut self, app: &AppId, is_meant: impl Fn(View<'_>, &Instance) -> bool) {
        let all = self
            .state
            .live_instances(app)
            .filter(|it| !self.view().is_being_killed(it) && is_meant(self.view(), it));
        for instance in Vec::from_iter(all.cloned()) {
            self.instances().kill_or_forget(&instance);
        }
    }

    /// Ends the tasks of a service that are not where its affinity or its network namespace is.
    pub(crate) fn follow_affinity(&mut self, app: &AppId) {
        self.follow_network(app);
        self.end_tasks(app, |view, instance| view.has_new_agent(instance));
        // A deployment replaces the instances in its own order.
        if !self.state.locks.contains_key(app) {
            self.gather(app);
        }
    }

    /// Gives up the instances of `app` that have waited for a machine which it has now been released from.
    pub(crate) fn give_up_unreachable(&mut self, app: &AppId) {
        self.end_tasks(app, |_, instance| instance.condition.is_unreachable());
    }
}
