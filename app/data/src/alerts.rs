//! The data of the Alerts page.

use serde::{Deserialize, Serialize};
use wire::alerts::{Alert, List, Mute, Receiver};

use super::list::query_pairs;
use super::params::QueryBuilder;
use super::read::{Read, ReadUrl, with_query};

/// How far back alerts that have ended are listed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Period {
    #[default]
    Day,
    Week,
    Month,
}

impl Period {
    /// From the shortest to the longest.
    pub const ALL: [Self; 3] = [Self::Day, Self::Week, Self::Month];

    /// The name in addresses.
    pub fn name(self) -> &'static str {
        match self {
            Self::Day => "day",
            Self::Week => "week",
            Self::Month => "month",
        }
    }

    /// Its length in milliseconds.
    pub fn ms(self) -> u64 {
        let days = match self {
            Self::Day => 1,
            Self::Week => 7,
            Self::Month => 30,
        };
        days * 86_400_000
    }
}

/// What the page's address asks for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AlertsQuery {
    pub period: Period,
    /// The `next` of the page before; empty for the first.
    pub cursor: String,
    /// The alert that is shown in full, as it was typed; empty for none.
    pub alert: String,
}

impl AlertsQuery {
    /// Reads a query string. What it does not know is ignored.
    pub fn from_query(text: &str) -> Self {
        let mut query = Self::default();
        for (key, value) in query_pairs(text.trim_start_matches('?')) {
            match key.as_str() {
                "period" => {
                    let named = Period::ALL.into_iter().find(|it| it.name() == value);
                    query.period = named.unwrap_or_default();
                }
                "cursor" => query.cursor = value,
                "alert" => query.alert = value,
                _ => {}
            }
        }
        query
    }

    /// `path` with the parameters that differ from their defaults.
    pub fn at(&self, path: &str) -> String {
        with_query(path.to_owned(), &self.to_query())
    }
}

impl Read for AlertsQuery {
    const PATH: &str = "/ui/api/v1/alerts";
    type Answer = Alerts;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        let period = (self.period != Period::Day).then(|| self.period.name());
        QueryBuilder::new()
            .with_optional("period", period)
            .unless_empty("cursor", &self.cursor)
            .unless_empty("alert", &self.alert)
            .finish()
    }
}

/// All that the page shows to one user.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Alerts {
    pub period: Period,
    pub list: List,
    pub case: Case,
    pub mutes: Vec<MuteRow>,
    /// `None` for a user who may not see them.
    pub receivers: Option<Vec<Receiver>>,
}

/// The alert that was asked for.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Case {
    pub alert: Option<Alert>,
    /// A machine that was lost just before it began.
    pub machine: Option<Alert>,
    /// Whether one was asked for that is not kept, or that the user may not see.
    pub is_missing: bool,
}

/// A mute that is in force.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MuteRow {
    pub mute: Mute,
    /// Whether the user may end it.
    pub may_end: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_only_what_differs_from_the_defaults() {
        let again = |text| AlertsQuery::from_query(text).at("/a");
        assert_eq!(again("?period=year&modal=mute&cursor="), "/a");
        assert_eq!(again("alert=7&period=week"), "/a?period=week&alert=7");
        assert_eq!(again("cursor=a%26b"), "/a?cursor=a%26b");
    }
}
