//! Machines and their maintenance schedule, as validated values.
//!
//! A machine is in at most one window, and every machine that is down is in the schedule.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use prost::Message as _;
use proto::link::AgentDescription;
use proto::mesos::v1::maintenance::Schedule;
use proto::mesos::v1::{MachineId, Unavailability};

use crate::switches::refusal::{InvalidSwitch, check_size};

/// Identifies a machine. Compat: an agent belongs to a machine only if both the host name (ignoring case) and the IP
/// address match.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Machine {
    hostname: String,
    ip: String,
}

impl Machine {
    pub(crate) fn new(hostname: &str, ip: &str) -> Self {
        Self { hostname: hostname.to_ascii_lowercase(), ip: ip.to_owned() }
    }

    /// Returns the machine of an agent.
    pub fn of(agent: &AgentDescription) -> Self {
        Self::new(&agent.info.hostname, agent.address.ip())
    }

    /// Returns the machine's id in the API format.
    pub fn id(&self) -> MachineId {
        let present = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        MachineId { hostname: present(&self.hostname), ip: present(&self.ip) }
    }

    fn read(id: &MachineId) -> Result<Self, InvalidSwitch> {
        if id.hostname().is_empty() && id.ip().is_empty() {
            return Err(InvalidSwitch::EmptyMachine);
        }
        if !id.ip().is_empty() && id.ip().parse::<IpAddr>().is_err() {
            return Err(InvalidSwitch::Ip(id.ip().to_owned()));
        }
        Ok(Self::new(id.hostname(), id.ip()))
    }
}

impl fmt::Display for Machine {
    /// Compat: Mesos formats a machine as JSON in its error messages.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&serde_json::to_string(&self.id()).map_err(|_| fmt::Error)?)
    }
}

/// The maintenance schedule and the machines that are down.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Maintenance {
    schedule: Schedule,
    windows: BTreeMap<Machine, Unavailability>,
    down: BTreeSet<Machine>,
}

impl Maintenance {
    pub(crate) fn new(schedule: Schedule, down: BTreeSet<Machine>) -> Result<Self, InvalidSwitch> {
        check_size("schedule", schedule.encoded_len())?;
        let mut windows = BTreeMap::new();
        for window in &schedule.windows {
            if window.machine_ids.is_empty() {
                return Err(InvalidSwitch::EmptyWindow);
            }
            if window.unavailability.duration.is_some_and(|duration| duration.nanoseconds < 0) {
                return Err(InvalidSwitch::NegativeDuration);
            }
            for id in &window.machine_ids {
                let machine = Machine::read(id)?;
                if windows.insert(machine.clone(), window.unavailability).is_some() {
                    return Err(InvalidSwitch::DuplicateMachine(machine));
                }
            }
        }
        if let Some(machine) = down.iter().find(|machine| !windows.contains_key(*machine)) {
            return Err(InvalidSwitch::DownNotInSchedule(machine.clone()));
        }
        Ok(Self { schedule, windows, down })
    }

    /// Returns the schedule as the operator sent it, minus any machines that have since been brought up.
    pub const fn schedule(&self) -> &Schedule {
        &self.schedule
    }

    /// Returns the window of every machine in the schedule.
    pub const fn windows(&self) -> &BTreeMap<Machine, Unavailability> {
        &self.windows
    }

    /// Returns the machines that are down.
    pub const fn down(&self) -> &BTreeSet<Machine> {
        &self.down
    }

    /// Returns the maintenance window of an agent's machine.
    pub fn window_of(&self, agent: &AgentDescription) -> Option<Unavailability> {
        self.windows.get(&Machine::of(agent)).copied()
    }

    pub(super) fn with_down(&self, ids: &[MachineId]) -> Result<Self, InvalidSwitch> {
        let machines = self.scheduled(ids)?;
        if let Some(machine) = machines.intersection(&self.down).next() {
            return Err(InvalidSwitch::AlreadyDown(machine.clone()));
        }
        Self::new(self.schedule.clone(), &self.down | &machines)
    }

    pub(super) fn with_up(&self, ids: &[MachineId]) -> Result<Self, InvalidSwitch> {
        let machines = self.scheduled(ids)?;
        if let Some(machine) = machines.difference(&self.down).next() {
            return Err(InvalidSwitch::NotDown(machine.clone()));
        }
        Self::new(self.schedule_without(&machines), &self.down - &machines)
    }

    pub(super) fn without(&self, ids: &[MachineId]) -> Result<Self, InvalidSwitch> {
        Self::new(self.schedule_without(&self.scheduled(ids)?), self.down.clone())
    }

    fn schedule_without(&self, machines: &BTreeSet<Machine>) -> Schedule {
        let mut schedule = self.schedule.clone();
        schedule.windows.retain_mut(|window| {
            window
                .machine_ids
                .retain(|id| !machines.contains(&Machine::new(id.hostname(), id.ip())));
            !window.machine_ids.is_empty()
        });
        schedule
    }

    /// Reads a list of distinct machines that are all in the schedule.
    fn scheduled(&self, ids: &[MachineId]) -> Result<BTreeSet<Machine>, InvalidSwitch> {
        let mut machines = BTreeSet::new();
        for id in ids {
            let machine = Machine::read(id)?;
            if !self.windows.contains_key(&machine) {
                return Err(InvalidSwitch::NotScheduled(machine));
            }
            if let Some(machine) = machines.replace(machine) {
                return Err(InvalidSwitch::DuplicateMachine(machine));
            }
        }
        if machines.is_empty() { Err(InvalidSwitch::NoMachines) } else { Ok(machines) }
    }
}
