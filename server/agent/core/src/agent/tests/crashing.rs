//! Crashes the agent after each individual effect, and checks that the restarted agent recovers from the journal and
//! the engine's state.
//!
//! The agent runs three tasks: one exits on its own, one is killed at some point, and one is refused by the engine. The
//! tests vary the moment of the crash, the moment of the kill, the order of events, and what happens to the engine call
//! that was in flight during the crash. The outcome must always be the same: each container was started once, each
//! update arrived once, and no containers are left in the engine.
//!
//! With custom executors, the first two tasks share one, which is shut down at the end. Each task must then have been
//! sent to it once, and the master must be left with nothing booked.

mod groups;
mod program;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use model::{Instant, TaskState, Timestamp};
use proto::link::{
    AcknowledgeUpdate, AgentFrame, KillTask, MasterFrame, Registered, Reregistered, RunTask,
    ShutdownExecutor, UpdateStatus, agent_frame, master_frame,
};
use proto::mesos::v1;

use self::program::Program;
use super::harness::{EPOCH, framework, inspection, terms};
use crate::container::{ContainerName, Exit, FoundContainer, FoundState, Kind, ProcessExit};
use crate::fixtures::{executor_task, marathon, nginx_task, settings, shell_task};
use crate::{Agent, Command, ConnectionId, Effect, Launch, LaunchFailure, Record, Step, Timer};

/// Signals that the simulated agent process has crashed.
#[derive(Debug)]
struct Crashed;

/// What happens to the engine call that was in flight when the agent crashed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    /// The engine never receives the call.
    Lost,
    /// The engine executes the call right after the restarted agent has listed the containers.
    Late,
    /// The engine executes the call after everything else has settled.
    VeryLate,
}

/// Which kind of event is handled first when several are possible.
#[derive(Debug, Clone, Copy)]
enum Source {
    Report,
    Work,
    Frames,
}

/// The parameters of one crash scenario.
#[derive(Debug, Clone)]
struct Scenario {
    /// Whether the tasks are Docker containers or plain commands.
    kind: Kind,
    has_custom_executors: bool,
    /// Whether the tasks are those of [`groups`].
    has_groups: bool,
    order: [Source; 3],
    crashes: Vec<u32>,
    fate: Fate,
    kill_at: u32,
}

#[derive(Debug, Clone)]
enum Call {
    Create(ContainerName),
    Start(ContainerName),
    Stop(ContainerName),
    Remove(ContainerName),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Created,
    Running,
    Exited(i64),
}

/// The engine, which outlives the agent's process.
#[derive(Default)]
struct Engine {
    containers: BTreeMap<ContainerName, State>,
    starts: BTreeMap<ContainerName, u32>,
    /// Containers that fail to start, for instance because their port is taken.
    refused: BTreeSet<ContainerName>,
    late: Vec<Call>,
}

impl Engine {
    /// Executes a call and returns whether it succeeded.
    fn execute(&mut self, call: &Call) -> bool {
        match call {
            Call::Create(name) => {
                self.containers.entry(name.clone()).or_insert(State::Created);
                true
            }
            Call::Start(name) if self.refused.contains(name) => false,
            Call::Start(name) => match self.containers.get_mut(name) {
                Some(state @ State::Created) => {
                    *state = State::Running;
                    *self.starts.entry(name.clone()).or_default() += 1;
                    true
                }
                Some(State::Running) => true,
                Some(State::Exited(_)) => panic!("{name} was started a second time"),
                None => false,
            },
            Call::Stop(name) => {
                if let Some(state @ State::Running) = self.containers.get_mut(name) {
                    *state = State::Exited(143);
                }
                true
            }
            Call::Remove(name) => {
                self.containers.remove(name);
                true
            }
        }
    }

    fn execute_late_calls(&mut self) {
        for call in std::mem::take(&mut self.late) {
            // Skip a delayed start call if the container has been started in the meantime. A real engine would ignore
            // such a call.
            let has_run = matches!(&call, Call::Start(name)
                if !matches!(self.containers.get(name), None | Some(State::Created)));
            if !has_run {
                self.execute(&call);
            }
        }
    }
}

/// The agent's in-memory state, which is lost in a crash.
struct Process {
    agent: Agent,
    /// The effects that wait for the engine.
    jobs: VecDeque<Effect>,
    reports: VecDeque<Command>,
    frames: VecDeque<master_frame::Body>,
    timers: Vec<(Instant, Timer)>,
    connection: u64,
    is_admitted: bool,
}

