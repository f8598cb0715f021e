//! A container engine. It keeps running when the agent process crashes and stops when the machine loses power.
//!
//! Calls take effect in the order of their arrival, even if nobody waits for the answer any more. A Docker engine does
//! the same when its client has disconnected.

use std::collections::BTreeMap;
use std::time::Duration;

use agent_core::container::{
    ContainerSpec, Exit, FoundContainer, FoundState, Inspection, VolumeMount,
};
use agent_core::network::RESOLV_CONF;
use model::TaskId;

use super::executors::Program;
use super::hanging::{Hang, NO_CALLER};
use super::jobs::{EngineCall, EngineReply, JobId};
use crate::bug::Bug;
use crate::event::{AgentEvent, EngineEvent, Event};
use crate::world::World;

/// A container.
#[derive(Debug)]
pub(crate) struct Container {
    pub(crate) spec: ContainerSpec,
    pub(crate) state: FoundState,
    status: i64,
    /// Whether the container has stopped answering health checks.
    pub(crate) is_unhealthy: bool,
    /// How many of its agent's checks it has passed.
    pub(crate) passed_checks: u32,
    /// What runs in it, if it is the container of a custom executor.
    pub(crate) program: Option<Program>,
    /// Number of the current run. Exits scheduled for an earlier run are ignored.
    run: u64,
}

impl Container {
    /// Its mounts, but for the list of name servers that the agent gives each container anew.
    pub(crate) fn data(&self) -> impl Iterator<Item = &VolumeMount> {
        self.spec.volumes.iter().filter(|it| it.target != RESOLV_CONF)
    }

    /// The task that it runs itself. A custom executor goes by its container's name, since its id is used again.
    pub(crate) fn task(&self) -> TaskId {
        TaskId::generate(format_args!(
            "{}",
            self.spec.labels.get("ekiden.task").unwrap_or(&self.spec.name)
        ))
    }

    /// The tasks of frameworks that are running in it.
    pub(crate) fn running_tasks(&self) -> Vec<TaskId> {
        match &self.program {
            _ if !self.is_running() => Vec::new(),
            None if self.spec.labels.contains_key("ekiden.holder") => Vec::new(),
            Some(program) => program.tasks.iter().cloned().collect(),
            None => vec![self.task()],
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        self.state == FoundState::Running
    }

    /// Whether the container answers health checks.
    pub(crate) fn answers(&self) -> bool {
        self.is_running() && !self.is_unhealthy
    }
}

/// A call that waits for a container to exit.
#[derive(Debug)]
struct Waiter {
    name: String,
    incarnation: u64,
    job: JobId,
    wants_exit: bool,
}

/// The engine of one machine.
#[derive(Debug, Default)]
pub(crate) struct Engine {
    pub(crate) is_down: bool,
    pub(crate) containers: BTreeMap<String, Container>,
    pub(super) hang: Hang,
    waiters: Vec<Waiter>,
}

impl Engine {
    /// Stops everything that is running, as happens when the machine loses power.
    pub(crate) fn power_off(&mut self) {
        self.waiters.clear();
        self.hang = Hang::default();
        self.is_down = false;
        for container in self.containers.values_mut().filter(|c| c.is_running()) {
            container.state = FoundState::Exited;
            container.status = 137;
        }
    }

    fn exit_of(&self, name: &str) -> Option<Exit> {
        match self.containers.get(name) {
            None => Some(Exit::Vanished),
            Some(container) if container.state == FoundState::Exited => {
                Some(Exit::Exited { status: container.status, out_of_memory: false })
            }
            Some(_) => None,
        }
    }
}

impl World {
    pub(crate) fn engine_event(&mut self, machine: usize, what: EngineEvent) {
        match what {
            EngineEvent::Call { incarnation, job, call } => {
                if self.machines[machine].engine.is_down {
                    let failed = EngineReply::Silent("the engine does not answer");
                    return self.answer_job(machine, incarnation, job, failed);
                }
                if self.holds_call(machine, incarnation, job, &call) {
                    return;
                }
                if let Some(answer) = self.engine_call(machine, incarnation, job, call) {
                    self.answer_job(machine, incarnation, job, answer);
                }
            }
            EngineEvent::ExecutorTurn(name) => self.executor_turn(machine, &name),
            EngineEvent::TimedOut { number } => self.time_out_call(machine, number),
            EngineEvent::Exit { name, run, status, is_spontaneous } => {
                if !(is_spontaneous && self.faults.is_over) {
                    self.container_exits(machine, &name, run, status);
                    if is_spontaneous && self.options.bug == Some(Bug::EngineRestarts) {
                        self.start(machine, &name, false);
                    }
                }
            }
        }
    }

