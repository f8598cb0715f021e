//! All committed entries of one term come from one leader.

use std::collections::BTreeMap;

use coordination::EntryId;

use crate::Violation;

#[derive(Debug, Default)]
pub(crate) struct Terms(BTreeMap<u64, u64>);

impl Terms {
    pub(crate) fn check(&mut self, EntryId { term, leader, .. }: EntryId) -> Result<(), Violation> {
        let known = *self.0.entry(term).or_insert(leader);
        Violation::unless(known == leader, "terms", || {
            format!("both {known} and {leader} have led term {term}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_leader_in_one_term_is_detected() {
        let mut terms = Terms::default();
        let results = [(1, 1), (2, 3), (2, 3), (1, 3)]
            .map(|(term, leader)| terms.check(EntryId { index: 0, term, leader }).is_ok());
        assert_eq!(results, [true, true, true, false]);
    }
}
