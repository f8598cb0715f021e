//! Hands out numbered slots, which stand for subnets or for virtual addresses.
//!
//! Clients and agents that were cut off remember addresses. So a holder that returns gets its slot back, and a freed slot
//! goes to another only when no unused one is left, or when it has been forgotten.

use std::collections::{BTreeMap, BTreeSet};

use model::Timestamp;
use serde::{Deserialize, Serialize};

/// Who has a slot, or had it last. This is stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim<H> {
    holder: H,
    freed_at: Option<Timestamp>,
}

/// The claims of holders of type `H`.
#[derive(Debug)]
pub struct Pool<H> {
    size: u32,
    claims: BTreeMap<u32, Claim<H>>,
    slots: BTreeMap<H, u32>,
    freed: BTreeSet<(Timestamp, u32)>,
    unwritten: Vec<(u32, Option<Claim<H>>)>,
}

impl<H> Default for Pool<H> {
    fn default() -> Self {
        let (claims, slots, freed, unwritten) = Default::default();
        Self { size: 0, claims, slots, freed, unwritten }
    }
}

impl<H: Ord + Clone> Pool<H> {
    /// Adds a claim that was stored.
    pub fn restore(&mut self, slot: u32, claim: Claim<H>) {
        self.slots.insert(claim.holder.clone(), slot);
        self.freed.extend(claim.freed_at.map(|at| (at, slot)));
        self.claims.insert(slot, claim);
    }

    /// Sets the number of slots, and drops the claims beyond it.
    pub fn resize(&mut self, size: u32) {
        self.size = size;
        while let Some((&slot, _)) = self.claims.range(size..).next() {
            self.set(slot, None);
        }
    }

    /// Those who have a slot now.
    pub fn holders(&self) -> impl Iterator<Item = &H> {
        self.claims.values().filter(|it| it.freed_at.is_none()).map(|it| &it.holder)
    }

    /// The slot that `holder` has now.
    pub fn slot_of(&self, holder: &H) -> Option<u32> {
        self.slots.get(holder).copied().filter(|slot| self.claims[slot].freed_at.is_none())
    }

    /// Gives `holder` a slot, unless all are held. A new one is the first unused one from `wish` on, round the end.
    pub fn claim(&mut self, holder: &H, wish: u32) -> Option<u32> {
        let unused = || {
            let first =
                wish.checked_rem(self.size).filter(|_| self.claims.len() < self.size as usize)?;
            (first..self.size).chain(0..first).find(|slot| !self.claims.contains_key(slot))
        };
        let oldest = || self.freed.first().map(|(_, slot)| *slot);
        let slot = self.slots.get(holder).copied().or_else(unused).or_else(oldest)?;
        if self.slot_of(holder).is_none() {
            self.set(slot, Some(Claim { holder: holder.clone(), freed_at: None }));
        }
        Some(slot)
    }

    /// Frees the slot of `holder`, if it has one.
    pub fn release(&mut self, holder: &H, at: Timestamp) {
        if let Some(slot) = self.slot_of(holder) {
            self.set(slot, Some(Claim { holder: holder.clone(), freed_at: Some(at) }));
        }
    }

    /// Forgets who had the slots that were freed before `limit`.
    pub fn forget(&mut self, limit: Timestamp) {
        while let Some(&(_, slot)) = self.freed.first().filter(|(at, _)| *at < limit) {
            self.set(slot, None);
        }
    }

    /// What has to be stored or deleted since the last call, in order.
    pub fn take_writes(&mut self) -> Vec<(u32, Option<Claim<H>>)> {
        std::mem::take(&mut self.unwritten)
    }

    fn set(&mut self, slot: u32, claim: Option<Claim<H>>) {
        if let Some(old) = self.claims.remove(&slot) {
            self.slots.remove(&old.holder);
            if let Some(at) = old.freed_at {
                self.freed.remove(&(at, slot));
            }
        }
        self.unwritten.push((slot, claim.clone()));
        if let Some(claim) = claim {
            self.restore(slot, claim);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_freed_slot_waits_for_its_holder_as_long_as_it_can() {
        let (mut pool, at) = (Pool::default(), Timestamp::from_millis);
        pool.resize(3);
        assert_eq!(['a', 'b', 'a'].map(|it| pool.claim(&it, 5)), [Some(2), Some(0), Some(2)]);
        assert_eq!(pool.take_writes().len(), 2);
        pool.release(&'a', at(1));
        pool.release(&'b', at(2));
        assert_eq!(
            ['c', 'd', 'b', 'a'].map(|it| pool.claim(&it, 2)),
            [Some(1), Some(2), Some(0), None]
        );
        pool.release(&'b', at(3));
        pool.take_writes();
        pool.forget(at(3));
        pool.resize(2);
        pool.forget(at(4));
        assert_eq!(pool.take_writes(), [(2, None), (0, None)]);
    }
}
