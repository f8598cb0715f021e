//! Offer filters. Each filter records that a share has refused certain resources on an agent, and when that refusal
//! expires.
//!
//! **Invariant:** `expiries` holds exactly the expiry times of the filters in `by_share`. `by_agent` holds the same
//! (share, agent) pairs as `by_share`, but indexed by agent.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{Instant, Resources};

use crate::accounts::{AgentSlot, ShareSlot};

/// How long declined resources are withheld from a framework that does not set `refuse_seconds`.
pub const DEFAULT_REFUSAL: Duration = Duration::from_secs(5);

/// The longest time that a refusal can last.
pub const MAX_REFUSAL: Duration = Duration::from_secs(365 * 24 * 3_600);

/// Converts `refuse_seconds` as Mesos does: the duration is capped at 365 days, and a negative number or NaN becomes
/// the default.
pub fn refusal(seconds: Option<f64>) -> Duration {
    match seconds {
        Some(seconds) if seconds >= MAX_REFUSAL.as_secs_f64() => MAX_REFUSAL,
        Some(seconds) if seconds >= 0.0 => Duration::from_secs_f64(seconds),
        Some(_) | None => DEFAULT_REFUSAL,
    }
}

#[derive(Debug, Clone)]
struct Filter {
    refused: Resources,
    until: Instant,
}

/// All filters of all frameworks.
#[derive(Debug, Default)]
pub(crate) struct Filters {
    by_share: BTreeMap<ShareSlot, BTreeMap<AgentSlot, Vec<Filter>>>,
    /// The shares that have filters on an agent.
    by_agent: BTreeMap<AgentSlot, BTreeSet<ShareSlot>>,
    expiries: BTreeSet<(Instant, ShareSlot, AgentSlot)>,
}

impl Filters {
    /// Adds a filter that keeps `refused`, or any subset of it, from being offered to `share` before the time `until`.
    pub(crate) fn refuse(
        &mut self,
        share: ShareSlot,
        agent: AgentSlot,
        refused: Resources,
        until: Instant,
    ) {
        let filters = self.by_share.entry(share).or_default().entry(agent).or_default();
        // Drop old filters that the new filter makes redundant, so that the list does not keep growing.
        filters.retain(|old| {
            let keep = old.until > until || !refused.contains(&old.refused);
            if !keep {
                self.expiries.remove(&(old.until, share, agent));
            }
            keep
        });
        filters.push(Filter { refused, until });
        // Dropping a filter above also removed that filter's entry from `expiries`. Filters with the same expiry time
        // share one entry, so a remaining filter may have lost its entry too. Reinsert the entries of all remaining
        // filters.
        self.expiries.extend(filters.iter().map(|filter| (filter.until, share, agent)));
        self.by_agent.entry(agent).or_default().insert(share);
    }

    /// Whether `share` has a filter on `agent` that covers `offered`.
    pub(crate) fn withholds(
        &self,
        now: Instant,
        share: ShareSlot,
        agent: AgentSlot,
        offered: &Resources,
    ) -> bool {
        self.by_share.get(&share).and_then(|agents| agents.get(&agent)).is_some_and(|filters| {
            filters.iter().any(|filter| filter.until > now && filter.refused.contains(offered))
        })
    }

    /// Drops all filters of `share`.
    pub(crate) fn clear_share(&mut self, share: ShareSlot) {
        for (agent, filters) in self.by_share.remove(&share).unwrap_or_default() {
            self.drop_expiries(share, agent, &filters);
            self.unlist(share, agent);
        }
    }

    /// Drops all filters on `agent`.
    pub(crate) fn clear_agent(&mut self, agent: AgentSlot) {
        for share in self.by_agent.remove(&agent).unwrap_or_default() {
            let Some(agents) = self.by_share.get_mut(&share) else { continue };
            let filters = agents.remove(&agent).unwrap_or_default();
            if agents.is_empty() {
                self.by_share.remove(&share);
            }
            self.drop_expiries(share, agent, &filters);
        }
    }

