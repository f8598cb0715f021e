//! Counts the connections that an agent's rules have refused.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use model::AppId;
use serde::{Deserialize, Serialize};

use crate::rules::Rules;

/// The set of nftables with a counter for each client and target. The client's own address stands for the outside.
pub const SET: &str = "refused";
/// How many pairs of apps one report has.
const MAX_REPORTED: usize = 256;

/// Attempts of one app to reach another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    /// The client.
    pub from: AppId,
    /// `None` for anything outside the cluster's network.
    pub to: Option<AppId>,
    /// Each TCP connection counts, and each packet of other protocols.
    pub count: u64,
}

/// The kernel's counters, as they were last read.
#[derive(Debug, Default)]
pub struct Tally(BTreeMap<[Ipv4Addr; 2], u64>);

impl Tally {
    /// What has been refused since the last call. `listing` is that of [`SET`] in a table with these `rules`.
    pub fn news(&mut self, listing: &str, rules: &Rules) -> Vec<Refusal> {
        let now = listing.split([',', '{']).filter_map(counter).collect();
        let (before, mut sums) = (std::mem::replace(&mut self.0, now), BTreeMap::new());
        for (pair @ [from, to], count) in &self.0 {
            // A lower count is that of an element which has expired and come back.
            let known = before.get(pair).filter(|it| *it <= count).unwrap_or(&0);
            if let Some((client, target)) = rules.owner_of(*from).zip(rules.owner_of(*to)) {
                *sums.entry((client, (from != to).then_some(target))).or_insert(0) += count - known;
            }
        }
        let news = sums.into_iter().filter(|(_, count)| *count > 0).take(MAX_REPORTED);
        news.map(|((from, to), count)| Refusal { from: from.clone(), to: to.cloned(), count })
            .collect()
    }
}

fn counter(element: &str) -> Option<([Ipv4Addr; 2], u64)> {
    let mut words = element.split_whitespace();
    let pair = [words.next()?.parse().ok()?, words.nth(1)?.parse().ok()?];
    Some((pair, words.skip_while(|it| *it != "packets").nth(1)?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{app, site};
    use crate::zones::tests::projects;

    #[test]
    fn only_new_refusals_are_reported_and_all_addresses_of_an_app_count_together() {
        let (rules, mut tally) = (Rules::of(&projects(), &site(), true), Tally::default());
        let listing = |count| {
            format!(
                "table inet t {{ set refused {{ type ipv4_addr . ipv4_addr flags dynamic,timeout
                elements = {{ 10.64.1.10 . 10.80.1.12 counter packets {count} bytes 60 expires 4m,
                    10.64.1.10 . 10.64.2.12 counter packets 2 bytes 120 expires 1m,
                    10.64.1.13 . 10.64.1.13 counter packets 7 bytes 420 expires 1m }} }} }}"
            )
        };
        let to_db = |count| Refusal { from: app("/s/proxy"), to: Some(app("/s/db")), count };
        let outward = Refusal { from: app("/s/cache"), to: None, count: 7 };
        assert_eq!(tally.news(&listing(1), &rules), [outward, to_db(3)]);
        assert_eq!(tally.news(&listing(5), &rules), [to_db(4)]);
        assert_eq!(tally.news(&listing(2), &rules), [to_db(2)]);
    }
}
