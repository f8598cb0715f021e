//! The simulated world and its event loop: take the next event, handle it, check the invariants.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use coordination::Timing;
use model::copying::{Listed, Place};
use model::{AgentId, Instant, Timestamp};
use runtime::Now;

use crate::batch::Batch;
use crate::bug::Bug;
use crate::client::Client;
use crate::event::{Event, NodeEvent, ProcessId};
use crate::faults::Faults;
use crate::invariants::Checks;
use crate::machine::Machine;
use crate::masters::Masters;
use crate::network::Connection;
use crate::node::Node;
use crate::random::Random;
use crate::trace::Trace;

/// Wall-clock time at which a world starts, in milliseconds since 1970.
const START_MILLIS: i64 = 1_700_000_000_000;
/// Maximum number of events in one run. A normal run needs far fewer, so a run that reaches this limit must be in an
/// endless loop.
const MAX_EVENTS: u64 = 3_000_000;

/// Raft timing. It is slower than in production, because otherwise simulating minutes of heartbeats would dominate the
/// run time.
const TIMING: Timing = Timing { election_timeout: Duration::from_secs(2) };

/// Options of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Options {
    /// The bug to switch on.
    pub bug: Option<Bug>,
    /// Whether to record the latest events.
    pub traces: bool,
}

/// A violated invariant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// Name of the invariant.
    pub invariant: &'static str,
    /// Description of the violation.
    pub found: String,
}

impl Violation {
    pub(crate) fn unless(
        holds: bool,
        invariant: &'static str,
        found: impl FnOnce() -> String,
    ) -> Result<(), Self> {
        if holds { Ok(()) } else { Err(Self { invariant, found: found() }) }
    }
}

/// The state of the whole simulation.
#[derive(Debug)]
pub(crate) struct World {
    pub(crate) options: Options,
    pub(crate) now: Instant,
    queue: BTreeMap<(Instant, u64), Event>,
    sequence: u64,
    pub(crate) events: u64,
    pub(crate) random: Random,
    /// How far the wall clock is off, in milliseconds.
    pub(crate) wall_offset: i64,
    /// The last id assigned to a connection or a leadership.
    pub(crate) last_id: u64,
    pub(crate) masters: Masters,
    pub(crate) nodes: Vec<Node>,
    pub(crate) machines: Vec<Machine>,
    pub(crate) connections: BTreeMap<u64, Connection>,
    /// The snapshots in each place, by the name of their repository.
    pub(crate) repositories: BTreeMap<(Place, String), Vec<Listed>>,
    pub(crate) client: Client,
    pub(crate) batch: Batch,
    /// Agents that the operator has drained at some point.
    pub(crate) drained: BTreeSet<AgentId>,
    pub(crate) faults: Faults,
    pub(crate) check: Checks,
    pub(crate) trace: Trace,
    pub(crate) violation: Option<Violation>,
}

impl World {
    /// Creates a world in which nothing runs yet; its first events start the processes.
    pub(crate) fn new(seed: u64, options: Options) -> Self {
        let mut random = Random::new(seed);
        let count = random.pick(&[1, 1, 1, 1, 3, 3, 3, 3, 3, 5]).unwrap_or(1);
        let mut world = Self::unplanned(random, count, options);
        world.plan();
        world
    }

    /// A world with `count` machines for masters, and without any event.
    pub(crate) fn unplanned(mut random: Random, count: usize, options: Options) -> Self {
        let now = Instant::from_secs(1_000);
        let masters = Masters::new(random.next(), count, TIMING, now);
        Self {
            options,
            now,
            queue: BTreeMap::new(),
            sequence: 0,
            events: 0,
            random,
            wall_offset: 0,
            last_id: 0,
            masters,
            nodes: Vec::new(),
            machines: Vec::new(),
            connections: BTreeMap::new(),
            repositories: BTreeMap::new(),
            client: Client::default(),
            batch: Batch::default(),
            drained: BTreeSet::new(),
            faults: Faults::default(),
            check: Checks::default(),
            trace: Trace::new(options.traces),
            violation: None,
        }
    }

    pub(crate) fn wall(&self) -> Timestamp {
        let elapsed = i64::try_from(self.now.as_millis()).unwrap_or(i64::MAX);
        Timestamp::from_millis(START_MILLIS + elapsed + self.wall_offset)
    }

    pub(crate) fn clocks(&self) -> Now {
        Now { instant: self.now, wall: self.wall() }
    }

    /// Creates a single-node world, using the lowest seed that produces one.
    #[cfg(test)]
    pub(crate) fn with_one_node() -> Self {
        (0..100)
            .map(|seed| Self::new(seed, Options::default()))
            .find(|world| world.nodes.len() == 1)
            .unwrap()
    }

    pub(crate) fn schedule(&mut self, at: Instant, event: Event) {
        self.sequence += 1;
        self.queue.insert((at, self.sequence), event);
    }

    /// Schedules an event for the current process of a node.
    pub(crate) fn schedule_node_event(&mut self, node: usize, delay: Duration, what: NodeEvent) {
        let incarnation = self.nodes[node].incarnation;
        self.schedule(self.now + delay, Event::Node { node, incarnation, what });
    }

    pub(crate) fn fail(&mut self, invariant: &'static str, found: String) {
        self.trace.note(self.now, || format!("VIOLATED {invariant}: {found}"));
        if self.violation.is_none() {
            self.violation = Some(Violation { invariant, found });
        }
    }

    pub(crate) fn fail_if(&mut self, found: Option<Violation>) {
        if let Some(Violation { invariant, found }) = found {
            self.fail(invariant, found);
        }
    }

