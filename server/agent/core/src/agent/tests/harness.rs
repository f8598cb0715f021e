//! An agent with a scripted master and a journal in memory.

use model::{Instant, TaskState, Timestamp};
use proto::link::{
    AcknowledgeUpdate, AgentFrame, KillTask, MasterFrame, Registered, Reregister, Reregistered,
    RunTask, Terms, UpdateStatus, agent_frame, master_frame,
};
use proto::mesos::v1;

use crate::container::{ContainerName, ContainerSpec, Exit, Inspection, Kind, ProcessSpec};
use crate::fixtures::{marathon, nginx_task, settings};
use crate::secrets::SecretFile;
use crate::{
    Agent, Command, ConnectionId, Effect, Launch, Record, Settings, Spec, Step, TaskKey, Timer,
};

/// The epoch of the master, unless a test specifies another.
pub(super) const EPOCH: u64 = 7;

pub(super) struct Harness {
    pub(super) agent: Agent,
    pub(super) journal: Vec<Record>,
    pub(super) now: Instant,
    pub(super) timers: Vec<(Instant, Timer)>,
    /// How many calls executors have made.
    pub(super) requests: u64,
    settings: Settings,
    connection: u64,
    seed: u64,
}

impl Harness {
    /// An agent that has never registered.
    pub(super) fn new() -> Self {
        Self {
            agent: Agent::recover(settings(), [1, 2], []).unwrap(),
            journal: Vec::new(),
            now: Instant::from_secs(100),
            timers: Vec::new(),
            requests: 0,
            settings: settings(),
            connection: 0,
            seed: 2,
        }
    }

    /// An agent that is registered as `S5`.
    pub(super) fn admitted() -> Self {
        let mut harness = Self::new();
        harness.admit();
        harness
    }

    pub(super) fn admit(&mut self) {
        self.open();
        self.answer(master_frame::Body::Registered(Registered {
            agent_id: v1::AgentId { value: "S5".to_owned() },
            terms: terms(),
            master: None,
        }));
    }

    /// A registered agent that keeps at most `limit` completed tasks per framework.
    pub(super) fn with_completed_limit(limit: usize) -> Self {
        Self::with(Settings { max_completed_executors: limit, ..settings() })
    }

    /// A registered agent with these settings.
    pub(super) fn with(settings: Settings) -> Self {
        let mut harness = Self { settings, ..Self::new() };
        harness.restart();
        harness.admit();
        harness
    }

    /// Restarts the agent from its journal, and returns its start-up effects.
    pub(super) fn restart(&mut self) -> Vec<Effect> {
        self.seed += 1;
        self.agent =
            Agent::recover(self.settings.clone(), [1, self.seed], self.journal.iter().cloned())
                .unwrap();
        self.timers.clear();
        self.agent.start()
    }

    /// Simulates a reboot: truncates the journal so that `records` records remain, restarts the agent, and compacts the
    /// journal as on every start.
    pub(super) fn boot(&mut self, boot: &str, records: usize) {
        self.settings.description.boot_id = Some(boot.to_owned());
        self.journal.truncate(records);
        self.restart();
        self.journal = self.agent.checkpoint();
    }

    pub(super) fn apply(&mut self, command: Command) -> Vec<Effect> {
        let effects = self.agent.apply(self.now, self.wall(), command);
        for effect in &effects {
            match effect {
                Effect::Journal(record) => self.journal.push(record.clone()),
                Effect::ArmTimer { at, timer } => self.timers.push((*at, timer.clone())),
                _ => {}
            }
        }
        effects
    }

    /// The wall clock of the machine.
    pub(super) fn wall(&self) -> Timestamp {
        let elapsed = i64::try_from(self.now.as_millis()).unwrap();
        Timestamp::from_millis(1_700_000_000_000 + elapsed)
    }

    pub(super) fn open(&mut self) -> Vec<Effect> {
        self.open_to_generation(0)
    }

