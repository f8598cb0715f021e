//! The state of the part, and its timers. `commands` and `queries` have its other entry points, and `handlers` says which
//! handler may change what.

mod adoption;
mod affinities;
mod commands;
mod conversion;
mod copying;
mod creation;
mod disk_reports;
mod handlers;
mod host_paths;
mod inspections;
mod instances;
mod launches;
mod leaving;
mod lifecycle;
mod mounting;
mod promotion;
mod protection;
mod queries;
mod renaming;
mod requests;
mod resync;
mod room;
mod sizing;
mod spreading;
mod store;
#[cfg(test)]
mod tests;
mod unwritten;
mod upkeep;
mod view;

use std::time::Duration;

use matching::entropy::Entropy;
use runtime::Part;

pub use self::launches::Prepared;
pub use self::renaming::Rename;
pub use self::room::Seat;
use crate::parts::{Apps, Environment, Pending, Resync, SetIndex, Timer};
use crate::{Context, Event, Inventory};

/// What the flags decide.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The principal that reservations name.
    pub principal: Option<String>,
    /// How long a new set waits for a reservation that its agent may not have made.
    pub reservation_timeout: Duration,
    /// How long the volumes of a destroyed or wiped instance are kept.
    pub keep_volumes_for: Duration,
    /// For how long before its maintenance an agent gets no new data.
    pub maintenance_lead: Option<Duration>,
}

/// The state machine. Its public methods are its commands.
#[derive(Debug)]
pub struct Volumes {
    env: Environment,
    entropy: Entropy,
    inventory: Inventory,
    sets: SetIndex,
    apps: Apps,
    pending: Pending,
    resync: Resync,
    inspections: inspections::Inspections,
    creation: creation::Creation,
    affinities: affinities::Affinities,
    copying: copying::Copying,
}

impl Part for Volumes {
    type Timer = Timer;
    type Message = model::copying::Request;
    type Event = Event;
}

impl Volumes {
    /// A core without volumes. `generation` is that of the cluster.
    pub fn new(settings: Settings, seed: u128, generation: u64) -> Self {
        Self {
            env: Environment::new(settings),
            entropy: Entropy::new(seed),
            inventory: Inventory::default(),
            sets: SetIndex::default(),
            apps: Apps::default(),
            pending: Pending::default(),
            resync: Resync::new(generation),
            inspections: inspections::Inspections::default(),
            creation: creation::Creation::default(),
            affinities: affinities::Affinities::default(),
            copying: copying::Copying::default(),
        }
    }

    /// Handles the timers that are due.
    pub fn tick(&mut self, cx: &mut Context) {
        while let Some(timer) = cx.take_due_timer() {
            match timer {
                Timer::Scan => self.pending.scan.end(),
                Timer::Reservation(label) => self.store(cx).check_reservation(&label),
                Timer::Expiry(label) => self.store(cx).expire(&label),
                Timer::Copies(label) => self.copying.wake(label),
                Timer::Channel(agent) => self.copying.poll_channel(&agent),
                Timer::Inspection(agent) => self.disks(cx).inspect_again(&agent),
                Timer::Resync => self.disks(cx).review_resync(),
                Timer::Placing(path) => self.placement(cx).widen_search(path),
                Timer::Colocation => cx.want_offers(),
            }
        }
    }

    /// Takes a step with one set or one name that needs that, or else with the groups. Returns whether there was any.
    pub fn reconcile_next(&mut self, cx: &mut Context) -> bool {
        if let Some(label) = self.copying.next_due() {
            self.copies(cx).reconcile_set(&label);
            true
        } else if let Some(path) = self.pending.names.pop_first() {
            self.placement(cx).review_name(&path);
            true
        } else {
            self.users(cx).review_due_groups()
        }
    }
}