    fn engine_call(
        &mut self,
        machine: usize,
        incarnation: u64,
        job: JobId,
        call: EngineCall,
    ) -> Option<EngineReply> {
        let engine = &mut self.machines[machine].engine;
        Some(match call {
            EngineCall::Pull => {
                if self.faults.is_over || !self.random.percent(2) {
                    EngineReply::Done
                } else {
                    EngineReply::Failed("no such image".to_owned())
                }
            }
            EngineCall::Create(spec) => {
                self.create(machine, *spec);
                EngineReply::Done
            }
            EngineCall::Start(name) => self.start(machine, &name, job == NO_CALLER),
            EngineCall::Inspect(name) => match engine.containers.get(&name) {
                // A member of a group has no address of its own.
                Some(it) if it.spec.network.mode().starts_with("container:") => {
                    EngineReply::Inspected(Inspection::default())
                }
                Some(it) => EngineReply::Inspected(Inspection {
                    json: "[]".to_owned(),
                    addresses: vec![
                        it.spec.options.ip.as_deref().unwrap_or("172.17.0.2").to_owned(),
                    ],
                }),
                None => EngineReply::Unknown,
            },
            EngineCall::Resize(name, limits) => {
                if let Some(container) = engine.containers.get_mut(&name) {
                    container.spec.cpu_shares = limits.cpu_shares.cast_signed();
                }
                EngineReply::Done
            }
            EngineCall::Stop { name, grace } => {
                return self.stop_container(machine, incarnation, job, name, grace);
            }
            EngineCall::Wait(name) => match engine.exit_of(&name) {
                Some(exit) => EngineReply::Ended(exit),
                None => {
                    engine.waiters.push(Waiter { name, incarnation, job, wants_exit: true });
                    return None;
                }
            },
            EngineCall::Remove(name) => {
                self.remove_container(machine, &name);
                EngineReply::Done
            }
            EngineCall::List => EngineReply::Listed(
                engine
                    .containers
                    .values()
                    .map(|container| FoundContainer {
                        name: container.spec.name.clone(),
                        labels: container.spec.labels.clone(),
                        state: container.state,
                    })
                    .collect(),
            ),
        })
    }

    fn create(&mut self, machine: usize, mut spec: ContainerSpec) {
        self.machines[machine].store.follow_links(&mut spec);
        let containers = &mut self.machines[machine].engine.containers;
        if containers.contains_key(&spec.name) {
            return; // An existing container counts as created.
        }
        let program = spec.labels.contains_key("ekiden.executor").then(Program::default);
        let container = Container {
            state: FoundState::Created,
            status: 0,
            is_unhealthy: false,
            passed_checks: 0,
            program,
            run: 0,
            spec,
        };
        let (task, name) = (container.task(), container.spec.name.clone());
        self.trace.note(self.now, || format!("engine {machine}: creates {name} for {task}"));
        let violation = self.check.started.created(&task, &name);
        containers.insert(name, container);
        self.fail_if(violation);
    }

    /// Starts a container. If the caller has timed out (`has_timed_out`), the task may already have been reported as
    /// failed. Starting the container anyway does not violate an invariant, because a request to remove the container
    /// is then already queued behind this start request.
    fn start(&mut self, machine: usize, name: &str, has_timed_out: bool) -> EngineReply {
        if self.lacks_port(machine, name) {
            return EngineReply::Failed("port is already allocated".to_owned());
        }
        let Some(container) = self.machines[machine].engine.containers.get_mut(name) else {
            return EngineReply::Unknown;
        };
        // The real agent inspects a container before starting it, and does not start a container that has already
        // exited. The simulation performs the inspection and the start as one atomic step.
        let starts_only_once = self.options.bug != Some(Bug::EngineRestarts);
        if container.is_running() || (starts_only_once && container.state == FoundState::Exited) {
            return EngineReply::Done;
        }
        container.state = FoundState::Running;
        container.run += 1;
        let (task, run) = (container.task(), container.run);
        if container.program.is_some() {
            self.plan_executor_turn(machine, name);
        }
        self.trace.note(self.now, || format!("engine {machine}: starts {name} of {task}"));
        let started_twice = self.check.started.started(&task);
        self.fail_if(started_twice);
        if !has_timed_out {
            let started_after_end = self.check.terminal.started(&task);
            self.fail_if(started_after_end);
        }
        self.check_resources(machine);
        self.guard_looks(machine);
        self.check_replica(machine, name);
        if self.check.data.is_some() {
            self.check_data_used(machine, name);
        } else {
            self.check_copies(machine, name);
        }
        if let Some((lifetime, status)) = self.run_started(&task) {
            self.exit_later(machine, name, run, lifetime, (status, false));
        } else if !self.faults.is_over && self.random.percent(self.faults.short_lived_percent) {
            let lifetime = self.random.millis(200, 30_000);
            let status = if self.random.percent(50) { 0 } else { 1 };
            self.exit_later(machine, name, run, lifetime, (status, true));
        }
        EngineReply::Done
    }

