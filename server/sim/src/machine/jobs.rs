//! Simulates the agent's container jobs, with the same steps as `server/agent/service/src/engine.rs`.
//!
//! Jobs end when the agent process ends. The engine still carries out any calls that the jobs have already made.

use std::time::Duration;

use agent_core::container::{ContainerSpec, Exit, FoundContainer, Inspection};
use agent_core::{Command, Launch, LaunchFailure, TaskKey, Watched};
use model::ContainerId;

use crate::bug::Bug;
use crate::event::{AgentEvent, EngineEvent, Event, ProcessId};
use crate::world::World;

/// Identifies a job within a process.
pub(crate) type JobId = u64;

/// Delay before retrying a call that the engine did not answer.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// A call to the engine.
#[derive(Debug, Clone)]
pub(crate) enum EngineCall {
    Pull,
    Create(Box<ContainerSpec>),
    Start(String),
    Inspect(String),
    Stop { name: String, grace: Duration },
    Wait(String),
    Remove(String),
    List,
}

impl EngineCall {
    /// An injected bug: appends the incarnation number of the agent process to the container's name, so that the name
    /// changes when the agent restarts.
    fn rename(&mut self, incarnation: u64) {
        let name = match self {
            Self::Create(spec) => &mut spec.name,
            Self::Start(name) | Self::Inspect(name) => name,
            Self::Pull | Self::Stop { .. } | Self::Wait(_) | Self::Remove(_) | Self::List => return,
        };
        name.push_str(&format!(".{incarnation}"));
    }
}

/// The engine's answer.
#[derive(Debug, Clone)]
pub(crate) enum EngineReply {
    Done,
    Inspected(Inspection),
    Ended(Exit),
    Listed(Vec<FoundContainer>),
    Unknown,
    Failed(String),
    /// There was no answer.
    Silent(&'static str),
}

/// Steps of a launch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    Pull,
    Create,
    Start,
    Inspect,
}

/// A job under way.
#[derive(Debug)]
pub(crate) enum Job {
    Launch { launch: Box<Launch>, stage: Stage, is_cancelled: bool },
    Describe(Watched),
    Watch(Watched),
    Stop { task: Option<(TaskKey, ContainerId)>, name: String, grace: Duration },
    Remove(String),
    Discard { task: TaskKey, container: ContainerId, name: String },
    Find,
}

impl Job {
    pub(crate) fn launch(launch: Box<Launch>) -> Self {
        Self::Launch { launch, stage: Stage::Pull, is_cancelled: false }
    }

    /// Returns the next call to make.
    fn call(&self) -> EngineCall {
        match self {
            Self::Launch { launch, stage, .. } => match stage {
                Stage::Pull => EngineCall::Pull,
                Stage::Create => EngineCall::Create(Box::new(launch.spec.clone())),
                Stage::Start => EngineCall::Start(launch.spec.name.clone()),
                Stage::Inspect => EngineCall::Inspect(launch.spec.name.clone()),
            },
            Self::Describe(watched) => EngineCall::Inspect(watched.name.clone()),
            Self::Watch(watched) => EngineCall::Wait(watched.name.clone()),
            Self::Stop { name, grace, .. } => {
                EngineCall::Stop { name: name.clone(), grace: *grace }
            }
            Self::Remove(name) | Self::Discard { name, .. } => EngineCall::Remove(name.clone()),
            Self::Find => EngineCall::List,
        }
    }
}

impl World {
    pub(crate) fn begin_job(&mut self, machine: usize, job: Job) {
        let Some(agent) = &mut self.machines[machine].agent else { return };
        agent.last_job_id += 1;
        let id = agent.last_job_id;
        agent.jobs.insert(id, job);
        self.send_engine_call(machine, id);
    }

    /// Sends the job's next call, which arrives at the engine after a delay.
    pub(crate) fn send_engine_call(&mut self, machine: usize, id: JobId) {
        if !self.survives_step(ProcessId::Agent(machine)) {
            return;
        }
        let state = &self.machines[machine];
        let (boot, incarnation) = (state.boot, state.incarnation);
        let Some(job) = state.agent.as_ref().and_then(|agent| agent.jobs.get(&id)) else { return };
        let mut call = job.call();
        if self.options.bug == Some(Bug::ContainerRenamed) && matches!(job, Job::Launch { .. }) {
            call.rename(incarnation);
        }
        let delay = match (&call, self.random.below(30)) {
            (EngineCall::Pull, _) => self.random.millis(1, 3_000),
            (_, 0) => self.random.millis(50, 3_000),
            _ => self.random.micros(200, 30_000),
        };
        let what = EngineEvent::Call { incarnation, job: id, call };
        self.schedule(self.now + delay, Event::Engine { machine, boot, what });
    }

    /// Cancels a launch. Cancelling has no effect once the container is being started.
    pub(crate) fn cancel_launch(&mut self, machine: usize, container: &ContainerId) {
        let Some(agent) = &mut self.machines[machine].agent else { return };
        let found = agent.jobs.iter_mut().find_map(|(id, job)| match job {
            Job::Launch { launch, stage, is_cancelled } if launch.container == *container => {
                *is_cancelled = true;
                (*stage == Stage::Pull).then(|| (*id, launch.task.clone()))
            }
            _ => None,
        });
        if let Some((id, task)) = found {
            agent.jobs.remove(&id);
            let failed = Command::LaunchFailed(task, container.clone(), LaunchFailure::Cancelled);
            self.enqueue_for_agent(machine, failed);
        }
    }