/// What the master knows about a task.
#[derive(Default)]
struct MasterTask {
    is_killed: bool,
    updates: Vec<UpdateStatus>,
}

impl MasterTask {
    fn state(&self) -> TaskState {
        let last = self.updates.last().map_or(0, |update| update.status.state);
        self.updates.last().map_or(TaskState::Staging, |_| TaskState::from_number(last).unwrap())
    }
}

struct World {
    scenario: Scenario,
    step: u32,
    now: Instant,
    engine: Engine,
    journal: Vec<Record>,
    names: BTreeMap<String, BTreeSet<ContainerName>>,
    master_tasks: BTreeMap<String, MasterTask>,
    process: Option<Process>,
    processes: u64,
    connections: u64,
    in_flight: Option<Call>,
    /// The steps at which a call was in flight.
    calls: Vec<u32>,
    program: Program,
    /// The custom executors that the master has booked, each with the launch that started it.
    booked: BTreeMap<String, String>,
    launches: u64,
    is_shutting_down: bool,
}

impl World {
    fn new(scenario: Scenario) -> Self {
        Self {
            scenario,
            step: 0,
            now: Instant::from_secs(100),
            engine: Engine::default(),
            journal: Vec::new(),
            names: BTreeMap::new(),
            master_tasks: BTreeMap::new(),
            process: None,
            processes: 0,
            connections: 0,
            in_flight: None,
            calls: Vec::new(),
            program: Program::default(),
            booked: BTreeMap::new(),
            launches: 0,
            is_shutting_down: false,
        }
    }

    /// Advances the step counter, and crashes the agent or kills the second task if the scenario says so for this step.
    fn tick(&mut self) -> Result<(), Crashed> {
        self.step += 1;
        if self.step >= self.scenario.kill_at
            && self.master_tasks.get("b").is_some_and(|task| !task.is_killed)
        {
            self.master_tasks.get_mut("b").unwrap().is_killed = true;
            if let Some(process) = self.process.as_mut().filter(|process| process.is_admitted) {
                process.frames.push_back(kill("b"));
            }
        }
        if self.scenario.crashes.contains(&self.step) { Err(Crashed) } else { Ok(()) }
    }

    fn live(&mut self) -> &mut Process {
        self.process.as_mut().expect("the process is alive")
    }

    /// Runs until nothing more happens, restarting the process after each crash.
    fn settle(&mut self) {
        loop {
            match self.try_settle() {
                Ok(()) => return,
                Err(Crashed) => {
                    self.process = None;
                    match (self.in_flight.take(), self.scenario.fate) {
                        (None, _) | (Some(_), Fate::Lost) => {}
                        (Some(call), Fate::Late | Fate::VeryLate) => self.engine.late.push(call),
                    }
                }
            }
        }
    }

    fn try_settle(&mut self) -> Result<(), Crashed> {
        if self.process.is_none() {
            self.begin()?;
        }
        loop {
            let mut is_busy = false;
            for source in self.scenario.order {
                is_busy = match source {
                    Source::Report => self.next_report()?,
                    Source::Work => self.next_work()?,
                    Source::Frames => self.next_frame()?,
                };
                if is_busy {
                    break;
                }
            }
            if !is_busy {
                return Ok(());
            }
        }
    }

    fn begin(&mut self) -> Result<(), Crashed> {
        self.processes += 1;
        self.connections += 1;
        let records = self.journal.iter().cloned();
        let agent = Agent::recover(settings(), [1, self.processes], records).unwrap();
        // At this point the production driver writes the compacted journal. Recovering from that journal must give the
        // same state.
        let again = Agent::recover(settings(), [1, 1], agent.checkpoint()).unwrap();
        assert_eq!(again.checkpoint(), agent.checkpoint());
        self.journal = agent.checkpoint();
        let effects = agent.start();
        let connection = self.connections;
        self.process = Some(Process {
            agent,
            jobs: VecDeque::new(),
            reports: VecDeque::new(),
            frames: VecDeque::new(),
            timers: Vec::new(),
            connection,
            is_admitted: false,
        });
        self.release(effects)?;
        self.apply(Command::LinkOpened(ConnectionId(connection), 0))
    }

    fn apply(&mut self, command: Command) -> Result<(), Crashed> {
        let now = self.now;
        let effects = self.live().agent.apply(now, Timestamp::from_millis(1), command);
        self.release(effects)
    }

