//! Where points are stored.
//!
//! There is one tier for each period. The points of one step of a tier are spread over 256 blocks by their keys. So a
//! step is a few appended rows however many containers there are, and a chart reads a 256th of the file.

use std::collections::BTreeMap;
use std::ops::Range;

use console_data::UsePeriod;
use store::Block;

use super::point::{Key, Point};

/// The points of one step.
pub(super) type Points = BTreeMap<Key, Point>;

const SHARD_BITS: u32 = 8;
const SLOT_BITS: u32 = 40;
pub(super) const ALL_SLOTS: Range<u64> = 0..1 << SLOT_BITS;

/// The steps that a tier keeps while `now` is its present one. A chart may end one step earlier.
pub(super) fn kept(tier: UsePeriod, now: u64) -> Range<u64> {
    now.saturating_sub(tier.steps())..now + 1
}

/// The ids of all blocks of these steps.
pub(super) fn ids(tier: UsePeriod, slots: Range<u64>) -> Range<i64> {
    let id = |slot: u64| ((((tier as u64) << SLOT_BITS) + slot) << SHARD_BITS).cast_signed();
    id(slots.start)..id(slots.end)
}

/// The ids of the blocks that may have `key`, as a range and a stride.
pub(super) fn ids_of(key: Key, tier: UsePeriod, slots: Range<u64>) -> (Range<i64>, i64) {
    let all = ids(tier, slots);
    (all.start + i64::from(key.shard())..all.end, 1 << SHARD_BITS)
}

pub(super) fn tier_of(id: i64) -> Option<UsePeriod> {
    UsePeriod::ALL.into_iter().find(|tier| ids(*tier, ALL_SLOTS).contains(&id))
}

pub(super) fn slot_of(id: i64) -> u64 {
    (id.cast_unsigned() >> SHARD_BITS) % ALL_SLOTS.end
}

/// A block is a row of keys, each followed by its point.
pub(super) fn encode(tier: UsePeriod, slot: u64, points: Points) -> Vec<Block> {
    let mut blocks = BTreeMap::<i64, Vec<u8>>::new();
    for entry in points {
        let block = blocks.entry(ids_of(entry.0, tier, slot..slot + 1).0.start).or_default();
        postcard::to_extend(&entry, block).expect("numbers can always be written to memory");
    }
    blocks.into_iter().collect()
}

/// The points of a block, as far as they can be read.
pub(super) fn decode((_, data): &Block) -> impl Iterator<Item = (Key, Point)> {
    let mut rest = data.as_slice();
    std::iter::from_fn(move || {
        let entry;
        (entry, rest) = postcard::take_from_bytes(rest).ok()?;
        Some(entry)
    })
}

pub(super) fn find(block: &Block, key: Key) -> Option<Point> {
    decode(block).find(|(found, _)| *found == key).map(|(_, point)| point)
}
