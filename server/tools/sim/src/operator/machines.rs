//! What the operator does to machines.

use std::collections::BTreeMap;
use std::time::Duration;

use coordination::Election;
use marathon_core::Snapshot;
use master_core::Switch;
use model::RequestId;

use super::{MACHINES, Operator};
use crate::event::ProcessId;
use crate::faults::Fault;
use crate::invariants::data::Writer;

const RESTART: Duration = Duration::from_millis(500);
/// Long enough for a machine to be declared lost, and its volumes rescued.
const OUTAGE: Duration = Duration::from_secs(45);
/// Longer than a hearing lasts.
const HEARING: Duration = Duration::from_secs(90);

#[derive(Clone)]
pub(super) struct Backup {
    file: Vec<u8>,
    generation: u64,
    may_start_empty: BTreeMap<Writer, u32>,
}

impl Operator {
    /// Returns what was done.
    pub(super) fn meddle(&mut self, state: &Snapshot) -> Option<&'static str> {
        let machine = self.random.index(MACHINES);
        Some(match self.random.below(100) {
            0..25 => state.volumes.all().next().map(|_| self.back_up())?,
            25..45 => self.restore()?,
            _ if self.world.machines[machine].disk.hides_any() => {
                self.mount(machine);
                "mount a disk"
            }
            45..55 => {
                self.reinstall(machine, RESTART);
                "empty a work directory"
            }
            55..62 => self.remove(machine)?,
            62..70 => {
                self.world.crash_machine(machine, RESTART);
                self.world.machines[machine].disk.hide(true);
                "hide a disk"
            }
            70..80 => {
                self.world.crash_machine(machine, OUTAGE);
                "switch a machine off"
            }
            _ => self.cause_fault(machine)?,
        })
    }

    pub(super) fn cause_fault(&mut self, machine: usize) -> Option<&'static str> {
        let [agent, master] = [ProcessId::Agent(machine), ProcessId::Node(0)].map(Fault::Kill);
        let all = [agent, master, Fault::Isolate(machine), Fault::Depose(0, Election::Marathon)];
        self.world.fault(self.random.pick(&all)?);
        Some("cause a fault")
    }

    pub(super) fn mount(&mut self, machine: usize) {
        if self.world.machines[machine].disk.hides_any() {
            self.world.machines[machine].disk.hide(false);
            self.world.crash_agent(machine, RESTART);
        }
    }

    fn reinstall(&mut self, machine: usize, time: Duration) {
        self.world.crash_machine(machine, time);
        let machine = &mut self.world.machines[machine];
        machine.installs += 1;
        (machine.journal, machine.engine.containers) = Default::default();
    }

    /// The machine joins again later, with its disk.
    fn remove(&mut self, machine: usize) -> Option<&'static str> {
        let agent =
            self.world.machines[machine].agent.as_ref()?.driver.pipeline.core().id()?.clone();
        self.reinstall(machine, OUTAGE);
        let (request, switch) = (RequestId(u64::MAX), Switch::MarkGone(agent));
        self.world.enqueue_for_master(0, master_core::Command::Operate { request, switch });
        Some("remove a machine")
    }

    pub(super) fn back_up(&mut self) -> &'static str {
        self.world.crash_node(0, RESTART);
        let (file, may_start_empty) =
            (self.world.masters.back_up(0), self.data().may_start_empty.clone());
        self.backups.push(Backup { file, generation: self.generation, may_start_empty });
        "take a backup"
    }

    pub(super) fn restore(&mut self) -> Option<&'static str> {
        let backup = self.random.pick(&self.backups)?;
        self.world.crash_node(0, RESTART);
        self.generation += 1;
        self.world.masters.restore(0, &backup.file, self.generation - backup.generation);
        for (writer, count) in backup.may_start_empty {
            *self.data().empty_starts(writer) += count;
        }
        self.data().unheard.clear();
        self.hearing_until = self.world.now + HEARING;
        Some("restore a backup")
    }

    pub(super) fn note_absent_machines(&mut self) {
        for at in 0..MACHINES {
            let it = &self.world.machines[at];
            if self.world.now < self.hearing_until
                && (it.agent.is_none() || !it.is_reachable || it.disk.hides_any())
            {
                self.data().unheard.insert(at);
            }
        }
    }
}
