//! The requests that balancers have served for domains.

use serde::{Deserialize, Serialize};

/// One request. It has no query, no header and no body, since those can hold credentials.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Request {
    /// Rises with each request that Marathon's leader hears of.
    pub number: u64,
    /// When it ended, in milliseconds since 1970.
    pub at_ms: u64,
    /// The name of a domain, or the virtual host of a label.
    pub domain: String,
    /// The app that had that domain then.
    pub app: String,
    pub method: String,
    pub path: String,
    /// 0 if the client has left without an answer.
    pub status: u16,
    /// Whether the app has answered with a status from 500 on, or not at all.
    pub has_failed: bool,
    /// Until the answer began.
    pub took_ms: u32,
    /// The visitor's address.
    pub client: String,
    /// `None` if the balancer has answered itself.
    pub task: Option<String>,
}

impl Request {
    /// The most that a heartbeat has.
    pub const MAX_REPORTED: usize = 300;
    /// The most bytes of its method and its path, of which the rest is cut off.
    pub const MAX_TEXT: usize = 200;
}

/// The upper ends of the classes in [`Counts::durations`], in milliseconds. The last class has all slower answers too.
pub const DURATIONS_MS: [u32; 15] =
    [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 30_000, 60_000];

/// The requests to a domain within some time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// How many have taken each of [`DURATIONS_MS`].
    pub durations: [u32; DURATIONS_MS.len()],
    /// How many [have failed](Request::has_failed).
    pub errors: u32,
}

impl Counts {
    /// Counts one more.
    pub fn add(&mut self, took_ms: u32, has_failed: bool) {
        let class = DURATIONS_MS.partition_point(|it| *it < took_ms).min(DURATIONS_MS.len() - 1);
        self.durations[class] = self.durations[class].saturating_add(1);
        self.errors = self.errors.saturating_add(has_failed.into());
    }

    /// Those of both.
    #[must_use]
    pub fn plus(self, more: Self) -> Self {
        Self {
            durations: std::array::from_fn(|at| {
                self.durations[at].saturating_add(more.durations[at])
            }),
            errors: self.errors.saturating_add(more.errors),
        }
    }

    pub fn requests(&self) -> u64 {
        self.durations.iter().map(|it| u64::from(*it)).sum()
    }

    /// The time within which so many percent of the answers have begun.
    pub fn percentile_ms(&self, percent: u64) -> u32 {
        let (wanted, mut seen) = (self.requests() * percent, 0);
        let mut classes = DURATIONS_MS.into_iter().zip(self.durations);
        let found = classes.find(|(_, count)| {
            seen += u64::from(*count) * 100;
            seen >= wanted
        });
        found.map_or(0, |(limit, _)| limit)
    }
}

/// What a balancer has counted for a domain.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Figures {
    /// Of the last five minutes.
    pub all: Counts,
    /// How many requests the last minute had, and how many errors.
    pub latest: [u64; 2],
}

impl Figures {
    /// The most domains for which a heartbeat has them.
    pub const MAX_REPORTED: usize = 1_000;

    /// Those of both.
    #[must_use]
    pub fn plus(self, more: Self) -> Self {
        let latest = std::array::from_fn(|at| self.latest[at].saturating_add(more.latest[at]));
        Self { all: self.all.plus(more.all), latest }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_is_the_end_of_its_class() {
        let mut counts = Counts::default();
        (0..18).for_each(|_| counts.add(3, false));
        [100, u32::MAX].into_iter().for_each(|it| counts.add(it, true));
        assert_eq!([50, 95, 100].map(|it| counts.percentile_ms(it)), [5, 100, 60_000]);
        assert_eq!((counts.plus(counts).requests(), counts.errors), (40, 2));
    }
}
