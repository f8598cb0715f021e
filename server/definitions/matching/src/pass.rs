//! One pass of matching: hands the instances that wait to a batch of offers.
//!
//! Each round places at most one instance on each offer, which spreads instances across agents, and the apps take
//! turns. The scheduler and its forecasts both run this, each with a [`Queue`] of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use model::{AppId, Resources};

use crate::RejectReason;
use crate::offer::Offer;

/// An offer takes no more instances once their config files are this large. The master accepts calls of up to 16 MiB.
const MAX_BYTES_PER_OFFER: usize = 4 << 20;

/// The instances that wait for an offer.
pub trait Queue {
    /// What is kept of an instance that has been placed.
    type Launch;

    /// The apps that could use an offer now.
    fn turns(&mut self) -> &mut Turns;

    /// Tries to place one instance of `app` on `left`, which is what remains of `offer`. `None` if none waits for it.
    fn place(
        &mut self,
        app: &AppId,
        offer: &Offer,
        left: &Resources,
    ) -> Option<Result<Placed<Self::Launch>, Vec<RejectReason>>>;
}

/// An instance that has found its place.
#[derive(Debug)]
pub struct Placed<L> {
    pub launch: L,
    /// What is left of the offer.
    pub left: Resources,
    /// Whether its app has a GROUP_BY constraint, so that offers which the app has refused may suit it now.
    pub spreads: bool,
    /// The size of the config files that are sent with it.
    pub bytes: usize,
}

/// The apps that could use an offer. They take turns, so that none starves.
#[derive(Debug, Default)]
pub struct Turns {
    pub apps: BTreeSet<AppId>,
    last_placed: Option<AppId>,
}

impl Turns {
    /// The next app after `app`, wrapping around at the end.
    fn after(&self, app: Option<&AppId>) -> Option<AppId> {
        let start = app.map_or(Bound::Unbounded, Bound::Excluded);
        let mut later = self.apps.range::<AppId, _>((start, Bound::Unbounded));
        later.next().or_else(|| self.apps.first()).cloned()
    }
}

/// An offer while it is being matched.
#[derive(Debug)]
pub struct OfferInMatching<L> {
    pub offer: Arc<Offer>,
    pub left: Resources,
    pub launches: Vec<L>,
    bytes: usize,
    pub refused: BTreeMap<AppId, Vec<RejectReason>>,
    /// Whether every app has been tried and none fits the offer's remaining resources.
    pub is_done: bool,
}

/// The offers being matched, and the remaining budget of match attempts.
#[derive(Debug)]
pub struct Pass<L> {
    pub offers: Vec<OfferInMatching<L>>,
    pub attempts_left: usize,
    max_per_offer: usize,
    /// The positions of the offers that may take another instance.
    open: BTreeSet<usize>,
    /// The position at which the round goes on.
    next: usize,
    /// For each app, the positions of the offers that its constraints have refused.
    constrained: BTreeMap<AppId, Vec<usize>>,
}

impl<L> Pass<L> {
    pub fn new(offers: Vec<Offer>, attempts: usize, max_per_offer: usize) -> Self {
        let matching = |offer: Offer| OfferInMatching {
            left: offer.resources.clone(),
            offer: Arc::new(offer),
            launches: Vec::new(),
            bytes: 0,
            refused: BTreeMap::new(),
            is_done: false,
        };
        Self {
            open: (0..offers.len()).collect(),
            offers: offers.into_iter().map(matching).collect(),
            attempts_left: attempts,
            max_per_offer,
            next: 0,
            constrained: BTreeMap::new(),
        }
    }

    /// Places instances until none waits, none fits, or the attempts are used up.
    pub fn run(&mut self, queue: &mut impl Queue<Launch = L>) {
        while !queue.turns().apps.is_empty() {
            let Some(&at) = self.open.range(self.next..).next().or(self.open.first()) else {
                return;
            };
            self.next = at + 1;
            if self.is_full(at) {
                self.open.remove(&at);
            } else if self.fill(at, queue).is_none() {
                return;
            }
        }
    }

    fn is_full(&self, at: usize) -> bool {
        let matching = &self.offers[at];
        matching.launches.len() >= self.max_per_offer || matching.bytes >= MAX_BYTES_PER_OFFER
    }

    /// Tries `app` on an agent that it cannot do without. Taking turns could use up the room or the attempts first.
    pub fn out_of_turn(&mut self, at: usize, app: &AppId, queue: &mut impl Queue<Launch = L>) {
        if queue.turns().apps.contains(app) && !self.is_full(at) {
            self.attempt(at, app, queue);
        }
    }

    /// Places one instance of any app on the offer, or finds that none fits. `None` if it could not finish.
    fn fill(&mut self, at: usize, queue: &mut impl Queue<Launch = L>) -> Option<()> {
        let turns = queue.turns();
        let first = turns.after(turns.last_placed.as_ref())?;
        let mut app = first.clone();
        loop {
            // An app that is known not to fit uses up no attempt.
            if !self.offers[at].refused.contains_key(&app) {
                self.attempts_left = self.attempts_left.checked_sub(1)?;
                if self.attempt(at, &app, queue) {
                    queue.turns().last_placed = Some(app);
                    return Some(());
                }
            }
            app = queue.turns().after(Some(&app))?;
            if app == first {
                self.offers[at].is_done = true;
                self.open.remove(&at);
                return Some(());
            }
        }
    }

    /// Whether an instance of `app` was placed on the offer. If it does not fit, records why.
    fn attempt(&mut self, at: usize, app: &AppId, queue: &mut impl Queue<Launch = L>) -> bool {
        let matching = &mut self.offers[at];
        match queue.place(app, &matching.offer, &matching.left) {
            Some(Ok(Placed { launch, left, spreads, bytes })) => {
                matching.bytes += bytes;
                matching.left = left;
                matching.launches.push(launch);
                if spreads {
                    for refused in self.constrained.remove(app).unwrap_or_default() {
                        self.reopen(refused).refused.remove(app);
                    }
                }
                true
            }
            Some(Err(reasons)) => {
                if reasons.contains(&RejectReason::UnfulfilledConstraint) {
                    self.constrained.entry(app.clone()).or_default().push(at);
                }
                matching.refused.insert(app.clone(), reasons);
                false
            }
            None => false,
        }
    }

    /// Has the offer tried again.
    pub fn reopen(&mut self, at: usize) -> &mut OfferInMatching<L> {
        self.open.insert(at);
        self.offers[at].is_done = false;
        &mut self.offers[at]
    }
}
