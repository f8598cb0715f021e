//! The program of a custom executor. It runs in a container, so it outlives the agent's process.
//!
//! It keeps its side of the executor API: it repeats what is unacknowledged whenever it subscribes. While there are
//! faults, its tasks end by themselves and its stream breaks. It exits when it is told to, or soon after its last task.

use std::collections::{BTreeMap, BTreeSet};

use agent_core::container::ContainerName;
use agent_core::{Command, ExecutorCall};
use model::{RequestId, TaskId, TaskState};
use proto::mesos::v1;
use proto::mesos::v1::executor::{Call, Event as ExecutorEvent, call, event};

use super::engine::Container;
use crate::bug::Bug;
use crate::event::{EngineEvent, Event};
use crate::world::World;

/// The state of the program.
#[derive(Debug, Default)]
pub(crate) struct Program {
    /// The tasks that it runs.
    pub(crate) tasks: BTreeSet<TaskId>,
    unacknowledged_tasks: BTreeMap<TaskId, v1::TaskInfo>,
    unacknowledged_updates: Vec<v1::TaskStatus>,
    /// How many of these it has sent on its current stream.
    sent: usize,
    /// The agent process and the request that it takes events from.
    stream: Option<(u64, RequestId)>,
    has_had_task: bool,
    is_told_to_end: bool,
}

impl Program {
    /// The CPU shares that it and its tasks have been given. Each of them takes 0.1 CPUs and 32 MB.
    pub(crate) fn cpu_shares(&self) -> i64 {
        self.parts() * 1_024 / 10
    }

    pub(crate) fn memory_bytes(&self) -> i64 {
        self.parts() * (32 << 20)
    }

    fn parts(&self) -> i64 {
        i64::try_from(self.tasks.len()).map_or(i64::MAX, |tasks| tasks + 1)
    }

    fn report(&mut self, task: &TaskId, state: TaskState, unique: u64) {
        self.unacknowledged_updates.push(v1::TaskStatus {
            task_id: v1::TaskId { value: task.to_string() },
            state: state.number(),
            source: Some(v1::task_status::Source::Executor.into()),
            uuid: Some(u128::from(unique).to_be_bytes().to_vec().into()),
            ..v1::TaskStatus::default()
        });
    }

    fn end(&mut self, task: &TaskId, state: TaskState, unique: u64) {
        if self.tasks.remove(task) {
            self.report(task, state, unique);
        }
    }

    /// The calls that are due: a subscription, or else the updates that it has not sent yet.
    fn calls(&mut self, incarnation: u64, request: RequestId) -> Vec<Call> {
        let bare = |kind: call::Type| Call { r#type: Some(kind.into()), ..Call::default() };
        let updates =
            self.unacknowledged_updates.iter().map(|it| call::Update { status: it.clone() });
        let sent = std::mem::replace(&mut self.sent, updates.len());
        if self.stream.is_some_and(|(process, _)| process == incarnation) {
            return updates
                .skip(sent)
                .map(|it| Call { update: Some(it), ..bare(call::Type::Update) })
                .collect();
        }
        self.stream = Some((incarnation, request));
        let subscribe = call::Subscribe {
            unacknowledged_tasks: self.unacknowledged_tasks.values().cloned().collect(),
            unacknowledged_updates: updates.collect(),
        };
        vec![Call { subscribe: Some(subscribe), ..bare(call::Type::Subscribe) }]
    }
}

impl World {
    pub(crate) fn plan_executor_turn(&mut self, machine: usize, name: &str) {
        let (boot, what) =
            (self.machines[machine].boot, EngineEvent::ExecutorTurn(name.to_owned()));
        let at = self.now + self.random.millis(5, 1_500);
        self.schedule(at, Event::Engine { machine, boot, what });
    }

    pub(crate) fn executor_turn(&mut self, machine: usize, name: &str) {
        let has_faults = !self.faults.is_over;
        let [finishes, breaks, leaves] = [5, 10, 30].map(|percent| self.random.percent(percent));
        let (request, state) = (RequestId(self.random.next()), &mut self.machines[machine]);
        let container = state.engine.containers.get_mut(name).filter(|it| it.is_running());
        let Some(Container { program: Some(program), spec, .. }) = container else { return };
        let is_done = program.has_had_task
            && program.tasks.is_empty()
            && program.unacknowledged_updates.is_empty();
        if program.is_told_to_end || (is_done && leaves) {
            return self.end_container(machine, name, 0);
        }
        if let Some(task) = program.tasks.first().cloned().filter(|_| has_faults && finishes) {
            program.end(&task, TaskState::Finished, request.0);
        }
        let broken = program.stream.take_if(|_| has_faults && breaks);
        let mut commands = Vec::from_iter(broken.map(|(_, stream)| Command::StreamClosed(stream)));
        let calls = if state.agent.is_some() {
            program.calls(state.incarnation, request)
        } else {
            Vec::new()
        };
        for mut call in calls {
            call.framework_id.value.clone_from(&spec.labels["ekiden.framework"]);
            call.executor_id.value.clone_from(&spec.labels["ekiden.executor"]);
            if self.options.bug == Some(Bug::HeldTasksNotListed) {
                call.subscribe = call.subscribe.map(|_| call::Subscribe::default());
            }
            let call = ExecutorCall::parse(call, ContainerName::parse(name))
                .expect("the program makes valid calls");
            commands.push(Command::ExecutorCalled(request, Box::new(call)));
        }
        commands.into_iter().for_each(|command| self.enqueue_for_agent(machine, command));
        self.plan_executor_turn(machine, name);
    }

    /// Delivers an event, if a running executor still reads that stream.
    pub(crate) fn executor_receives(
        &mut self,
        machine: usize,
        stream: RequestId,
        event: ExecutorEvent,
    ) {
        let (unique, state) = (self.random.next(), &mut self.machines[machine]);
        let running = state.engine.containers.values_mut().filter(|it| it.is_running());
        let mut programs =
            running.filter_map(|it| Some((it.program.as_mut()?, it.spec.cpu_shares)));
        let Some((program, shares)) =
            programs.find(|(it, _)| it.stream == Some((state.incarnation, stream)))
        else {
            return;
        };
        let id = |task: &v1::TaskId| TaskId::generate(format_args!("{}", task.value));
        program.is_told_to_end |= event.r#type() == event::Type::Shutdown;
        if let Some(kill) = event.kill {
            program.end(&id(&kill.task_id), TaskState::Killed, unique);
        }
        if let Some(acknowledged) = event.acknowledged {
            program.unacknowledged_tasks.remove(&id(&acknowledged.task_id));
            let before = program.unacknowledged_updates.len();
            program
                .unacknowledged_updates
                .retain(|it| it.uuid.as_ref() != Some(&acknowledged.uuid));
            program.sent -= before - program.unacknowledged_updates.len();
        }
        let Some(launch) = event.launch else { return };
        let task = id(&launch.task.task_id);
        program.has_had_task = true;
        program.tasks.insert(task.clone());
        program.unacknowledged_tasks.insert(task.clone(), launch.task);
        program.report(&task, TaskState::Running, unique);
        let needed = program.cpu_shares();
        self.trace.note(self.now, || format!("executor on {machine}: starts {task}"));
        let violation =
            self.check.started.started(&task).or_else(|| self.check.terminal.started(&task));
        self.fail_if(violation);
        if shares < needed {
            self.fail(
                "resources",
                format!("task {task} was sent to an executor with {shares} of {needed} CPU shares"),
            );
        }
        self.check_resources(machine);
    }
}
