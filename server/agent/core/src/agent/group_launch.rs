//! Takes the task groups that the master sends, and lone commands that need a holder.

use std::sync::Arc;

use model::v1::resources_from_v1;
use model::{AgentId, ContainerId, ExecutorId, FrameworkId, Instant, TaskId, TaskState};
use proto::link::RunGroup;
use proto::mesos::v1::task_status::Reason;
use proto::mesos::v1::{ExecutorInfo, TaskInfo, executor_info, value};

use crate::Agent;
use crate::container::{ContainerName, Kind};
use crate::effect::Effect;
use crate::executor::group::{holder_of, needs_holder};
use crate::executor::{Custom, Executor, Parent, program_of};
use crate::record::{Entry, Proto};
use crate::task::{StatusChange, TaskKey};

/// A group that can be taken.
struct Group {
    framework: FrameworkId,
    launch_id: String,
    /// With the values of their secrets.
    tasks: Vec<(TaskKey, TaskInfo)>,
}

/// The default executor that a group goes to.
enum Host {
    /// With the id of the launch that starts it.
    New(ExecutorId, Box<ExecutorInfo>, String),
    Running(ContainerName),
}

impl Agent {
    pub(super) fn run_group(&mut self, now: Instant, request: RunGroup) -> Vec<Effect> {
        let Some(agent) = self.id.clone() else { return Vec::new() };
        let framework = request.framework.id.as_ref().and_then(|it| FrameworkId::named(&it.value));
        let Some(framework) = framework else { return Vec::new() };
        let key = |task: &TaskInfo| {
            Some(TaskKey {
                framework: framework.clone(),
                task: TaskId::named(&task.task_id.value)?,
            })
        };
        let keys: Vec<_> = request.tasks.iter().filter_map(key).collect();
        let host = match self.host_of_group(&agent, &framework, &keys, &request) {
            Ok(host) => host,
            Err(refusal) => return self.refuse_group(now, &framework, request, &refusal),
        };
        let mut effects = Vec::from_iter(self.take_framework(&framework, request.framework));
        let tasks = keys.into_iter().zip(request.tasks).collect();
        let group = Group { framework, launch_id: request.launch_id, tasks };
        effects.extend(self.take_group(now, &agent, group, host));
        effects
    }

    /// Runs a lone command as the only member of a hidden executor.
    pub(super) fn run_with_holder(
        &mut self,
        now: Instant,
        agent: &AgentId,
        launch_id: String,
        (key, task): (TaskKey, TaskInfo),
    ) -> Vec<Effect> {
        let id = ExecutorId::generate(format_args!("network-{}", self.uuids.next_text()));
        let info = Box::new(holder_of(&task, &id));
        let group = Group { framework: key.framework.clone(), launch_id, tasks: vec![(key, task)] };
        self.take_group(now, agent, group, Host::New(id, info, String::new()))
    }

