//! Takes the tasks that the master sends, and gives each an executor.

use std::sync::Arc;

use model::{AgentId, ContainerId, ExecutorId, FrameworkId, Instant, TaskId, TaskState};
use proto::link::RunTask;
use proto::mesos::v1;
use proto::mesos::v1::framework_info::capability::Type as Capability;
use proto::mesos::v1::task_status::Reason;
use proto::mesos::v1::{ExecutorInfo, FrameworkInfo, TaskInfo};

use crate::Agent;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::executor::group::needs_engine;
use crate::executor::{Custom, Demand, Executor, program_of};
use crate::process_task::is_command;
use crate::record::{Entry, Proto};
use crate::task::{StatusChange, Task, TaskKey};
use crate::update_stream::UpdateStream;

/// The executor that a task goes to.
enum Host {
    BuiltIn,
    New(ExecutorId, Box<ExecutorInfo>),
    Running(ContainerName),
}

impl Agent {
    pub(super) fn run_task(&mut self, now: Instant, request: RunTask) -> Vec<Effect> {
        let Some(agent) = self.id.clone() else {
            return Vec::new(); // Only a registered agent receives launch requests.
        };
        let checked = self.check_request(now, &agent, &request).and_then(|key| {
            let host = self.host_of(&key, &request);
            host.map_err(|refusal| self.update_unknown_task(&key, *refusal)).map(|host| (key, host))
        });
        let (key, host) = match checked {
            Ok(checked) => checked,
            Err(answer) => {
                let is_first = request.executor_launch_id.as_ref() == Some(&request.launch_id);
                let ids = request.framework.id.zip(request.task.executor.map(|it| it.executor_id));
                let end = ids
                    .filter(|_| is_first)
                    .and_then(|ids| self.report_unstarted(ids, request.launch_id));
                return answer.into_iter().chain(end).collect();
            }
        };
        let RunTask { framework, task, launch_id, .. } = request;
        let mut effects = Vec::from_iter(self.take_framework(&key.framework, framework));
        let framework = key.framework.clone();
        match host {
            Host::BuiltIn if is_command(&task) && needs_engine(task.container.as_ref()) => {
                effects.extend(self.run_with_holder(now, &agent, launch_id, (key, task)));
            }
            Host::BuiltIn => {
                let (container, info) = (self.new_container_id(), task.without_secret_values());
                effects.push(Self::journal(Entry::Taken {
                    framework,
                    launch_id: launch_id.clone(),
                    info: Proto::of(&info),
                    container: container.clone(),
                }));
                let name = self.add_built_in(&agent, key, launch_id, info, container);
                effects.extend(self.begin_launch(now, &name, task));
            }
            Host::New(id, executor) => {
                let (container, info) = (self.new_container_id(), executor.without_secret_values());
                effects.push(Self::journal(Entry::ExecutorTaken {
                    framework: framework.clone(),
                    launch_id: launch_id.clone(),
                    info: Proto::of(&info),
                    container: container.clone(),
                }));
                let custom = Custom::new(info, launch_id.clone());
                let name = self.add_custom(&agent, (framework, id), custom, container);
                effects.push(self.queue_task(&name, key, launch_id, task));
                effects.extend(self.begin_launch(now, &name, program_of(&executor)));
            }
            Host::Running(name) => {
                effects.push(self.queue_task(&name, key, launch_id, task));
                effects.extend(self.supply(now, &name));
            }
        }
        effects
    }

