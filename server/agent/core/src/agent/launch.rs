//! Takes a launch through its steps, from an accepted executor to a running container.
//!
//! Each launch has at most one step under way. A stop takes effect between two steps; only fetching and pulling, which
//! leave nothing in the engine, are cut short.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use model::cause::EndCause;
use model::{Instant, TaskState};
use proto::mesos::v1::TaskInfo;
use proto::mesos::v1::task_status::Reason;

use crate::Agent;
use crate::command::LaunchFailure;
use crate::container::{ContainerName, ContainerSpec, Inspection, Kind};
use crate::docker_task::Unrunnable;
use crate::effect::Effect;
use crate::executor::{Phase, Sizing};
use crate::launch::{Context, Launch, Spec, Step, borrowed};
use crate::task::StatusChange;

/// How many containers of one kind are created and started at the same time. The engine only handles a few at a time
/// anyway, and more commands would only compete for CPU.
const MAX_CONCURRENT_STARTS: usize = 16;

/// Maximum number of times to pull an image. A pull is repeated if the image is removed before the container is
/// created, by a user or by another agent that shares the engine.
const MAX_PULLS: u32 = 3;

/// The launches under way. They hold the values of secrets, so they are neither journalled nor published.
#[derive(Debug, Default)]
pub(super) struct Launches {
    all: BTreeMap<ContainerName, Launching>,
    turns: BTreeMap<Kind, Turns>,
}

#[derive(Debug)]
struct Launching {
    launch: Arc<Launch>,
    /// The step under way; `None` while the launch waits for the network, or for its turn to create the container.
    step: Option<Step>,
    /// Whether it waits for the rest of its group, before it waits for its turn.
    is_held: bool,
    /// Whether the name of the cluster's network means one that somebody has made in the engine.
    uses_namesake: bool,
    pulls: u32,
}

/// Whose turn it is to create and start a container.
#[derive(Debug, Default)]
struct Turns {
    /// May still name launches that have been cancelled.
    waiting: VecDeque<ContainerName>,
    starting: BTreeSet<ContainerName>,
}

impl Launches {
    fn take_step(&mut self, name: &ContainerName, step: Step) -> Option<Effect> {
        let launching = self.all.get_mut(name)?;
        launching.step = Some(step);
        launching.pulls += u32::from(step == Step::Pull);
        Some(Effect::Launch(step, Arc::clone(&launching.launch)))
    }

    pub(super) fn is_held(&self, name: &ContainerName) -> bool {
        self.all.get(name).is_some_and(|it| it.is_held)
    }

    pub(super) fn use_namesake(&mut self, name: &ContainerName) {
        self.all.get_mut(name).into_iter().for_each(|it| it.uses_namesake = true);
    }

    pub(super) fn container_mut(&mut self, name: &ContainerName) -> Option<&mut ContainerSpec> {
        let Spec::Docker(spec) = &mut Arc::make_mut(&mut self.all.get_mut(name)?.launch).spec
        else {
            return None;
        };
        Some(spec)
    }

    fn rest(&mut self, name: &ContainerName) {
        self.all.get_mut(name).into_iter().for_each(|it| it.step = None);
    }

    fn end_turn(&mut self, name: &ContainerName) {
        self.turns.entry(name.kind()).or_default().starting.remove(name);
    }

    pub(super) fn finish(&mut self, name: &ContainerName) {
        self.all.remove(name);
        self.end_turn(name);
    }

    /// Gives the next turn to a waiting launch, if one is free.
    fn next_turn(&mut self) -> Option<ContainerName> {
        self.turns.values_mut().find_map(|turns| {
            while turns.starting.len() < MAX_CONCURRENT_STARTS {
                let name = turns.waiting.pop_front()?;
                if self.all.contains_key(&name) {
                    turns.starting.insert(name.clone());
                    return Some(name);
                }
            }
            None
        })
    }
}

