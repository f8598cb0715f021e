//! What is known about the four legs of a request to a domain.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::certificates;

/// A part of the way of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Leg {
    /// From the name to an address.
    Name,
    /// The balancers at that address.
    Balancers,
    /// Their certificate for the name.
    Certificate,
    /// The instances behind them.
    App,
}

impl Leg {
    /// In the order of a request.
    pub const ALL: [Self; 4] = [Self::Name, Self::Balancers, Self::Certificate, Self::App];

    /// As in JSON.
    pub fn name(self) -> &'static str {
        ["name", "balancers", "certificate", "app"][self as usize]
    }
}

/// How a leg is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// It works.
    Good,
    /// It is not needed, or cannot be judged.
    Skipped,
    /// It is about to be known, or to work.
    Pending,
    /// It works in part, or not for long.
    Warning,
    /// Requests end here.
    Broken,
}

/// The state of each leg.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checks {
    /// Where the name leads.
    pub name: NameCheck,
    /// Whether balancers serve it.
    pub balancers: BalancerCheck,
    /// Whether they have a certificate for it.
    pub certificate: CertificateCheck,
    /// Whether the app takes requests.
    pub app: AppCheck,
}

/// Where a name leads, as the resolver of Marathon's leader sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum NameCheck {
    /// The resolver has yet to answer.
    Asking,
    /// It is a wildcard, or leads to a proxy.
    Skipped,
    /// It has no address.
    Unknown,
    /// It has these addresses, and there is no balancer to compare them with.
    Found {
        /// All of them.
        addresses: Vec<IpAddr>,
    },
    /// All its addresses are those of balancers.
    Right {
        /// All of them.
        addresses: Vec<IpAddr>,
    },
    /// Some are not.
    Elsewhere {
        /// Those that are not.
        addresses: Vec<IpAddr>,
        /// Whether others are.
        is_partly: bool,
    },
}

/// What the balancers make of a domain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum BalancerCheck {
    /// None runs.
    Missing,
    /// None is in contact, but one has been.
    Silent {
        /// Its name.
        balancer: String,
    },
    /// None serves the app's group.
    OtherGroup {
        /// The value of `HAPROXY_GROUP`; empty for a label without one.
        group: String,
    },
    /// One of its group does not serve it.
    Failing {
        /// Its name.
        balancer: String,
        /// Why not.
        reason: String,
        /// How many others do.
        serving: usize,
    },
    /// All of its group serve it.
    Serving {
        /// How many.
        count: usize,
        /// The port for HTTP.
        http_port: u16,
        /// That for HTTPS, while it is open.
        https_port: Option<u16>,
    },
}

/// The certificate of a domain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum CertificateCheck {
    /// It has none, and asks for none.
    Off,
    /// It waits for an upload.
    NotUploaded,
    /// No authority is set.
    NoAuthority,
    /// A balancer lacks the secret that opens the stored certificates.
    NoSecret {
        /// Its name.
        balancer: String,
    },
    /// It is ordered as soon as a balancer serves the domain.
    Waiting,
    /// A balancer is ordering it.
    Ordering,
    /// The last order has failed.
    Failed {
        /// In the authority's words.
        error: String,
        /// The earliest time of the next attempt.
        next_ms: i64,
    },
    /// There is one.
    Present {
        /// Its name in the list of certificates.
        name: String,
        /// Where it came from.
        source: certificates::Source,
        /// Whole days until it expires; negative once it has.
        days_left: i64,
        /// Whether it should have been replaced by now.
        is_due: bool,
        /// Why its renewal has failed.
        error: Option<String>,
    },
}

/// The app behind a domain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum AppCheck {
    /// It does not exist.
    Missing,
    /// It does not have the port, or balancers cannot reach that.
    NoPort,
    /// Instances get its requests, but all the latest have failed.
    Failing,
    /// It has the port, and the next request wakes it.
    Asleep,
    /// It has the port.
    Instances {
        /// How many get requests.
        ready: usize,
        /// How many it should have.
        wanted: usize,
    },
}

impl Checks {
    /// How a leg is.
    pub fn verdict(&self, leg: Leg) -> Verdict {
        use Verdict::{Broken, Good, Pending, Skipped, Warning};
        match leg {
            Leg::Name => match self.name {
                NameCheck::Asking => Pending,
                NameCheck::Skipped | NameCheck::Found { .. } => Skipped,
                NameCheck::Right { .. } => Good,
                NameCheck::Elsewhere { is_partly: true, .. } => Warning,
                NameCheck::Unknown | NameCheck::Elsewhere { .. } => Broken,
            },
            Leg::Balancers => match self.balancers {
                BalancerCheck::Serving { .. } => Good,
                BalancerCheck::Failing { serving: 1.., .. } => Warning,
                _ => Broken,
            },
            Leg::Certificate => match self.certificate {
                CertificateCheck::Off => Skipped,
                CertificateCheck::Waiting | CertificateCheck::Ordering => Pending,
                CertificateCheck::Present { days_left: 0.., is_due: false, .. } => Good,
                CertificateCheck::Present { days_left: 0.., .. } => Warning,
                _ => Broken,
            },
            Leg::App => match self.app {
                AppCheck::Instances { ready: ready @ 1.., wanted } if ready < wanted => Warning,
                AppCheck::Asleep | AppCheck::Instances { ready: 1.., .. } => Good,
                _ => Broken,
            },
        }
    }

    /// The first leg at which requests end.
    pub fn broken(&self) -> Option<Leg> {
        Leg::ALL.into_iter().find(|it| self.verdict(*it) == Verdict::Broken)
    }

    /// Whether a leg is about to change by itself.
    pub fn is_pending(&self) -> bool {
        Leg::ALL.into_iter().any(|it| self.verdict(it) == Verdict::Pending)
    }
}