    /// Finds the executor of a task, or else the update that refuses the task.
    fn host_of(&self, key: &TaskKey, request: &RunTask) -> Result<Host, Box<StatusChange>> {
        let Some(info) = &request.task.executor else { return Ok(Host::BuiltIn) };
        let invalid =
            |text: String| StatusChange::from_agent(TaskState::Error, Reason::TaskInvalid, text);
        let id = ExecutorId::parse(&info.executor_id.value)
            .map_err(|it| invalid(format!("Invalid ExecutorID: {it}")))?;
        let mut own = TaskInfo { executor: None, ..request.task.clone() };
        if !own.secrets_mut().is_empty() {
            let text = "A task with a custom executor cannot have secrets of its own, because the agent may have to send it \
                        again and does not store secrets; put them into the executor's command or container";
            return Err(invalid(text.to_owned()).into());
        }
        let name = self.custom_names.get(&(key.framework.clone(), id.clone()));
        let wanted = request.executor_launch_id.as_ref().unwrap_or(&request.launch_id);
        match name.and_then(|name| Some((name, self.custom(name)?))) {
            None if *wanted == request.launch_id => {
                Ok(Host::New(id, ExecutorInfo::clone(info).into()))
            }
            Some((name, custom)) if custom.launch_id == *wanted && custom.ending.is_none() => {
                if !self.has_mounted(name, &request.task.resources) {
                    let text = "The task has a persistent volume that its running executor was not started with; start a new executor for it";
                    return Err(invalid(text.to_owned()).into());
                }
                if !self.has_gpus_for(name, &request.task.resources) {
                    let text = "The task needs more GPUs than its running executor has left; start a new executor for it";
                    return Err(invalid(text.to_owned()).into());
                }
                Ok(Host::Running(name.clone()))
            }
            Some(_) | None => Err(self.executor_is_gone(&key.framework, &id).into()),
        }
    }

    /// The update of a task that has come too late for its executor.
    pub(super) fn executor_is_gone(
        &self,
        framework: &FrameworkId,
        id: &ExecutorId,
    ) -> StatusChange {
        let is_partition_aware = self.has_capability(framework, Capability::PartitionAware);
        let state = if is_partition_aware { TaskState::Dropped } else { TaskState::Lost };
        let text = format!("Executor '{id}' is terminating or has terminated");
        StatusChange::from_agent(state, Reason::ExecutorTerminated, text)
    }

    /// Reports the end of the executor that a refused request was to start, since the master has booked it.
    pub(super) fn report_unstarted(
        &mut self,
        ids: (v1::FrameworkId, v1::ExecutorId),
        launch_id: String,
    ) -> Option<Effect> {
        let running = self.custom_named(&ids.0, &ids.1).and_then(|name| self.custom(&name));
        let is_unstarted = running.is_none_or(|custom| custom.launch_id != launch_id);
        is_unstarted.then(|| self.report_end(ids, launch_id, None))?
    }

    /// Returns the key of a task that the agent can take, or else the answer to the request.
    fn check_request(
        &mut self,
        now: Instant,
        agent: &AgentId,
        request: &RunTask,
    ) -> Result<TaskKey, Vec<Effect>> {
        let framework = request.framework.id.as_ref().map_or("", |id| id.value.as_str());
        let task = &request.task.task_id.value;
        let key = match (FrameworkId::parse(framework), TaskId::parse(task)) {
            (Ok(framework), Ok(task)) => TaskKey { framework, task },
            (Err(invalid), _) | (_, Err(invalid)) => {
                let text = format!("Invalid id: {invalid}");
                let change = StatusChange::from_agent(TaskState::Error, Reason::TaskInvalid, text);
                return Err(self.update_about(framework, task, change));
            }
        };
        if self.has_task(&key, &request.launch_id) {
            return Err(self.repeat_status(now, &key));
        }
        match self.reason_to_refuse(agent) {
            Some(refusal) => Err(self.update_unknown_task(&key, refusal)),
            None => Ok(key),
        }
    }

    /// Whether a request names a task that is still there, or that an earlier copy of the request has started.
    pub(super) fn has_task(&self, key: &TaskKey, launch_id: &str) -> bool {
        self.tasks.get(key).is_some_and(|it| !it.is_complete() || it.launch_id == launch_id)
    }

    /// The update for any new task, while the agent takes none.
    pub(super) fn reason_to_refuse(&self, agent: &AgentId) -> Option<StatusChange> {
        if self.shutdown_reason.is_some() {
            let text = "The agent is shutting down";
            return Some(StatusChange::from_agent(
                TaskState::Dropped,
                Reason::AgentRestarted,
                text,
            ));
        }
        // Compat: report TASK_FAILED rather than TASK_DROPPED, because Marathon would relaunch a dropped task without
        // any back-off.
        self.is_disk_full.then(|| {
            let text = format!(
                "Failed to launch container: the disk of agent {agent} is full (work directory {}); free some space to launch tasks here again",
                self.settings.work_dir
            );
            StatusChange::from_agent(TaskState::Failed, Reason::ContainerLaunchFailed, text)
        })
    }

