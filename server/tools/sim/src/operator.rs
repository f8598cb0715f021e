//! A run in which an operator makes ordinary mistakes with a database, in any order and among crashes, for one
//! [`Mounting`] of its data.
//!
//! `invariants::data` checks the two rules throughout. In the end all disks are back, and every instance must run, or say
//! why it waits for a person.

mod deploys;
mod machines;
mod protections;
mod requests;

use std::collections::BTreeMap;
use std::time::Duration;

use marathon_core::Snapshot;
use marathon_core::instance::Condition;
use model::{Instant, VolumeId};
use volumes_core::VolumeSet;
use wire::volumes::Doubt;

use crate::event::Event;
use crate::invariants::data::{Data, HOST_PATH, Mounting, folder_on};
use crate::machine::Machine;
use crate::machine::errands::path_of;
use crate::node::Node;
use crate::random::Random;
use crate::world::World;
use crate::{CONVERGENCE_TIMEOUT, Failure, Options, Report};

pub use self::protections::run_with_protections;

const TURNS: usize = 60;
const MACHINES: usize = 3;

/// How often the operator has done each thing.
pub type Deeds = BTreeMap<&'static str, usize>;

struct Operator {
    world: World,
    random: Random,
    backups: Vec<machines::Backup>,
    generation: u64,
    /// Until when a machine that goes away may miss the hearing.
    hearing_until: Instant,
    /// The path of each volume's folder.
    folders: BTreeMap<VolumeId, String>,
    deeds: Deeds,
}

/// Runs one master, three agents and the operator.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_mounting(
    mounting: Mounting,
    seed: u64,
    options: Options,
) -> Result<(Report, Deeds), Box<Failure>> {
    let mut operator = Operator::new(seed, options);
    operator.data().mounting = mounting;
    for _ in 0..TURNS {
        let pause = operator.random.pick(&[1, 2, 4, 8, 20]).unwrap_or(1);
        operator.wait(pause);
        operator.act();
    }
    let healing = operator.settle();
    operator.finish(seed, healing)
}

/// The same with persistent volumes or a named one, by the seed.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_operator(seed: u64, options: Options) -> Result<(Report, Deeds), Box<Failure>> {
    run_with_mounting(
        if seed % 4 >= 2 { Mounting::Named } else { Mounting::Persistent },
        seed,
        options,
    )
}

impl Operator {
    fn new(seed: u64, options: Options) -> Self {
        let mut world = World::unplanned(Random::new(seed), 1, options);
        world.nodes.push(Node::default());
        world
            .machines
            .resize_with(MACHINES, || Machine { is_reachable: true, ..Machine::default() });
        for event in [Event::StartNode(0), Event::Tick]
            .into_iter()
            .chain((0..MACHINES).map(Event::StartAgent))
        {
            world.schedule(world.now + world.masters.tick, event);
        }
        let (backups, generation, hearing_until, folders, deeds) = Default::default();
        Self {
            world,
            random: Random::new(!seed),
            backups,
            generation,
            hearing_until,
            folders,
            deeds,
        }
    }

    fn finish(self, seed: u64, healing: Duration) -> Result<(Report, Deeds), Box<Failure>> {
        let Self { world, deeds, .. } = self;
        match world.violation {
            Some(violation) => {
                Err(Box::new(Failure { seed, violation, trace: world.trace.into_lines() }))
            }
            None => Ok((Report { events: world.events, healing }, deeds)),
        }
    }

    fn data(&mut self) -> &mut Data {
        self.world.check.data.get_or_insert_default()
    }

