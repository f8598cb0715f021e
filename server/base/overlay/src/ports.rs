//! Ports of a machine, which no offer has: only its agent can find out whether they are free.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

/// A port that is to be opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Socket {
    /// Its number.
    pub port: u16,
    /// Otherwise it is for TCP.
    pub is_udp: bool,
    /// `None` stands for the addresses of the agent, or of the balancers.
    pub address: Option<IpAddr>,
}

impl Socket {
    /// Whether one of the two could be in the other's way.
    pub fn overlaps(self, other: Self) -> bool {
        let differ = |(own, other): (IpAddr, IpAddr)| own != other;
        (self.port, self.is_udp) == (other.port, other.is_udp)
            && !self.address.zip(other.address).is_some_and(differ)
    }
}

/// Which of these ports are taken?
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// Comes back with the answer.
    pub id: u64,
    /// The ports.
    pub sockets: Vec<Socket>,
}

/// What the agent has found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// That of the question.
    pub id: u64,
    /// For each of its ports.
    pub are_taken: Vec<bool>,
}
