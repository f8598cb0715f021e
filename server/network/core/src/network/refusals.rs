//! Sums up what the agents have refused.

use overlay::refusals::Refusal;

use super::Network;
use crate::Context;
use crate::Refused;

/// For how many milliseconds a pair of apps is remembered after its last refusal.
const MEMORY: i64 = 86_400_000;
/// How many pairs are remembered.
const MAX_PAIRS: usize = 10_000;
/// How many of them can have the same client, so that one which tries every address leaves room for others.
const MAX_TARGETS: usize = 50;

impl Network {
    /// An agent has refused these connections.
    pub fn refused(&mut self, cx: &Context, news: Vec<Refusal>) {
        let all = &mut self.snapshot.refusals;
        for Refusal { from, to, count } in news {
            let own = all.range((from.clone(), None)..).take_while(|(it, _)| it.0 == from);
            let has_room = own.count() < MAX_TARGETS && all.len() < MAX_PAIRS;
            let pair = (from, to);
            if let Some(known) = all.get(&pair).map(|it| it.count).or(has_room.then_some(0)) {
                all.insert(pair, Refused { count: known.saturating_add(count), last: cx.wall });
            }
        }
    }

    /// Forgets what is old, and what would no longer be refused.
    pub(super) fn review_refusals(&mut self, cx: &Context) {
        let map = self.feed.map();
        let over = self.snapshot.refusals.iter().filter(|((from, to), it)| {
            cx.wall.as_millis() - it.last.as_millis() > MEMORY
                || !to.iter().chain([from]).all(|it| self.published.contains_key(it))
                || to.as_ref().map_or_else(|| map.has_way_out(from), |to| map.may_reach(from, to))
        });
        for pair in Vec::from_iter(over.map(|(pair, _)| pair.clone())) {
            self.snapshot.refusals.remove(&pair);
        }
    }
}
