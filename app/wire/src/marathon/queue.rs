//! Response of `GET /v2/queue`: instances that are waiting to be launched, and why offers were not used.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{App, Pod};

/// Response of `GET /v2/queue`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct LaunchQueue {
    /// One entry per app with waiting instances.
    pub queue: Vec<QueueItem>,
}

/// The waiting instances of one app. Member order matches Marathon's.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct QueueItem {
    /// Number of instances that are waiting or provisioned.
    pub count: u32,
    /// Mesos role; omitted for the default role. Clients that predate roles, such as marathon-python, reject queue
    /// entries that have a `role` member.
    #[serde(default = "any_role", skip_serializing_if = "is_any_role")]
    pub role: String,
    /// State of the back-off.
    pub delay: QueueDelay,
    /// When the longest-waiting instance began to wait.
    pub since: String,
    /// Summary of the offers that were considered so far.
    pub processed_offers_summary: OffersSummary,
    /// The latest offers that did not match; only present with `embed=lastUnusedOffers`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_unused_offers: Option<Vec<UnusedOffer>>,
    /// The app, without runtime fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub app: Option<App>,
    /// The pod, in place of an app.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pod: Option<Pod>,
}

fn any_role() -> String {
    "*".to_owned()
}

fn is_any_role(role: &str) -> bool {
    role == "*"
}

/// State of an app's back-off.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct QueueDelay {
    /// Seconds until the next launch; 0 if the delay has expired.
    pub time_left_seconds: u64,
    /// True if the app has no back-off delay, or if the delay expired at least a second ago.
    pub overdue: bool,
}

/// Why offers were not used.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct OffersSummary {
    /// Number of offers that were considered, including those that matched.
    pub processed_offers_count: u64,
    /// Number of offers that did not match.
    pub unused_offers_count: u64,
    /// Time of the last offer that did not match.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_unused_offer_at: Option<String>,
    /// Time of the last offer that matched.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_used_offer_at: Option<String>,
    /// Rejection counts, considering only each agent's latest unmatched offer. Always lists all ten rejection reasons,
    /// in a fixed order.
    pub reject_summary_last_offers: Vec<RejectStep>,
    /// The number of offers that were rejected for each reason, counting every offer that was considered. The list
    /// always contains all ten reasons, in a fixed order.
    pub reject_summary_launch_attempt: Vec<RejectStep>,
}

/// How many offers were checked against one launch requirement, and how many failed it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RejectStep {
    /// The requirement, such as `UnfulfilledRole` or `UnfulfilledConstraint`.
    pub reason: String,
    /// Number of offers that passed all earlier requirements but failed this one.
    pub declined: u64,
    /// Number of offers that were checked for this requirement.
    pub processed: u64,
}

/// An offer that did not match.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct UnusedOffer {
    pub offer: UnusedOfferDetails,
    /// The requirements that the offer did not meet.
    pub reason: Vec<String>,
    /// When the offer was evaluated.
    pub timestamp: String,
}

/// Content of an unused offer.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct UnusedOfferDetails {
    /// Offer id.
    pub id: String,
    /// Host name of the agent.
    pub hostname: String,
    /// Agent id.
    pub agent_id: String,
    /// Resources, each as `{"name","role","scalar","ranges":[{"begin","end"}],"set":[]}`.
    pub resources: Vec<Value>,
    /// Attributes, each as `{"name","text","scalar","ranges","set"}`.
    pub attributes: Vec<Value>,
}
