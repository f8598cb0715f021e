//! Fault injection. The seed determines which faults occur and when. All faults are healed at the end.

use std::time::Duration;

use coordination::Election;
use model::Instant;

use crate::batch::Batch;
use crate::event::{Event, ProcessId, Side};
use crate::machine::Machine;
use crate::machine::engine::Container;
use crate::node::Node;
use crate::world::World;

/// A fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    /// A process crashes at one of its next steps.
    Kill(ProcessId),
    /// A process is paused for a while.
    Pause(ProcessId),
    /// A machine loses power.
    PowerOff(usize),
    /// A node loses its leadership, but its process keeps running.
    Depose(usize, Election),
    /// The link of an agent breaks.
    CutLink(usize),
    /// The link of an agent breaks, and both sides notice at once.
    ResetLink(usize),
    /// A machine is unreachable for a while.
    Isolate(usize),
    /// Marathon's event stream breaks.
    CutStream(usize),
    /// A container exits by itself.
    EndContainer(usize),
    /// Somebody removes a container by hand.
    RemoveContainer(usize),
    /// A container engine is stopped for a while.
    StopEngine(usize),
    /// A container engine accepts calls but does not answer for a while, or until all faults are healed.
    HangEngine(usize),
    /// A container keeps running but no longer answers health checks.
    MakeUnhealthy(usize),
    /// A node's disk is full for a while.
    FillDisk(usize),
    /// A node is cut off from the other nodes, while agents and frameworks still reach it.
    IsolateNode(usize),
    /// A fault in the masters' network, or in one master's disk or clock.
    DisturbMasters,
    /// The wall clock jumps.
    JumpClock,
}

/// Current state of the faults.
#[derive(Debug, Default)]
pub(crate) struct Faults {
    /// Whether all faults have been healed.
    pub(crate) is_over: bool,
    pub(crate) ends_at: Instant,
    /// Whether scheduler API calls are sometimes lost.
    pub(crate) loses_calls: bool,
    /// Percentage of containers that exit by themselves shortly after starting.
    pub(crate) short_lived_percent: u64,
}

impl World {
    /// Chooses the size of the world and plans all faults.
    pub(crate) fn plan(&mut self) {
        let nodes = self.masters.hosts.len();
        self.schedule(self.now + self.masters.tick, Event::Tick);
        let machines = self.random.between(2, 3);
        for node in 0..nodes {
            self.nodes.push(Node::default());
            let at = self.now + self.random.millis(0, 300);
            self.schedule(at, Event::StartNode(node));
        }
        for machine in 0..usize::try_from(machines).unwrap_or(2) {
            self.machines.push(Machine { is_reachable: true, ..Machine::default() });
            // The third agent joins later.
            let latest = if machine < 2 { 500 } else { 40_000 };
            let at = self.now + self.random.millis(0, latest);
            self.schedule(at, Event::StartAgent(machine));
        }
        let batch_tasks = self.random.pick(&[0, 1, 2, 3]).unwrap_or(0);
        self.batch = Batch::new(batch_tasks);
        self.schedule(self.now + Duration::from_millis(900), Event::Batch);
        let start = self.now;
        let length = self.random.millis(15_000, 100_000);
        self.faults.ends_at = start + length;
        self.faults.loses_calls = self.random.percent(20);
        self.faults.short_lived_percent = self.random.pick(&[0, 0, 10, 40]).unwrap_or(0);
        let count = self.random.pick(&[0, 3, 8, 15, 25, 40]).unwrap_or(0);
        let millis = u64::try_from(length.as_millis()).unwrap_or(0);
        for _ in 0..count {
            let fault = self.draw_fault();
            let at = start + self.random.millis(1_500, millis);
            self.schedule(at, Event::Fault(fault));
        }
        if nodes > 1 && self.random.percent(70) {
            let at = start + self.random.millis(3_000, millis);
            self.schedule(at, Event::Fault(Fault::IsolateNode(0)));
        }
        self.schedule(start + Duration::from_millis(600), Event::Client);
        self.schedule(self.faults.ends_at, Event::Heal);
    }

