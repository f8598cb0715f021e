//! Ports of a machine, which no offer has: only its agent can find out whether they are free.

use std::net::{IpAddr, Ipv4Addr};

use serde::{Deserialize, Serialize};

/// A port that is to be opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Socket {
    /// Its number.
    pub port: u16,
    /// Otherwise it is for TCP.
    pub is_udp: bool,
    /// `None` stands for the IPv4 addresses of the agent, or of the balancers.
    pub address: Option<IpAddr>,
}

impl Socket {
    /// Whether one of the two could be in the other's way.
    pub fn overlaps(self, other: Self) -> bool {
        let [own, others] =
            [self, other].map(|it| it.address.unwrap_or(Ipv4Addr::UNSPECIFIED.into()));
        (self.port, self.is_udp, own.is_ipv4()) == (other.port, other.is_udp, others.is_ipv4())
            && (own == others || own.is_unspecified() || others.is_unspecified())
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_addresses_of_one_family_leave_the_other_family_free() {
        let at = |address: &str| Socket { port: 80, is_udp: false, address: address.parse().ok() };
        for (one, other, overlaps) in [
            ("", "10.0.0.1", true),
            ("::", "::1", true),
            ("", "::", false),
            ("10.0.0.1", "::", false),
            ("::1", "::2", false),
        ] {
            assert_eq!(
                [at(one).overlaps(at(other)), at(other).overlaps(at(one))],
                [overlaps; 2],
                "{one} {other}"
            );
        }
    }
}
