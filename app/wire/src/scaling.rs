//! Apps that scale themselves: the steps that they have taken, and what keeps them from following their load.
//!
//! Marathon stores [`Course`] as this JSON, so a new member needs a default.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// `GET` returns [`Scalings`]. `scope=ID` narrows it to an app or a group.
pub const PATH: &str = "/ekiden/v1/scaling";

/// The member of `autoscale` with the fewest instances.
pub const MIN: &str = "min";
/// The one with the most.
pub const MAX: &str = "max";
/// The one that says for how long the load must have been lower before instances are stopped.
pub const DELAY: &str = "scaleDownAfterSeconds";
/// Its default.
pub const DEFAULT_DELAY: u32 = 300;

/// What an app scales by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Metric {
    /// The CPU that an instance uses, in percent of the app's `cpus`.
    CpuPercent,
    /// The requests that the balancers have passed to an instance, and that it has not answered yet.
    RequestsInFlight,
}

impl Metric {
    /// All of them.
    pub const ALL: [Self; 2] = [Self::CpuPercent, Self::RequestsInFlight];

    /// The member of `autoscale` that has its target.
    pub fn member(self) -> &'static str {
        match self {
            Self::CpuPercent => "cpuPercent",
            Self::RequestsInFlight => "requestsInFlight",
        }
    }

    /// The metric of an `autoscale`, with its target.
    pub fn of(autoscale: &Value) -> Option<(Self, u64)> {
        Self::ALL.into_iter().find_map(|it| Some((it, autoscale[it.member()].as_u64()?)))
    }
}

/// The apps that scale themselves or sleep, or have done so.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Scalings {
    /// Sorted by id.
    pub apps: Vec<Scaling>,
}

/// One of them.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Scaling {
    /// Its id.
    pub id: String,
    /// How many instances it should have now.
    pub instances: u32,
    /// As in its definition; `None` if it no longer scales itself.
    pub autoscale: Option<Value>,
    /// How that has gone.
    pub course: Course,
}

/// How the scaling of one app has gone.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Course {
    /// The latest steps, newest first.
    pub steps: Vec<Step>,
    /// What keeps it from following its load.
    pub hindrance: Option<Hindrance>,
    /// Since when, in milliseconds since the Unix epoch.
    pub hindered_since_ms: Option<u64>,
}

impl Course {
    /// Whether its latest step has put the app to sleep.
    pub fn is_asleep(&self) -> bool {
        self.steps.first().is_some_and(|it| it.to == 0 && it.reason.is_some())
    }
}

/// A change of the number of instances.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Step {
    /// When, in milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// The version of the app afterwards.
    pub version: String,
    /// The number before.
    pub from: u32,
    /// The number after.
    pub to: u32,
    /// `None` if the change that made `version` has set the number.
    pub reason: Option<Reason>,
}

/// The load that has led to a step.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Reason {
    /// The unit of the other two.
    pub metric: Metric,
    /// The load for each of the instances before the step. For a step down, it is the highest of the time waited.
    pub load: f64,
    /// What each instance should have.
    pub target: u32,
}

impl Reason {
    /// That of each step to or from sleep.
    pub const SLEEP: Self = Self { metric: Metric::RequestsInFlight, load: 0.0, target: 1 };
}

/// What keeps an app from following its load.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Hindrance {
    /// The load needs this many instances, which is more than `max`.
    Needs(u32),
    /// The CPU of some instances is not measured.
    Unmeasured,
    /// No balancer serves the app.
    Unserved,
    /// This balancer does not say how many requests it has.
    Silent(String),
}
