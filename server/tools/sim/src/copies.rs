//! A run in which the resident app's data is copied, moved and restored, and what must hold in it.
//!
//! Of all the folders that descend from one, at most one is in use at a time. The folder that a move has filled has all that
//! was ever written to its source.

use std::collections::BTreeMap;
use std::time::Duration;

use agent_core::container::VolumeMount;
use coordination::Election;
use marathon_core::command::{CopyChange, Restore, VolumeChange};
use marathon_core::{Command, Snapshot};
use model::copying::Fingerprint;
use model::{AppId, RequestId};
use wire::volumes::{Protection, Reason, State};

use crate::borrower::TARGET;
use crate::event::{Event, ProcessId};
use crate::faults::Fault;
use crate::random::Random;
use crate::residents::{APP, Residents};
use crate::world::World;
use crate::{Failure, Options, Report};

/// How long the operator goes on after the clients have stopped changing the app, so that losses can be waited out.
const OVERTIME: Duration = Duration::from_secs(100);
/// Longer than it takes to declare a machine lost, and for its leases to end.
const OUTAGE: Duration = Duration::from_secs(45);

/// What has been written and copied.
#[derive(Debug, Default)]
pub(crate) struct Copies {
    /// How many runs each folder has had.
    runs: BTreeMap<String, usize>,
    parts: Vec<Part>,
    pub(crate) has_borrower: bool,
    /// How many of its containers have started on a copy.
    followed: usize,
    /// The part with which each folder has been filled.
    origins: BTreeMap<String, Part>,
}

#[derive(Debug, Clone)]
struct Part {
    folder: String,
    runs: usize,
    /// Whether it is the last copy of a move.
    is_final: bool,
}

/// How many sets have been left behind in a run, by why.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Transfers {
    /// By a move.
    pub moved: usize,
    /// By a restore.
    pub replaced: usize,
    /// With their machine.
    pub lost: usize,
    /// How often a borrower has started on what took their place.
    pub followed: usize,
}

impl Copies {
    /// Returns the id of a new part.
    pub(crate) fn stored(&mut self, folder: &str, is_final: bool) -> String {
        let runs = self.runs.get(folder).copied().unwrap_or(0);
        self.parts.push(Part { folder: folder.to_owned(), runs, is_final });
        (self.parts.len() - 1).to_string()
    }

    /// Each run counts as one write.
    pub(crate) fn fingerprint(&self, folder: &str) -> Fingerprint {
        let runs = self.runs.get(folder).copied().unwrap_or(0) as u64;
        Fingerprint {
            hash: runs,
            entries: runs + u64::from(self.origins.contains_key(folder)),
            bytes: 0,
        }
    }

    pub(crate) fn filled(&mut self, folder: String, part: &str) {
        self.origins.extend(part.parse().ok().map(|at: usize| (folder, self.parts[at].clone())));
    }

    fn ancestor<'a>(&'a self, folder: &'a str) -> &'a str {
        self.origins.get(folder).map_or(folder, |it| self.ancestor(&it.folder))
    }
}

impl World {
    /// Runs when a container has started, and has survived the guard.
    pub(crate) fn check_copies(&mut self, machine: usize, name: &str) {
        let container =
            self.machines[machine].engine.containers.get(name).filter(|it| it.is_running());
        let Some(VolumeMount { source: folder, target, .. }) =
            container.and_then(|it| it.data().next()).cloned()
        else {
            return;
        };
        let copies = &mut self.check.copies;
        *copies.runs.entry(folder.clone()).or_default() += 1;
        copies.followed += usize::from(target == TARGET && copies.origins.contains_key(&folder));
        let copies = &self.check.copies;
        let running = self
            .machines
            .iter()
            .flat_map(|it| it.engine.containers.values())
            .filter(|it| it.is_running());
        let mut in_use = running.filter_map(|it| it.data().next());
        // Who may share one folder is for `check_residents` to say.
        let has_rival = in_use.any(|it| {
            it.source != folder && copies.ancestor(&it.source) == copies.ancestor(&folder)
        });
        let mut moves =
            copies.origins.iter().filter(|(to, it)| it.is_final && copies.runs.contains_key(*to));
        if let Some((to, from)) =
            moves.find(|(_, it)| copies.runs.get(&it.folder).copied().unwrap_or(0) != it.runs)
        {
            self.fail("copies", format!("{to} lacks a run of {}", from.folder));
        } else if has_rival {
            self.fail("copies", format!("the data of {folder} has two writers"));
        }
    }