    pub(crate) fn engine_answered(&mut self, machine: usize, id: JobId, answer: EngineReply) {
        let Some(agent) = &mut self.machines[machine].agent else { return };
        let Some(job) = agent.jobs.remove(&id) else { return };
        match job {
            Job::Launch { launch, stage, is_cancelled } => {
                self.advance_launch(machine, id, launch, stage, is_cancelled, answer);
            }
            Job::Describe(watched) => match answer {
                EngineReply::Inspected(inspection) => {
                    let Watched { task, container, .. } = watched;
                    self.enqueue_for_agent(
                        machine,
                        Command::ContainerLaunched(task, container, inspection),
                    );
                }
                EngineReply::Unknown => {
                    let Watched { task, container, .. } = watched;
                    let ended = Command::ContainerEnded(task, container, Exit::Vanished);
                    self.enqueue_for_agent(machine, ended);
                }
                _ => self.try_again(machine, id, Job::Describe(watched)),
            },
            Job::Watch(watched) => match answer {
                EngineReply::Ended(exit) => {
                    let ended = Command::ContainerEnded(watched.task, watched.container, exit);
                    self.enqueue_for_agent(machine, ended);
                }
                _ => self.try_again(machine, id, Job::Watch(watched)),
            },
            // If stopping a task's container fails, the agent's core retries. The core does not retry for a container
            // that belongs to no task, so in that case this job does the retrying.
            Job::Stop { task, name, grace } => match (answer, task) {
                (EngineReply::Failed(reason), Some((task, container))) => {
                    self.enqueue_for_agent(machine, Command::StopFailed(task, container, reason));
                }
                (EngineReply::Silent(reason), Some((task, container))) => {
                    self.enqueue_for_agent(
                        machine,
                        Command::StopFailed(task, container, reason.to_owned()),
                    );
                }
                (EngineReply::Failed(_) | EngineReply::Silent(_), None) => {
                    self.try_again(machine, id, Job::Stop { task: None, name, grace });
                }
                _ => {}
            },
            Job::Remove(name) => {
                if matches!(answer, EngineReply::Failed(_) | EngineReply::Silent(_)) {
                    self.try_again(machine, id, Job::Remove(name));
                }
            }
            Job::Discard { task, container, name } => {
                if matches!(answer, EngineReply::Failed(_) | EngineReply::Silent(_)) {
                    let delayed = Command::DiscardDelayed(task.clone(), container.clone());
                    self.enqueue_for_agent(machine, delayed);
                    self.try_again(machine, id, Job::Discard { task, container, name });
                } else {
                    self.enqueue_for_agent(machine, Command::ContainerDiscarded(task, container));
                }
            }
            Job::Find => match answer {
                EngineReply::Listed(found) => {
                    self.enqueue_for_agent(machine, Command::ContainersFound(found));
                }
                _ => self.try_again(machine, id, Job::Find),
            },
        }
    }

    fn try_again(&mut self, machine: usize, id: JobId, job: Job) {
        let incarnation = self.machines[machine].incarnation;
        if let Some(agent) = &mut self.machines[machine].agent {
            agent.jobs.insert(id, job);
            let what = AgentEvent::Retry(id);
            self.schedule(self.now + RETRY_DELAY, Event::Agent { machine, incarnation, what });
        }
    }

    fn advance_launch(
        &mut self,
        machine: usize,
        id: JobId,
        launch: Box<Launch>,
        stage: Stage,
        is_cancelled: bool,
        answer: EngineReply,
    ) {
        let (task, container) = (launch.task.clone(), launch.container.clone());
        let failed = |reason| Command::LaunchFailed(task.clone(), container.clone(), reason);
        let next = match (stage, answer) {
            // The container is already running, so the launch must not fail just because the engine does not answer
            // now.
            (Stage::Inspect, EngineReply::Failed(_) | EngineReply::Silent(_)) => {
                return self.try_again(machine, id, Job::Launch { launch, stage, is_cancelled });
            }
            (_, EngineReply::Failed(reason)) => {
                return self.enqueue_for_agent(machine, failed(LaunchFailure::Failed(reason)));
            }
            (_, EngineReply::Silent(reason)) => {
                let reason = LaunchFailure::NoResponse(reason.to_owned());
                return self.enqueue_for_agent(machine, failed(reason));
            }
            (_, EngineReply::Unknown) => {
                let reason = LaunchFailure::Failed("no such container".to_owned());
                return self.enqueue_for_agent(machine, failed(reason));
            }
            (Stage::Inspect, EngineReply::Inspected(inspection)) => {
                let launched = Command::ContainerLaunched(task, container, inspection);
                return self.enqueue_for_agent(machine, launched);
            }
            (Stage::Pull, _) => {
                let ready = Command::ImageReady(task.clone(), container.clone());
                self.enqueue_for_agent(machine, ready);
                Stage::Create
            }
            (Stage::Create, _) => Stage::Start,
            (Stage::Start | Stage::Inspect, _) => Stage::Inspect,
        };
        if is_cancelled && matches!(next, Stage::Create | Stage::Start) {
            return self.enqueue_for_agent(machine, failed(LaunchFailure::Cancelled));
        }
        if let Some(agent) = &mut self.machines[machine].agent {
            agent.jobs.insert(id, Job::Launch { launch, stage: next, is_cancelled });
            self.send_engine_call(machine, id);
        }
    }
}
