//! What would become of the instances on agents that go away.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::AgentId;

use super::trial::Trial;
use super::{Outlook, Room, TooLarge};
use crate::instance::Instance;
use crate::rollout;
use crate::run_spec::{UnreachableStrategy, VersionedRunSpec};
use crate::snapshot::Snapshot;

/// How agents go away.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leaving {
    /// They stop answering, and their instances are down until they have been replaced.
    Lost,
    /// They are drained, so replacements start first if the app's upgrade strategy allows it.
    Drained,
}

/// What becomes of one app that has instances there.
#[derive(Debug, Clone)]
pub struct Fate {
    /// The replacements.
    pub outlook: Outlook,
    /// How many instances are on those agents.
    pub leaving: usize,
    /// How many the app should have.
    pub wanted: usize,
    /// How many serve on other agents.
    pub staying: usize,
    /// How many of those that leave are down before a replacement has started.
    pub down_first: usize,
    /// Whether the app waits for the agent for ever, so that nothing is replaced.
    pub waits_for_return: bool,
}

/// The fate of each app with instances on `agents`, in the order of the apps' ids.
///
/// Which app gets the last room depends on the order of the offers. So if several apps move, both the given order and
/// its reverse are tried, and the worse outcome counts.
///
/// # Errors
/// If that takes more than the attempts of `room`.
pub fn loss(
    state: &Snapshot,
    room: Room<'_>,
    agents: &BTreeSet<AgentId>,
    leaving: Leaving,
) -> Result<Vec<Fate>, TooLarge> {
    let first = play(state, room, agents, leaving)?;
    if first.len() < 2 {
        return Ok(first);
    }
    let reversed: Vec<_> = room.offers.iter().rev().cloned().collect();
    let second = play(state, Room { offers: &reversed, ..room }, agents, leaving)?;
    let harm = |fates: &[Fate]| {
        let down = fates.iter().filter(|it| it.staying + it.outlook.placed() == 0).count();
        (down, fates.iter().map(|it| it.outlook.needed - it.outlook.placed()).sum::<usize>())
    };
    Ok(if harm(&second) > harm(&first) { second } else { first })
}

fn play(
    state: &Snapshot,
    room: Room<'_>,
    agents: &BTreeSet<AgentId>,
    leaving: Leaving,
) -> Result<Vec<Fate>, TooLarge> {
    let mut trial = Trial::new(room, agents);
    let leaves = |it: &Instance| {
        it.is_wanted()
            && it.condition.is_active()
            && it.agent().is_some_and(|it| agents.contains(it))
    };
    let mut affected = Vec::new();
    for (app, instances) in &state.instances {
        // What runs on every agent is not needed without it.
        let Some(definition) = state.tree.get(app).filter(|it| !it.spec.is_on_every_agent()) else {
            continue;
        };
        let all: Vec<&Instance> = instances.values().map(|it| &**it).collect();
        let there: Vec<&Instance> = all.iter().copied().filter(|it| leaves(it)).collect();
        if there.is_empty() {
            continue;
        }
        let staying = all.iter().filter(|it| !leaves(it) && it.is_ready()).count();
        let waits_for_return = definition.spec.has_mounts()
            || there.iter().any(|it| state.has_own_data(app, it.number()))
            || state.volumes.affinity_of(app).is_some()
            || (leaving == Leaving::Lost || definition.spec.is_resident())
                && definition.spec.unreachable_strategy() == UnreachableStrategy::Disabled;
        for (definition, count) in replacements(state, definition, &all, &there) {
            trial.begin(definition, all.iter().copied());
            trial.schedule(app, if waits_for_return { 0 } else { count });
        }
        let down_first = match leaving {
            Leaving::Drained if !waits_for_return => stopped_at_once(definition, &all, leaves),
            Leaving::Drained | Leaving::Lost => there.len(),
        };
        affected.push((app, there.len(), staying, down_first, waits_for_return));
    }
    trial.run()?;
    let mut outlooks = trial.finish();
    let fate = |(app, leaving, staying, down_first, waits_for_return)| {
        Some(Fate {
            outlook: outlooks.remove(app)?,
            leaving,
            wanted: state.tree.get(app)?.spec.instances() as usize,
            staying,
            down_first,
            waits_for_return,
        })
    };
    Ok(affected.into_iter().filter_map(fate).collect())
}

/// The definitions with which the instances `there` are replaced, in the order of their launches, and how often.
fn replacements<'a>(
    state: &'a Snapshot,
    definition: &'a Arc<VersionedRunSpec>,
    all: &[&Instance],
    there: &[&Instance],
) -> Vec<(&'a Arc<VersionedRunSpec>, usize)> {
    let held: Vec<_> = there.iter().filter_map(|it| state.held_definition(it)).collect();
    if let Some(old) = held.first() {
        return vec![(*old, held.len()), (definition, there.len() - held.len())];
    }
    // A drain that is under way, or an upgrade, has started some replacements already.
    let is_current = |it: &Instance| it.version >= definition.info.last_config_change_at;
    let counts = |it: &Instance| it.is_wanted() && it.condition.is_active() && is_current(it);
    let placed = |instances: &[&Instance]| instances.iter().filter(|it| counts(it)).count();
    let missing =
        (definition.spec.instances() as usize).saturating_sub(placed(all) - placed(there));
    vec![(definition, missing.min(there.len()))]
}

/// How many instances a drain stops before it starts their replacements.
fn stopped_at_once(
    definition: &VersionedRunSpec,
    all: &[&Instance],
    leaves: impl Fn(&Instance) -> bool,
) -> usize {
    let spare = rollout::spare(definition, all.iter().copied());
    let wanted = definition.spec.instances() as usize;
    rollout::vacate(definition, wanted, all, spare, leaves).decommission.len()
}
