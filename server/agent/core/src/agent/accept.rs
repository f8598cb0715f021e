//! Takes the tasks that the master sends, and gives each an executor.

use std::sync::Arc;

use model::{AgentId, ContainerId, ExecutorId, FrameworkId, Instant, TaskId, TaskState};
use proto::link::RunTask;
use proto::mesos::v1::task_status::Reason;
use proto::mesos::v1::{FrameworkInfo, TaskInfo};

use crate::Agent;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::executor::Executor;
use crate::record::{Entry, Proto};
use crate::task::{StatusChange, Task, TaskKey};
use crate::update_stream::UpdateStream;

impl Agent {
    pub(super) fn run_task(&mut self, now: Instant, request: RunTask) -> Vec<Effect> {
        let Some(agent) = self.id.clone() else {
            return Vec::new(); // Only a registered agent receives launch requests.
        };
        let key = match self.check_request(now, &agent, &request) {
            Ok(key) => key,
            Err(answer) => return answer,
        };
        let RunTask { framework, task, launch_id, .. } = request;
        let mut effects = Vec::from_iter(self.take_framework(&key.framework, framework));
        let (container, info) = (self.new_container_id(), task.without_secret_values());
        effects.push(Self::journal(Entry::Taken {
            framework: key.framework.clone(),
            launch_id: launch_id.clone(),
            info: Proto::of(&info),
            container: container.clone(),
        }));
        let name = self.add_built_in(&agent, key, launch_id, info, container);
        effects.extend(self.begin_launch(now, &name, task));
        effects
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
        if let Some(known) = self.tasks.get(&key)
            && (!known.is_complete() || known.launch_id == request.launch_id)
        {
            return Err(self.repeat_status(now, &key));
        }
        let refusal = if self.shutdown_reason.is_some() {
            let text = "The agent is shutting down";
            StatusChange::from_agent(TaskState::Dropped, Reason::AgentRestarted, text)
        } else if self.is_disk_full {
            // Compat: report TASK_FAILED rather than TASK_DROPPED, because Marathon would relaunch a dropped task
            // without any back-off.
            let text = format!(
                "Failed to launch container: the disk of agent {agent} is full (work directory {}); free some space to launch tasks here again",
                self.settings.work_dir
            );
            StatusChange::from_agent(TaskState::Failed, Reason::ContainerLaunchFailed, text)
        } else {
            return Ok(key);
        };
        Err(self.update_unknown_task(&key, refusal))
    }

    fn take_framework(&mut self, id: &FrameworkId, info: FrameworkInfo) -> Option<Effect> {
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

    fn new_container_id(&mut self) -> ContainerId {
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
        let task = Task {
            key: key.clone(),
            launch_id,
            info: Arc::new(info),
            executor: name.clone(),
            number,
            state: TaskState::Staging,
            statuses: Vec::new(),
            updates: UpdateStream::default(),
        };
        self.tasks.insert(key, Arc::new(task));
    }

    /// Handles a launch request for an already known task by reporting the task's current state.
    fn repeat_status(&mut self, now: Instant, key: &TaskKey) -> Vec<Effect> {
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
        if is_complete {
            self.update_unknown_task(key, change)
        } else {
            self.update_status(now, key, change)
        }
    }
}