    pub(super) fn take_framework(
        &mut self,
        id: &FrameworkId,
        info: FrameworkInfo,
    ) -> Option<Effect> {
        // Compat: accept the task even if its framework was shut down earlier. A newly elected master does not know
        // about the shutdown, so it may let that framework launch tasks again.
        let was_shut_down = self.ended_frameworks.contains(id);
        self.ended_frameworks.retain(|ended| ended != id);
        let is_known = self.frameworks.get(id).is_some_and(|known| **known == info);
        (was_shut_down || !is_known).then(|| {
            let record = Self::journal(Entry::framework(&info));
            self.frameworks.insert(id.clone(), Arc::new(info));
            record
        })
    }

    pub(super) fn new_container_id(&mut self) -> ContainerId {
        ContainerId::generate(format_args!("{}", self.uuids.next_text()))
    }

    /// Adds a task with a built-in executor, and returns the name of its container.
    pub(super) fn add_built_in(
        &mut self,
        agent: &AgentId,
        key: TaskKey,
        launch_id: String,
        info: TaskInfo,
        container: ContainerId,
    ) -> ContainerName {
        // Compat: as in Mesos, the executor has the task's id.
        let (id, framework) =
            (ExecutorId::generate(format_args!("{}", key.task)), key.framework.clone());
        let executor =
            Executor::new(&self.settings.work_dir, agent, framework, id, container, &info);
        let name = executor.name.clone();
        self.executors.insert(name.clone(), Arc::new(executor));
        self.add_task(&name, key, launch_id, info);
        name
    }

    /// Adds a custom executor, and returns the name of its container.
    pub(super) fn add_custom(
        &mut self,
        agent: &AgentId,
        (framework, id): (FrameworkId, ExecutorId),
        custom: Custom,
        container: ContainerId,
    ) -> ContainerName {
        let (work_dir, program) = (&self.settings.work_dir, program_of(&custom.info));
        let executor =
            Executor::new(work_dir, agent, framework.clone(), id.clone(), container, &program);
        let name = executor.name.clone();
        self.custom_names.insert((framework, id), name.clone());
        self.executors
            .insert(name.clone(), Arc::new(Executor { custom: Some(custom), ..executor }));
        name
    }

    /// Adds a task to a custom executor, and returns the record of that.
    fn queue_task(
        &mut self,
        name: &ContainerName,
        key: TaskKey,
        launch_id: String,
        info: TaskInfo,
    ) -> Effect {
        let info = TaskInfo { executor: None, ..info };
        let record = Entry::TaskQueued {
            name: name.clone(),
            launch_id: launch_id.clone(),
            info: Proto::of(&info),
        };
        self.add_task(name, key, launch_id, info);
        Self::journal(record)
    }

    pub(super) fn add_task(
        &mut self,
        name: &ContainerName,
        key: TaskKey,
        launch_id: String,
        info: TaskInfo,
    ) {
        self.forget_task(&key);
        let Some(executor) = self.executor_mut(name) else { return };
        let number = executor.tasks_taken;
        executor.tasks_taken += 1;
        executor.tasks.insert(number, key.task.clone());
        if let Some(custom) = &mut executor.custom {
            custom.queued.insert(number);
            custom.demand.add(Demand::of(&info.resources, &info.limits));
        }
        let task = Task {
            key: key.clone(),
            launch_id,
            info: Arc::new(info),
            executor: name.clone(),
            number,
            state: TaskState::Staging,
            statuses: Vec::new(),
            updates: UpdateStream::default(),
            kill: None,
        };
        self.tasks.insert(key, Arc::new(task));
    }

    /// Handles a launch request for an already known task by reporting the task's current state.
    pub(super) fn repeat_status(&mut self, now: Instant, key: &TaskKey) -> Vec<Effect> {
        let Some(task) = self.tasks.get(key) else {
            return Vec::new();
        };
        if !task.updates.is_empty() {
            return self.send_head(now, key);
        }
        let (state, is_complete) = (task.state, task.is_complete());
        if state == TaskState::Staging {
            return Vec::new(); // The master already knows this state.
        }
        let change =
            StatusChange::from_executor(state).with_message("The agent already has this task");
        // Only a custom executor adds to the updates of its live tasks.
        if is_complete || self.custom(&task.executor).is_some() {
            self.update_unknown_task(key, change)
        } else {
            self.update_status(now, key, change)
        }
    }
}
