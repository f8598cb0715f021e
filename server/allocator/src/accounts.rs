//! What the allocator knows about each agent: its ledger, and whose its offered and used resources are.

use std::collections::BTreeMap;

use model::{AgentId, FrameworkId, Resources, Role};

use crate::ledger::{Ledger, Unbalanced, minus, plus};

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
    held: BTreeMap<ShareSlot, Resources>,
}

/// A change of what one share holds on one agent.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Booking<'a> {
    Offer(&'a Resources),
    TakeBack(&'a Resources),
    Launch(&'a Resources),
    Adopt(&'a Resources),
    End(&'a Resources),
}

impl Account {
    /// Creates the account of an agent whose resources are all free.
    pub(crate) fn new(id: AgentId, total: Resources) -> Self {
        let ledger = Ledger::new(total);
        Self { id, ledger, is_active: true, position: None, held: BTreeMap::new() }
    }

    /// What each share holds on this agent.
    pub(crate) fn holdings(&self) -> impl Iterator<Item = (ShareSlot, &Resources)> {
        self.held.iter().map(|(share, held)| (*share, held))
    }

    /// Whether the share holds anything on this agent.
    pub(crate) fn holds(&self, share: ShareSlot) -> bool {
        self.held.contains_key(&share)
    }

    /// Makes a booking, or fails and changes nothing.
    pub(crate) fn book(
        &mut self,
        share: ShareSlot,
        booking: Booking<'_>,
    ) -> Result<(), Unbalanced> {
        let before = self.held.get(&share).cloned().unwrap_or_default();
        let held = match booking {
            Booking::Offer(part) | Booking::Adopt(part) => plus(&before, part)?,
            Booking::TakeBack(part) | Booking::End(part) => minus(&before, part)?,
            Booking::Launch(_) => before,
        };
        match booking {
            Booking::Offer(part) => self.ledger.offer(part),
            Booking::TakeBack(part) => self.ledger.take_back(part),
            Booking::Launch(part) => self.ledger.launch(part),
            Booking::Adopt(part) => self.ledger.adopt(part),
            Booking::End(part) => self.ledger.end(part),
        }?;
        if held.is_empty() {
            self.held.remove(&share);
        } else {
            self.held.insert(share, held);
        }
        Ok(())
    }
}
