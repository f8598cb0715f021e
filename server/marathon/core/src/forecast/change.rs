//! Where the instances would go that new definitions need.
//!
//! An upgrade is played through step by step, because what fits depends on when its strategy lets old instances stop.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use model::{InstanceId, Timestamp};

use super::trial::Trial;
use super::{Outlook, Room, TooLarge};
use crate::deployment::Intent;
use crate::health::Checks;
use crate::instance::{Condition, Goal, Instance};
use crate::rollout::{self, Mix, kill_order};
use crate::run_spec::{RunSpec, VersionedRunSpec};
use crate::snapshot::{Instances, Snapshot};

/// A step of an upgrade looks at so many instances in the time of one attempt.
const INSTANCES_PER_ATTEMPT: usize = 8;

/// How the new definition of one app fits.
#[derive(Debug, Clone)]
pub struct Fit {
    /// The instances that have to start.
    pub outlook: Outlook,
    /// Whether they replace others.
    pub is_upgrade: bool,
    /// Whether some find no place only because the strategy keeps old instances running.
    pub is_blocked_by_old: bool,
    /// Whether the upgrade stops all old instances, and then starts no new one.
    pub is_down: bool,
    /// How many agents could take one. Counted only if a single app changes, and has no data on any.
    pub takers: Option<usize>,
}

/// How `specs` fit, if they are deployed together.
///
/// # Errors
/// If that takes more than the attempts of `room`.
pub fn fit(state: &Snapshot, room: Room<'_>, specs: &[RunSpec]) -> Result<Vec<Fit>, TooLarge> {
    let mut fits = play(state, room, specs, Old::Replaced)?;
    let is_stuck = |fit: &Fit| fit.outlook.placed() < fit.outlook.needed;
    if fits.iter().any(|fit| fit.is_upgrade && is_stuck(fit)) {
        for (fit, afresh) in fits.iter_mut().zip(play(state, room, specs, Old::Stopped)?) {
            fit.is_blocked_by_old = fit.is_upgrade && is_stuck(fit) && !is_stuck(&afresh);
        }
    }
    Ok(fits)
}

/// What happens to instances with an earlier configuration.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Old {
    /// They are replaced as the strategy says.
    Replaced,
    /// They all stop first.
    Stopped,
}

fn play(
    state: &Snapshot,
    room: Room<'_>,
    specs: &[RunSpec],
    old: Old,
) -> Result<Vec<Fit>, TooLarge> {
    let mut trial = Trial::new(room, &BTreeSet::new());
    let mut changes: Vec<_> =
        specs.iter().map(|it| Change::begin(state, it, old, &mut trial)).collect();
    let takers = match specs {
        [only] if !only.is_on_every_agent() && state.volumes.data_of(only.id()).is_empty() => {
            Some(trial.takers(only.id()))
        }
        _ => None,
    };
    trial.run()?;
    loop {
        let mut has_moved = false;
        for change in &mut changes {
            has_moved |= change.step(state, &mut trial)?;
        }
        if !has_moved {
            break;
        }
        if changes.len() > 1 {
            trial.reopen_all()?;
        }
        trial.run()?;
    }
    let mut outlooks = trial.finish();
    let fit = |Change { target, needed, is_upgrade, instances, .. }| {
        let outlook = Outlook { needed, ..outlooks.remove(target.spec.id())? };
        let others = |takers: &BTreeSet<_>| {
            takers.len() + outlook.landings.iter().filter(|it| !takers.contains(&it.agent)).count()
        };
        let takers = takers.as_ref().map(others);
        // An instance with volumes stops only once its successor fits.
        let is_spared = target.spec.is_resident() || target.spec.has_mounts();
        let is_down = is_upgrade
            && !is_spared
            && needed > 0
            && instances.values().all(|it| it.waits_for_launch());
        Some(Fit { outlook, is_upgrade, is_down, is_blocked_by_old: false, takers })
    };
    Ok(changes.into_iter().filter_map(fit).collect())
}