    /// If a crash is planned for `process`, counts down one step towards that crash. Returns false if the process
    /// crashes at this step.
    pub(crate) fn survives_step(&mut self, process: ProcessId) -> bool {
        let crash_countdown = match process {
            ProcessId::Node(node) => &mut self.nodes[node].crash_countdown,
            ProcessId::Agent(machine) => &mut self.machines[machine].crash_countdown,
        };
        let Some(left) = crash_countdown else { return self.is_alive(process) };
        if *left > 0 {
            *left -= 1;
            return true;
        }
        self.crash_process(process);
        false
    }

    /// Whether a process is running and not paused.
    pub(crate) fn is_responsive(&self, process: ProcessId) -> bool {
        let paused_until = match process {
            ProcessId::Node(node) => self.nodes[node].paused_until,
            ProcessId::Agent(machine) => self.machines[machine].paused_until,
        };
        self.is_alive(process) && paused_until.is_none_or(|until| until < self.now)
    }

    fn is_alive(&self, process: ProcessId) -> bool {
        match process {
            ProcessId::Node(node) => self.nodes[node].is_up,
            ProcessId::Agent(machine) => self.machines[machine].agent.is_some(),
        }
    }

    /// Handles events until an invariant is violated or no event is left before `end`.
    pub(crate) fn run_until(&mut self, end: Instant) {
        while self.violation.is_none() {
            let Some(entry) = self.queue.first_entry().filter(|entry| entry.key().0 <= end) else {
                break;
            };
            let ((at, _), event) = entry.remove_entry();
            self.now = self.now.max(at);
            self.events += 1;
            if self.events > MAX_EVENTS {
                return self
                    .fail("progress", "too many events, so something is looping".to_owned());
            }
            self.dispatch(event);
        }
        self.now = self.now.max(end);
    }

    /// Returns the target process of an event, and that process's incarnation if the event names one.
    fn recipient(&self, event: &Event) -> Option<(ProcessId, Option<u64>)> {
        match event {
            Event::Node { node, incarnation, .. } => {
                Some((ProcessId::Node(*node), Some(*incarnation)))
            }
            Event::CallArrives { node, .. } | Event::BatchCall { node, .. } => {
                Some((ProcessId::Node(*node), None))
            }
            Event::Agent { machine, incarnation, .. } => {
                Some((ProcessId::Agent(*machine), Some(*incarnation)))
            }
            Event::Deliver { connection, to, .. } | Event::Notice { connection, side: to } => {
                let known = self.connections.get(connection)?;
                Some((known.process(*to)?, None))
            }
            Event::StartNode(_)
            | Event::StartAgent(_)
            | Event::Engine { .. }
            | Event::Tick
            | Event::Client
            | Event::Batch
            | Event::Fault(_)
            | Event::Overdue { .. }
            | Event::DiskFree(_)
            | Event::Reachable(_)
            | Event::EngineUp(_)
            | Event::EngineRecovers(_)
            | Event::GuardLooks(_)
            | Event::Round
            | Event::Heal => None,
        }
    }

    fn dispatch(&mut self, event: Event) {
        if let Some((process, incarnation)) = self.recipient(&event) {
            let (is_up, current, paused_until) = match process {
                ProcessId::Node(node) => {
                    let node = &self.nodes[node];
                    (node.is_up, node.incarnation, node.paused_until)
                }
                ProcessId::Agent(machine) => {
                    let machine = &self.machines[machine];
                    (machine.agent.is_some(), machine.incarnation, machine.paused_until)
                }
            };
            if !is_up || incarnation.is_some_and(|incarnation| incarnation != current) {
                return;
            }
            if let Some(until) = paused_until {
                if until >= self.now {
                    return self.schedule(until + Duration::from_nanos(1), event);
                }
                self.resume(process);
            }
        }
        self.handle_event(event);
    }

    fn resume(&mut self, process: ProcessId) {
        match process {
            ProcessId::Node(node) => self.nodes[node].paused_until = None,
            ProcessId::Agent(machine) => self.machines[machine].paused_until = None,
        }
        self.trace.note(self.now, || format!("{process:?} resumes"));
    }

    fn handle_event(&mut self, event: Event) {
        match event {
            Event::StartNode(node) => self.start_node(node),
            Event::Node { node, what, .. } => self.node_event(node, what),
            Event::StartAgent(machine) => self.start_agent(machine),
            Event::Agent { machine, what, .. } => self.agent_event(machine, what),
            Event::Engine { machine, boot, what } => {
                if self.machines[machine].boot == boot {
                    self.engine_event(machine, what);
                }
            }
            Event::Tick => self.tick(),
            Event::Deliver { connection, to, message } => self.deliver(connection, to, message),
            Event::Notice { connection, side } => self.notice(connection, side),
            Event::CallArrives { node, caller, stream, call } => {
                self.call_arrives(node, caller, stream, *call);
            }
            Event::Client => self.client_acts(),
            Event::Batch => self.batch_turn(),
            Event::BatchCall { node, leadership, stream, call } => {
                self.batch_call_arrives(node, leadership, stream, call);
            }
            Event::Fault(fault) => self.fault(fault),
            Event::Overdue { process, incarnation } => self.overdue(process, incarnation),
            Event::DiskFree(node) => self.free_disk(node),
            Event::Reachable(machine) => self.machines[machine].is_reachable = true,
            Event::EngineUp(machine) => self.machines[machine].engine.is_down = false,
            Event::EngineRecovers(machine) => self.end_hang(machine),
            Event::GuardLooks(machine) => self.guard_looks(machine),
            Event::Round => self.sound_machines(),
            Event::Heal => self.heal(),
        }
    }
}
