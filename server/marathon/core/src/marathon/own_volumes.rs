//! Tells the core of volumes of the instances that have volumes of their own.
//!
//! **Invariant:** no two tasks of such an app have one number, and so none shares its volumes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::content::messages::Seeded;
use model::{AgentId, AppId, TaskId};
use volumes_core::{Presence, Replica, Replicas, Site, VolumeSet, role_within};

use super::Marathon;
use super::instances::Write;
use crate::instance::Instance;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

impl Snapshot {
    /// Whether `set` had no writes when its agent last reported.
    pub fn is_unwritten_set(&self, set: &VolumeSet) -> bool {
        set.volumes.iter().all(|it| self.content.is_unwritten(&set.agent, &it.id))
    }

    /// Whether the instance of `app` with `number` has data that it may not leave.
    pub(crate) fn has_own_data(&self, app: &AppId, number: Option<u32>) -> bool {
        let stays = self
            .tree
            .get(app)
            .is_some_and(|it| !it.spec.is_on_every_agent() && !it.spec.may_start_empty());
        stays
            && number.is_some_and(|it| {
                self.volumes.own_sets_of(app, it).iter().any(|set| !self.is_unwritten_set(set))
            })
    }

    /// The own volumes of an instance.
    pub(crate) fn own_sets_of(&self, instance: &Instance) -> Vec<&Arc<VolumeSet>> {
        instance.number().map(|it| self.volumes.own_sets_of(&instance.app, it)).unwrap_or_default()
    }
}

impl Marathon {
    pub(super) fn replicas_of(&mut self, app: &AppId) -> Replicas {
        let content = &self.state.content;
        let awaits_adoption =
            !content.is_awake || content.is_calling || content.copies.contains_key(app);
        if !content.copies.contains_key(app) {
            self.number_by_place(app);
        }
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

    fn with_tasks(&self, app: &AppId) -> impl Iterator<Item = &Arc<Instance>> {
        self.state.instances_of(app).filter(|it| it.presence() != Presence::Absent)
    }

    /// A task from a definition without numbers may have the data of a volume on its agent, so it takes the number of one.
    fn number_by_place(&mut self, app: &AppId) {
        let (mut held, mut numbers) = (
            BTreeSet::from_iter(self.with_tasks(app).filter_map(|it| it.number())),
            BTreeMap::new(),
        );
        for run in self.with_tasks(app).filter(|it| it.number().is_none()).flat_map(|it| &it.run) {
            let mut there = self
                .state
                .volumes
                .own_sets(app)
                .into_iter()
                .filter(|(_, set)| set.agent == run.agent);
            numbers.extend(
                there
                    .find(|(number, _)| held.insert(*number))
                    .map(|(number, _)| (run.lead().clone(), number)),
            );
        }
        self.give_numbers(app, &numbers);
    }

    fn give_numbers(&mut self, app: &AppId, numbers: &BTreeMap<TaskId, u32>) {
        let unnumbered = self.with_tasks(app).filter(|it| it.number().is_none());
        for mut instance in Vec::from_iter(unnumbered.map(|it| Instance::clone(it))) {
            if let Some(run) = instance.run.as_mut().filter(|it| numbers.contains_key(it.lead())) {
                run.standing.number = numbers.get(run.lead()).copied();
                self.put(instance, Write::Now);
            }
        }
    }

    /// Has the folders that agents report made volumes, and the apps reviewed that may have waited for those reports.
    pub(super) fn adopt_copies(&mut self) {
        let content = self.state.content.clone();
        for (app, reports) in content.copies.iter().filter(|_| !content.is_calling) {
            // An agent that cannot tell yet may have a newer slot with the number of an idle one.
            let is_complete = reports.values().all(|it| !it.slots.is_empty());
            let hosts = reports
                .iter()
                .filter_map(|(agent, it)| Some((&*content.agents.get(agent)?.host, it)));
            let slots = hosts.flat_map(|(host, it)| it.slots.iter().map(move |slot| (host, slot)));
            let slots = slots.filter(|(_, slot)| is_complete || slot.task.is_some()).collect();
            let role = role_within(&self.state.tree.default_role(app));
            let held = self.with_tasks(app).filter_map(|it| it.number()).collect();
            let numbers = self.with_volumes(|it| it.adopt_slots(app, &role, slots, &held));
            self.give_numbers(app, &numbers);
        }
        let is_concerned = |app: &AppId, awaits: bool| awaits || content.copies.contains_key(app);
        for (app, _) in self
            .state
            .volumes
            .users
            .iter()
            .filter(|(app, it)| is_concerned(app, it.replicas.awaits_adoption))
        {
            self.pending.touch(app);
        }
    }

    /// `agent` has said which of its volumes have writes.
    pub(super) fn note_writes(&mut self, agent: &AgentId, reported: &[Seeded]) {
        self.with_volumes(|it| it.note_writes(agent, reported));
        for set in self.volumes.needless_sets(agent, reported, |spec| self.may_run_on(spec, agent))
        {
            self.with_volumes(|it| it.delete_needless(&set));
        }
    }

    /// Frees the instances of `app` from lost or closed agents, where their volumes have no writes or their owner wants that.
    pub(super) fn leave_stranded_volumes(&mut self, app: &AppId) {
        let has_room = |spec: &RunSpec, home: &AgentId| {
            self.state.roster.agents.keys().any(|it| it != home && self.may_run_on(spec, it))
        };
        let takes = |spec: &RunSpec, agent: &AgentId| self.may_run_on(spec, agent);
        if self.state.roster.is_complete {
            for (set, is_unwritten) in self.volumes.stranded_sets(
                app,
                |it| self.state.is_unwritten_set(it),
                takes,
                has_room,
            ) {
                self.with_volumes(|it| it.leave_behind(&set, is_unwritten));
            }
        }
    }
}