    /// Finds the executor of a group, or else the update that refuses its tasks.
    fn host_of_group(
        &self,
        agent: &AgentId,
        framework: &FrameworkId,
        keys: &[TaskKey],
        request: &RunGroup,
    ) -> Result<Host, Box<StatusChange>> {
        let invalid =
            |text| StatusChange::from_agent(TaskState::Error, Reason::TaskGroupInvalid, text);
        let is_whole = !keys.is_empty() && keys.len() == request.tasks.len();
        let id = ExecutorId::named(&request.executor.executor_id.value)
            .filter(|_| is_whole && request.executor.r#type() == executor_info::Type::Default)
            .ok_or_else(|| {
                invalid("A task group needs valid ids and an executor of type DEFAULT")
            })?;
        if keys.iter().any(|key| self.has_task(key, &request.launch_id)) {
            return Err(
                invalid("The agent already has a task with the id of one in this group").into()
            );
        }
        self.reason_to_refuse(agent).map_or(Ok(()), |refusal| Err(Box::new(refusal)))?;
        let name = self.custom_names.get(&(framework.clone(), id.clone()));
        match name.and_then(|name| Some((name, self.custom(name)?))) {
            None if request.executor_launch_id == request.launch_id => {
                Ok(Host::New(id, request.executor.clone().into(), request.launch_id.clone()))
            }
            Some((name, it))
                if it.launch_id == request.executor_launch_id
                    && it.ending.is_none()
                    && it.holding.is_some() =>
            {
                Ok(Host::Running(name.clone()))
            }
            Some(_) | None => Err(self.executor_is_gone(framework, &id).into()),
        }
    }

    /// Answers for each task: with its state if the agent has it, and else with the refusal.
    fn refuse_group(
        &mut self,
        now: Instant,
        framework: &FrameworkId,
        request: RunGroup,
        refusal: &StatusChange,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        for id in request.tasks.iter().map(|it| &it.task_id.value) {
            let key = TaskId::named(id).map(|task| TaskKey { framework: framework.clone(), task });
            effects.extend(match key.filter(|key| self.has_task(key, &request.launch_id)) {
                Some(key) => self.repeat_status(now, &key),
                None => self.update_about(framework.as_str(), id, refusal.clone()),
            });
        }
        if request.executor_launch_id == request.launch_id {
            let ids = (request.framework.id.unwrap_or_default(), request.executor.executor_id);
            effects.extend(self.report_unstarted(ids, request.launch_id));
        }
        effects
    }

    fn take_group(
        &mut self,
        now: Instant,
        agent: &AgentId,
        group: Group,
        host: Host,
    ) -> Vec<Effect> {
        let Group { framework, launch_id, tasks } = group;
        let (keys, tasks): (Vec<_>, Vec<_>) = tasks.into_iter().unzip();
        let (mut effects, mut program) = (Vec::new(), None);
        let name = match host {
            Host::Running(name) => name,
            Host::New(id, info, launch_id) => {
                let (container, has_holder) =
                    (self.new_container_id(), needs_holder(&info, &tasks));
                program = Some(program_of(&info));
                let custom = Custom::new(info.without_secret_values(), launch_id);
                let name =
                    self.add_default(agent, (framework.clone(), id), custom, container, has_holder);
                effects.extend(self.live(&name).and_then(default_taken).map(Self::journal));
                name
            }
        };
        let Some(parent) = self.live(&name).map(parent_for_members) else { return effects };
        let (mut members, mut names) = (Vec::new(), Vec::new());
        for (key, task) in keys.into_iter().zip(&tasks) {
            let (info, container) = (task.without_secret_values(), self.new_container_id());
            members.push((Proto::of(&info), container.clone()));
            let member = self.add_built_in(agent, key, launch_id.clone(), info, container);
            self.join_group(&member, parent.clone());
            names.push(member);
        }
        effects.push(Self::journal(Entry::MembersTaken { framework, launch_id, parent, members }));
        // The members come first, so that there are launches to cancel if the executor is refused.
        for (member, task) in names.iter().zip(tasks).chain(program.map(|it| (&name, it))) {
            effects.extend(self.begin_launch(now, member, task));
        }
        effects
    }

    /// Adds a default executor, and returns the name of its container.
    pub(super) fn add_default(
        &mut self,
        agent: &AgentId,
        (framework, id): (FrameworkId, ExecutorId),
        custom: Custom,
        container: ContainerId,
        has_holder: bool,
    ) -> ContainerName {
        let kind = if has_holder { Kind::Docker } else { Kind::Process };
        let name = ContainerName::new(kind, agent, &container);
        self.custom_names.insert((framework.clone(), id.clone()), name.clone());
        let (work_dir, nothing) = (&self.settings.work_dir, TaskInfo::default());
        let executor = Executor {
            name: name.clone(),
            custom: Some(custom),
            is_auto_removed: true,
            ..Executor::new(work_dir, agent, framework, id, container, &nothing)
        };
        self.executors.insert(name.clone(), Arc::new(executor));
        name
    }

    /// Lets a member that asks for `share_cgroups` use the memory of its whole group.
    ///
    /// Compat: in Mesos the limit then holds for their sum. Here it holds for each.
    pub(super) fn share_memory(&self, parent: &Executor, program: &mut TaskInfo) {
        let linux = program.container.as_ref().and_then(|it| it.linux_info.as_ref());
        if linux.is_none_or(|it| it.share_cgroups != Some(true)) || parent.is_hidden() {
            return;
        }
        let tasks = self.members(&parent.name).filter(|it| it.is_live());
        let tasks = tasks.filter_map(|it| Some(&self.own_task(&it.name)?.info.resources));
        let all = tasks.chain(parent.custom.as_ref().map(|it| &it.info.resources));
        let value = all.map(|it| resources_from_v1(it).unwrap_or_default().mem().to_f64()).sum();
        program.limits.entry("mem".to_owned()).or_insert(value::Scalar { value });
    }
}

/// The record that adds a default executor; `None` for any other.
pub(super) fn default_taken(executor: &Executor) -> Option<Entry> {
    let custom = executor.custom.as_ref().filter(|_| executor.is_default())?;
    Some(Entry::DefaultTaken {
        framework: executor.framework.clone(),
        launch_id: custom.launch_id.clone(),
        info: Proto::of(&*custom.info),
        container: executor.container.clone(),
        has_holder: !executor.has_no_container(),
    })
}

fn parent_for_members(executor: &Executor) -> Parent {
    Parent {
        name: executor.name.clone(),
        id: executor.id.clone(),
        container: executor.container.clone(),
        is_hidden: executor.is_hidden(),
    }
}
