//! Forecasts of placement: where a change fits, and what happens if agents go away.

use serde::{Deserialize, Serialize};
use wire::attention::Shortage;
use wire::marathon::ErrorBody;

use crate::{Amount, Read, ReadUrl, escape, query_pairs};

/// Why there is no forecast.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unforeseen {
    /// The other leader does not answer.
    NoAnswer,
    /// The other leader is Apache Mesos.
    Unsupported,
    /// It would take too long.
    TooLarge,
}

/// What becomes of the instances that one app needs.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Outlook {
    /// The app's id.
    pub app: String,
    /// What one instance takes.
    pub each: Amount,
    /// How many need a place.
    pub needed: u64,
    /// How many find one.
    pub placed: u64,
    /// On how many agents.
    pub agents: u64,
    /// The first of those agents.
    pub landings: Vec<Landing>,
    /// Why the others find none.
    pub why: Option<Shortage>,
}

/// The instances of one app that would go to one agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Landing {
    /// The agent's id.
    pub agent: String,
    pub host: String,
    pub instances: u64,
}

/// The parameters of `POST /ui/api/v1/fit`, which say what its body is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FitQuery {
    /// Without parameters: the definition of a new app.
    New,
    /// `id=`, once or more: an update of each of these apps. With `whole=true` it replaces the definition.
    Apps { ids: Vec<String>, is_whole: bool },
    /// `group=`: `{"scaleBy": 2}`.
    Group(String),
}

impl FitQuery {
    /// Parses a query string, or says what is wrong with it.
    pub fn from_query(query: &str) -> Result<Self, String> {
        let (mut ids, mut groups, mut is_whole) = (Vec::new(), Vec::new(), false);
        for (key, value) in query_pairs(query) {
            match key.as_str() {
                "id" => ids.push(value),
                "group" => groups.push(value),
                "whole" => is_whole = switch(&key, &value)?,
                _ => {
                    return Err(format!(
                        "`{key}` is unknown; the parameters are `id`, `whole` and `group`"
                    ));
                }
            }
        }
        match (groups.pop(), ids.is_empty()) {
            (None, true) => Ok(Self::New),
            (None, false) => Ok(Self::Apps { ids, is_whole }),
            (Some(group), true) if groups.is_empty() => Ok(Self::Group(group)),
            (Some(_), _) => Err("give either one `group`, or an `id` for each app".to_owned()),
        }
    }

    /// Formats the request as a query string without `?`.
    pub fn to_query(&self) -> String {
        match self {
            Self::New => String::new(),
            Self::Apps { ids, is_whole } => format!("{}whole={is_whole}", repeated("id", ids)),
            Self::Group(group) => format!("group={}", escape(group)),
        }
    }
}

fn switch(key: &str, value: &str) -> Result<bool, String> {
    value.parse().map_err(|_| format!("`{key}` is `{value}`, but must be true or false"))
}

fn repeated(key: &str, values: &[String]) -> String {
    values.iter().map(|value| format!("{key}={}&", escape(value))).collect()
}

/// `POST /ui/api/v1/fit`: where the instances would go that a change needs.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Fit {
    /// How many agents take instances now.
    pub agents: u64,
    /// How many instances have to start, in all apps.
    pub needed: u64,
    /// How many of them find a place.
    pub placed: u64,
    /// How many apps lack a place for some.
    pub short: u64,
    /// The first apps, beginning with those that do not fit.
    pub apps: Vec<AppFit>,
    /// A writable `hostPath` that the only app would leave behind if it restarted elsewhere.
    #[serde(default)]
    pub movable: Option<String>,
    /// Kept data that an app may be meant to have, and beside which it would start empty: the owner, and a volume's id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<(String, String)>,
    /// Why Marathon would refuse the change. That is an ordinary answer, because the console asks while one types.
    pub refusal: Option<ErrorBody>,
    /// Why the caller, a deployer, may not make the change.
    pub beyond: Option<BeyondRole>,
    /// If this, `beyond` or `refusal` is set, the rest is empty.
    pub unforeseen: Option<Unforeseen>,
}

/// What only an operator may define.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum BeyondRole {
    /// An app in another team's group.
    Outside { app: String },
    /// An app without a Docker image.
    Command,
    /// A container that could reach its agent through `setting`, such as "a privileged container".
    HostAccess { setting: String },
}

/// How the new definition of one app fits.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AppFit {
    pub outlook: Outlook,
    /// Whether the new instances replace others.
    pub is_upgrade: bool,
    /// Whether some find no place only because the upgrade strategy keeps old instances running.
    pub is_blocked_by_old: bool,
    /// Whether the upgrade stops all old instances, and then starts no new one.
    pub is_down: bool,
    /// How many agents could take one. Counted only if a single app changes.
    pub takers: Option<u64>,
}

/// Agents that go away.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LossQuery {
    /// Their ids.
    pub agents: Vec<String>,
    /// Whether they are drained rather than lost.
    pub is_drain: bool,
}