    fn wait(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.note_absent_machines();
            let reported = self.report_writes();
            self.world.run_until(self.world.now + Duration::from_secs(1));
            for (at, machine) in self.world.machines.iter().enumerate() {
                let all = machine
                    .agent
                    .iter()
                    .flat_map(|it| it.driver.pipeline.core().snapshot().holdings.folders);
                self.folders.extend(all.map(|((_, id), folder)| (id, path_of(at, &folder))));
            }
            self.note_heard(&reported);
        }
    }

    /// Has some agents look at their volumes, and returns the folders whose first writes they have just reported.
    fn report_writes(&mut self) -> Vec<String> {
        let mut reported = Vec::new();
        for machine in 0..MACHINES {
            if self.data().mounting.follows_writes() && self.random.percent(30) {
                self.world.report_store(machine);
                let own = self
                    .data()
                    .unreported
                    .keys()
                    .filter(|it| it.starts_with(&format!("/machine{machine}/")));
                reported.extend(own.cloned());
            }
        }
        reported
    }

    /// From now on, nothing excuses an empty start in place of those of `reported` that the leader shows as written.
    fn note_heard(&mut self, reported: &[String]) {
        let Some((_, state)) = self.world.marathon_leader().filter(|_| !reported.is_empty()) else {
            return;
        };
        let is_heard = |set: &VolumeSet| {
            set.is_held() && !state.is_unwritten_set(set) && !state.volumes.is_lost(set)
        };
        let heard =
            state.volumes.all().filter(|it| is_heard(it)).filter_map(|it| self.folder_of(it));
        for folder in Vec::from_iter(heard.filter(|it| reported.contains(it))) {
            self.data().unreported.remove(&folder);
        }
    }

    fn folder_of(&self, set: &VolumeSet) -> Option<String> {
        let own = self.folders.get(&set.volumes.first()?.id)?;
        let machine = (0..MACHINES).find(|it| own.starts_with(&format!("/machine{it}/")))?;
        Some(if set.folder.is_some() { folder_on(machine, HOST_PATH) } else { own.clone() })
    }

    fn act(&mut self) {
        let Some((_, state)) =
            self.world.marathon_leader().filter(|_| self.world.violation.is_none())
        else {
            return;
        };
        for set in state.volumes.all() {
            self.world.trace.note(self.world.now, || {
                let VolumeSet { owner, volumes, host, lineage, disk, .. } = &**set;
                format!(
                    "set: {owner} {} {host} {:?} {lineage:?} {disk:?}",
                    volumes[0].id,
                    state.volumes.state_of(set)
                )
            });
            if let Some(folder) =
                self.folder_of(set).filter(|_| set.is_held() && set.doubt().is_none())
            {
                self.data().given_up.remove(&folder);
            }
        }
        let deed = if self.random.percent(45) { self.meddle(&state) } else { self.request(&state) };
        if let Some(deed) = deed {
            self.world.trace.note(self.world.now, || format!("operator: {deed}"));
            *self.deeds.entry(deed).or_default() += 1;
        }
    }

    /// Returns how long that took.
    fn settle(&mut self) -> Duration {
        let began = self.world.now;
        (0..MACHINES).for_each(|it| self.mount(it));
        self.world.heal();
        while self.world.violation.is_none() {
            self.wait(45);
            let state = self.world.marathon_leader().map(|(_, it)| it);
            let Some(problem) =
                state.map_or(Some("nobody leads".to_owned()), |it| self.unsettled(&it))
            else {
                break;
            };
            if self.world.now > began + CONVERGENCE_TIMEOUT {
                self.world.fail("convergence", problem);
            }
        }
        self.world.now.duration_since(began)
    }

    /// An old backup may name a volume that has been wiped or deleted since.
    fn unsettled(&self, state: &Snapshot) -> Option<String> {
        let is_deleted = |set: &VolumeSet| {
            let agents = self.world.machines.iter().flat_map(|it| &it.agent);
            let mut all =
                agents.flat_map(|it| it.driver.pipeline.core().snapshot().holdings.folders);
            all.all(|((_, id), _)| id != set.volumes[0].id)
        };
        let needs_person =
            |set: &VolumeSet| set.doubt() == Some(Doubt::Superseded) || is_deleted(set);
        let mut all = state.instances.values().flat_map(|it| it.values());
        let named =
            Vec::from_iter(state.volumes.all().filter(|it| it.is_held() && it.owner.is_name()));
        let sets_of =
            |instance| state.volumes_of(instance).map_or_else(|| named.clone(), |it| vec![it]);
        let stuck = all.find(|it| {
            it.condition != Condition::Running && !sets_of(it).iter().any(|it| needs_person(it))
        })?;
        Some(format!("{} is {:?} with {:?}", stuck.id, stuck.condition, sets_of(stuck)))
    }
}
