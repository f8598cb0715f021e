//! Where instances would be placed, if a change were made or agents went away. Nothing is launched.
//!
//! A forecast runs the scheduler's own matching and its own upgrade logic over a snapshot and the offers that the
//! master would make. It takes for granted that every new instance becomes ready, and that nobody else takes the room.

mod change;
mod loss;
mod pool;
mod trial;

use std::sync::Arc;
use std::time::Duration;

use model::{AgentId, Scalar, Timestamp};

use crate::offer::Offer;
use crate::queue::UnusedOffer;
use crate::run_spec::VersionedRunSpec;

pub use change::{Fit, fit};
pub use loss::{Fate, Leaving, loss};

/// The work after which a forecast gives up, counted in attempts to place an instance on an agent.
pub const MAX_ATTEMPTS: usize = 500_000;

/// The room that the cluster has for Marathon.
#[derive(Debug, Clone, Copy)]
pub struct Room<'a> {
    /// What each agent would offer. An agent that is being drained has an unavailability that has begun.
    pub offers: &'a [Offer],
    /// How much of each resource the guarantees of other roles keep free, on whichever agents.
    pub kept_free: &'a [(String, Scalar)],
    /// As in [`crate::Settings`].
    pub maintenance_lead: Option<Duration>,
    /// The present time.
    pub wall: Timestamp,
    /// See [`MAX_ATTEMPTS`].
    pub attempts: usize,
}

impl Room<'_> {
    /// The offers of the agents that take instances now.
    pub fn open(&self) -> impl Iterator<Item = &Offer> {
        self.offers.iter().filter(|offer| !self.is_closed(offer))
    }

    fn is_closed(&self, offer: &Offer) -> bool {
        offer.is_avoided(self.maintenance_lead, self.wall)
    }
}

/// A forecast has used up its attempts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TooLarge;

/// What becomes of the instances that one app needs.
#[derive(Debug, Clone)]
pub struct Outlook {
    /// The definition of the first of them that finds no place, or else of the last.
    pub definition: Arc<VersionedRunSpec>,
    /// How many need a place.
    pub needed: usize,
    /// Where they would go, in the order of the offers.
    pub landings: Vec<Landing>,
    /// If some find no place: what is left on each agent, and why that does not do.
    pub unused: Vec<UnusedOffer>,
}

impl Outlook {
    /// How many instances find a place.
    pub fn placed(&self) -> usize {
        self.landings.iter().map(|landing| landing.instances).sum()
    }
}

/// The instances of one app that would go to one agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Landing {
    /// The agent.
    pub agent: AgentId,
    /// Its host name.
    pub host: Arc<str>,
    /// How many.
    pub instances: usize,
}
