//! What operators have chosen for the network. Agents keep it, so that restored masters can take it over.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::PathId;
use serde::{Deserialize, Serialize};

use crate::encryption::Stage;

/// Whether projects and top-level groups are closed to each other. Without a word of an operator, all are.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Isolation {
    /// Whether none is.
    #[serde(default)]
    pub is_off: bool,
    /// The groups whose own apps reach each other all the same.
    #[serde(default)]
    pub open_groups: Arc<BTreeSet<PathId>>,
}

impl Isolation {
    /// Whether all groups are closed, without exception.
    pub fn is_complete(&self) -> bool {
        !self.is_off && self.open_groups.is_empty()
    }

    /// Closes what either of the two closes.
    #[must_use]
    pub fn and(&self, other: &Self) -> Self {
        match (self.is_off, other.is_off) {
            (true, _) => other.clone(),
            (false, true) => self.clone(),
            (false, false) => Self {
                is_off: false,
                open_groups: Arc::new(&*self.open_groups & &*other.open_groups),
            },
        }
    }
}

/// Counters that rise with each change of a setting. They follow the clock, so that a change after a restore outranks
/// those that the restore has lost.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Revisions {
    /// Of the isolation.
    pub isolation: i64,
    /// Of the encryption and its stage.
    pub encryption: i64,
}

impl Revisions {
    /// Whether either is later than in `other`.
    pub const fn is_ahead_of(self, other: Self) -> bool {
        self.isolation > other.isolation || self.encryption > other.encryption
    }
}

/// The settings as the map has them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Settings {
    /// Who reaches whom.
    pub isolation: Isolation,
    /// How far the network has got, if it is to be encrypted.
    pub encryption: Option<Stage>,
    /// How new the two are.
    pub revisions: Revisions,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_isolations_leave_open_only_what_both_do() {
        let open = |all: &[&str]| Isolation {
            is_off: false,
            open_groups: Arc::new(all.iter().map(|it| PathId::parse(it).unwrap()).collect()),
        };
        let off = Isolation { is_off: true, ..Isolation::default() };
        assert_eq!(open(&["/a", "/b"]).and(&open(&["/b", "/c"])), open(&["/b"]));
        assert_eq!(
            [off.and(&open(&["/a"])), open(&["/a"]).and(&off)],
            [open(&["/a"]), open(&["/a"])]
        );
    }
}
