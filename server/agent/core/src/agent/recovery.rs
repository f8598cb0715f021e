//! Rebuilds the agent from its journal, and produces the compacted journal.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use imbl::OrdMap;
use model::{AgentId, ContainerId, Epoch, ExecutorId, FrameworkId, Instant, TaskId, Timestamp};
use proto::mesos::v1;

use super::group_launch::default_taken;
use super::{Agent, Link};
use crate::command::Timer;
use crate::container::{ContainerName, Kind};
use crate::effect::Effect;
use crate::executor::{Custom, Executor, Parent, Phase, Session};
use crate::record::{Entry, Proto, Record, UnreadableRecord};
use crate::settings::Settings;
use crate::task::{Task, TaskKey, grace, policy};
use crate::uuids::Uuids;

/// A restarted agent's progress in recovering the state of its containers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Recovery {
    /// Kinds of containers that have been listed since the process started.
    pub(super) listed: BTreeSet<Kind>,
    /// Deadline after which the agent registers without waiting for the engine. Set when the first connection to a
    /// master opens.
    pub(super) deadline: Option<Instant>,
}

impl Agent {
    /// Rebuilds the agent from the records of its journal. Without any records, the agent has never registered.
    ///
    /// `seed` must be random for each process, because the ids of containers and updates are generated from it.
    ///
    /// # Errors
    /// If a record is intact but cannot be decoded, which means that another program or a later version wrote it.
    pub fn recover(
        settings: Settings,
        seed: [u64; 2],
        records: impl IntoIterator<Item = Record>,
    ) -> Result<Self, UnreadableRecord> {
        let mut agent = Self {
            settings: Arc::new(settings),
            uuids: Uuids::new(seed),
            id: None,
            boot: None,
            link: Link::Down,
            recovery: Recovery { listed: BTreeSet::new(), deadline: None },
            generation: 0,
            epoch: Epoch::default(),
            master: None,
            frameworks: OrdMap::new(),
            executors: OrdMap::new(),
            custom_names: BTreeMap::new(),
            unreported_ends: Vec::new(),
            tasks: OrdMap::new(),
            completed: BTreeMap::new(),
            ended_frameworks: Vec::new(),
            groups: Default::default(),
            holdings: Default::default(),
            errands: Default::default(),
            leases: Default::default(),
            network: Default::default(),
            checks: Default::default(),
            launches: Default::default(),
            removals: BTreeSet::new(),
            shutdown_reason: None,
            drain: proto::link::UpdateDrain::default(),
            is_disk_full: false,
            disk_used_percent: None,
            use_report: None,
            counts: Default::default(),
            wall: Timestamp::default(),
        };
        for Record { entry } in records {
            agent.replay(entry)?;
        }
        if let Some(boot) = agent.settings.description.boot_id.clone() {
            agent.replay_booted(boot);
        }
        for name in agent.live_names(|_| true) {
            agent.doubt(&name);
        }
        Ok(agent)
    }

    /// Marks what the journal cannot know about a live executor.
    fn doubt(&mut self, name: &ContainerName) {
        let has_members = self.members(name).next().is_some();
        let Some(executor) = self.executor_mut(name) else { return };
        (executor.is_recovering, executor.container_may_exist) = (true, true);
        let Some(custom) = &mut executor.custom else { return };
        let key = (executor.framework.clone(), executor.id.clone());
        if executor.phase != Phase::Running
            && executor.tasks_taken == 0
            && !has_members
            && custom.ending.is_none()
        {
            // The journal breaks off between the executor and its first task, so the launch never began.
            self.executors.remove(name);
            self.custom_names.remove(&key);
            return;
        }
        if executor.phase == Phase::Running {
            // It may have been sent any of its tasks, and says which when it subscribes.
            (custom.session, custom.has_had_task) = (Session::Broken, true);
            custom.queued.clear();
        }
        // A compacted journal may have ended runs after the live one.
        self.custom_names.insert(key, name.clone());
    }

    /// The effects to carry out once after [`Agent::recover`].
    #[must_use]
    pub fn start(&self) -> Vec<Effect> {
        let plan = (!self.holdings.kept.is_empty())
            .then_some(Effect::ArmTimer { at: Instant::ZERO, timer: Timer::PlanDeletions });
        [Kind::Process, Kind::Docker].map(Effect::FindContainers).into_iter().chain(plan).collect()
    }

    /// Whether the agent knows the state of every container left from before its restart.
    pub(super) fn is_recovered(&self) -> bool {
        self.strays().next().is_none()
            && !self.executors.values().any(|executor| executor.is_recovering)
    }