    /// Carries out the effects in the same order as the real driver: first the journal writes, then all other effects.
    fn release(&mut self, effects: Vec<Effect>) -> Result<(), Crashed> {
        let (records, others): (Vec<_>, Vec<_>) =
            effects.into_iter().partition(|effect| matches!(effect, Effect::Journal(_)));
        for record in records {
            self.tick()?;
            if let Effect::Journal(record) = record {
                self.journal.push(record);
            }
        }
        for effect in others {
            self.tick()?;
            match effect {
                Effect::Journal(_) => unreachable!("records were handled above"),
                Effect::Send(_, frame) => self.receive_frame(*frame),
                Effect::CloseLink { reason, .. } => panic!("the agent closed the link: {reason}"),
                Effect::Launch(Step::Prepare, ref launch) => {
                    self.begin_launch(launch);
                    self.live().jobs.push_back(effect);
                }
                Effect::CancelLaunch(_) | Effect::CloseStream(_) => {}
                Effect::Answer(_, answer) => answer.unwrap(),
                Effect::Notify(_, event) => self.program.receive(*event),
                Effect::Probe(probe) => panic!("no task here has a check: {probe:?}"),
                Effect::ArmTimer { at, timer } => self.live().timers.push((at, timer)),
                Effect::Exit(reason) => panic!("the agent exited: {reason}"),
                job => self.live().jobs.push_back(job),
            }
        }
        Ok(())
    }

    fn begin_launch(&mut self, launch: &Launch) {
        assert!(self.scenario.has_groups || launch.name.kind() == self.scenario.kind);
        let executor = launch.sandbox().rsplit('/').nth(2).unwrap();
        self.names.entry(executor.to_owned()).or_default().insert(launch.name.clone());
        if executor == "c" {
            self.engine.refused.insert(launch.name.clone());
        }
    }

    /// Handles a frame as the master does.
    fn receive_frame(&mut self, frame: AgentFrame) {
        let agent_id = v1::AgentId { value: "S5".to_owned() };
        match frame.body.unwrap() {
            agent_frame::Body::Register(_) => {
                let body = Registered { agent_id, terms: terms(), master: None };
                self.live().frames.push_back(master_frame::Body::Registered(body));
                self.live().is_admitted = true;
                self.resend_requests(&[]);
            }
            agent_frame::Body::Reregister(reregister) => {
                let body = Reregistered { agent_id, terms: terms(), master: None };
                self.live().frames.push_back(master_frame::Body::Reregistered(body));
                self.live().is_admitted = true;
                let held: Vec<String> =
                    reregister.tasks.iter().map(|held| held.task.task_id.value.clone()).collect();
                for held in &reregister.tasks {
                    assert!(
                        self.is_report_accurate(held.task.state, &held.task.task_id.value),
                        "{:?} was reported, but its container is not running",
                        held.task
                    );
                }
                let executors = reregister.executors.into_iter();
                self.booked =
                    executors.map(|it| (it.info.executor_id.value, it.launch_id)).collect();
                self.resend_requests(&held);
            }
            agent_frame::Body::UpdateStatus(update) => self.updated(update),
            agent_frame::Body::ExecutorEnded(ended) => {
                self.booked.retain(|_, launch| *launch != ended.launch_id)
            }
            other => panic!("{other:?}"),
        }
    }

    /// Checks that a report of a running task is accurate. It is accurate if the task's container is running, or if the
    /// agent has not yet handled the container's exit event.
    fn is_report_accurate(&self, state: i32, task: &str) -> bool {
        let runs = |name: &ContainerName| self.engine.containers.get(name) == Some(&State::Running);
        state != TaskState::Running.number()
            || self.names[self.executor_of(task)].iter().any(runs)
            || self.process.as_ref().is_some_and(|process| !process.reports.is_empty())
    }

    fn resend_requests(&mut self, held: &[String]) {
        let active: Vec<(String, bool)> = self
            .master_tasks
            .iter()
            .filter(|(_, task)| !task.state().is_terminal())
            .map(|(name, task)| (name.clone(), task.is_killed))
            .collect();
        for (task, is_killed) in active {
            if !held.contains(&task) {
                let request = self.run(&task);
                self.live().frames.extend(request);
            }
            if is_killed {
                self.live().frames.push_back(kill(&task));
            }
        }
        if self.is_shutting_down {
            self.shut_executor_down();
        }
    }