impl Agent {
    /// Launches an executor's container from scratch. `program` includes the values of its secrets.
    pub(super) fn begin_launch(
        &mut self,
        now: Instant,
        name: &ContainerName,
        mut program: TaskInfo,
    ) -> Vec<Effect> {
        let limits_cpu = self.settings.limits_cpu;
        // The agent's previous process may have created the container, with the limits of fewer tasks.
        let is_resumed = self.live(name).is_some_and(|it| it.container_may_exist);
        if let Some(custom) = self.custom_mut(name).filter(|it| it.holding.is_none()) {
            let limits = custom.demand.limits(limits_cpu);
            custom.sizing = if is_resumed {
                Sizing::Unknown
            } else {
                Sizing::Set { limits, is_shrink_planned: false }
            };
            // The container may publish the ports, and mount the volumes, of the tasks that it starts with.
            program
                .resources
                .extend(self.live_tasks(name).iter().flat_map(|task| task.info.resources.clone()));
        }
        let mut effects = match self.assign_gpus(name, &program.resources) {
            Ok(assignment) => Vec::from_iter(assignment),
            Err(shortage) => return self.end_executor(now, name, *shortage),
        };
        let (Some(executor), Some(agent)) = (self.live(name), &self.id) else { return effects };
        let framework = self.frameworks.get(&executor.framework).map(Arc::as_ref);
        let parent = executor.parent.as_ref().and_then(|it| self.live(&it.name));
        let context = Context { executor, agent, settings: &self.settings, framework, parent };
        // The volumes of a default executor are claimed by the members that mount them.
        let mut resources =
            if executor.is_default() { Vec::new() } else { program.resources.clone() };
        if let Some(parent) = parent {
            resources.extend(borrowed(&program, parent));
            self.share_memory(parent, &mut program);
        }
        let standing = model::standing::Standing::of(&program);
        let launch = self.lend(&mut program).and_then(|lent| {
            let launch = Launch::of(program, context, &self.holdings, &lent)?;
            Ok((self.with_standing(launch, standing)?, lent))
        });
        let (launch, lent) = match launch {
            Ok((launch, lent)) => (Arc::new(launch), lent),
            Err(refusal) => return self.end_executor(now, name, refused(&refusal)),
        };
        match self.mount(now, name, &resources, lent) {
            Ok(claim) => {
                let launching = Launching {
                    launch,
                    step: None,
                    is_held: false,
                    uses_namesake: false,
                    pulls: 0,
                };
                self.launches.all.insert(name.clone(), launching);
                effects
                    .extend(claim.into_iter().chain(self.launches.take_step(name, Step::Prepare)));
                effects
            }
            Err(conflict) => self.end_executor(now, name, *conflict),
        }
    }

    pub(super) fn step_taken(
        &mut self,
        now: Instant,
        name: &ContainerName,
        step: Step,
    ) -> Vec<Effect> {
        let launching = self.launches.all.get(name).filter(|it| it.step == Some(step));
        let (Some(launching), Some(executor)) = (launching, self.live(name)) else {
            return Vec::new();
        };
        match step {
            Step::Start => {
                self.launches.finish(name);
                match name.kind() {
                    Kind::Docker => vec![Effect::Describe(name.clone())],
                    Kind::Process => self.container_launched(now, name, Inspection::default()),
                }
            }
            _ if executor.stop.is_some() => self.launch_failed(now, name, LaunchFailure::Cancelled),
            Step::Prepare if launching.launch.pulls() => {
                Vec::from_iter(self.launches.take_step(name, Step::Pull))
            }
            Step::Prepare if matches!(launching.launch.spec, Spec::Sandbox(_)) => {
                self.container_launched(now, name, Inspection::default())
            }
            Step::Prepare | Step::Pull if executor.parent.is_some() => {
                self.hold_member(name);
                Vec::new()
            }
            Step::Prepare | Step::Pull
                if launching.launch.wants_network() && !launching.uses_namesake =>
            {
                self.launches.rest(name);
                self.await_network(now, name)
            }
            Step::Prepare | Step::Pull => self.wait_for_turn(now, name, Vec::new()),
            Step::Create => {
                // A client that does not come must not hold up other launches.
                if launching.launch.is_one_off() {
                    self.launches.end_turn(name);
                }
                Vec::from_iter(self.launches.take_step(name, Step::Start))
            }
        }
    }

    fn hold_member(&mut self, name: &ContainerName) {
        if let Some((launching, member)) =
            self.launches.all.get_mut(name).zip(self.executors.get(name))
        {
            (launching.step, launching.is_held) = (None, true);
            self.groups.stir(member);
        }
    }

    /// Lets a member that is held go on, in a group with these addresses.
    pub(super) fn release_member(
        &mut self,
        now: Instant,
        name: &ContainerName,
        addresses: &[String],
    ) -> Vec<Effect> {
        let Some(launching) = self.launches.all.get_mut(name).filter(|it| it.is_held) else {
            return Vec::new();
        };
        launching.is_held = false;
        let address = addresses.first().unwrap_or(&self.settings.ip).clone();
        Arc::make_mut(&mut launching.launch).spec.set_variable("MESOS_CONTAINER_IP", address);
        self.wait_for_turn(now, name, addresses.to_vec())
    }

    pub(super) fn wait_for_turn(
        &mut self,
        now: Instant,
        name: &ContainerName,
        addresses: Vec<String>,
    ) -> Vec<Effect> {
        self.launches.rest(name);
        self.launches.turns.entry(name.kind()).or_default().waiting.push_back(name.clone());
        let Some(executor) = self.live_mut(name).filter(|it| it.phase == Phase::Pulling) else {
            return Vec::new();
        };
        executor.enter(Phase::Starting);
        let change = StatusChange { addresses, ..StatusChange::from_executor(TaskState::Starting) };
        self.update_own_task(now, name, change)
    }

    pub(super) fn create_waiting_containers(&mut self) -> Vec<Effect> {
        let mut effects = Vec::new();
        while let Some(name) = self.launches.next_turn() {
            if let Some(executor) = self.live_mut(&name) {
                executor.container_may_exist = true;
            }
            effects.extend(self.launches.take_step(&name, Step::Create));
        }
        effects
    }

