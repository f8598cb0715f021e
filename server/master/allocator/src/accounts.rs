//! What the allocator knows about each agent: its ledger, and whose its offered and used resources are.

use std::collections::BTreeMap;

use model::{AgentId, Conversion, FrameworkId, Resources, Role};

use crate::ledger::{Ledger, Unbalanced, converted, minus, plus};
use crate::quantities::Quantities;

/// A framework paired with one of its roles. Resources are allocated to such pairs. This crate calls the pair a
/// "share"; the term does not mean the dominant share of DRF.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Share {
    /// The framework.
    pub framework: FrameworkId,
    /// The role in which the framework holds the resources.
    pub role: Role,
}

/// The allocator's internal index of an agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AgentSlot(pub(crate) usize);

/// The allocator's internal index of a share (a framework and role pair).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ShareSlot(pub(crate) usize);

/// One agent.
#[derive(Debug)]
pub(crate) struct Account {
    pub(crate) id: AgentId,
    pub(crate) ledger: Ledger,
    /// Whether the agent's resources may be offered.
    pub(crate) is_active: bool,
    /// The agent's position in the allocation queue; `None` if it is not queued.
    pub(crate) position: Option<u64>,
    held: BTreeMap<ShareSlot, Holding>,
}

/// One share's part of a ledger.
#[derive(Debug, Clone, Default)]
pub(crate) struct Holding {
    offered: Resources,
    used: Resources,
}

impl Holding {
    pub(crate) const fn parts(&self) -> [&Resources; 2] {
        [&self.offered, &self.used]
    }

    pub(crate) fn quantities(&self) -> Quantities {
        let mut sum = Quantities::from(&self.offered);
        sum.add(&Quantities::from(&self.used));
        sum
    }
}

/// A change of what one share holds on one agent.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Booking<'a> {
    Offer(&'a Resources),
    TakeBack(&'a Resources),
    Launch(&'a Resources),
    Adopt(&'a Resources),
    End(&'a Resources),
    Convert(&'a Conversion),
}

impl Account {
    /// Creates the account of an agent whose resources are all free.
    pub(crate) fn new(id: AgentId, total: Resources) -> Self {
        let ledger = Ledger::new(total);
        Self { id, ledger, is_active: true, position: None, held: BTreeMap::new() }
    }

    /// What each share holds on this agent.
    pub(crate) fn holdings(&self) -> impl Iterator<Item = (ShareSlot, &Holding)> {
        self.held.iter().map(|(share, held)| (*share, held))
    }

    /// Whether the share holds anything on this agent.
    pub(crate) fn holds(&self, share: ShareSlot) -> bool {
        self.held.contains_key(&share)
    }

    pub(crate) fn held_by(&self, share: ShareSlot) -> Option<&Holding> {
        self.held.get(&share)
    }

    /// Makes a booking, or fails and changes nothing.
    pub(crate) fn book(
        &mut self,
        share: ShareSlot,
        booking: Booking<'_>,
    ) -> Result<(), Unbalanced> {
        let Holding { offered, used } = self.held.get(&share).cloned().unwrap_or_default();
        let (offered, used) = match booking {
            Booking::Offer(part) => (plus(&offered, part)?, used),
            Booking::TakeBack(part) => (minus(&offered, part)?, used),
            Booking::Launch(part) => (minus(&offered, part)?, plus(&used, part)?),
            Booking::Adopt(part) => (offered, plus(&used, part)?),
            Booking::End(part) => (offered, minus(&used, part)?),
            Booking::Convert(conversion) => (converted(&offered, conversion)?, used),
        };
        match booking {
            Booking::Offer(part) => self.ledger.offer(part),
            Booking::TakeBack(part) => self.ledger.take_back(part),
            Booking::Launch(part) => self.ledger.launch(part),
            Booking::Adopt(part) => self.ledger.adopt(part),
            Booking::End(part) => self.ledger.end(part),
            Booking::Convert(conversion) => self.ledger.convert(conversion),
        }?;
        if offered.is_empty() && used.is_empty() {
            self.held.remove(&share);
        } else {
            self.held.insert(share, Holding { offered, used });
        }
        Ok(())
    }
}