    pub(super) fn open_to_generation(&mut self, generation: u64) -> Vec<Effect> {
        self.connection += 1;
        self.apply(Command::LinkOpened(ConnectionId(self.connection), generation))
    }

    pub(super) fn close(&mut self) {
        self.apply(Command::LinkClosed(ConnectionId(self.connection)));
    }

    /// Delivers a frame from the master on the current link.
    pub(super) fn answer(&mut self, body: master_frame::Body) -> Vec<Effect> {
        self.answer_as(EPOCH, body)
    }

    pub(super) fn answer_as(&mut self, epoch: u64, body: master_frame::Body) -> Vec<Effect> {
        let frame = MasterFrame { epoch, link: self.connection, body: Some(body) };
        self.apply(Command::FrameArrived(ConnectionId(self.connection), Box::new(frame)))
    }

    /// Opens a new link and re-registers. If the agent is waiting for the engine to answer, advances the clock until
    /// the wait times out.
    pub(super) fn reconnect(&mut self) -> (Reregister, Vec<Effect>) {
        let mut opened = self.open();
        if frames(&opened).is_empty() {
            opened = self.pass(5); // The engine does not answer within that time.
        }
        let Some(agent_frame::Body::Reregister(reregister)) = frames(&opened).pop() else {
            panic!("no re-registration in {opened:?}")
        };
        let effects = self.answer(master_frame::Body::Reregistered(Reregistered {
            agent_id: v1::AgentId { value: "S5".to_owned() },
            terms: terms(),
            master: None,
        }));
        (reregister, effects)
    }

    pub(super) fn run(&mut self, task: &str) -> Vec<Effect> {
        self.run_info(nginx_task(task, 31_000))
    }

    pub(super) fn run_info(&mut self, task: v1::TaskInfo) -> Vec<Effect> {
        let launch_id = format!("launch of {}", task.task_id.value);
        self.answer(master_frame::Body::RunTask(Box::new(RunTask {
            framework: marathon(),
            task,
            launch_id,
            executor_launch_id: None,
        })))
    }

    /// Launches a task, drives it to TASK_RUNNING, and acknowledges that update.
    pub(super) fn running(&mut self, task: &str) -> ContainerName {
        let launch = launch(&self.run(task));
        self.prepared(&launch.container);
        self.apply(Command::ContainerLaunched(launch.container.clone(), inspection()));
        self.acknowledge_head(task);
        self.acknowledge_head(task);
        launch.container
    }

    pub(super) fn kill(&mut self, task: &str, grace_seconds: Option<i64>) -> Vec<Effect> {
        let kill_policy = grace_seconds.map(|seconds| v1::KillPolicy {
            grace_period: Some(v1::DurationInfo { nanoseconds: seconds * 1_000_000_000 }),
        });
        let request = KillTask {
            framework_id: framework(),
            task_id: v1::TaskId { value: task.to_owned() },
            kill_policy,
        };
        self.answer(master_frame::Body::KillTask(request))
    }

    /// Reports that the files and the image are there, and returns the effects of that.
    pub(super) fn prepared(&mut self, container: &ContainerName) -> Vec<Effect> {
        let steps = [Step::Prepare, Step::Pull].into_iter();
        steps.flat_map(|step| self.apply(Command::StepTaken(container.clone(), step))).collect()
    }

    pub(super) fn ended(&mut self, container: &ContainerName, status: i64) -> Vec<Effect> {
        let exit = Exit::Exited { status, out_of_memory: false };
        self.apply(Command::ContainerEnded(container.clone(), exit))
    }

    /// Acknowledges a task's in-flight update.
    pub(super) fn acknowledge_head(&mut self, task: &str) -> Vec<Effect> {
        let snapshot = self.agent.snapshot();
        let head =
            snapshot.tasks[&key(task)].updates.head().expect("an update is in flight").clone();
        self.acknowledge(task, &head.uuid.unwrap())
    }