    /// Cancels a launch as far as its step allows. The rest follows when that step is answered.
    pub(super) fn cancel_launch(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        let mut effects = vec![Effect::CancelLaunch(name.clone())];
        if self.launches.all.get(name).is_some_and(|launching| launching.step.is_none()) {
            effects.extend(self.launch_failed(now, name, LaunchFailure::Cancelled));
        }
        effects
    }

    /// Reports the progress of fetching files or pulling the image, unless the previous update is still unacknowledged.
    ///
    /// Compat: Mesos reports nothing between accepting a task and starting its container.
    pub(super) fn launch_progress(
        &mut self,
        now: Instant,
        name: &ContainerName,
        text: String,
    ) -> Vec<Effect> {
        let is_pulling =
            self.live(name).is_some_and(|it| it.phase == Phase::Pulling && it.stop.is_none());
        if !is_pulling || self.own_task(name).is_none_or(|task| !task.updates.is_empty()) {
            return Vec::new();
        }
        self.update_own_task(
            now,
            name,
            StatusChange::from_executor(TaskState::Staging).with_message(text),
        )
    }

    pub(super) fn launch_failed(
        &mut self,
        now: Instant,
        name: &ContainerName,
        failure: LaunchFailure,
    ) -> Vec<Effect> {
        let Some(is_stopped) = self.live(name).map(|it| it.stop.is_some()) else {
            return Vec::new();
        };
        let may_pull = |it: &Launching| it.launch.pulls() && it.pulls < MAX_PULLS && !is_stopped;
        if matches!(failure, LaunchFailure::ImageGone(_))
            && self.launches.all.get(name).is_some_and(may_pull)
        {
            self.launches.end_turn(name);
            return Vec::from_iter(self.launches.take_step(name, Step::Pull));
        }
        self.launches.finish(name);
        let (failure, is_answered) = match failure {
            LaunchFailure::Cancelled => (None, true),
            LaunchFailure::Failed(message) | LaunchFailure::ImageGone(message) => {
                (Some((EndCause::LaunchFailed, message)), true)
            }
            LaunchFailure::Because(cause, message) => (Some((cause, message)), true),
            LaunchFailure::NoResponse(message) => (Some((EndCause::LaunchFailed, message)), false),
        };
        let Some(executor) = self.live_mut(name) else { return Vec::new() };
        let container_may_exist = executor.container_may_exist;
        if container_may_exist && is_answered {
            // A slow engine could still act on a start request, even one sent before the agent restarted. Remove the
            // container before reporting that the task has ended, so that the container cannot start after that report.
            (executor.is_recovering, executor.launch_failure) = (false, failure);
            return vec![Effect::Discard(name.clone())];
        }
        let mut effects = self.end_executor(now, name, not_launched(failure, is_stopped));
        if container_may_exist {
            // The engine has not answered, so it may still start the container. We reported the failure above without
            // waiting, because the engine may stay unresponsive for a long time. Remove the container as soon as the
            // engine responds, so that a delayed start request fails. If the agent restarts before the removal, the
            // journal tells it that the launch failed, and it requests the removal again.
            effects.push(Effect::Remove(name.clone()));
        } else {
            effects.extend(self.unmount(name));
        }
        effects.extend(self.exit_if_empty());
        effects
    }

    /// Called when the engine is taking too long to remove the container of a launch that did not succeed. A failed
    /// launch is reported now, without waiting for the removal, so that the framework can relaunch the task elsewhere.
    /// A cancelled launch is still reported only after the removal.
    pub(super) fn discard_delayed(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        match self.live_mut(name).and_then(|executor| executor.launch_failure.take()) {
            Some((_, message)) => self.launch_failed(now, name, LaunchFailure::NoResponse(message)),
            None => Vec::new(),
        }
    }

    /// Reports a failed or cancelled launch. Called once its container has been removed, and so can no longer start.
    pub(super) fn container_discarded(
        &mut self,
        now: Instant,
        name: &ContainerName,
    ) -> Vec<Effect> {
        let Some(executor) = self.live_mut(name) else { return Vec::new() };
        executor.container_may_exist = false;
        let failure = executor.launch_failure.take();
        self.launch_failed(
            now,
            name,
            failure.map_or(LaunchFailure::Cancelled, |(cause, text)| {
                LaunchFailure::Because(cause, text)
            }),
        )
    }
}

/// The status update for a launch that has failed, or else was cancelled.
fn not_launched(failure: Option<(EndCause, String)>, is_stopped: bool) -> StatusChange {
    let (cause, message) = failure.unzip();
    let (state, reason) = if is_stopped || message.is_none() {
        (TaskState::Killed, Reason::TaskKilledDuringLaunch)
    } else {
        (TaskState::Failed, Reason::ContainerLaunchFailed)
    };
    let message = match message {
        Some(message) => format!("Failed to launch container: {message}"),
        None => "Killed before delivery to the executor".to_owned(),
    };
    StatusChange { cause, ..StatusChange::from_agent(state, reason, message) }
}

/// The status update for a task that this agent cannot run.
fn refused(refusal: &Unrunnable) -> StatusChange {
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
