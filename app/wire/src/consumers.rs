//! The balancers, name servers and webhooks that follow a cluster, and whether they can do their work.

use std::fmt;

use serde::{Deserialize, Serialize};

/// `GET` returns [`Consumers`], on both ports. Below it, `PUT KIND/NAME` takes a [`Heartbeat`], and `DELETE` forgets.
pub const PATH: &str = "/ekiden/v1/consumers";

/// The [`Consumer::problem`] of one that has stopped reporting.
pub const SILENT: &str = "the masters no longer hear from it; check that it runs, reaches them, and has valid credentials";

/// All consumers, by kind and name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consumers {
    /// The list.
    pub consumers: Vec<Consumer>,
}

/// What a consumer is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// `ekiden lb`.
    Balancer,
    /// `ekiden dns`.
    NameServer,
    /// A URL to which Marathon posts events.
    Webhook,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Balancer => "balancer",
            Self::NameServer => "name_server",
            Self::Webhook => "webhook",
        })
    }
}

/// A balancer, name server or webhook.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consumer {
    /// What it is.
    pub kind: Kind,
    /// Its machine and port. It stays the same when the consumer restarts.
    pub name: String,
    /// Why it cannot do its work; `None` while it can.
    pub problem: Option<String>,
    /// When `problem` last changed, in RFC 3339. For one that has fallen silent, this is its last contact.
    pub since: String,
}

/// What a balancer or name server says about itself, every few seconds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Heartbeat {
    /// Why it cannot do its work.
    pub problem: Option<String>,
}