    fn executor_of<'a>(&self, task: &'a str) -> &'a str {
        if self.scenario.has_custom_executors && task != "c" { "e" } else { task }
    }

    fn run(&mut self, task: &str) -> Option<master_frame::Body> {
        if self.scenario.has_groups {
            return self.run_group(task);
        }
        let (mut launch_id, mut executor_launch_id) = (format!("launch of {task}"), None);
        let mut info = match self.scenario.kind {
            kind if self.scenario.has_custom_executors => executor_task(task, kind),
            Kind::Docker => nginx_task(task, 31_000),
            Kind::Process => shell_task(task),
        };
        if let Some(executor) = &mut info.executor {
            self.launches += 1;
            launch_id = self.launches.to_string();
            executor.executor_id.value = self.executor_of(task).to_owned();
            let booked = self.booked.entry(executor.executor_id.value.clone());
            executor_launch_id = Some(booked.or_insert(launch_id.clone()).clone());
        }
        Some(master_frame::Body::RunTask(Box::new(RunTask {
            framework: marathon(),
            task: info,
            launch_id,
            executor_launch_id,
        })))
    }

    fn shut_executor_down(&mut self) {
        self.is_shutting_down = true;
        let order = ShutdownExecutor {
            framework_id: framework(),
            executor_id: v1::ExecutorId { value: "e".to_owned() },
        };
        self.live().frames.push_back(master_frame::Body::ShutdownExecutor(order));
    }

    /// Lets the custom executor take a step, if its container runs. Returns whether it had anything to do.
    fn run_program(&mut self) -> Result<bool, Crashed> {
        let name = self.names.get("e").filter(|_| self.scenario.has_custom_executors);
        let name = name.and_then(BTreeSet::first);
        let state = name.and_then(|name| self.engine.containers.get_mut(name));
        let Some(state @ State::Running) = state else { return Ok(false) };
        if self.program.is_told_to_end {
            *state = State::Exited(0);
            return Ok(true);
        }
        let Some(call) = self.program.next_call(self.processes) else { return Ok(false) };
        self.report(call).map(|()| true)
    }

    fn updated(&mut self, update: UpdateStatus) {
        let task = update.status.task_id.value.clone();
        let uuid = update.status.uuid.clone().unwrap();
        let known = self.master_tasks.get_mut(&task).unwrap();
        if !known.updates.iter().any(|earlier| earlier.status.uuid == update.status.uuid) {
            assert!(!known.state().is_terminal(), "an update after the terminal one: {update:?}");
            let state = TaskState::from_number(update.status.state).unwrap();
            assert_ne!(known.state(), state, "reported twice: {update:?}");
            known.updates.push(update);
        }
        let ack = AcknowledgeUpdate {
            framework_id: framework(),
            task_id: v1::TaskId { value: task },
            uuid,
        };
        self.live().frames.push_back(master_frame::Body::AcknowledgeUpdate(ack));
    }

    fn next_report(&mut self) -> Result<bool, Crashed> {
        let Some(command) = self.live().reports.pop_front() else { return Ok(false) };
        self.apply(command)?;
        Ok(true)
    }

    fn next_frame(&mut self) -> Result<bool, Crashed> {
        let connection = self.live().connection;
        let Some(body) = self.live().frames.pop_front() else { return Ok(false) };
        let frame = MasterFrame { epoch: EPOCH, link: connection, body: Some(body) };
        self.apply(Command::FrameArrived(ConnectionId(connection), Box::new(frame)))?;
        Ok(true)
    }

    /// Carries out the first job that does not wait for a container's end.
    fn next_work(&mut self) -> Result<bool, Crashed> {
        if self.run_program()? {
            return Ok(true);
        }
        let containers = self.engine.containers.clone();
        let waits = |job: &Effect| matches!(job, Effect::Watch { name, .. } if containers.get(name) == Some(&State::Running));
        let jobs = &mut self.live().jobs;
        let Some(job) = jobs.iter().position(|job| !waits(job)).and_then(|at| jobs.remove(at))
        else {
            return Ok(false);
        };
        let answer = match job {
            Effect::Launch(step, launch) => self.take_step(step, launch.name.clone())?,
            Effect::Watch { name, .. } => {
                let exit = match containers.get(&name) {
                    Some(State::Exited(status)) => exit(&name, *status),
                    _ => Exit::Vanished,
                };
                Command::ContainerEnded(name, exit)
            }
            Effect::Describe(name) if containers.contains_key(&name) => {
                Command::ContainerLaunched(name, inspection())
            }
            Effect::Describe(name) => Command::ContainerEnded(name, Exit::Vanished),
            Effect::Stop { name, .. } => return self.call(Call::Stop(name)),
            Effect::Remove(name) => return self.call(Call::Remove(name)),
            Effect::Discard(name) => {
                self.call(Call::Remove(name.clone()))?;
                Command::ContainerDiscarded(name)
            }
            Effect::Resize(name, _) => Command::Resized(name, Ok(())),
            Effect::FindExitTime(name) => Command::ExitTimeFound(name, None),
            Effect::FindContainers(kind) => {
                let found = self.list(kind);
                if self.scenario.fate == Fate::Late {
                    self.engine.execute_late_calls();
                }
                Command::ContainersFound(kind, found)
            }
            other => panic!("{other:?} is no job"),
        };
        self.report(answer).map(|()| true)
    }

    fn take_step(&mut self, step: Step, name: ContainerName) -> Result<Command, Crashed> {
        let has_succeeded = match step {
            Step::Prepare | Step::Pull => true,
            Step::Create => self.call(Call::Create(name.clone()))?,
            Step::Start => self.call(Call::Start(name.clone()))?,
        };
        Ok(match has_succeeded {
            true => Command::StepTaken(name, step),
            false => {
                Command::LaunchFailed(name, LaunchFailure::Failed("the port is taken".to_owned()))
            }
        })
    }

    fn call(&mut self, call: Call) -> Result<bool, Crashed> {
        self.in_flight = Some(call.clone());
        self.calls.push(self.step + 1);
        self.tick()?;
        self.in_flight = None;
        let succeeded = self.engine.execute(&call);
        self.tick()?;
        Ok(succeeded)
    }

    fn report(&mut self, command: Command) -> Result<(), Crashed> {
        self.tick()?;
        self.live().reports.push_back(command);
        Ok(())
    }

    fn list(&self, kind: Kind) -> Vec<FoundContainer> {
        let found = |(name, state): (&ContainerName, &State)| FoundContainer {
            name: name.to_string(),
            labels: BTreeMap::new(),
            state: match state {
                State::Created => FoundState::Created,
                State::Running => FoundState::Running,
                State::Exited(_) => FoundState::Exited,
            },
        };
        let containers = self.engine.containers.iter();
        containers.filter(|(name, _)| name.kind() == kind).map(found).collect()
    }

    /// Makes the simulated master launch `tasks`. The agent receives the requests only while it is registered.
    fn launch_tasks(&mut self, tasks: &[&str]) {
        for task in tasks {
            self.master_tasks.insert((*task).to_owned(), MasterTask::default());
            if self.live().is_admitted {
                let request = self.run(task);
                self.live().frames.extend(request);
            }
        }
    }

    fn pass(&mut self, seconds: u64) {
        self.now = self.now + Duration::from_secs(seconds);
        let now = self.now;
        let Some(process) = self.process.as_mut() else { return };
        let (due, later): (Vec<_>, Vec<_>) =
            std::mem::take(&mut process.timers).into_iter().partition(|(at, timer)| {
                *at <= now && !matches!(timer, Timer::AwaitPing(_) | Timer::AwaitAdmission(_))
            });
        process.timers = later;
        process.reports.extend(due.into_iter().map(|(_, timer)| Command::TimerFired(timer)));
        self.settle();
    }
}

