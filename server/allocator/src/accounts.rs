//! Tracks what is held and what is free on each agent.
//!
//! **Invariant:** an agent's `free` is its total minus everything held on it, or empty if the agent is overcommitted.

use std::collections::BTreeMap;

use model::{AgentId, FrameworkId, Resources, Role};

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

/// The resources of one agent: total, free and held.
#[derive(Debug)]
pub(crate) struct Account {
    pub(crate) id: AgentId,
    pub(crate) total: Resources,
    pub(crate) free: Resources,
    /// Whether the agent's resources may be offered.
    pub(crate) is_active: bool,
    /// The agent's position in the allocation queue; `None` if it is not queued.
    pub(crate) position: Option<u64>,
    held: BTreeMap<ShareSlot, Resources>,
    /// Whether the held resources exceed the agent's total.
    is_overcommitted: bool,
}

impl Account {
    /// Creates the account of an agent whose resources are all free.
    pub(crate) fn new(id: AgentId, total: Resources) -> Self {
        Self {
            id,
            free: total.clone(),
            total,
            is_active: true,
            position: None,
            held: BTreeMap::new(),
            is_overcommitted: false,
        }
    }

    /// What each share holds on this agent.
    pub(crate) fn holdings(&self) -> impl Iterator<Item = (ShareSlot, &Resources)> {
        self.held.iter().map(|(share, held)| (*share, held))
    }

    /// Whether the share holds anything on this agent.
    pub(crate) fn holds(&self, share: ShareSlot) -> bool {
        self.held.contains_key(&share)
    }

    /// Changes the agent's total; held resources stay held.
    pub(crate) fn set_total(&mut self, total: Resources) {
        self.total = total;
        self.recompute_free();
    }

    /// Marks `resources` as held by `share`. Returns false, and changes nothing, if the share already holds any of the
    /// ports or set items in `resources`.
    pub(crate) fn hold(&mut self, share: ShareSlot, resources: &Resources) -> bool {
        let held = match self.held.get(&share) {
            Some(held) => held.checked_add(resources),
            None => Some(resources.clone()),
        };
        let Some(held) = held else { return false };
        if !held.is_empty() {
            self.held.insert(share, held);
        }
        match self.free.checked_sub(resources).filter(|_| !self.is_overcommitted) {
            Some(rest) => self.free = rest,
            None => self.recompute_free(),
        }
        true
    }

    /// Allocates to `share` all free resources that `role` may use, and returns those resources.
    pub(crate) fn hold_all(&mut self, share: ShareSlot, role: &Role) -> Option<Resources> {
        let taken = self.free.allocatable_to(role);
        let held = match self.held.get(&share) {
            Some(held) => held.checked_add(&taken)?,
            None => taken.clone(),
        };
        self.free = self.free.checked_sub(&taken)?;
        if !held.is_empty() {
            self.held.insert(share, held);
        }
        Some(taken)
    }

    /// Takes `resources` back from `share`. Returns false when the share does not hold them.
    pub(crate) fn release(&mut self, share: ShareSlot, resources: &Resources) -> bool {
        let Some(rest) = self.held.get(&share).and_then(|held| held.checked_sub(resources)) else {
            return resources.is_empty();
        };
        if rest.is_empty() {
            self.held.remove(&share);
        } else {
            self.held.insert(share, rest);
        }
        match self.free.checked_add(resources).filter(|_| !self.is_overcommitted) {
            Some(sum) => self.free = sum,
            None => self.recompute_free(),
        }
        true
    }

