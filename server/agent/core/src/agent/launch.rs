//! Launches tasks, from the master's launch request to a running container.

use std::sync::Arc;

use bytes::Bytes;
use model::{AgentId, ContainerId, FrameworkId, Instant, TaskId, TaskState};
use proto::link::RunTask;
use proto::mesos::v1::TaskInfo;
use proto::mesos::v1::task_status::Reason;

use crate::Agent;
use crate::check;
use crate::command::LaunchFailure;
use crate::container::{Inspection, Kind};
use crate::docker_task::{self, LaunchContext, Unrunnable};
use crate::effect::{Effect, Launch, Watched};
use crate::fetch::FetchItem;
use crate::process_task;
use crate::record::{Entry, Proto};
use crate::secrets::{self, SecretFile};
use crate::task::{Phase, StatusChange, Task, TaskKey};
use crate::update_stream::UpdateStream;

impl Agent {
    pub(super) fn run_task(&mut self, now: Instant, request: RunTask) -> Vec<Effect> {
        let Some(agent) = self.id.clone() else {
            return Vec::new(); // Only a registered agent receives launch requests.
        };
        let framework =
            request.framework.id.as_ref().map(|id| id.value.as_str()).unwrap_or_default();
        let (framework, task) =
            match (FrameworkId::parse(framework), TaskId::parse(&request.task.task_id.value)) {
                (Ok(framework), Ok(task)) => (framework, task),
                (Err(invalid), _) | (_, Err(invalid)) => {
                    let change = StatusChange::from_agent(
                        TaskState::Error,
                        Reason::TaskInvalid,
                        format!("Invalid id: {invalid}"),
                    );
                    return self.update_about(framework, &request.task.task_id.value, change);
                }
            };
        let key = TaskKey { framework, task };
        if let Some(known) = self.tasks.get(&key)
            && (!known.is_complete() || known.launch_id == request.launch_id)
        {
            return self.repeat_status(now, &key);
        }
        if self.shutdown_reason.is_some() {
            let change = StatusChange::from_agent(
                TaskState::Dropped,
                Reason::AgentRestarted,
                "The agent is shutting down",
            );
            return self.update_unknown_task(&key, change);
        }
        if self.is_disk_full {
            // Compat: report TASK_FAILED rather than TASK_DROPPED, because Marathon would relaunch a dropped task
            // without any back-off.
            let text = format!(
                "Failed to launch container: the disk of agent {agent} is full (work directory {}); free some space to launch tasks here again",
                self.settings.work_dir
            );
            let change =
                StatusChange::from_agent(TaskState::Failed, Reason::ContainerLaunchFailed, text);
            return self.update_unknown_task(&key, change);
        }
        self.accept_task(now, &agent, key, request)
    }

    fn accept_task(
        &mut self,
        now: Instant,
        agent: &AgentId,
        key: TaskKey,
        request: RunTask,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        // Compat: accept the task even if its framework was shut down earlier. A newly elected master does not know
        // about the shutdown, so it may let that framework launch tasks again.
        let was_shut_down = self.ended_frameworks.contains(&key.framework);
        self.ended_frameworks.retain(|ended| *ended != key.framework);
        let is_known =
            self.frameworks.get(&key.framework).is_some_and(|known| **known == request.framework);
        if was_shut_down || !is_known {
            effects.push(Self::journal(Entry::framework(&request.framework)));
            self.frameworks.insert(key.framework.clone(), Arc::new(request.framework));
        }
        if let Some(ended) = self.completed.get_mut(&key.framework) {
            ended.retain(|task| *task != key.task);
        }
        let container = ContainerId::generate(format_args!("{}", self.uuids.next_text()));
        let stored_info = request.task.without_secret_values();
        effects.push(Self::journal(Entry::Taken {
            framework: key.framework.clone(),
            launch_id: request.launch_id.clone(),
            info: Proto::of(&stored_info),
            container: container.clone(),
        }));
        let task =
            self.new_task(agent, key.clone(), request.launch_id, Arc::new(stored_info), container);
        let launch = self.launch_effect(&task, request.task);
        self.tasks.insert(key.clone(), Arc::new(task));
        match launch {
            Ok(launch) => effects.push(launch),
            Err(refusal) => effects.extend(self.update_status(now, &key, refused(&refusal))),
        }
        effects
    }

    pub(super) fn new_task(
        &self,
        agent: &AgentId,
        key: TaskKey,
        launch_id: String,
        info: Arc<TaskInfo>,
        container: ContainerId,
    ) -> Task {
        let kind = if process_task::is_command(&info) { Kind::Process } else { Kind::Docker };
        let container_name = format!("{}{agent}.{container}", kind.prefix());
        let sandbox = format!(
            "{}/slaves/{agent}/frameworks/{}/executors/{}/runs/{container}",
            self.settings.work_dir, key.framework, key.task
        );
        Task {
            key,
            launch_id,
            info,
            container,
            container_name,
            sandbox,
            phase: Phase::Pulling,
            state: TaskState::Staging,
            statuses: Vec::new(),
            updates: UpdateStream::default(),
            kill: None,
            is_timed_out: false,
            is_recovering: false,
            is_from_earlier_boot: false,
            container_may_exist: false,
            launch_failure: None,
        }
    }