    /// The agent's id, if it has ever registered.
    #[must_use]
    pub fn id(&self) -> Option<&AgentId> {
        self.id.as_ref()
    }

    /// The record that a restarted agent must append if it reuses the existing journal without compacting it.
    #[must_use]
    pub fn boot_record(&self) -> Option<Record> {
        self.boot.clone().map(|boot| Record { entry: Entry::Booted { boot } })
    }

    /// The compacted journal: the minimal records from which [`Agent::recover`] rebuilds exactly this state.
    #[must_use]
    pub fn checkpoint(&self) -> Vec<Record> {
        let mut entries = Vec::new();
        entries.extend(self.id.clone().map(|agent| Entry::Admitted { agent }));
        if self.generation > 0 {
            entries.push(Entry::Generation { generation: self.generation });
        }
        // Keep the epoch even if the agent has no id, so that after a restart the agent still rejects masters with an
        // older epoch.
        if self.epoch > Epoch::default() {
            entries.push(Entry::Follows { epoch: self.epoch });
        }
        entries.extend(self.holdings.checkpoint());
        entries.extend(self.network.checkpoint());
        entries.extend(
            self.leases.keys().cloned().map(|folder| Entry::Leased { folder, is_leased: true }),
        );
        entries.extend(self.frameworks.values().map(|info| Entry::framework(info)));
        let from_earlier_boots = self.executors.values().filter(|it| it.is_from_earlier_boot);
        entries.extend(from_earlier_boots.flat_map(|executor| self.checkpoint_of(executor)));
        entries.extend(self.boot_record().map(|booted| booted.entry));
        let completed =
            self.completed.values().flatten().filter_map(|name| self.executors.get(name));
        let others =
            self.executors.values().filter(|it| !it.is_complete() && !it.is_from_earlier_boot);
        entries.extend(completed.chain(others).flat_map(|executor| self.checkpoint_of(executor)));
        entries.extend(
            self.ended_frameworks
                .iter()
                .map(|framework| Entry::FrameworkEnded { framework: framework.clone() }),
        );
        entries.into_iter().map(|entry| Record { entry }).collect()
    }

    /// The journal entries that rebuild one executor with its tasks.
    fn checkpoint_of(&self, executor: &Executor) -> Vec<Entry> {
        if let Some(custom) = &executor.custom {
            return self.checkpoint_of_custom(executor, custom);
        }
        let mut entries = Vec::new();
        for task in executor.task_keys().filter_map(|key| self.tasks.get(&key)) {
            let TaskKey { framework, task: id } = task.key.clone();
            entries.push(taken(executor, task));
            entries.extend(gpus_of(executor));
            let sentence = executor.sentence.clone();
            entries.extend(
                sentence.map(|sentence| Entry::Sentenced { name: executor.name.clone(), sentence }),
            );
            entries.extend(updates_of(task));
            entries
                .extend(executor.is_timed_out.then_some(Entry::OutOfTime { framework, task: id }));
            entries.extend(executor.stop.map(|grace| Entry::kill_ordered(&task.key, grace)));
        }
        entries
    }

    fn checkpoint_of_custom(&self, executor: &Executor, custom: &Custom) -> Vec<Entry> {
        let name = || executor.name.clone();
        let mut entries = vec![default_taken(executor).unwrap_or_else(|| Entry::ExecutorTaken {
            framework: executor.framework.clone(),
            launch_id: custom.launch_id.clone(),
            info: Proto::of(&*custom.info),
            container: executor.container.clone(),
        })];
        entries.extend(gpus_of(executor));
        entries.extend(
            (executor.phase == Phase::Running).then(|| Entry::ExecutorStarted { name: name() }),
        );
        for task in executor.task_keys().filter_map(|key| self.tasks.get(&key)) {
            let (launch_id, info) = (task.launch_id.clone(), Proto::of(&*task.info));
            entries.push(Entry::TaskQueued { name: name(), launch_id, info });
            entries.extend(updates_of(task));
            entries.extend(
                task.kill.as_ref().map(|policy| Entry::kill_forwarded(&task.key, grace(policy))),
            );
        }
        entries.extend(custom.ending.map(|ending| Entry::ExecutorEnding { name: name(), ending }));
        entries.extend(executor.end().map(|end| Entry::ExecutorEnded { name: name(), end }));
        entries
    }

    pub(super) fn reset_state(&mut self) {
        self.id = None;
        self.holdings.operations.clear();

        self.frameworks.clear();
        self.executors.clear();
        self.custom_names.clear();
        self.groups = Default::default();
        self.tasks.clear();
        self.launches = Default::default();
        self.checks.end_all();
        self.completed.clear();
        self.ended_frameworks.clear();
    }

