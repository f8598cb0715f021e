//! A pass of matching whose launches are only counted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use matching::Spread;
use matching::pass::{Pass, Placed, Queue, Turns};
use model::{AgentId, AppId, Resources, Timestamp};
use volumes_core::VolumeSet;

use super::pool::Pool;
use super::{Landing, Outlook, Room, TooLarge};
use crate::entropy::Entropy;
use crate::instance::Instance;
use crate::offer::Offer;
use crate::queue::{RejectReason, UnusedOffer};
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::Snapshot;
use crate::spread::{spread_of, spread_of_residents};

pub(super) struct Trial {
    pass: Pass<AppId>,
    waiting: Waiting,
    /// The position of each agent's offer in the pass.
    positions: BTreeMap<AgentId, usize>,
    /// The agents that instances have to leave.
    closed: BTreeSet<AgentId>,
    /// The agents without room for an instance that can run nowhere else.
    cramped: Vec<(AppId, UnusedOffer)>,
    wall: Timestamp,
}

struct Waiting {
    /// One for each app, or during a staged upgrade the old definition and then the new.
    batches: BTreeMap<AppId, Vec<Batch>>,
    turns: Turns,
    entropy: Entropy,
    pool: Pool,
    /// The agent of each app whose named volumes have one, or have got one in this trial.
    pins: BTreeMap<AppId, AgentId>,
}

/// Instances with one definition.
struct Batch {
    definition: Arc<VersionedRunSpec>,
    spread: Spread,
    waiting: usize,
    placed: usize,
}

impl Waiting {
    fn set_waiting(&mut self, app: &AppId, count: usize) {
        self.batches.get_mut(app).into_iter().flatten().for_each(|batch| batch.waiting = count);
    }
}

impl Queue for Waiting {
    type Launch = AppId;

    fn turns(&mut self) -> &mut Turns {
        &mut self.turns
    }

    fn place(
        &mut self,
        app: &AppId,
        offer: &Offer,
        left: &Resources,
    ) -> Option<Result<Placed<AppId>, Vec<RejectReason>>> {
        let batches = self.batches.get_mut(app)?;
        let Batch { definition, spread, waiting, placed } =
            batches.iter_mut().find(|batch| batch.waiting > 0)?;
        if self.pins.get(app).is_some_and(|it| *it != offer.agent) {
            return Some(Err(vec![RejectReason::NoCorrespondingReservationFound]));
        }
        let placement =
            matching::place(definition, offer, &self.pool.cap(left), spread, &mut self.entropy);
        let outcome = placement.map(|placement| {
            spread.add(definition, &offer.host, &offer.attributes);
            self.pins
                .extend(definition.spec.has_mounts().then(|| (app.clone(), offer.agent.clone())));
            (*waiting, *placed) = (*waiting - 1, *placed + 1);
            let taken = placement.taken();
            self.pool.take(&taken);
            let left = left.checked_sub(&taken).unwrap_or(placement.left);
            Placed { launch: app.clone(), left, spreads: definition.spec.spreads(), bytes: 0 }
        });
        if batches.iter().all(|batch| batch.waiting == 0) {
            self.turns.apps.remove(app);
        }
        Some(outcome)
    }
}

impl Trial {
    /// A trial in `room` without the agents that are `gone`.
    pub(super) fn new(room: Room<'_>, gone: &BTreeSet<AgentId>) -> Self {
        let closed = room.offers.iter().filter(|offer| room.is_closed(offer));
        let open: Vec<_> = room.open().filter(|it| !gone.contains(&it.agent)).cloned().collect();
        let mut pool = Pool::new(room.kept_free);
        open.iter().for_each(|offer| pool.add(&offer.resources));
        // One seed for all, so that a forecast does not change while nothing else does.
        let entropy = Entropy::new(0);
        Self {
            positions: open.iter().map(|offer| offer.agent.clone()).zip(0..).collect(),
            // The master offers what is left again, so the limit for one offer does not apply.
            pass: Pass::new(open, room.attempts, usize::MAX),
            waiting: Waiting {
                batches: BTreeMap::new(),
                turns: Turns::default(),
                entropy,
                pool,
                pins: BTreeMap::new(),
            },
            closed: closed.map(|offer| &offer.agent).chain(gone).cloned().collect(),
            cramped: Vec::new(),
            wall: room.wall,
        }
    }