    fn draw_fault(&mut self) -> Fault {
        let node = self.random.index(self.nodes.len());
        let machine = self.random.index(self.machines.len());
        match self.random.below(110) {
            0..16 => Fault::Kill(ProcessId::Node(node)),
            16..36 => Fault::Kill(ProcessId::Agent(machine)),
            36..42 => Fault::Pause(ProcessId::Node(node)),
            42..47 => Fault::Pause(ProcessId::Agent(machine)),
            47..55 => Fault::PowerOff(machine),
            55..60 => Fault::Depose(node, Election::Mesos),
            60..65 => Fault::Depose(node, Election::Marathon),
            65..72 => Fault::CutLink(machine),
            72..78 => Fault::Isolate(machine),
            78..83 => Fault::CutStream(node),
            83..86 => Fault::EndContainer(machine),
            86..89 => Fault::MakeUnhealthy(machine),
            89..92 => Fault::RemoveContainer(machine),
            92..94 => Fault::HangEngine(machine),
            94..95 => Fault::StopEngine(machine),
            95..97 => Fault::FillDisk(node),
            97..99 => Fault::IsolateNode(node),
            99 => Fault::JumpClock,
            _ => Fault::DisturbMasters,
        }
    }

    pub(crate) fn fault(&mut self, fault: Fault) {
        self.trace.note(self.now, || format!("fault: {fault:?}"));
        match fault {
            Fault::Kill(process) => self.plan_crash(process),
            Fault::Pause(process) => self.pause(process),
            Fault::PowerOff(machine) => {
                let downtime = self.outage_duration();
                self.crash_machine(machine, downtime);
            }
            Fault::Depose(node, role) => {
                if self.leadership_of(node, role).is_some() {
                    self.end_leadership(node, role);
                }
            }
            Fault::CutLink(machine) => {
                if let Some(connection) = self.link_of(machine) {
                    self.cut_soon(connection);
                }
            }
            Fault::ResetLink(machine) => {
                let soon = self.random.millis(0, 20);
                if let Some(connection) = self.link_of(machine) {
                    self.cut(connection, soon, soon);
                }
            }
            Fault::Isolate(machine) => self.isolate(machine),
            Fault::CutStream(node) => {
                let both = [self.stream_of(node), self.batch.stream()];
                if let Some(connection) = self.random.pick(&both).flatten() {
                    self.cut_soon(connection);
                }
            }
            Fault::EndContainer(machine) | Fault::RemoveContainer(machine) => {
                let containers = &self.machines[machine].engine.containers;
                let running = containers.iter().filter(|(_, container)| container.is_running());
                let names: Vec<String> = running.map(|(name, _)| name.clone()).collect();
                let Some(name) = self.random.pick(&names) else { return };
                match fault {
                    Fault::RemoveContainer(_) => {
                        let container = self.machines[machine].engine.containers.get(&name);
                        if let Some(task) = container.map(Container::task) {
                            self.check.started.removed_manually(&task);
                        }
                        self.remove_container(machine, &name);
                    }
                    _ => self.end_container(machine, &name, 1),
                }
            }
            Fault::StopEngine(machine) => {
                self.machines[machine].engine.is_down = true;
                let restored_at = self.now + self.random.millis(500, 10_000);
                self.schedule(restored_at, Event::EngineUp(machine));
            }
            Fault::HangEngine(machine) => {
                let length = match self.random.below(4) {
                    0 => self.faults.ends_at.duration_since(self.now),
                    1 => self.random.millis(8_000, 40_000),
                    _ => self.random.millis(200, 8_000),
                };
                self.hang_engine(machine, length);
            }
            Fault::MakeUnhealthy(machine) => self.make_unhealthy(machine),
            Fault::FillDisk(node) => {
                let free = self.now + self.random.millis(200, 15_000);
                self.fill_disk(node, free);
            }
            Fault::IsolateNode(node) => {
                // Prefer the leader, because faults there are the most likely to expose bugs.
                let leading = (0..self.nodes.len())
                    .find(|node| self.leadership_of(*node, Election::Mesos).is_some());
                self.isolate_node(leading.unwrap_or(node));
            }
            Fault::DisturbMasters => {
                let what = self.masters.disturb();
                self.trace.note(self.now, || what);
            }
            Fault::JumpClock => {
                self.check.residents.iter_mut().for_each(|it| it.clock_jumped());
                let jump = i64::try_from(self.random.below(7_200_000)).unwrap_or(0) - 3_600_000;
                self.wall_offset += jump;
            }
        }
    }

    /// Returns the length of an outage: usually short, sometimes longer than any time-out.
    fn outage_duration(&mut self) -> Duration {
        match self.random.below(10) {
            0 => self.random.millis(20_000, 80_000),
            1..4 => self.random.millis(2_000, 20_000),
            _ => self.random.millis(20, 2_000),
        }
    }