    fn replay(&mut self, entry: Entry) -> Result<(), UnreadableRecord> {
        match entry {
            Entry::Admitted { agent } => self.id = Some(agent),
            Entry::Generation { generation } => {
                (self.generation, self.epoch) = (generation, Epoch::default())
            }
            Entry::Follows { epoch } => self.epoch = self.epoch.max(epoch),
            Entry::Framework { info } => self.replay_framework(info.read()?),
            Entry::Taken { framework, launch_id, info, container } => {
                self.replay_taken(framework, launch_id, &info, container)?;
            }
            Entry::Updated { framework, task, status } => {
                let status: v1::TaskStatus = status.read()?;
                self.record_update(&TaskKey { framework, task }, status);
            }
            Entry::Acknowledged { framework, task, uuid } => {
                self.replay_acknowledged(framework, task, &uuid)
            }
            Entry::KillOrdered { framework, task, grace_ms } => {
                let stop = Some(Duration::from_millis(grace_ms));
                self.executor_of(framework, task).into_iter().for_each(|it| it.stop = stop);
            }
            Entry::OutOfTime { framework, task } => {
                self.executor_of(framework, task).into_iter().for_each(|it| it.is_timed_out = true);
            }
            Entry::FrameworkEnded { framework } => self.forget_updates(&framework),
            Entry::Left => self.reset_state(),
            Entry::Booted { boot } => self.replay_booted(boot),
            Entry::ExecutorTaken { framework, launch_id, info, container } => {
                self.replay_executor(
                    framework,
                    Custom::new(info.read()?, launch_id),
                    container,
                    None,
                )?;
            }
            Entry::TaskQueued { name, launch_id, info } => {
                self.replay_queued(&name, launch_id, info.read()?)?
            }
            Entry::ExecutorStarted { name } => self.change(&name, |it| it.enter(Phase::Running)),
            Entry::KillForwarded { framework, task, grace_ms } => {
                if let Some(task) = self.task_mut(&TaskKey { framework, task }) {
                    task.kill = Some(policy(grace_ms.map(Duration::from_millis)));
                }
            }
            Entry::ExecutorEnding { name, ending } => {
                self.custom_mut(&name).into_iter().for_each(|it| it.ending = Some(ending))
            }
            Entry::ExecutorEnded { name, end } => self.record_end(&name, end),
            Entry::Converted(change) => self.holdings.apply(&change)?,
            Entry::OperationAcknowledged { uuid } => drop(self.acknowledge_operation(&uuid.into())),
            Entry::Mounts { name, folders } => drop(self.set_mounts(name, folders)),
            Entry::FolderDeleted { folder } => drop(self.folder_deleted(folder)),
            Entry::Leased { folder, is_leased: true } => {
                drop(self.leases.insert(folder, Default::default()))
            }
            Entry::Leased { folder, is_leased: false } => drop(self.release(folder)),
            Entry::DefaultTaken { framework, launch_id, info, container, has_holder } => {
                let custom = Custom::new(info.read()?, launch_id);
                self.replay_executor(framework, custom, container, Some(has_holder))?;
            }
            Entry::MembersTaken { framework, launch_id, parent, members } => {
                self.replay_members(&framework, &launch_id, &parent, members)?;
            }
            Entry::Sentenced { name, sentence } => {
                self.change(&name, |it| it.sentence = Some(sentence))
            }
            Entry::NetworkKeeper(keeper) => self.network.follow(keeper),
            Entry::NetworkUpdated(update) => drop(self.network.apply(update)),
            Entry::Attached(tenant) => self.network.house(tenant),
            Entry::GpusAssigned { name, gpus } => self.change(&name, |it| it.gpus = gpus),
        }
        Ok(())
    }

    fn replay_framework(&mut self, info: v1::FrameworkInfo) {
        if let Some(id) = info.id.as_ref().and_then(|id| FrameworkId::named(&id.value)) {
            // In the journal, a framework record that follows that framework's shutdown record means that the framework
            // is active again.
            self.ended_frameworks.retain(|ended| *ended != id);
            self.frameworks.insert(id, Arc::new(info));
        }
    }

    /// `has_holder` is set for a default executor.
    fn replay_executor(
        &mut self,
        framework: FrameworkId,
        custom: Custom,
        container: ContainerId,
        has_holder: Option<bool>,
    ) -> Result<(), UnreadableRecord> {
        let ids = self.id.clone().zip(ExecutorId::named(&custom.info.executor_id.value));
        let (agent, id) = ids.ok_or_else(|| {
            UnreadableRecord("an executor lacks a valid id or its agent".to_owned())
        })?;
        match has_holder {
            Some(it) => self.add_default(&agent, (framework, id), custom, container, it),
            None => self.add_custom(&agent, (framework, id), custom, container),
        };
        Ok(())
    }

