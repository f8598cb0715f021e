//! Which number the next instance of a service gets.
//!
//! **Invariant:** two instances have one number only while one of them is replacing the other.

use std::collections::{BTreeMap, BTreeSet};

use model::AgentId;

/// How an instance has its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tenure {
    /// Its task is meant to stay.
    Staying,
    /// Its task goes once it has a successor.
    Leaving,
    /// Its task is being killed.
    Ending,
}

/// The numbers of one app during one pass.
#[derive(Debug, Default)]
pub struct Numbers {
    /// The highest number that the app should have.
    most: u32,
    held: BTreeMap<u32, Tenure>,
    /// Those that the waiting instances have had.
    awaited: BTreeSet<u32>,
    /// How many instances wait.
    waiting: usize,
    /// Where the written copy that goes with a number is.
    homes: BTreeMap<u32, AgentId>,
}

/// A number for an instance on some agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Choice {
    pub number: u32,
    /// Whether its written copy is on that agent.
    pub is_at_home: bool,
}

impl Numbers {
    /// `held` has the numbers of the live tasks, and `waiting` the last number of each instance without one.
    pub fn new(
        most: u32,
        mut held: Vec<(u32, Tenure)>,
        waiting: &[Option<u32>],
        homes: BTreeMap<u32, AgentId>,
    ) -> Self {
        // Of several with one number, the last counts.
        held.sort_by_key(|(_, it)| (*it == Tenure::Staying, *it == Tenure::Leaving));
        let mut all = Self { most, waiting: waiting.len(), homes, ..Self::default() };
        all.held.extend(held);
        all.awaited = waiting.iter().flatten().copied().filter(|it| !all.is_taken(*it)).collect();
        all
    }

    /// A number for an instance that has had `own`; `None` if all that are left belong on other agents.
    ///
    /// Waiting instances are alike, so one may take the number of another if that is what `agent` can have.
    pub fn choose(&self, own: Option<u32>, agent: &AgentId) -> Option<Choice> {
        let has_newcomer = self.waiting > self.awaited.len();
        let is_due = |it: u32| self.awaited.contains(&it) || (has_newcomer && it <= self.most);
        let mut here = self.homes.iter().filter(|(_, at)| *at == agent).map(|(it, _)| *it);
        if let Some(number) = here.find(|it| is_due(*it) && !self.held.contains_key(it)) {
            return Some(Choice { number, is_at_home: true });
        }
        let is_free = |it: &u32| !self.homes.contains_key(it);
        let mut earlier = own.iter().chain(&self.awaited).copied();
        let earlier = earlier.find(|it| self.awaited.contains(it) && is_free(it));
        let number = earlier.or_else(|| has_newcomer.then(|| self.fresh()).flatten())?;
        Some(Choice { number, is_at_home: false })
    }

    /// An instance has been launched with `number`.
    pub fn take(&mut self, number: u32) {
        self.held.insert(number, Tenure::Staying);
        self.awaited.remove(&number);
        self.waiting = self.waiting.saturating_sub(1);
    }

    /// A gap comes first, and then the place of an instance that is to be replaced.
    fn fresh(&self) -> Option<u32> {
        let is_open = |it: &u32| !self.is_taken(*it) && !self.awaited.contains(it);
        let is_free = |it: &u32| is_open(it) && !self.homes.contains_key(it);
        let free = || (1..=self.most).filter(is_free);
        let gap = free().find(|it| self.held.get(it) != Some(&Tenure::Leaving));
        gap.or_else(|| free().next()).or_else(|| {
            let has_home_left = self.homes.range(..=self.most).any(|(it, _)| is_open(it));
            if has_home_left { None } else { (self.most..u32::MAX).map(|it| it + 1).find(is_free) }
        })
    }

    fn is_taken(&self, number: u32) -> bool {
        self.held.get(&number) == Some(&Tenure::Staying)
    }
}

#[cfg(test)]
mod tests {
    use super::Tenure::{Ending, Leaving, Staying};
    use super::*;

    /// The numbers of the instances that wait, if they are launched one by one on `agent`.
    fn on(agent: &'static str, mut numbers: Numbers, waiting: &[Option<u32>]) -> Vec<u32> {
        let launch = |own: &Option<u32>| {
            let number = numbers.choose(*own, &AgentId::from(agent))?.number;
            numbers.take(number);
            Some(number)
        };
        waiting.iter().map_while(launch).collect()
    }

    fn plain(most: u32, held: &[(u32, Tenure)], waiting: &[Option<u32>]) -> Vec<u32> {
        on("A", Numbers::new(most, held.to_vec(), waiting, BTreeMap::new()), waiting)
    }

    #[test]
    fn a_newcomer_fills_a_gap_before_it_relieves_another_and_leaves_the_waiting_their_numbers() {
        assert_eq!(plain(3, &[], &[None, Some(1), None]), [1, 2, 3]);
        assert_eq!(plain(3, &[(1, Staying)], &[Some(3), Some(2)]), [3, 2]);
        assert_eq!(plain(3, &[(1, Leaving), (2, Ending), (3, Leaving)], &[None; 2]), [2, 1]);
        assert_eq!(plain(2, &[(1, Staying), (1, Leaving), (2, Leaving)], &[None]), [2]);
        assert_eq!(plain(2, &[(1, Staying)], &[Some(1)]), [2]);
        assert_eq!(plain(1, &[(1, Staying)], &[None]), [2]);
    }

    #[test]
    fn a_number_with_a_written_copy_is_given_only_there_and_only_once_that_is_free() {
        let homed = |agent, most, held: &[(u32, Tenure)], waiting: &[Option<u32>]| {
            let homes = [(1, AgentId::from("A")), (2, AgentId::from("B"))].into();
            on(agent, Numbers::new(most, held.to_vec(), waiting, homes), waiting)
        };
        assert_eq!(homed("B", 2, &[], &[Some(1), Some(2)]), [2]);
        assert_eq!(homed("C", 3, &[], &[None; 3]), [3]);
        assert!(homed("B", 1, &[], &[None]).is_empty());
        assert!(homed("A", 1, &[(1, Ending)], &[None]).is_empty());
    }
}