    fn plan_crash(&mut self, process: ProcessId) {
        let steps = self.random.pick(&[0, 1, 2, 4, 8, 16, 40]).unwrap_or(0);
        let steps = self.random.between(0, steps);
        let incarnation = match process {
            ProcessId::Node(node) => {
                self.nodes[node].crash_countdown = Some(steps);
                self.nodes[node].incarnation
            }
            ProcessId::Agent(machine) => {
                self.machines[machine].crash_countdown = Some(steps);
                self.machines[machine].incarnation
            }
        };
        let at = self.now + Duration::from_secs(8);
        self.schedule(at, Event::Overdue { process, incarnation });
    }

    /// Crashes a process that has reached its planned crash point.
    pub(crate) fn crash_process(&mut self, process: ProcessId) {
        let downtime =
            if self.faults.is_over { Duration::from_millis(200) } else { self.outage_duration() };
        match process {
            ProcessId::Node(node) => self.crash_node(node, downtime),
            ProcessId::Agent(machine) => self.crash_agent(machine, downtime),
        }
    }

    pub(crate) fn overdue(&mut self, process: ProcessId, incarnation: u64) {
        let (current, crash_countdown) = match process {
            ProcessId::Node(node) => {
                (self.nodes[node].incarnation, self.nodes[node].crash_countdown)
            }
            ProcessId::Agent(machine) => {
                (self.machines[machine].incarnation, self.machines[machine].crash_countdown)
            }
        };
        if current == incarnation && crash_countdown.is_some() {
            self.crash_process(process);
        }
    }

    fn pause(&mut self, process: ProcessId) {
        let until = self.now + self.outage_duration();
        match process {
            ProcessId::Node(node) if self.nodes[node].is_up => {
                let paused_until = &mut self.nodes[node].paused_until;
                // Never shorten a pause. Some events have already been postponed until the end of the pause. If the
                // pause ended earlier, newer events would overtake them.
                *paused_until = (*paused_until).max(Some(until));
                self.masters.hosts[node].paused_until = paused_until.unwrap_or(until);
            }
            ProcessId::Agent(machine) if self.machines[machine].agent.is_some() => {
                let paused_until = &mut self.machines[machine].paused_until;
                *paused_until = (*paused_until).max(Some(until));
            }
            ProcessId::Node(_) | ProcessId::Agent(_) => {}
        }
    }

    /// Cuts a node off from the other nodes. Also resets the agents' links repeatedly, so that agents try each master
    /// in turn.
    fn isolate_node(&mut self, node: usize) {
        if self.nodes.len() == 1 || !self.nodes[node].is_up {
            return; // A single node is its own quorum.
        }
        let length = self.random.millis(4_000, 12_000);
        self.masters.isolate(node, length);
        let millis = u64::try_from(length.as_millis()).unwrap_or(0);
        for machine in 0..self.machines.len() {
            for _ in 0..6 {
                let at = self.now + self.random.millis(0, millis);
                self.schedule(at, Event::Fault(Fault::ResetLink(machine)));
            }
        }
    }

    fn cut_soon(&mut self, connection: u64) {
        let (master, remote) = (self.random.millis(0, 20_000), self.random.millis(0, 20_000));
        let soon = self.random.millis(0, 20);
        match self.random.below(3) {
            0 => self.cut(connection, soon, soon),
            1 => self.cut(connection, soon, remote),
            _ => self.cut(connection, master, soon),
        }
    }

    fn isolate(&mut self, machine: usize) {
        self.machines[machine].is_reachable = false;
        if let Some(connection) = self.link_of(machine) {
            self.cut_soon(connection);
        }
        let restored_at = self.now + self.outage_duration();
        self.schedule(restored_at, Event::Reachable(machine));
    }

    /// Ends every fault and restarts whatever is down.
    pub(crate) fn heal(&mut self) {
        self.trace.note(self.now, || "all faults healed".to_owned());
        self.faults.is_over = true;
        self.faults.loses_calls = false;
        // Paused processes are not resumed here; each one resumes at its scheduled time. If a process resumed early,
        // new events could overtake the events that were postponed until the end of its pause.
        for node in 0..self.nodes.len() {
            self.nodes[node].crash_countdown = None;
            self.free_disk(node);
            self.start_node(node);
        }
        for machine in 0..self.machines.len() {
            self.machines[machine].crash_countdown = None;
            self.machines[machine].is_reachable = true;
            self.machines[machine].engine.is_down = false;
            self.end_hang(machine);
            self.start_agent(machine);
        }
        // Make both sides of each broken connection notice the break soon.
        let broken = self.connections.iter().filter(|(_, connection)| connection.is_broken);
        for connection in broken.map(|(number, _)| *number).collect::<Vec<_>>() {
            let at = self.now + self.random.millis(1, 500);
            self.schedule(at, Event::Notice { connection, side: Side::Master });
            self.schedule(at, Event::Notice { connection, side: Side::Remote });
        }
    }
}