impl LossQuery {
    /// Parses `agent=ID&agent=ID&drain=true`, or says what is wrong with it.
    pub fn from_query(query: &str) -> Result<Self, String> {
        let mut parsed = Self::default();
        for (key, value) in query_pairs(query) {
            match key.as_str() {
                "agent" => parsed.agents.push(value),
                "drain" => parsed.is_drain = switch(&key, &value)?,
                _ => {
                    return Err(format!(
                        "`{key}` is unknown; the parameters are `agent` and `drain`"
                    ));
                }
            }
        }
        if parsed.agents.is_empty() {
            return Err("`agent` is missing; give the id of each agent that goes away".to_owned());
        }
        Ok(parsed)
    }
}

impl Read for LossQuery {
    const PATH: &str = "/ui/api/v1/what-if";
    // A forecast has a time limit of its own, after which the page says that it has none.
    const HAS_DEADLINE: bool = false;
    type Answer = WhatIf;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Self::from_query(url.query)
    }

    fn to_query(&self) -> String {
        format!("{}drain={}", repeated("agent", &self.agents), self.is_drain)
    }
}

/// What Marathon foresees for its apps, as it tells the leading master.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Loss {
    /// Marathon's framework id.
    pub framework: Option<String>,
    /// One for each app with instances on those agents, with all landings.
    pub fates: Vec<Fate>,
    /// If this is set, the rest is empty.
    pub unforeseen: Option<Unforeseen>,
}

/// What becomes of one app that has instances on agents that go away.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Fate {
    /// The replacements.
    pub outlook: Outlook,
    /// How many instances are on those agents.
    pub leaving: u64,
    /// How many the app should have.
    pub wanted: u64,
    /// How many serve on other agents.
    pub staying: u64,
    /// How many of those that leave are down before a replacement has started.
    pub down_first: u64,
    /// Whether its `unreachableStrategy` is `disabled`, so that nothing is replaced.
    pub waits_for_return: bool,
    /// The host name of one of those agents, if its data is there.
    #[serde(default)]
    pub home: Option<String>,
    /// Whether it follows its data to another agent: by a move in a drain, and otherwise by a restore.
    #[serde(default)]
    pub follows_data: bool,
}

/// How well an app gets away, the worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Course {
    /// Some instances are not replaced.
    Stranded,
    /// All are replaced, but for a while none serves.
    Gap,
    /// All are replaced, and some serve all the time.
    Smooth,
}

impl Fate {
    /// How many instances are not replaced.
    pub fn stranded(&self) -> u64 {
        if self.waits_for_return { self.leaving } else { self.outlook.needed - self.outlook.placed }
    }

    /// How many instances serve in the end.
    pub fn left(&self) -> u64 {
        self.staying + if self.follows_data { self.leaving } else { self.outlook.placed }
    }

    pub fn course(&self) -> Course {
        if self.stranded() > 0 {
            Course::Stranded
        } else if self.staying == 0 && self.down_first >= self.leaving {
            Course::Gap
        } else {
            Course::Smooth
        }
    }
}

/// `GET /ui/api/v1/what-if`: what becomes of everything that runs on agents that go away.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct WhatIf {
    /// Whether they are drained rather than lost.
    pub is_drain: bool,
    /// How long a drain waits for instances to move.
    pub drain_timeout_ms: u64,
    /// How many instances of apps are there.
    pub instances: u64,
    /// How many of them are not replaced.
    pub stranded: u64,
    /// How many apps have no instance left.
    pub down: u64,
    /// How many other apps have none for a while.
    pub gaps: u64,
    /// The first apps, the worst first.
    pub fates: Vec<Fate>,
    /// How many more there are.
    pub unlisted: u64,
    /// The tasks for which there is no forecast.
    pub others: Vec<OtherTasks>,
    /// Why Marathon's are among them.
    pub unforeseen: Option<Unforeseen>,
}

/// The tasks of one framework.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherTasks {
    /// The framework's id.
    pub framework: String,
    /// Its name.
    pub name: String,
    pub tasks: u64,
    /// How many of them have each name. A long list is cut.
    pub names: Vec<(String, u64)>,
    /// Whether it moves them itself in a drain. Otherwise they are killed at once.
    pub are_moved: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queries_survive_the_address_and_wrong_ones_are_explained() {
        let ids = vec!["/a&b".to_owned(), "/c".to_owned()];
        let apps = FitQuery::Apps { ids: ids.clone(), is_whole: true };
        for query in [FitQuery::New, apps, FitQuery::Group("/g".to_owned())] {
            assert_eq!(FitQuery::from_query(&query.to_query()), Ok(query));
        }
        let loss = LossQuery { agents: ids, is_drain: true };
        assert_eq!(LossQuery::from_query(&loss.to_query()), Ok(loss));
        for (query, words) in
            [("app=a", "unknown"), ("id=a&group=b", "either"), ("whole=1", "true or")]
        {
            assert!(FitQuery::from_query(query).unwrap_err().contains(words), "{query}");
        }
        assert!(LossQuery::from_query("").unwrap_err().contains("missing"));
    }
}
