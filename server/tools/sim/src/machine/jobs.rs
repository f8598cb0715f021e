//! Carries out the agent's effects on containers: each is a job that calls the engine until it has an answer to report.
//!
//! Jobs end when the agent process ends. The engine still carries out any calls that the jobs have already made.

use std::sync::Arc;
use std::time::Duration;

use agent_core::container::{
    ContainerName, ContainerSpec, Exit, FoundContainer, Inspection, Kind, Limits,
};
use agent_core::{Command, Launch, LaunchFailure, Spec, Step};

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
    Resize(String, Limits),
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
            Self::Pull
            | Self::Resize(..)
            | Self::Stop { .. }
            | Self::Wait(_)
            | Self::Remove(_)
            | Self::List => return,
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

/// A job under way.
#[derive(Debug)]
pub(crate) enum Job {
    Launch(Step, Arc<Launch>),
    Describe(ContainerName),
    Watch(ContainerName),
    Resize(ContainerName, Limits),
    Stop { name: ContainerName, grace: Duration },
    Remove(ContainerName),
    Discard(ContainerName),
    Find,
}

impl Job {
    fn call(&self) -> EngineCall {
        match self {
            Self::Launch(Step::Prepare | Step::Pull, _) => EngineCall::Pull,
            Self::Launch(Step::Create, launch) => match &launch.spec {
                Spec::Docker(spec) => EngineCall::Create(spec.clone()),
                Spec::Process(_) | Spec::Sandbox(_) => {
                    unreachable!("the simulated agents run only containers")
                }
            },
            Self::Launch(Step::Start, launch) => EngineCall::Start(launch.name.to_string()),
            Self::Describe(name) => EngineCall::Inspect(name.to_string()),
            Self::Resize(name, limits) => EngineCall::Resize(name.to_string(), *limits),
            Self::Watch(name) => EngineCall::Wait(name.to_string()),
            Self::Stop { name, grace } => {
                EngineCall::Stop { name: name.to_string(), grace: *grace }
            }
            Self::Remove(name) | Self::Discard(name) => EngineCall::Remove(name.to_string()),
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
        if self.options.bug == Some(Bug::ContainerRenamed)
            && matches!(job, Job::Launch(..) | Job::Describe(_))
        {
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

    /// Cuts a pull short.
    pub(crate) fn cancel_launch(&mut self, machine: usize, name: ContainerName) {
        let Some(agent) = &mut self.machines[machine].agent else { return };
        let jobs = agent.jobs.len();
        agent.jobs.retain(
            |_, job| !matches!(job, Job::Launch(Step::Pull, launch) if launch.name == name),
        );
        if agent.jobs.len() < jobs {
            self.enqueue_for_agent(machine, Command::LaunchFailed(name, LaunchFailure::Cancelled));
        }
    }

    pub(crate) fn engine_answered(&mut self, machine: usize, id: JobId, answer: EngineReply) {
        let Some(agent) = &mut self.machines[machine].agent else { return };
        let Some(job) = agent.jobs.remove(&id) else { return };
        let failure = match &answer {
            EngineReply::Failed(reason) => Some(LaunchFailure::Failed(reason.clone())),
            EngineReply::Silent(reason) => Some(LaunchFailure::NoResponse((*reason).to_owned())),
            EngineReply::Unknown => Some(LaunchFailure::Failed("no such container".to_owned())),
            _ => None,
        };
        let report = match (job, answer, failure) {
            (Job::Launch(step, launch), _, None) => Command::StepTaken(launch.name.clone(), step),
            (Job::Launch(_, launch), _, Some(failure)) => {
                Command::LaunchFailed(launch.name.clone(), failure)
            }
            (Job::Describe(name), EngineReply::Inspected(found), _) => {
                Command::ContainerLaunched(name, found)
            }
            (Job::Describe(name), EngineReply::Unknown, _) => {
                Command::ContainerEnded(name, Exit::Vanished)
            }
            (Job::Watch(name), EngineReply::Ended(exit), _) => Command::ContainerEnded(name, exit),
            (Job::Stop { .. } | Job::Remove(_), _, None) => return,
            (Job::Stop { name, .. }, _, Some(failure)) => {
                Command::StopFailed(name, format!("{failure:?}"))
            }
            (Job::Resize(name, _), _, None) => Command::Resized(name, Ok(())),
            (Job::Discard(name), _, None) => Command::ContainerDiscarded(name),
            (Job::Discard(name), _, Some(_)) => {
                self.try_again(machine, id, Job::Discard(name.clone()));
                Command::DiscardDelayed(name)
            }
            (Job::Find, EngineReply::Listed(found), _) => {
                Command::ContainersFound(Kind::Docker, found)
            }
            (job, ..) => return self.try_again(machine, id, job),
        };
        self.enqueue_for_agent(machine, report);
    }

    fn try_again(&mut self, machine: usize, id: JobId, job: Job) {
        let incarnation = self.machines[machine].incarnation;
        if let Some(agent) = &mut self.machines[machine].agent {
            agent.jobs.insert(id, job);
            let what = AgentEvent::Retry(id);
            self.schedule(self.now + RETRY_DELAY, Event::Agent { machine, incarnation, what });
        }
    }
}