    /// Returns the effect that launches a task's container from scratch. `info` includes the values of the task's
    /// secrets; `task.info` does not.
    pub(super) fn launch_effect(
        &self,
        task: &Task,
        mut info: TaskInfo,
    ) -> Result<Effect, Unrunnable> {
        check::validate(&task.info).map_err(Unrunnable::Unsupported)?;
        let folder =
            format!("{}/{}/{}", self.settings.work_dir, secrets::FOLDER, task.container_name);
        let secret_files = secrets::take_files(&mut info, &folder)?;
        if task.kind() == Kind::Process {
            return self.process_launch_effect(task, &info, secret_files);
        }
        if !self.settings.runs_docker {
            let text = "the task has a DOCKER container, and this agent was started without the docker \
                        containerizer (--containerizers)";
            return Err(Unrunnable::Unsupported(text.to_owned()));
        }
        let labels = [
            ("ekiden.cluster", self.settings.cluster.as_str()),
            ("ekiden.agent-dir", self.settings.directory_id.as_str()),
            ("ekiden.agent", self.id.as_ref().map(AgentId::as_str).unwrap_or_default()),
            ("ekiden.framework", task.key.framework.as_str()),
            ("ekiden.task", task.key.task.as_str()),
        ];
        let context = LaunchContext {
            container_name: &task.container_name,
            address: &self.settings.ip,
            sandbox: &task.sandbox,
            sandbox_mount: &self.settings.sandbox_mount,
            labels: &labels,
            limits_cpu: self.settings.limits_cpu,
            dns: &self.settings.container_dns,
        };
        let spec = docker_task::container_spec(&info, context)?;
        Ok(Effect::Launch(Box::new(Launch {
            task: task.key.clone(),
            container: task.container.clone(),
            fetch: fetch_items(task)?,
            secret_files,
            spec,
        })))
    }

