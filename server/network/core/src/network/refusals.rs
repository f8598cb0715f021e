//! Counts the connections that the agents' firewall rules have refused, for each pair of client and target.

use model::AppId;
use overlay::refusals::Refusal;

use super::Network;
use crate::{Context, Refused};

/// How long a pair is remembered after its last refusal.
const RETENTION_MILLIS: i64 = 86_400_000;
/// How many pairs are remembered.
const MAX_PAIRS: usize = 10_000;
/// How many of them can have the same client, so that one which tries every address leaves room for others.
const MAX_TARGETS: usize = 50;

impl Network {
    /// An agent has refused these connections.
    pub fn refused(&mut self, cx: &Context, refusals: Vec<Refusal>) {
        let pairs = &mut self.snapshot.refusals;
        for Refusal { from, to, count } in refusals {
            let of_client =
                pairs.range((from.clone(), None)..).take_while(|((client, _), _)| *client == from);
            let has_room = of_client.count() < MAX_TARGETS && pairs.len() < MAX_PAIRS;
            let pair = (from, to);
            let earlier = pairs.get(&pair).map(|refused| refused.count);
            if earlier.is_some() || has_room {
                let count = earlier.unwrap_or(0).saturating_add(count);
                pairs.insert(pair, Refused { count, last: cx.wall });
            }
        }
    }

    /// Forgets the pairs that are old, and those that would no longer be refused.
    pub(super) fn review_refusals(&mut self, cx: &Context) {
        let obsolete = self.snapshot.refusals.iter().filter(|((from, to), refused)| {
            let is_old = cx.wall.as_millis() - refused.last.as_millis() > RETENTION_MILLIS;
            is_old || !self.is_still_refused(from, to.as_ref())
        });
        for pair in Vec::from_iter(obsolete.map(|(pair, _)| pair.clone())) {
            self.snapshot.refusals.remove(&pair);
        }
    }

    /// `to` is `None` for an address outside the cluster.
    fn is_still_refused(&self, from: &AppId, to: Option<&AppId>) -> bool {
        let map = self.feed.map();
        self.publishes(from)
            && match to {
                Some(to) => self.publishes(to) && !map.may_reach(from, to),
                None => !map.has_way_out(from),
            }
    }
}
