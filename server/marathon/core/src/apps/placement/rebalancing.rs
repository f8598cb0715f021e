//! Rebalances an app, one instance at a time, when an offer comes from a machine that runs too few of the app's
//! instances.
//!
//! Moves in progress are not stored. After a failover, the worst case is that the new leader finds one instance too
//! many or too few. It then scales the app as usual.

use std::collections::BTreeMap;
use std::time::Duration;

use imbl::OrdSet;
use matching::field_value;
use model::{AgentId, AppId, Attributes, InstanceId, Instant};

use crate::apps::handlers::PlacementHandler;
use crate::apps::{Event, Timer};
use crate::instance::{Condition, Goal, Instance};
use crate::offer::Offer;
use crate::rollout;
use crate::run_spec::{Operator, VersionedRunSpec};
use crate::spread::spread_of;

/// How long a replacement instance waits for an offer from the chosen agent.
const OFFER_TIMEOUT: Duration = Duration::from_secs(10);
/// After a failed move, how long to wait before rebalancing the app again.
const COOL_DOWN: Duration = Duration::from_secs(300);

/// The apps with rebalancing enabled, and their moves in progress.
#[derive(Debug, Default)]
pub(crate) struct Moves {
    /// When each app may start its next move.
    apps: BTreeMap<AppId, Instant>,
    running: BTreeMap<AppId, Move>,
}

/// A rebalancing move: an instance is being replaced by a new instance on another agent.
#[derive(Debug, Clone)]
pub(crate) struct Move {
    pub(crate) leaving: InstanceId,
    pub(crate) to: AgentId,
    /// The replacement instance and the time at which its launch was queued. `None` while the move is waiting for the
    /// old instance to stop.
    replacement: Option<(InstanceId, Instant)>,
}

impl Moves {
    pub(crate) fn enable(&mut self, app: &AppId, is_enabled: bool) {
        if is_enabled {
            self.apps.insert(app.clone(), Instant::from_secs(0));
        } else {
            self.apps.remove(app);
        }
    }

    pub(crate) fn is_enabled(&self) -> bool {
        !self.apps.is_empty()
    }

    pub(crate) fn of(&self, app: &AppId) -> Option<&Move> {
        self.running.get(app)
    }
}