    /// Lets `app` start only on `agent`.
    pub(super) fn pin(&mut self, app: &AppId, agent: &AgentId) {
        self.waiting.pins.insert(app.clone(), agent.clone());
    }

    /// Whether the instance has to leave its agent.
    pub(super) fn displaces(&self, instance: &Instance) -> bool {
        instance.agent().is_some_and(|agent| self.closed.contains(agent))
    }

    /// Begins a batch of instances with `definition`. Those of `present` that can stay count for its constraints.
    pub(super) fn begin<'a>(
        &mut self,
        definition: &Arc<VersionedRunSpec>,
        present: impl Iterator<Item = &'a Instance>,
    ) {
        let spread = spread_of(definition, present.filter(|it| !self.displaces(it)));
        let batch = Batch { definition: Arc::clone(definition), spread, waiting: 0, placed: 0 };
        self.waiting.batches.entry(definition.spec.id().clone()).or_default().push(batch);
    }

    /// Begins the batch of a resident app, and restarts instances in `homes`. Returns how many of them fit there.
    pub(super) fn begin_resident(
        &mut self,
        state: &Snapshot,
        definition: &Arc<VersionedRunSpec>,
        homes: &[&VolumeSet],
    ) -> usize {
        let (app, mut placed) = (definition.spec.id(), 0);
        for home in homes {
            let Some(&at) = self.positions.get(&home.agent) else { continue };
            let matching = &mut self.pass.offers[at];
            let room = matching.left.reported_with(&home.room());
            match matching::place_at_home(
                definition,
                &matching.offer,
                &room,
                home.home(),
                &mut self.waiting.entropy,
            ) {
                Ok(placement) => {
                    (matching.left, placed) = (placement.left, placed + 1);
                    matching.launches.push(app.clone());
                }
                Err(reasons) => {
                    let offer = Arc::new(home.share_of(&Offer {
                        resources: matching.left.clone(),
                        ..Offer::clone(&matching.offer)
                    }));
                    self.cramped
                        .push((app.clone(), UnusedOffer { offer, reasons, timestamp: self.wall }));
                }
            }
        }
        let spread = spread_of_residents(definition, state);
        let batch = Batch { definition: Arc::clone(definition), spread, waiting: 0, placed };
        self.waiting.batches.insert(app.clone(), vec![batch]);
        placed
    }

    /// Gives an instance to each agent that `definition` belongs on, except `covered`. Returns how many need one.
    pub(super) fn cover(
        &mut self,
        definition: &Arc<VersionedRunSpec>,
        covered: &BTreeSet<&AgentId>,
    ) -> usize {
        let (app, mut needed) = (definition.spec.id(), 0);
        self.begin(definition, std::iter::empty());
        for matching in &mut self.pass.offers {
            let Offer { agent, host, attributes, .. } = &*matching.offer;
            if covered.contains(agent) || !matching::belongs_on(&definition.spec, host, attributes)
            {
                continue;
            }
            needed += 1;
            self.waiting.set_waiting(app, 1);
            match self.waiting.place(app, &matching.offer, &matching.left) {
                Some(Ok(Placed { launch, left, .. })) => {
                    matching.left = left;
                    matching.launches.push(launch);
                }
                Some(Err(reasons)) => {
                    let resources = self.waiting.pool.cap(&matching.left);
                    let offer = Arc::new(Offer { resources, ..Offer::clone(&matching.offer) });
                    self.cramped
                        .push((app.clone(), UnusedOffer { offer, reasons, timestamp: self.wall }));
                }
                None => {}
            }
        }
        self.waiting.set_waiting(app, 0);
        needed
    }

    /// Adds instances to the app's latest batch.
    pub(super) fn schedule(&mut self, app: &AppId, instances: usize) {
        let batch = self.waiting.batches.get_mut(app).and_then(|batches| batches.last_mut());
        if let Some(batch) = batch.filter(|_| instances > 0) {
            batch.waiting += instances;
            self.waiting.turns.apps.insert(app.clone());
        }
    }

    /// Gives what a stopped instance held back to its agent.
    pub(super) fn release(&mut self, state: &Snapshot, instance: &Instance) {
        let run = instance.run.as_ref().filter(|_| instance.condition.is_active());
        let Some((run, definition)) = run.zip(state.definition_of(instance)) else { return };
        let Some(&at) = self.positions.get(&run.agent) else { return };
        let matching = self.pass.reopen(at);
        let held = matching::wanted(definition, &run.ports);
        // The sum fails if the offer has the task's ports already, because the master saw it end first.
        if let Some(sum) = matching.left.checked_add(&held) {
            self.waiting.pool.add(&held);
            matching.left = sum;
            matching.refused.clear();
        }
    }

    /// Has every offer tried again, for an app that did not wait when it was last tried.
    pub(super) fn reopen_all(&mut self) -> Result<(), TooLarge> {
        for at in 0..self.pass.offers.len() {
            self.pass.reopen(at);
        }
        self.spend(self.pass.offers.len())
    }

    /// Accounts for other work, which is worth so many attempts.
    pub(super) fn spend(&mut self, attempts: usize) -> Result<(), TooLarge> {
        self.pass.attempts_left = self.pass.attempts_left.saturating_sub(attempts);
        if self.pass.attempts_left == 0 { Err(TooLarge) } else { Ok(()) }
    }

    /// Places all that can be placed.
    pub(super) fn run(&mut self) -> Result<(), TooLarge> {
        self.pass.run(&mut self.waiting);
        // What did not suit an app's first batch may suit its second.
        let Waiting { batches, turns, .. } = &self.waiting;
        let is_at_second = |app: &&AppId| batches[*app][0].waiting == 0;
        for app in Vec::from_iter(turns.apps.iter().filter(is_at_second).cloned()) {
            self.spend(self.pass.offers.len())?;
            for at in 0..self.pass.offers.len() {
                self.pass.reopen(at).refused.remove(&app);
            }
        }
        self.pass.run(&mut self.waiting);
        self.spend(0)
    }

    /// How many instances of the app have been placed so far.
    pub(super) fn placed(&self, app: &AppId) -> usize {
        self.waiting.batches.get(app).into_iter().flatten().map(|batch| batch.placed).sum()
    }

    /// The agents that would take the app's next instance.
    pub(super) fn takers(&mut self, app: &AppId) -> BTreeSet<AgentId> {
        let Waiting { batches, entropy, pool, .. } = &mut self.waiting;
        let Some(Batch { definition, spread, .. }) = batches.get(app).and_then(|it| it.last())
        else {
            return BTreeSet::new();
        };
        let takers = self.pass.offers.iter().filter(|it| {
            matching::place(definition, &it.offer, &pool.cap(&it.left), spread, entropy).is_ok()
        });
        takers.map(|it| it.offer.agent.clone()).collect()
    }

    /// The outlook of every app that has begun a batch.
    pub(super) fn finish(self) -> BTreeMap<AppId, Outlook> {
        let outlook = |(app, batches): (AppId, Vec<Batch>)| {
            let decisive = batches.iter().find(|batch| batch.waiting > 0).or(batches.last())?;
            let definition = Arc::clone(&decisive.definition);
            let needed = batches.iter().map(|batch| batch.waiting + batch.placed).sum();
            Some((app, Outlook { definition, needed, landings: Vec::new(), unused: Vec::new() }))
        };
        let mut all: BTreeMap<_, _> =
            self.waiting.batches.into_iter().filter_map(outlook).collect();
        for (app, unused) in self.cramped {
            all.entry(app).and_modify(|it: &mut Outlook| it.unused.push(unused));
        }
        for matching in self.pass.offers {
            let rest = Arc::new(Offer {
                resources: self.waiting.pool.cap(&matching.left),
                ..Offer::clone(&matching.offer)
            });
            for app in &matching.launches {
                let Some(Outlook { landings, .. }) = all.get_mut(app) else { continue };
                match landings.last_mut().filter(|last| last.agent == rest.agent) {
                    Some(last) => last.instances += 1,
                    None => {
                        let (agent, host) = (rest.agent.clone(), Arc::clone(&rest.host));
                        landings.push(Landing { agent, host, instances: 1 });
                    }
                }
            }
            for (app, reasons) in matching.refused {
                let still_waits = self.waiting.turns.apps.contains(&app);
                if let Some(outlook) = all.get_mut(&app).filter(|_| still_waits) {
                    let offer = Arc::clone(&rest);
                    outlook.unused.push(UnusedOffer { offer, reasons, timestamp: self.wall });
                }
            }
        }
        all
    }
}