    pub(super) fn acknowledge(&mut self, task: &str, uuid: &[u8]) -> Vec<Effect> {
        self.answer(master_frame::Body::AcknowledgeUpdate(AcknowledgeUpdate {
            framework_id: framework(),
            task_id: v1::TaskId { value: task.to_owned() },
            uuid: bytes::Bytes::copy_from_slice(uuid),
        }))
    }

    pub(super) fn state(&self, task: &str) -> TaskState {
        self.agent.snapshot().tasks[&key(task)].state
    }

    /// Lets time pass and fires each due timer once.
    pub(super) fn pass(&mut self, seconds: u64) -> Vec<Effect> {
        self.now = self.now + std::time::Duration::from_secs(seconds);
        let (due, later) =
            std::mem::take(&mut self.timers).into_iter().partition(|(at, _)| *at <= self.now);
        self.timers = later;
        let due: Vec<(Instant, Timer)> = due;
        due.into_iter().flat_map(|(_, timer)| self.apply(Command::TimerFired(timer))).collect()
    }
}

pub(super) fn terms() -> Terms {
    Terms { ping_timeout_ms: 3_000, max_pings: 5 }
}

pub(super) fn framework() -> v1::FrameworkId {
    v1::FrameworkId { value: "F".to_owned() }
}

pub(super) fn key(task: &str) -> TaskKey {
    TaskKey { framework: "F".into(), task: task.parse().unwrap() }
}

pub(super) fn inspection() -> Inspection {
    Inspection { json: r#"[{"Id":"b35f"}]"#.to_owned(), addresses: vec!["172.17.0.2".to_owned()] }
}

/// A launch that has begun, with the specification of one kind of container.
#[derive(Debug, PartialEq)]
pub(super) struct Begun<S> {
    pub(super) container: ContainerName,
    pub(super) spec: S,
    pub(super) secret_files: Vec<SecretFile>,
}

/// Extracts the launch that the effects begin.
pub(super) fn begun(effects: &[Effect]) -> Launch {
    let launch = effects.iter().find_map(|effect| match effect {
        Effect::Launch(Step::Prepare, launch) => Some(Launch::clone(launch)),
        _ => None,
    });
    launch.unwrap_or_else(|| panic!("no launch in {effects:?}"))
}

/// Extracts the launch of a Docker container.
pub(super) fn launch(effects: &[Effect]) -> Begun<ContainerSpec> {
    let Launch { name, spec: Spec::Docker(spec), secret_files, .. } = begun(effects) else {
        panic!("no container in {effects:?}")
    };
    Begun { container: name, spec: *spec, secret_files }
}

/// Extracts the launch of a command.
pub(super) fn process(effects: &[Effect]) -> Begun<ProcessSpec> {
    let Launch { name, spec: Spec::Process(spec), secret_files, .. } = begun(effects) else {
        panic!("no command in {effects:?}")
    };
    Begun { container: name, spec: *spec, secret_files }
}

/// The name of a Docker container of the agent `S5`.
pub(super) fn docker(container: &'static str) -> ContainerName {
    ContainerName::new(Kind::Docker, &"S5".into(), &container.into())
}

/// Extracts the frames that the effects send, and returns their bodies.
pub(super) fn frames(effects: &[Effect]) -> Vec<agent_frame::Body> {
    let body = |effect: &Effect| match effect {
        Effect::Send(_, frame) => AgentFrame::clone(frame).body,
        _ => None,
    };
    effects.iter().filter_map(body).collect()
}

/// Extracts the status updates from the effects.
pub(super) fn updates(effects: &[Effect]) -> Vec<UpdateStatus> {
    let update = |body| match body {
        agent_frame::Body::UpdateStatus(update) => Some(update),
        _ => None,
    };
    frames(effects).into_iter().filter_map(update).collect()
}

/// Extracts the single status update from the effects.
pub(super) fn update(effects: &[Effect]) -> UpdateStatus {
    let updates = updates(effects);
    assert_eq!(updates.len(), 1, "{effects:?}");
    updates.into_iter().next().unwrap()
}

pub(super) fn state_of(update: &UpdateStatus) -> TaskState {
    TaskState::from_number(update.status.state).unwrap()
}