    /// Drops expired filters and returns the agents they applied to.
    pub(crate) fn expire(&mut self, now: Instant) -> Vec<AgentSlot> {
        let mut affected = Vec::new();
        while let Some(&(until, share, agent)) = self.expiries.first() {
            if until > now {
                break;
            }
            self.expiries.pop_first();
            affected.push(agent);
            let Some(agents) = self.by_share.get_mut(&share) else { continue };
            let Some(filters) = agents.get_mut(&agent) else { continue };
            filters.retain(|filter| filter.until > now);
            if filters.is_empty() {
                agents.remove(&agent);
                if agents.is_empty() {
                    self.by_share.remove(&share);
                }
                self.unlist(share, agent);
            }
        }
        affected
    }

    /// About how many filters there are.
    pub(crate) fn count(&self) -> usize {
        self.expiries.len()
    }

    /// When the next filter expires.
    pub(crate) fn next_expiry(&self) -> Option<Instant> {
        self.expiries.first().map(|(until, _, _)| *until)
    }

    /// The number of agents on which `share` has filters.
    pub(crate) fn active(&self, share: ShareSlot) -> usize {
        self.by_share.get(&share).map_or(0, BTreeMap::len)
    }

    fn drop_expiries(&mut self, share: ShareSlot, agent: AgentSlot, filters: &[Filter]) {
        for filter in filters {
            self.expiries.remove(&(filter.until, share, agent));
        }
    }