fn kill(task: &str) -> master_frame::Body {
    master_frame::Body::KillTask(KillTask {
        framework_id: framework(),
        task_id: v1::TaskId { value: task.to_owned() },
        kill_policy: None,
    })
}

/// A world in which these tasks have been launched, and `b` has been killed.
fn launched(scenario: &Scenario, tasks: &[&str]) -> World {
    let mut world = World::new(scenario.clone());
    world.settle();
    world.launch_tasks(tasks);
    world.settle();
    world.scenario.kill_at = world.scenario.kill_at.min(world.step);
    if world.tick().is_err() {
        world.process = None;
    }
    world.settle();
    world
}

fn exit(name: &ContainerName, status: i64) -> Exit {
    match (name.kind(), status) {
        (Kind::Docker, _) => Exit::Exited { status, out_of_memory: false },
        (Kind::Process, 143) => Exit::Process(ProcessExit::Signaled(15)),
        (Kind::Process, _) => Exit::Process(ProcessExit::Exited(0)),
    }
}

/// Plays a scenario to its end, checks the outcome and returns how many steps it took, and at which of them a call was in
/// flight.
fn play(scenario: &Scenario) -> (u32, Vec<u32>) {
    let mut world = launched(scenario, &["a", "b", "c"]);
    let first = world.names[world.executor_of("a")].iter().next().unwrap().clone();
    assert_eq!(world.engine.containers.get(&first), Some(&State::Running), "{scenario:?}");
    if scenario.has_custom_executors {
        world.program.end("a", TaskState::Finished);
        world.settle();
        world.shut_executor_down();
    } else {
        world.engine.containers.insert(first.clone(), State::Exited(0));
    }
    world.settle();
    world.engine.execute_late_calls();
    let steps = world.step;
    world.pass(61); // Lists the containers again.
    world.pass(61); // Removes the ended ones.
    world.pass(61);

    for (task, end) in
        [("a", TaskState::Finished), ("b", TaskState::Killed), ("c", TaskState::Failed)]
    {
        assert_eq!(world.master_tasks[task].state(), end, "`{task}` in {scenario:?}");
        assert_eq!(
            world.names[world.executor_of(task)].len(),
            1,
            "two containers for `{task}` in {scenario:?}"
        );
    }
    assert!(world.program.launches.values().all(|launches| *launches == 1), "{scenario:?}");
    assert_eq!(world.booked, BTreeMap::new(), "still booked after {scenario:?}");
    assert_eq!(world.engine.starts[&first], 1, "{scenario:?}");
    assert!(world.engine.starts.values().all(|starts| *starts == 1), "{scenario:?}");
    assert_eq!(world.engine.containers.len(), 0, "left in the engine by {scenario:?}");
    (steps, world.calls)
}

