//! What containers really use: the charts of `/ui/api/v1/use`, and the small curves in the lists.

use serde::{Deserialize, Serialize};
use wire::attention::{Cause, Fix, Resource};

use super::list::{escape, query_pairs};
use super::read::{Read, ReadUrl};
use super::timeline::Operation;

/// How far a chart reaches back.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum UsePeriod {
    #[default]
    Hour,
    Day,
    Week,
}

impl UsePeriod {
    /// From the shortest to the longest.
    pub const ALL: [Self; 3] = [Self::Hour, Self::Day, Self::Week];

    /// The name in addresses.
    pub fn name(self) -> &'static str {
        match self {
            Self::Hour => "hour",
            Self::Day => "day",
            Self::Week => "week",
        }
    }

    /// The reverse of [`Self::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|period| period.name() == name)
    }

    /// The time that one value stands for.
    pub const fn step_ms(self) -> u64 {
        match self {
            Self::Hour => 15_000,
            Self::Day => 300_000,
            Self::Week => 3_600_000,
        }
    }

    /// The number of values.
    pub const fn steps(self) -> u64 {
        match self {
            Self::Hour => 240,
            Self::Day => 288,
            Self::Week => 168,
        }
    }
}

/// Whose use is asked for. The cluster console knows the first three, the application console the others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum UseOf {
    #[default]
    Cluster,
    Agent(String),
    Executor {
        agent: String,
        framework: String,
        executor: String,
    },
    App(String),
    Task {
        app: String,
        task: String,
    },
}

/// A request for charts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UseQuery {
    pub of: UseOf,
    pub period: UsePeriod,
}

impl UseQuery {
    const NAMES: [&str; 6] = ["agent", "framework", "executor", "app", "task", "period"];

    /// Parses a query string.
    ///
    /// # Errors
    /// A sentence that says what is wrong with it.
    pub fn from_query(query: &str) -> Result<Self, String> {
        let mut values = Self::NAMES.map(|_| None);
        for (name, value) in query_pairs(query) {
            let Some(at) = Self::NAMES.iter().position(|known| *known == name) else {
                return Err(format!(
                    "`{name}` is unknown; the parameters are {}",
                    Self::NAMES.join(", ")
                ));
            };
            if value.is_empty() || values[at].replace(value).is_some() {
                return Err(format!("`{name}` must have exactly one value"));
            }
        }
        let [of @ .., period] = values;
        let of = match of {
            [None, None, None, None, None] => UseOf::Cluster,
            [Some(agent), None, None, None, None] => UseOf::Agent(agent),
            [Some(agent), Some(framework), Some(executor), None, None] => {
                UseOf::Executor { agent, framework, executor }
            }
            [None, None, None, Some(app), None] => UseOf::App(app),
            [None, None, None, Some(app), Some(task)] => UseOf::Task { app, task },
            _ => {
                let forms =
                    "`agent`; `agent`, `framework` and `executor`; `app`; or `app` and `task`";
                return Err(format!("give nothing for the cluster, or else {forms}"));
            }
        };
        let period = period.map_or(Ok(UsePeriod::Hour), |name| {
            UsePeriod::from_name(&name)
                .ok_or(format!("`period` is `{name}`, but must be hour, day or week"))
        })?;
        Ok(Self { of, period })
    }
}

impl Read for UseQuery {
    const PATH: &str = "/ui/api/v1/use";
    /// `None` if this process keeps no series, or if the caller may not see these.
    type Answer = Option<Charts>;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Self::from_query(url.query)
    }

    fn to_query(&self) -> String {
        let named: &[(&str, &String)] = match &self.of {
            UseOf::Cluster => &[],
            UseOf::Agent(agent) => &[("agent", agent)],
            UseOf::Executor { agent, framework, executor } => {
                &[("agent", agent), ("framework", framework), ("executor", executor)]
            }
            UseOf::App(app) => &[("app", app)],
            UseOf::Task { app, task } => &[("app", app), ("task", task)],
        };
        let named: String =
            named.iter().map(|(name, value)| format!("&{name}={}", escape(value))).collect();
        format!("period={}{named}", self.period.name())
    }
}

/// One value for each step of a period, oldest first, with `None` for a gap. Empty if there is no value at all.
pub type Curve = Vec<Option<f64>>;