/// One app on its way to a new definition.
struct Change {
    target: Arc<VersionedRunSpec>,
    /// How many instances have to start in all.
    needed: usize,
    is_upgrade: bool,
    instances: Instances,
    /// The mixes that an upgrade has yet to reach.
    stages: VecDeque<Mix>,
    /// How many instances the upgrade has scheduled, and how many of those run.
    scheduled: usize,
    started: usize,
}

impl Change {
    fn begin(state: &Snapshot, spec: &RunSpec, old: Old, trial: &mut Trial) -> Self {
        let (app, wanted) = (spec.id(), spec.instances() as usize);
        let (original, version) =
            (state.tree.get(app), Timestamp::from_millis(state.root_version.as_millis() + 1));
        let target = Arc::new(match original {
            Some(original) => original.updated(spec.clone(), version),
            None => VersionedRunSpec::new(spec.clone(), version),
        });
        if let Some(anchor) = state.volumes.anchor_of(spec) {
            let there = state.roster.agents.iter().filter(|(_, it)| it.host == anchor.host);
            there.for_each(|(agent, _)| trial.pin(app, agent));
        }
        state.volumes.sets_named_in(spec).iter().for_each(|it| trial.pin(app, &it.agent));
        if spec.is_resident() {
            return Self::of_residents(state, target, trial);
        }
        if spec.follows_agents() {
            return Self::on_every_agent(state, target, trial);
        }
        let intent = Intent {
            app: app.clone(),
            original: original.cloned(),
            target: Some(Arc::clone(&target)),
        };
        let matching: BTreeSet<_> =
            state.matching_instances(&intent).iter().map(|it| it.id.clone()).collect();
        let (mut current, mut earlier) = (Vec::new(), Vec::new());
        for instance in state.instances_of(app).filter(|it| it.condition.is_active()) {
            let is_current = instance.version >= target.info.last_config_change_at
                || matching.contains(&instance.id);
            match (instance.is_wanted(), is_current) {
                (true, true) => current.push(&**instance),
                (true, false) if old == Old::Replaced && original.is_some() => {
                    earlier.push(instance)
                }
                (true | false, _) => trial.release(state, instance),
            }
        }
        kill_order::sort(&mut current, &target);
        let surplus = current.len().saturating_sub(wanted);
        current.drain(..surplus).for_each(|instance| trial.release(state, instance));
        let kept = current.iter().map(|it| Instance {
            run: it.run.clone(),
            ..imagined(&target, it.id.clone(), Condition::Running)
        });
        let all = kept.map(Arc::new).chain(earlier.iter().map(|it| Arc::clone(it)));
        let instances: Instances = all.map(|it| (it.id.clone(), it)).collect();
        trial.begin(&target, instances.values().map(|it| &**it));

        let (needed, is_upgrade) = (wanted - current.len(), !earlier.is_empty());
        let mut stages = VecDeque::new();
        if let Some(original) = original.filter(|_| is_upgrade) {
            // Like a real upgrade, this has stages only if it protects something and does not undo another one.
            if wanted > 0 && current.is_empty() && earlier.iter().any(|it| it.is_healthy()) {
                let all = state.strategy_of(app).stages().into_iter();
                let mixes = all.map(|stage| Mix::of(stage.split, original, &target));
                stages.extend(mixes.map(|mix| Mix { old: mix.old.min(earlier.len()), ..mix }));
            }
            stages.push_back(Mix { old: 0, new: wanted });
        } else {
            trial.schedule(app, needed);
        }
        Self { target, needed, is_upgrade, instances, stages, scheduled: 0, started: 0 }
    }