    pub(crate) fn marathon_leader(&self) -> Option<(usize, Snapshot)> {
        let leads = |node: &usize| {
            self.leadership_of(*node, Election::Marathon).is_some()
                && self.is_responsive(ProcessId::Node(*node))
        };
        let node = (0..self.nodes.len()).find(leads).filter(|it| !self.nodes[*it].disk.is_full)?;
        Some((node, self.nodes[node].marathon.as_ref()?.published.clone()))
    }

    /// Now and then, has the operator protect, move or restore the data.
    pub(crate) fn ask_for_copy(&mut self, random: &mut Random) {
        let Some((node, state)) = self.marathon_leader() else { return };
        if let Some(command) = request(&state, random) {
            self.trace.note(self.now, || format!("operator: {command:?}"));
            self.enqueue_for_marathon(node, command);
        }
    }

    /// Strikes where the data is: cuts a machine off for long, or crashes its agent or a master at one of the next steps.
    fn strike(&mut self, random: &mut Random) {
        let (machine, node) = (random.index(self.machines.len()), random.index(self.nodes.len()));
        let is_leased = !self.machines[machine].leases.is_empty();
        match random.below(100) {
            0..30 if is_leased && self.machines.iter().all(|it| it.is_reachable) => {
                self.machines[machine].is_reachable = false;
                self.fault(Fault::CutLink(machine));
                self.schedule(self.now + OUTAGE, Event::Reachable(machine));
            }
            30..40 => self.fault(Fault::Kill(ProcessId::Agent(machine))),
            40..42 => self.fault(Fault::Kill(ProcessId::Node(node))),
            _ => {}
        }
    }
}

/// Like [`run`](crate::run), with a resident app and an operator who protects, moves and restores the data.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_copies(seed: u64, options: Options) -> Result<(Report, Transfers), Box<Failure>> {
    operate(seed, World::new(seed, options))
}

pub(crate) fn operate(seed: u64, mut world: World) -> Result<(Report, Transfers), Box<Failure>> {
    let (mut random, mut left) = (Random::new(!seed), BTreeMap::new());
    world.check.residents = Some(Residents::default());
    while world.violation.is_none() && world.now < world.faults.ends_at + OVERTIME {
        world.run_until(world.now + Duration::from_secs(1));
        if world.faults.is_over {
            world.strike(&mut random);
        }
        let Some((_, state)) = world.marathon_leader() else { continue };
        for home in state.volumes.all() {
            if let State::Kept { reason, .. } = state.volumes.state_of(home) {
                left.insert(home.label.clone(), reason);
            }
        }
        world.ask_for_copy(&mut random);
    }
    world.heal();
    let count = |reason| left.values().filter(|it| **it == reason).count();
    let transfers = Transfers {
        moved: count(Reason::Moved),
        replaced: count(Reason::Replaced),
        lost: count(Reason::Lost),
        followed: world.check.copies.followed,
    };
    crate::settle(seed, world).map(|report| (report, transfers))
}

fn request(state: &Snapshot, random: &mut Random) -> Option<Command> {
    // No client waits for this id, so the reply is dropped.
    let (request, app) = (RequestId(u64::MAX), AppId::parse(APP).ok()?);
    let draw = random.below(100);
    if !state.volumes.protections.contains_key(&volumes_core::Owner::from(&app)) || draw < 3 {
        let protection = Protection {
            every_seconds: Some(10),
            restore_on_loss: random.percent(80),
            ..Protection::default()
        };
        return Some(Command::SetProtection { request, app, protection });
    }
    let change = match draw {
        3..13 => CopyChange::Move { host: None },
        13..18 => CopyChange::Restore(Restore::default()),
        18..22 => CopyChange::Snapshot { user: None },
        22..26 => CopyChange::Cancel,
        _ => return None,
    };
    let held = state.volumes.of(&app).filter(|it| it.is_held()).flat_map(|it| &it.volumes);
    let volume = random.pick(&Vec::from_iter(held.map(|it| it.uuid().to_owned())))?;
    Some(Command::ChangeVolume { request, volume, change: VolumeChange::Copy(change) })
}