    fn unlist(&mut self, share: ShareSlot, agent: AgentSlot) {
        if let Some(shares) = self.by_agent.get_mut(&agent) {
            shares.remove(&share);
            if shares.is_empty() {
                self.by_agent.remove(&agent);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const F: ShareSlot = ShareSlot(0);
    const A: AgentSlot = AgentSlot(0);
    const B: AgentSlot = AgentSlot(1);

    fn resources(text: &str) -> Resources {
        Resources::parse(text).unwrap()
    }

    fn at(seconds: u64) -> Instant {
        Instant::from_secs(seconds)
    }

    #[test]
    fn a_filter_withholds_only_subsets_of_the_refused_resources() {
        let mut filters = Filters::default();
        filters.refuse(F, A, resources("cpus:2;mem:64"), at(5));
        let withheld = |now, text: &str| filters.withholds(at(now), F, A, &resources(text));
        assert!(withheld(4, "cpus:2;mem:64") && withheld(4, "cpus:1"));
        assert!(!withheld(4, "cpus:3"), "an offer larger than the refused one gets through");
        assert!(!withheld(5, "cpus:1"), "the filter has expired");
    }

    #[test]
    fn expired_filters_are_dropped_and_their_agents_returned() {
        let mut filters = Filters::default();
        filters.refuse(F, A, resources("cpus:1"), at(5));
        filters.refuse(F, B, resources("cpus:1"), at(9));
        assert_eq!(filters.next_expiry(), Some(at(5)));
        assert_eq!(filters.expire(at(5)), [A]);
        assert_eq!(filters.next_expiry(), Some(at(9)));
        assert_eq!(filters.active(F), 1);
    }

    #[test]
    fn reviving_drops_every_filter_of_the_share() {
        let mut filters = Filters::default();
        filters.refuse(F, A, resources("cpus:1"), at(5));
        filters.clear_share(F);
        assert_eq!((filters.next_expiry(), filters.active(F)), (None, 0));
    }

    #[test]
    fn repeated_refusals_do_not_accumulate_filters() {
        let mut filters = Filters::default();
        for second in 5..50 {
            filters.refuse(F, A, resources("cpus:1"), at(second));
        }
        assert_eq!((filters.by_share[&F][&A].len(), filters.expiries.len()), (1, 1));
    }

    #[test]
    fn dropping_a_redundant_filter_keeps_a_shared_expiry_time() {
        let mut filters = Filters::default();
        filters.refuse(F, A, resources("cpus:1"), at(9));
        filters.refuse(F, A, resources("mem:64"), at(9));
        filters.refuse(F, A, resources("cpus:2"), at(9));
        assert_eq!(filters.next_expiry(), Some(at(9)));
        assert_eq!(filters.expire(at(9)), [A]);
        assert_eq!(filters.active(F), 0);
    }

    #[test]
    fn refuse_seconds_is_interpreted_as_in_mesos() {
        assert_eq!(refusal(None), DEFAULT_REFUSAL);
        assert_eq!(refusal(Some(f64::NAN)), DEFAULT_REFUSAL);
        assert_eq!(refusal(Some(-1.0)), DEFAULT_REFUSAL);
        assert_eq!(refusal(Some(0.0)), Duration::ZERO);
        assert_eq!(refusal(Some(1e300)), MAX_REFUSAL);
    }

    #[derive(Debug, Clone)]
    enum Step {
        Refuse(usize, usize, u32, u64),
        ClearShare(usize),
        ClearAgent(usize),
        Expire(u64),
    }

    fn steps() -> impl Strategy<Value = Vec<Step>> {
        let step = prop_oneof![
            4 => (0usize..3, 0usize..3, 1u32..4, 1u64..9)
                .prop_map(|(share, agent, cpus, wait)| Step::Refuse(share, agent, cpus, wait)),
            1 => (0usize..3).prop_map(Step::ClearShare),
            1 => (0usize..3).prop_map(Step::ClearAgent),
            2 => (0u64..4).prop_map(Step::Expire),
        ];
        prop::collection::vec(step, 0..40)
    }

    proptest! {
        /// Filters give the same answers as a linear search through all refusals.
        #[test]
        fn filters_behave_like_a_plain_list(steps in steps()) {
            let (mut filters, mut plain, mut now) = (Filters::default(), Vec::new(), 0u64);
            for step in steps {
                match step {
                    Step::Refuse(share, agent, cpus, wait) => {
                        let refused = resources(&format!("cpus:{cpus}"));
                        filters.refuse(ShareSlot(share), AgentSlot(agent), refused, at(now + wait));
                        plain.push((share, agent, cpus, now + wait));
                    }
                    Step::ClearShare(share) => {
                        filters.clear_share(ShareSlot(share));
                        plain.retain(|filter| filter.0 != share);
                    }
                    Step::ClearAgent(agent) => {
                        filters.clear_agent(AgentSlot(agent));
                        plain.retain(|filter| filter.1 != agent);
                    }
                    Step::Expire(wait) => {
                        now += wait;
                        let ended: BTreeSet<_> = filters.expire(at(now)).into_iter().collect();
                        let gone = plain.extract_if(.., |filter| filter.3 <= now);
                        let gone: BTreeSet<_> = gone.map(|filter| AgentSlot(filter.1)).collect();
                        prop_assert!(ended.is_subset(&gone));
                    }
                }
                for share in 0..3 {
                    let mine = || plain.iter().filter(|filter| filter.0 == share && filter.3 > now);
                    for agent in 0..3 {
                        for cpus in 1..4 {
                            let offered = resources(&format!("cpus:{cpus}"));
                            let is_withheld =
                                filters.withholds(at(now), ShareSlot(share), AgentSlot(agent), &offered);
                            let mut wanted = mine().filter(|f| f.1 == agent && f.2 >= cpus);
                            prop_assert_eq!(is_withheld, wanted.next().is_some());
                        }
                    }
                    let agents: BTreeSet<_> = mine().map(|filter| filter.1).collect();
                    prop_assert_eq!(filters.active(ShareSlot(share)), agents.len());
                }
                let pairs = filters.by_share.values().map(BTreeMap::len).sum::<usize>();
                prop_assert_eq!(filters.by_agent.values().map(BTreeSet::len).sum::<usize>(), pairs);
                prop_assert_eq!(filters.expiries.is_empty(), pairs == 0);
            }
        }
    }
}
