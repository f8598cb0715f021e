//! The event stream `/ui/api/v1/events` (server-sent events).
//!
//! An event says only *that* something in a topic has changed, not what changed. The page then reloads its data, using
//! its own filter and sort order. As a result, losing an event merely delays an update, and all pages can share one
//! stream.

use serde::{Deserialize, Serialize};

/// The topic of an event, which is sent as the event's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Topic {
    /// Apps and groups.
    App,
    /// Deployments.
    Deployment,
    /// The launch queue.
    Queue,
    /// Tasks and instances.
    Task,
    /// Agents and their resources.
    Agent,
    /// Frameworks, their offers and resources.
    Framework,
    /// What containers use.
    Metrics,
    /// The leading master or the leading Marathon.
    Leader,
    /// The ZooKeeper tree.
    ZooKeeper,
    /// What needs attention.
    Attention,
    /// Alerts, mutes and receivers.
    Alert,
}

impl Topic {
    /// Every topic, in the order of the documentation.
    pub const ALL: [Self; 11] = [
        Self::App,
        Self::Deployment,
        Self::Queue,
        Self::Task,
        Self::Agent,
        Self::Framework,
        Self::Metrics,
        Self::Leader,
        Self::ZooKeeper,
        Self::Attention,
        Self::Alert,
    ];

    /// The text of the `event:` line.
    pub fn name(self) -> &'static str {
        match self {
            Self::App => "app",
            Self::Deployment => "deployment",
            Self::Queue => "queue",
            Self::Task => "task",
            Self::Agent => "agent",
            Self::Framework => "framework",
            Self::Metrics => "metrics",
            Self::Leader => "leader",
            Self::ZooKeeper => "zookeeper",
            Self::Attention => "attention",
            Self::Alert => "alert",
        }
    }
}

/// Name of the event that is sent after events have been lost. It tells the page to reload all its data.
pub const RESYNC: &str = "resync";
/// Name of the event that only keeps the connection alive.
pub const HEARTBEAT: &str = "heartbeat";

/// The payload that every event carries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// Increases with every change; also sent as the event's id.
    pub revision: u64,
}