    /// Recalculates `free` from the total and everything held.
    fn recompute_free(&mut self) {
        let rest =
            self.held.values().try_fold(self.total.clone(), |rest, held| rest.checked_sub(held));
        self.is_overcommitted = rest.is_none();
        self.free = rest.unwrap_or_default();
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const F: ShareSlot = ShareSlot(0);
    const G: ShareSlot = ShareSlot(1);

    fn resources(text: &str) -> Resources {
        Resources::parse(text).unwrap()
    }

    fn account() -> Account {
        Account::new("A".into(), resources("cpus:4;mem:100;ports:[1-10]"))
    }

    #[test]
    fn held_and_free_add_up_to_the_total() {
        let mut account = account();
        assert!(account.hold(F, &resources("cpus:1;ports:[3-3]")));
        assert_eq!(account.free, resources("cpus:3;mem:100;ports:[1-2,4-10]"));
        assert!(account.release(F, &resources("cpus:1;ports:[3-3]")));
        assert_eq!(account.free, account.total);
        assert_eq!(account.holdings().count(), 0);
    }

    #[test]
    fn the_same_port_is_not_held_twice() {
        let mut account = account();
        assert!(account.hold(F, &resources("ports:[3-3]")));
        assert!(!account.hold(F, &resources("cpus:1;ports:[2-4]")));
        assert_eq!(account.free, resources("cpus:4;mem:100;ports:[1-2,4-10]"));
    }

    #[test]
    fn releasing_resources_that_are_not_held_fails() {
        let mut account = account();
        account.hold(F, &resources("cpus:1"));
        assert!(!account.release(F, &resources("cpus:2")));
        assert!(!account.release(G, &resources("cpus:1")));
        assert_eq!(account.free.cpus(), model::Scalar::from_units(3));
    }

    #[test]
    fn hold_all_adds_the_free_resources_to_those_already_held() {
        let mut account = account();
        account.hold(F, &resources("cpus:1;ports:[3-3]"));
        let rest = account.hold_all(F, &Role::any()).unwrap();
        assert_eq!(rest, resources("cpus:3;mem:100;ports:[1-2,4-10]"));
        assert!(account.free.is_empty());
        assert!(account.release(F, &account.total.clone()));
        assert_eq!(account.free, account.total);
    }

    #[test]
    fn resources_reserved_for_other_roles_stay_free() {
        let mut account = Account::new("A".into(), resources("cpus:4;cpus(web):2;mem(db):9"));
        let front = account.hold_all(F, &"web/front".into()).unwrap();
        assert_eq!(front, resources("cpus:4;cpus(web):2"));
        assert_eq!(account.free, resources("mem(db):9"));
        assert_eq!(account.hold_all(G, &"db".into()).unwrap(), resources("mem(db):9"));
    }

    #[test]
    fn an_overcommitted_agent_has_nothing_free_until_enough_is_released() {
        let mut account = account();
        account.hold(F, &resources("cpus:4"));
        account.hold(G, &resources("cpus:1"));
        assert!(account.free.is_empty());
        account.release(G, &resources("cpus:1"));
        assert_eq!(account.free, resources("mem:100;ports:[1-10]"));
    }

    #[test]
    fn a_larger_total_frees_the_difference() {
        let mut account = account();
        account.hold(F, &resources("cpus:4"));
        account.set_total(resources("cpus:6"));
        assert_eq!(account.free, resources("cpus:2"));
        account.set_total(resources("cpus:3"));
        assert!(account.free.is_empty());
    }

    #[derive(Debug, Clone)]
    enum Step {
        Hold(usize, Resources),
        HoldAll(usize),
        Release(usize, Resources),
        SetTotal(Resources),
    }

    fn amounts() -> impl Strategy<Value = Resources> {
        (0u32..4, 0u32..3, prop::collection::btree_set(1u64..6, 0..3)).prop_map(
            |(cpus, mem, ports)| {
                Resources::new()
                    .with_scalar("cpus", model::Scalar::from_units(cpus))
                    .with_scalar("mem", model::Scalar::from_units(mem))
                    .with_ports(ports.into_iter().collect())
            },
        )
    }

    fn steps() -> impl Strategy<Value = Vec<Step>> {
        let step = prop_oneof![
            4 => (0usize..3, amounts()).prop_map(|(share, amounts)| Step::Hold(share, amounts)),
            1 => (0usize..3).prop_map(Step::HoldAll),
            3 => (0usize..3, amounts()).prop_map(|(share, amounts)| Step::Release(share, amounts)),
            1 => amounts().prop_map(Step::SetTotal),
        ];
        prop::collection::vec(step, 0..30)
    }

    proptest! {
        /// The incremental updates of `free` give the same result as a full recalculation.
        #[test]
        fn free_always_equals_total_minus_held(steps in steps()) {
            let mut account = account();
            for step in steps {
                let before = (account.held.clone(), account.free.clone());
                let succeeded = match &step {
                    Step::Hold(share, amounts) => account.hold(ShareSlot(*share), amounts),
                    Step::HoldAll(share) => {
                        account.hold_all(ShareSlot(*share), &Role::any()).is_some()
                    }
                    Step::Release(share, amounts) => account.release(ShareSlot(*share), amounts),
                    Step::SetTotal(total) => {
                        account.set_total(total.clone());
                        true
                    }
                };
                if !succeeded {
                    prop_assert_eq!(&before, &(account.held.clone(), account.free.clone()));
                }
                let rest = account.held.values().try_fold(account.total.clone(), |rest, held| {
                    rest.checked_sub(held)
                });
                prop_assert_eq!(&account.free, &rest.unwrap_or_default(), "{:?}", step);
                prop_assert!(account.held.values().all(|held| !held.is_empty()), "{:?}", step);
            }
        }
    }
}
