//! Requests for jobs, and for the next runs of a schedule.

use wire::jobs::Job;

use crate::params::QueryBuilder;
use crate::{Page, Read, ReadUrl};

/// A request for the list of jobs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct JobsQuery {
    /// The query string of a list. With `job=ID`, the list has only that job, with its definition and all its runs.
    pub query: String,
}

impl Read for JobsQuery {
    const PATH: &str = "/ui/api/v1/jobs";
    type Answer = Page<Job>;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { query: url.query.to_owned() })
    }

    fn to_query(&self) -> String {
        self.query.clone()
    }
}

/// A request for the next runs of a cron line.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UpcomingRunsQuery {
    /// A query string with `cron` and `timezone`. An `after` replaces the present time.
    pub query: String,
}

impl UpcomingRunsQuery {
    /// Asks for the runs from now on.
    pub fn new(cron: &str, timezone: &str) -> Self {
        Self { query: QueryBuilder::new().with("cron", cron).with("timezone", timezone).finish() }
    }
}

impl Read for UpcomingRunsQuery {
    const PATH: &str = "/ui/api/v1/jobs/upcoming";
    /// `None` if the schedule is not valid.
    type Answer = Option<Vec<String>>;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { query: url.query.to_owned() })
    }

    fn to_query(&self) -> String {
        self.query.clone()
    }
}
