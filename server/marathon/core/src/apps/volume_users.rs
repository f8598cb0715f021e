//! Describes apps and jobs in the terms of the volumes part, which knows nothing of instances and deployments.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jobs_core::Phase;
use model::{AppId, InstanceId};
use volumes_core::{Presence, Replica, Replicas, Seat, Site, User};

use crate::apps::handlers::View;
use crate::instance::{Condition, Instance};
use crate::rollout::kill_order;
use crate::run_spec::{RunSpec, VersionedRunSpec};

impl View<'_> {
    pub(crate) fn replicas_of(&self, app: &AppId) -> Replicas {
        let content = &self.state.content;
        let awaits_adoption =
            !content.is_awake || content.is_calling || content.copies.contains_key(app);

        let tasks = Vec::from_iter(self.with_tasks(app).filter_map(|it| {
            let run = it.run.as_ref()?;
            let site =
                Site { host: Arc::clone(&run.host), attributes: Arc::clone(&run.attributes) };
            Some(Replica {
                number: it.number(),
                agent: run.agent.clone(),
                site,
                presence: it.presence(),
            })
        }));
        let mut replicas = Replicas { awaits_adoption, ..Replicas::default() };
        match self
            .state
            .tree
            .get(app)
            .filter(|_| self.state.instances_of(app).any(|it| it.waits_for_launch()))
        {
            Some(definition) if definition.spec.is_on_every_agent() => {
                let taken = BTreeSet::from_iter(tasks.iter().map(|it| &it.agent));
                let is_vacant = |id| !taken.contains(id) && self.may_run_on(&definition.spec, id);
                let vacant = self.state.roster.agents.iter().filter(|(id, _)| is_vacant(*id));
                replicas.vacant =
                    vacant.map(|(id, it)| (id.clone(), Arc::clone(&it.host))).collect();
            }
            Some(definition) => replicas.due = self.numbers(definition).due(),
            None => {}
        }
        Replicas { tasks, ..replicas }
    }

    pub(crate) fn with_tasks(&self, app: &AppId) -> impl Iterator<Item = &Arc<Instance>> {
        self.state.instances_of(app).filter(|it| it.presence() != Presence::Absent)
    }

    /// What the app or job `id` does with volumes and paths of machines. `None` if it has nothing to do with any.
    pub(crate) fn volume_user(&self, id: &AppId) -> Option<User> {
        let job = self.state.jobs.jobs.get(id);
        let definition = self.state.tree.get(id).or(job.map(|job| &job.definition.task));
        let intent = self.state.deployment_of(id).and_then(|it| it.plan.intent_of(id));
        let original = intent.and_then(|intent| intent.original.as_ref());
        let has_data =
            |spec: &RunSpec| spec.has_mounts() || spec.has_own_copies() || spec.follows_paths();
        if !self.state.volumes.users.contains_key(id)
            && !definition.into_iter().chain(original).any(|it| has_data(&it.spec))
        {
            return None;
        }
        let mut user =
            User { definition: definition.cloned(), is_job: job.is_some(), ..User::default() };
        let mut earlier = BTreeMap::new();
        for instance in self.state.instances_of(id) {
            user.waiting += usize::from(instance.waits_for_launch());
            let presence = Some(instance.presence()).filter(|it| *it != Presence::Absent);
            user.tasks.extend(instance.agent().cloned().zip(presence));
            let own = if instance.waits_for_launch() {
                self.state.held_definition(instance)
            } else {
                self.state.definition_of(instance)
            };
            earlier.extend(own.map(|it| (it.version, Arc::clone(it))));
        }
        user.earlier = earlier.into_values().collect();
        user.synced = definition.map(|it| self.state.synced_paths(&it.spec)).unwrap_or_default();
        for run in job.iter().flat_map(|job| job.active()) {
            user.waiting += usize::from(run.phase == Phase::Waiting);
            if let Some(attempt) = run.attempts.last().filter(|it| it.end.is_none()) {
                let presence = match attempt.unreachable_since {
                    Some(_) => Presence::Unreachable,
                    None => Presence::Running,
                };
                user.tasks.extend([(attempt.agent.clone(), presence)]);
            }
        }
        Some(user)
    }

    /// Of the instances that an upgrade to `target` is about to stop, those whose room a successor has to take.
    pub(crate) fn seats_to_free(
        &self,
        target: &VersionedRunSpec,
        stopping: &[InstanceId],
    ) -> Vec<Seat> {
        let spec = &target.spec;
        let instances = self.state.instances_of(spec.id()).map(AsRef::as_ref);
        let wanted: Vec<&Instance> = instances.filter(|it: &&Instance| it.is_wanted()).collect();
        // An extra instance that has found no room takes nobody's place.
        let is_extra =
            |it: &&&Instance| it.condition == Condition::Scheduled && spec.starts_first().is_some();
        let placed = wanted.len() - wanted.iter().filter(is_extra).count();
        let surplus_count = placed.saturating_sub(spec.instances() as usize);
        // Instances that have their own volumes are not interchangeable.
        let surplus: BTreeSet<_> = if spec.is_resident() {
            kill_order::choose(wanted, target, surplus_count).into_iter().map(|it| &it.id).collect()
        } else {
            stopping.iter().take(surplus_count).collect()
        };
        let seat = |id| {
            let instance = self.state.instance(id).filter(|it| {
                it.condition == Condition::Running && it.version < target.info.last_config_change_at
            })?;
            let run = instance.run.as_ref()?;
            let resources = matching::wanted(self.state.definition_of(instance)?, &run.ports);
            Some(Seat { instance: instance.id.clone(), agent: run.agent.clone(), resources })
        };
        stopping.iter().filter(|id| !surplus.contains(id)).filter_map(seat).collect()
    }
}