    /// Residents restart where they are, so the order of the upgrade does not matter.
    fn of_residents(state: &Snapshot, target: Arc<VersionedRunSpec>, trial: &mut Trial) -> Self {
        let (app, wanted) = (target.spec.id(), target.spec.instances() as usize);
        let running =
            |home| state.owner_of(home).filter(|it| it.is_wanted() && it.condition.is_active());
        let mut homes: Vec<_> =
            state.volumes.of(app).map(|it| &**it).filter(|it| it.is_held()).collect();
        homes.sort_by_key(|it| (running(*it).is_none(), it.order()));
        homes.truncate(wanted);
        let new = wanted - homes.len();
        homes.retain(|it| {
            running(*it).is_none_or(|it| it.version < target.info.last_config_change_at)
        });
        let is_upgrade = homes.iter().any(|it| running(*it).is_some());
        let running = trial.begin_resident(state, &target, &homes);
        trial.schedule(app, new);
        Self::in_place(target, homes.len() + new, is_upgrade, running)
    }

    /// Each agent's old instance makes room for its new one, so the order does not matter here either.
    fn on_every_agent(state: &Snapshot, target: Arc<VersionedRunSpec>, trial: &mut Trial) -> Self {
        let (current, earlier): (Vec<_>, Vec<_>) = state
            .live_instances(target.spec.id())
            .partition(|it| it.version >= target.info.last_config_change_at);
        earlier.iter().for_each(|it| trial.release(state, it));
        let needed = trial.cover(&target, &current.iter().filter_map(|it| it.agent()).collect());
        let running =
            trial.placed(target.spec.id()).max(rollout::every_agent::minimum(&target, needed));
        Self::in_place(target, needed, !earlier.is_empty(), running)
    }

    /// A change without steps, which leaves so many instances `running` even if it gets stuck.
    fn in_place(
        target: Arc<VersionedRunSpec>,
        needed: usize,
        is_upgrade: bool,
        running: usize,
    ) -> Self {
        let (instances, stages) = (Instances::new(), VecDeque::new());
        let mut change =
            Self { target, needed, is_upgrade, instances, stages, scheduled: 0, started: 0 };
        change.imagine(0..running, Condition::Running);
        change
    }

    /// Takes the next step of an upgrade. Returns whether there was one.
    fn step(&mut self, state: &Snapshot, trial: &mut Trial) -> Result<bool, TooLarge> {
        let Some(&mix) = self.stages.front() else { return Ok(false) };
        let placed = trial.placed(self.target.spec.id());
        self.imagine(self.started..placed, Condition::Running);
        self.started = placed;
        let next = rollout::replace(&self.target, mix, &self.instances);
        trial.spend(next.schedule + self.instances.len() / INSTANCES_PER_ATTEMPT)?;
        for stopped in next.decommission.iter().filter_map(|id| self.instances.remove(id)) {
            trial.release(state, &stopped);
        }
        self.imagine(self.scheduled..self.scheduled + next.schedule, Condition::Scheduled);
        self.scheduled += next.schedule;
        trial.schedule(self.target.spec.id(), next.schedule);
        if next.schedule > 0 || !next.decommission.is_empty() {
            return Ok(true);
        }
        Ok(self.started == self.scheduled && self.stages.pop_front().is_some())
    }

    /// Adds or changes the new instances with these numbers.
    fn imagine(&mut self, numbers: std::ops::Range<usize>, condition: Condition) {
        for number in numbers {
            let id = InstanceId::generate(format_args!("new-{number}"));
            self.instances.insert(id.clone(), Arc::new(imagined(&self.target, id, condition)));
        }
    }
}

/// An instance of `target` that is ready as soon as it runs.
fn imagined(target: &VersionedRunSpec, id: InstanceId, condition: Condition) -> Instance {
    Instance {
        id,
        app: target.spec.id().clone(),
        version: target.version,
        goal: Goal::Running,
        condition,
        since: target.version,
        incarnation: 0,
        run: None,
        healthy: None,
        exits: Default::default(),
        checks: Checks::default(),
        volumes: Vec::new(),
        data_since: None,
    }
}