/// Each kind of container, with built-in and with custom executors.
const KINDS: [(Kind, bool); 4] =
    [(Kind::Docker, false), (Kind::Process, false), (Kind::Docker, true), (Kind::Process, true)];

impl Scenario {
    fn without_crash(
        (kind, has_custom_executors): (Kind, bool),
        order: [Source; 3],
        fate: Fate,
    ) -> Self {
        Self {
            kind,
            has_custom_executors,
            has_groups: false,
            order,
            crashes: Vec::new(),
            fate,
            kill_at: u32::MAX,
        }
    }
}

const ORDERS: [[Source; 3]; 4] = [
    [Source::Report, Source::Work, Source::Frames],
    [Source::Work, Source::Frames, Source::Report],
    [Source::Frames, Source::Report, Source::Work],
    [Source::Work, Source::Report, Source::Frames],
];

#[test]
fn the_outcome_is_the_same_whenever_the_crash_and_the_kill_happen() {
    for (kind, order) in KINDS.into_iter().flat_map(|kind| ORDERS.map(|order| (kind, order))) {
        let baseline = Scenario::without_crash(kind, order, Fate::Lost);
        let (steps, _) = play(&baseline);
        assert!(steps > 60, "{steps}");
        // Five kills in a row share the crashes among them, so each crash comes with an early kill and with a late one.
        for (turn, kill_at) in (0..).zip((1..=steps).step_by(13)) {
            for crash in (1 + turn % 5..=steps + 10).step_by(5) {
                play(&Scenario { crashes: vec![crash], kill_at, ..baseline.clone() });
            }
        }
    }
}

#[test]
fn an_engine_call_that_outlives_a_crash_causes_no_double_start_or_leak() {
    let fates = |order| [(order, Fate::Late), (order, Fate::VeryLate)];
    let scenarios = ORDERS.into_iter().flat_map(fates);
    for (kind, (order, fate)) in scenarios.flat_map(|scenario| KINDS.map(|kind| (kind, scenario))) {
        let baseline = Scenario::without_crash(kind, order, fate);
        for kill_at in (1..=play(&baseline).0).step_by(33) {
            // A crash at any other step leaves no call behind.
            for crash in play(&Scenario { kill_at, ..baseline.clone() }).1 {
                play(&Scenario { crashes: vec![crash], kill_at, ..baseline.clone() });
            }
        }
    }
}

#[test]
fn the_outcome_is_the_same_after_two_crashes_in_a_row() {
    for kind in KINDS {
        let baseline =
            Scenario { kill_at: 60, ..Scenario::without_crash(kind, ORDERS[1], Fate::Late) };
        for first in (1..play(&baseline).0).step_by(2) {
            for second in (first + 1 + first % 3..first + 25).step_by(3) {
                play(&Scenario { crashes: vec![first, second], ..baseline.clone() });
            }
        }
    }
}