/// One quantity over a period.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Chart {
    /// The present value; of an app, that of its busiest instance.
    pub now: Option<f64>,
    /// The highest value in each step.
    pub high: Curve,
    /// The lowest value in each step; empty if it is always the highest.
    pub low: Curve,
    /// The limit of one container, or all that the agents offer.
    pub limit: Curve,
    /// What is booked; empty if that is always the limit.
    pub allocated: Curve,
    /// What is booked at present.
    pub allocated_now: Option<f64>,
    /// The old and the new instances apart. Only for CPU and memory, while an app with few instances is upgraded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub versions: Option<[Busiest; 2]>,
}

/// The busiest of some instances.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Busiest {
    pub now: Option<f64>,
    pub high: Curve,
}

/// `GET /ui/api/v1/use`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Charts {
    /// The request that this answers.
    pub query: UseQuery,
    /// When the first step begins.
    pub start_ms: u64,
    /// The length of a step.
    pub step_ms: u64,
    /// The time of the latest figures, even if that is before the period.
    pub latest_ms: Option<u64>,
    /// In CPUs.
    pub cpus: Chart,
    /// In MiB.
    pub mem: Chart,
    /// In MiB.
    pub disk: Chart,
    /// In bytes per second.
    pub received: Chart,
    /// In bytes per second.
    pub sent: Chart,
    /// Of an app behind a balancer: requests per second, the percentage of errors among them, and their mean response
    /// time in milliseconds. If it is served only as TCP, the first two, for its connections.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub traffic: Vec<Chart>,
    /// Oldest first.
    pub marks: Vec<Mark>,
    /// Only for an app.
    pub advice: Vec<Advice>,
    /// Why figures cannot be stored or read.
    pub problem: Option<String>,
}

/// Deployments or failures at about the same time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Mark {
    /// The time of the last one.
    pub at_ms: u64,
    pub count: u32,
    /// What the last one was.
    pub event: MarkedEvent,
}

/// What a mark stands for.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MarkedEvent {
    Deployment(Option<Operation>),
    Failure(Option<Cause>),
    /// The app has scaled itself to this number.
    Scaling(u32),
}

/// An amount that does not suit what an app uses.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Advice {
    pub resource: Resource,
    /// The amount of one instance at present.
    pub has: f64,
    /// The most that any instance has used.
    pub peak: f64,
    /// For how long the app has been measured.
    pub observed_ms: u64,
    pub fix: Fix,
}

/// The use of one row of a list.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Used {
    /// In CPUs.
    pub cpus: Spark,
    /// In MiB.
    pub mem: Spark,
}

/// A present value and its small curve.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Spark {
    pub now: Option<f64>,
    /// The peaks of the last hour in up to [`Spark::STEPS`] steps that end now, in percent of the limit or of the
    /// highest peak, whichever is more.
    pub percents: Vec<Option<u8>>,
}

impl Spark {
    pub const STEPS: usize = 20;
}

impl Used {
    /// The values of `sort` that order a list by use.
    pub const COLUMNS: [&str; 2] = ["cpus_used", "mem_used"];

    /// Compares by one of [`Self::COLUMNS`]. A row without figures is less than an idle one.
    pub fn compare(one: Option<&Self>, other: Option<&Self>, column: &str) -> std::cmp::Ordering {
        let value = |used: Option<&Self>| {
            used.and_then(|it| if column == Self::COLUMNS[0] { it.cpus.now } else { it.mem.now })
                .unwrap_or(-1.0)
        };
        value(one).total_cmp(&value(other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_round_trips_and_a_wrong_one_says_why() {
        let [agent, framework, executor] = ["S0", "F 1", "a&b"].map(str::to_owned);
        let task = UseOf::Task { app: "/a/b".to_owned(), task: "t".to_owned() };
        for of in [UseOf::Cluster, UseOf::Executor { agent, framework, executor }, task] {
            let query = UseQuery { of, period: UsePeriod::Week };
            assert_eq!(UseQuery::from_query(&query.to_query()), Ok(query));
        }
        for (query, why) in [
            ("period=year", "must be hour, day or week"),
            ("ap=/a", "`ap` is unknown"),
            ("app=", "exactly one value"),
            ("app=/a&app=/b", "exactly one value"),
            ("task=t", "`app` and `task`"),
        ] {
            assert!(UseQuery::from_query(query).unwrap_err().contains(why), "{query}");
        }
    }
}