    /// Returns the launch effect for a task that has no container image.
    fn process_launch_effect(
        &self,
        task: &Task,
        info: &TaskInfo,
        secret_files: Vec<SecretFile>,
    ) -> Result<Effect, Unrunnable> {
        if !self.settings.runs_processes {
            let text = "the task is a command without a container, and this agent was started without the mesos \
                        containerizer (--containerizers)";
            return Err(Unrunnable::Unsupported(text.to_owned()));
        }
        let context = process_task::LaunchContext {
            name: &task.container_name,
            key: &task.key,
            agent: self.id.as_ref().map(AgentId::as_str).unwrap_or_default(),
            sandbox: &task.sandbox,
            settings: &self.settings,
            framework: self.frameworks.get(&task.key.framework).map(Arc::as_ref),
        };
        let spec = process_task::process_spec(info, context)?;
        Ok(Effect::LaunchProcess(Box::new(Launch {
            task: task.key.clone(),
            container: task.container.clone(),
            fetch: fetch_items(task)?,
            secret_files,
            spec,
        })))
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

    /// Reports the progress of fetching files or pulling the image, unless the previous update is still unacknowledged.
    ///
    /// Compat: Mesos reports nothing between accepting a task and starting its container.
    pub(super) fn image_progress(
        &mut self,
        now: Instant,
        key: &TaskKey,
        container: &ContainerId,
        text: String,
    ) -> Vec<Effect> {
        match self.current_task_mut(key, container) {
            Some(task)
                if task.phase == Phase::Pulling
                    && task.kill.is_none()
                    && !task.is_recovering
                    && task.updates.is_empty() =>
            {
                self.update_status(
                    now,
                    key,
                    StatusChange::from_executor(TaskState::Staging).with_message(text),
                )
            }
            Some(_) | None => Vec::new(),
        }
    }

    pub(super) fn image_ready(
        &mut self,
        now: Instant,
        key: &TaskKey,
        container: &ContainerId,
    ) -> Vec<Effect> {
        match self.current_task_mut(key, container) {
            Some(task) if task.phase == Phase::Pulling => {
                task.phase = Phase::Starting;
                // From now on the container may exist in the engine, even if the launch is being cancelled.
                task.container_may_exist = true;
                match task.kill {
                    None => self.update_status(
                        now,
                        key,
                        StatusChange::from_executor(TaskState::Starting),
                    ),
                    Some(_) => Vec::new(),
                }
            }
            Some(_) | None => Vec::new(),
        }
    }

    pub(super) fn container_launched(
        &mut self,
        now: Instant,
        key: &TaskKey,
        container: &ContainerId,
        inspection: Inspection,
    ) -> Vec<Effect> {
        let Some(task) = self.current_task_mut(key, container) else {
            return Vec::new();
        };
        if task.phase == Phase::Ended {
            return Vec::new();
        }
        task.phase = Phase::Running;
        task.is_recovering = false;
        let mut effects = vec![Effect::Watch(watched(task))];
        if task.kill.is_some() {
            effects.extend(self.stop_running(now, key));
        } else {
            let json = secrets::redact_inspection(&task.info, inspection.json)
                .filter(|json| !json.is_empty());
            let change = StatusChange {
                data: json.map(Bytes::from),
                addresses: inspection.addresses,
                ..StatusChange::from_executor(TaskState::Running)
            };
            effects.extend(self.update_status(now, key, change));
            effects.extend(self.begin_checks(now, key));
            effects.extend(self.arm_deadline(now, key));
        }
        effects
    }

    pub(super) fn launch_failed(
        &mut self,
        now: Instant,
        key: &TaskKey,
        container: &ContainerId,
        failure: LaunchFailure,
    ) -> Vec<Effect> {
        let Some(task) = self.current_task_mut(key, container) else {
            return Vec::new();
        };
        if task.phase == Phase::Ended {
            return Vec::new();
        }
        let (container_may_exist, name, is_killed) =
            (task.container_may_exist, task.container_name.clone(), task.kill.is_some());
        if container_may_exist && !matches!(failure, LaunchFailure::NoResponse(_)) {
            // A slow engine could still act on a start request, even one sent before the agent restarted. Remove the
            // container before reporting that the task has ended, so that the container cannot start after that report.
            task.is_recovering = false;
            task.launch_failure = match failure {
                LaunchFailure::Failed(message) => Some(message),
                LaunchFailure::Cancelled | LaunchFailure::NoResponse(_) => None,
            };
            let (task, container) = (key.clone(), container.clone());
            return vec![Effect::Discard { task, container, name }];
        }
        let change = match failure {
            LaunchFailure::Cancelled => StatusChange::from_agent(
                TaskState::Killed,
                Reason::TaskKilledDuringLaunch,
                "Killed before delivery to the executor",
            ),
            LaunchFailure::Failed(message) | LaunchFailure::NoResponse(message) => {
                let (state, reason) = if is_killed {
                    (TaskState::Killed, Reason::TaskKilledDuringLaunch)
                } else {
                    (TaskState::Failed, Reason::ContainerLaunchFailed)
                };
                StatusChange::from_agent(
                    state,
                    reason,
                    format!("Failed to launch container: {message}"),
                )
            }
        };
        let mut effects = self.update_status(now, key, change);
        if container_may_exist {
            // The engine has not answered, so it may still start the container. We reported the failure above without
            // waiting, because the engine may stay unresponsive for a long time. Remove the container as soon as the
            // engine responds, so that a delayed start request fails. If the agent restarts before the removal, the
            // reason in the journalled status update tells the agent that the launch failed. The agent then requests
            // the removal again.
            effects.push(Effect::Remove(name));
        }
        effects.extend(self.exit_if_empty());
        effects
    }

    /// Called when the engine is taking too long to remove the container of a launch that did not succeed. A failed
    /// launch is reported now, without waiting for the removal, so that the framework can relaunch the task elsewhere.
    /// A cancelled launch is still reported only after the removal.
    pub(super) fn discard_delayed(
        &mut self,
        now: Instant,
        key: &TaskKey,
        container: &ContainerId,
    ) -> Vec<Effect> {
        match self.current_task_mut(key, container).and_then(|task| task.launch_failure.take()) {
            Some(message) => {
                self.launch_failed(now, key, container, LaunchFailure::NoResponse(message))
            }
            None => Vec::new(),
        }
    }

    /// Sends the terminal status update for a failed or cancelled launch. Called once the task's container has been
    /// removed, so the container can no longer start.
    pub(super) fn container_discarded(
        &mut self,
        now: Instant,
        key: &TaskKey,
        container: &ContainerId,
    ) -> Vec<Effect> {
        let Some(task) = self.current_task_mut(key, container) else {
            return Vec::new();
        };
        task.container_may_exist = false;
        let failure =
            task.launch_failure.take().map_or(LaunchFailure::Cancelled, LaunchFailure::Failed);
        self.launch_failed(now, key, container, failure)
    }
}

/// The files to fetch into the sandbox before the task starts.
fn fetch_items(task: &Task) -> Result<Vec<FetchItem>, Unrunnable> {
    let items = FetchItem::all_of(task.info.command.as_ref());
    items.map_err(|invalid| Unrunnable::Unsupported(invalid.to_string()))
}

pub(super) fn watched(task: &Task) -> Watched {
    Watched {
        task: task.key.clone(),
        container: task.container.clone(),
        name: task.container_name.clone(),
        sandbox: task.sandbox.clone(),
    }
}

/// The status update for a task that this agent cannot run.
pub(super) fn refused(refusal: &Unrunnable) -> StatusChange {
    match refusal {
        Unrunnable::Unsupported(_) => {
            StatusChange::from_agent(TaskState::Error, Reason::TaskInvalid, refusal.to_string())
        }
        // Compat: as in Mesos, invalid Docker options result in TASK_FAILED, not TASK_ERROR.
        Unrunnable::Options(_) => StatusChange::from_agent(
            TaskState::Failed,
            Reason::ContainerLaunchFailed,
            refusal.to_string(),
        ),
    }
}
