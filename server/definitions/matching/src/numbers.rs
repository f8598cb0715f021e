//! Which number the next instance of a service gets.
//!
//! **Invariant:** two instances have one number only while one of them is replacing the other.

use std::collections::{BTreeMap, BTreeSet};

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
}

impl Numbers {
    /// `held` has the numbers of the live tasks, and `waiting` the last number of each instance without one.
    pub fn new(most: u32, mut held: Vec<(u32, Tenure)>, waiting: &[Option<u32>]) -> Self {
        // Of several with one number, the last counts.
        held.sort_by_key(|(_, it)| (*it == Tenure::Staying, *it == Tenure::Leaving));
        let mut all = Self { most, waiting: waiting.len(), ..Self::default() };
        all.held.extend(held);
        all.awaited = waiting.iter().flatten().copied().filter(|it| !all.is_taken(*it)).collect();
        all
    }

    /// A number for an instance that has had `own`.
    pub fn choose(&self, own: Option<u32>) -> Option<u32> {
        let mut earlier = own.iter().chain(&self.awaited).copied();
        earlier
            .find(|it| self.awaited.contains(it))
            .or_else(|| self.has_newcomer().then(|| self.fresh())?)
    }

    /// The numbers that waiting instances may get if no two tasks can have one number, as when each has volumes.
    ///
    /// Waiting instances are alike, so one may take the number of another if that is what an agent can have.
    pub fn due(&self) -> BTreeSet<u32> {
        let first = (1..=self.most).take_while(|_| self.has_newcomer());
        first.chain(self.awaited.iter().copied()).filter(|it| !self.is_held(*it)).collect()
    }

    /// Whether any task has `number`, even one that is ending.
    pub fn is_held(&self, number: u32) -> bool {
        self.held.contains_key(&number)
    }

    /// An instance has been launched with `number`.
    pub fn take(&mut self, number: u32) {
        self.held.insert(number, Tenure::Staying);
        self.awaited.remove(&number);
        self.waiting = self.waiting.saturating_sub(1);
    }

    /// A gap comes first, and then the place of an instance that is to be replaced.
    fn fresh(&self) -> Option<u32> {
        let is_free = |it: &u32| !self.is_taken(*it) && !self.awaited.contains(it);
        let free = || (1..=self.most).filter(is_free);
        let gap = free().find(|it| self.held.get(it) != Some(&Tenure::Leaving));
        gap.or_else(|| free().next())
            .or_else(|| (self.most..u32::MAX).map(|it| it + 1).find(is_free))
    }

    fn has_newcomer(&self) -> bool {
        self.waiting > self.awaited.len()
    }

    fn is_taken(&self, number: u32) -> bool {
        self.held.get(&number) == Some(&Tenure::Staying)
    }
}

#[cfg(test)]
mod tests {
    use super::Tenure::{Ending, Leaving, Staying};
    use super::*;

    /// The numbers of the instances that wait, if they are launched one by one.
    fn plain(most: u32, held: &[(u32, Tenure)], waiting: &[Option<u32>]) -> Vec<u32> {
        let mut numbers = Numbers::new(most, held.to_vec(), waiting);
        let launch = |own: &Option<u32>| numbers.choose(*own).inspect(|it| numbers.take(*it));
        waiting.iter().map_while(launch).collect()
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
    fn a_number_is_due_only_once_its_last_task_has_ended() {
        let due = |most, held: &[(u32, Tenure)], waiting: &[Option<u32>]| {
            Vec::from_iter(Numbers::new(most, held.to_vec(), waiting).due())
        };
        assert_eq!(due(3, &[(1, Leaving), (2, Ending)], &[None; 2]), [3]);
        assert_eq!(due(2, &[(2, Staying)], &[Some(3)]), [3]);
        assert!(due(1, &[(1, Staying)], &[None]).is_empty());
    }
}