    fn exit_later(
        &mut self,
        machine: usize,
        name: &str,
        run: u64,
        after: Duration,
        (status, is_spontaneous): (i64, bool),
    ) {
        let boot = self.machines[machine].boot;
        let what = EngineEvent::Exit { name: name.to_owned(), run, status, is_spontaneous };
        self.schedule(self.now + after, Event::Engine { machine, boot, what });
    }

    fn stop_container(
        &mut self,
        machine: usize,
        incarnation: u64,
        job: JobId,
        name: String,
        grace: Duration,
    ) -> Option<EngineReply> {
        let run = match self.machines[machine].engine.containers.get(&name) {
            Some(container) if container.is_running() => container.run,
            Some(_) | None => return Some(EngineReply::Done),
        };
        let grace_millis = u64::try_from(grace.as_millis()).unwrap_or(0);
        let (after, status) = match self.random.below(4) {
            0 => (grace, 137),
            _ => (self.random.millis(0, grace_millis.min(800)), 143),
        };
        self.exit_later(machine, &name, run, after, (status, false));
        let waiter = Waiter { name, incarnation, job, wants_exit: false };
        self.machines[machine].engine.waiters.push(waiter);
        None
    }

    fn container_exits(&mut self, machine: usize, name: &str, run: u64, status: i64) {
        let Some(container) = self.machines[machine].engine.containers.get_mut(name) else {
            return;
        };
        if container.run != run || !container.is_running() {
            return;
        }
        container.state = FoundState::Exited;
        container.status = status;
        if let Some(endings) = &mut self.check.endings {
            endings.container_ended(container.task(), status);
        }
        self.trace.note(self.now, || format!("engine {machine}: {name} ends with {status}"));
        self.wake_waiters(machine, name);
    }

    /// Removes a container, which also stops it.
    pub(crate) fn remove_container(&mut self, machine: usize, name: &str) {
        if self.machines[machine].engine.containers.remove(name).is_some() {
            self.trace.note(self.now, || format!("engine {machine}: removes {name}"));
            self.wake_waiters(machine, name);
        }
    }

    /// Simulates an operator who stops a container by hand.
    pub(crate) fn end_container(&mut self, machine: usize, name: &str, status: i64) {
        let run = self.machines[machine].engine.containers.get(name).map_or(0, |c| c.run);
        self.container_exits(machine, name, run, status);
    }

    fn wake_waiters(&mut self, machine: usize, name: &str) {
        let engine = &mut self.machines[machine].engine;
        let exit = engine.exit_of(name).unwrap_or(Exit::Vanished);
        let waiters = std::mem::take(&mut engine.waiters);
        let (ended, others): (Vec<_>, Vec<_>) = waiters.into_iter().partition(|w| w.name == name);
        engine.waiters = others;
        for Waiter { incarnation, job, wants_exit, .. } in ended {
            let answer =
                if wants_exit { EngineReply::Ended(exit.clone()) } else { EngineReply::Done };
            self.answer_job(machine, incarnation, job, answer);
        }
    }

    pub(super) fn answer_job(
        &mut self,
        machine: usize,
        incarnation: u64,
        job: JobId,
        answer: EngineReply,
    ) {
        if self.holds_answer(machine, incarnation, job, &answer) {
            return;
        }
        let delay = self.random.micros(100, 5_000);
        let what = AgentEvent::Engine(job, answer);
        self.schedule(self.now + delay, Event::Agent { machine, incarnation, what });
    }
}