    fn replay_queued(
        &mut self,
        name: &ContainerName,
        launch_id: String,
        info: v1::TaskInfo,
    ) -> Result<(), UnreadableRecord> {
        let key = self
            .live(name)
            .zip(TaskId::named(&info.task_id.value))
            .map(|(executor, id)| executor.key_of(&id));
        let key = key.ok_or_else(|| {
            UnreadableRecord("a task lacks a valid id or its executor".to_owned())
        })?;
        self.add_task(name, key, launch_id, info);
        Ok(())
    }

    fn change(&mut self, name: &ContainerName, change: impl FnOnce(&mut Executor)) {
        if let Some(executor) = self.live_mut(name) {
            change(executor);
        }
    }

    fn replay_members(
        &mut self,
        framework: &FrameworkId,
        launch_id: &str,
        parent: &Parent,
        members: Vec<(Proto, ContainerId)>,
    ) -> Result<(), UnreadableRecord> {
        for (info, container) in members {
            let name =
                self.replay_taken(framework.clone(), launch_id.to_owned(), &info, container)?;
            self.join_group(&name, parent.clone());
        }
        Ok(())
    }

    fn executor_of(&mut self, framework: FrameworkId, task: TaskId) -> Option<&mut Executor> {
        let name = self.tasks.get(&TaskKey { framework, task })?.executor.clone();
        self.executor_mut(&name)
    }

    /// Replays a change of the boot ID by marking all live executors as belonging to an earlier boot. These must not
    /// be started again. They may already have ended, and the journal records of their ending may have been lost in a
    /// power failure.
    fn replay_booted(&mut self, boot: String) {
        if self.boot.as_ref() == Some(&boot) {
            return;
        }
        self.boot = Some(boot);
        for name in self.live_names(|_| true) {
            if let Some(executor) = self.executor_mut(&name) {
                executor.is_from_earlier_boot = true;
            }
        }
    }

    fn replay_taken(
        &mut self,
        framework: FrameworkId,
        launch_id: String,
        info: &Proto,
        container: ContainerId,
    ) -> Result<ContainerName, UnreadableRecord> {
        let info: v1::TaskInfo = info.read()?;
        let Some(agent) = self.id.clone() else {
            return Err(UnreadableRecord(
                "a task was accepted before the agent was registered".to_owned(),
            ));
        };
        let task = TaskId::named(&info.task_id.value)
            .ok_or_else(|| UnreadableRecord("a task has an invalid id".to_owned()))?;
        Ok(self.add_built_in(&agent, TaskKey { framework, task }, launch_id, info, container))
    }

    fn replay_acknowledged(&mut self, framework: FrameworkId, task: TaskId, uuid: &[u8]) {
        let key = TaskKey { framework, task };
        if self.task_mut(&key).is_some_and(|task| task.updates.acknowledge(uuid)) {
            self.complete_task(&key);
        }
    }
}

/// The journal entry that adds a built-in executor with its task.
fn taken(executor: &Executor, task: &Task) -> Entry {
    let (framework, launch_id) = (executor.framework.clone(), task.launch_id.clone());
    let (info, container) = (Proto::of(&*task.info), executor.container.clone());
    match executor.parent.clone() {
        Some(parent) => {
            Entry::MembersTaken { framework, launch_id, parent, members: vec![(info, container)] }
        }
        None => Entry::Taken { framework, launch_id, info, container },
    }
}

fn gpus_of(executor: &Executor) -> Option<Entry> {
    let (name, gpus) = (executor.name.clone(), executor.gpus.clone());
    (!gpus.is_empty()).then_some(Entry::GpusAssigned { name, gpus })
}

/// The journal entries that rebuild the updates of a task. Acknowledged updates are listed before pending updates, and
/// each is followed by its acknowledgement.
fn updates_of(task: &Task) -> Vec<Entry> {
    let (key, mut entries) = (&task.key, Vec::new());
    for status in &task.statuses {
        if task.updates.iter().any(|pending| pending.uuid == status.uuid) {
            continue;
        }
        entries.push(Entry::updated(key, status));
        entries.push(Entry::Acknowledged {
            framework: key.framework.clone(),
            task: key.task.clone(),
            uuid: status.uuid.as_ref().map(|uuid| uuid.to_vec()).unwrap_or_default(),
        });
    }
    entries.extend(task.updates.iter().map(|status| Entry::updated(key, status)));
    entries
}
