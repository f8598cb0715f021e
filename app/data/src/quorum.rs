//! Whether the masters can elect a leader, as returned by `/ui/api/v1/quorum` on both ports.

use serde::{Deserialize, Serialize};

/// What the answering master knows about the others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quorum {
    /// The masters that vote, each just asked for a sign of life. Empty while there is contact with a leader.
    pub voters: Vec<Voter>,
}

/// A master that takes part in elections.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Voter {
    pub id: u64,
    /// Its host name or address, without a port.
    pub host: String,
    /// Whether it has answered.
    pub answers: bool,
}

impl Quorum {
    /// How many masters have answered.
    pub fn running(&self) -> usize {
        self.voters.iter().filter(|voter| voter.answers).count()
    }

    /// How many masters it takes to elect a leader.
    pub fn needed(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    /// Whether too few masters have answered.
    pub fn is_lost(&self) -> bool {
        !self.voters.is_empty() && self.running() < self.needed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quorum_is_lost_unless_more_than_half_answer() {
        for (running, all, is_lost) in
            [(0, 0, false), (1, 1, false), (1, 2, true), (1, 3, true), (2, 3, false), (2, 4, true)]
        {
            let voter = |id| Voter { id, host: String::new(), answers: id < running };
            assert_eq!(
                Quorum { voters: (0..all).map(voter).collect() }.is_lost(),
                is_lost,
                "{running} of {all}"
            );
        }
    }
}