impl PlacementHandler<'_> {
    /// Starts moving one instance of each app whose instances could be spread more evenly by using one of `offers`.
    pub(crate) fn start_moves(&mut self, offers: &[Offer]) {
        let eligible = self.agents.moves.apps.iter().filter(|(app, not_before)| {
            **not_before <= self.cx.now
                && self.agents.moves.of(app).is_none()
                && !self.agents.vacating.concerns(app)
                && !self.state.locks.contains_key(*app)
        });
        let definitions: Vec<_> =
            eligible.filter_map(|(app, _)| self.state.tree.get(app).cloned()).collect();
        for definition in definitions {
            let Some(mut planned) = self.plan_move(&definition, offers) else { continue };
            let app = definition.spec.id();
            tracing::info!(
                "rebalancing {app}: moving instance {} to agent {}",
                planned.leaving,
                planned.to
            );
            if rollout::allows_extra_instance(&definition) {
                planned.replacement = Some((self.instances().schedule(&definition), self.cx.now));
            } else {
                self.instances().decommission(&planned.leaving);
            }
            self.agents.moves.running.insert(app.clone(), planned);
        }
    }

    /// Looks for a move from the location that has the most instances to a location that has at least two instances
    /// fewer. A location is a host, or a value of the app's first `GROUP_BY` field.
    fn plan_move(&mut self, definition: &VersionedRunSpec, offers: &[Offer]) -> Option<Move> {
        let spec = &definition.spec;
        let instances = self.state.instance_map(spec.id());
        let all = || instances.values().map(|instance| &**instance);
        if spec.has_exclusive_data()
            || spec.is_on_every_agent()
            || spec.guest_of().is_some()
            || self.state.volumes.affinity_of(spec.id()).is_some()
            || instances.len() != spec.instances() as usize
            || !all().all(|it| self.is_steady(it))
        {
            return None;
        }
        let grouped =
            spec.constraints().iter().find(|it| matches!(it.operator, Operator::GroupBy(_)));
        let field = grouped.map_or("hostname", |constraint| constraint.field.as_str());
        let location = |host: &str, attributes: &Attributes| field_value(field, host, attributes);
        let mut locations: BTreeMap<_, Vec<&InstanceId>> = BTreeMap::new();
        for instance in all() {
            let run = instance.run.as_ref()?;
            locations.entry(location(&run.host, &run.attributes)).or_default().push(&instance.id);
        }
        let fullest = locations.values().max_by_key(|ids| ids.len())?;
        let leaving = *fullest.first()?;
        let count = |offer: &&Offer| {
            locations.get(&location(&offer.host, &offer.attributes)).map_or(0, Vec::len)
        };
        let is_usable = |offer: &&Offer| offer.role == *spec.role() && !self.view().avoids(offer);
        let usable: Vec<&Offer> = offers.iter().filter(is_usable).collect();
        let mut emptier =
            usable.into_iter().filter(|offer| count(offer) + 2 <= fullest.len()).peekable();
        emptier.peek()?;
        let staying = spread_of(definition, all().filter(|instance| instance.id != *leaving));
        let fitting = emptier.filter(|offer| {
            matching::place(definition, offer, &offer.resources, &staying, self.entropy).is_ok()
        });
        let to = fitting.min_by_key(count)?.agent.clone();
        Some(Move { leaving: leaving.clone(), to, replacement: None })
    }

    /// Advances the app's move, if any. Returns whether the move is still in progress. While it is, ordinary scaling is
    /// suspended.
    pub(crate) fn advance_move(&mut self, definition: &VersionedRunSpec) -> bool {
        let (app, wanted) = (definition.spec.id(), definition.spec.instances());
        let Some(mut planned) = self.agents.moves.of(app).cloned() else {
            // Offers that were declined earlier may be useful now.
            if self.agents.moves.apps.contains_key(app)
                && self.view().counts_of(app).running == wanted
            {
                self.cx.want_offers();
            }
            return false;
        };
        let is_moved = |id: &InstanceId| {
            *id == planned.leaving || planned.replacement.as_ref().is_some_and(|(new, _)| new == id)
        };
        let steady = self
            .state
            .instances_of(app)
            .filter(|it| !is_moved(&it.id) && self.is_steady(it))
            .count();
        let leaving = self.state.instance(&planned.leaving);
        let has_failed = leaving.is_some_and(|it| it.goal == Goal::Running && !self.is_steady(it));
        if steady + 1 != wanted as usize || has_failed {
            // Abandon the move, but keep the replacement instance that was created for it. The app may need that
            // instance to make up for another instance that is failing.
            self.agents.moves.running.remove(app);
            self.cx.want_offers();
            return false;
        }
        let Some((replacement, since)) = &planned.replacement else {
            if leaving.is_none() {
                planned.replacement = Some((self.instances().schedule(definition), self.cx.now));
                self.agents.moves.running.insert(app.clone(), planned);
            }
            return true;
        };
        let deadline = match self.state.instance(replacement) {
            Some(new) if new.is_ready() && self.is_steady(new) => {
                self.agents.moves.running.remove(app);
                self.instances().decommission(&planned.leaving);
                self.tracking.pending.touch(app);
                return false;
            }
            Some(new) if new.condition == Condition::Scheduled => *since + OFFER_TIMEOUT,
            Some(new) if new.is_wanted() && new.condition.is_active() => {
                *since + self.settings.launch_timeout
            }
            Some(_) | None => self.cx.now,
        };
        if deadline > self.cx.now {
            self.cx.timers.arm(deadline, Timer::App(app.clone()));
            return true;
        }
        tracing::warn!(
            "could not move an instance of {app} to agent {}; trying again in {COOL_DOWN:?}",
            planned.to
        );
        self.cancel_move(app);
        self.agents
            .moves
            .apps
            .entry(app.clone())
            .and_modify(|not_before| *not_before = self.cx.now + COOL_DOWN);
        self.cx.timers.arm(self.cx.now + COOL_DOWN, Timer::App(app.clone()));
        false
    }

    /// If one of the app's instances is being moved to another agent, cancels the move. If the old instance is still
    /// running normally, its replacement is decommissioned.
    pub(crate) fn cancel_move(&mut self, app: &AppId) {
        let Some(planned) = self.agents.moves.running.remove(app) else { return };
        self.cx.want_offers();
        if let Some((replacement, _)) = planned.replacement
            && self.state.instance(&planned.leaving).is_some_and(|old| self.is_steady(old))
        {
            self.instances().decommission(&replacement);
        }
    }

    /// Withholds traffic from replacements until they are ready.
    pub(crate) fn update_arriving(&mut self) {
        let replacements =
            self.agents.moves.running.values().filter_map(|it| it.replacement.as_ref());
        let arriving: OrdSet<InstanceId> = replacements.map(|(id, _)| id.clone()).collect();
        if arriving != self.state.arriving {
            let changed = arriving.clone().symmetric_difference(self.state.arriving.clone());
            changed
                .iter()
                .filter_map(model::identity::app_of)
                .for_each(|app| self.cx.emit(Event::EndpointsChanged(app)));
            self.state.arriving = arriving;
            self.state.reroute();
        }
    }

    fn is_steady(&self, instance: &Instance) -> bool {
        instance.goal == Goal::Running
            && instance.is_healthy()
            && !self.view().is_being_killed(instance)
    }
}
