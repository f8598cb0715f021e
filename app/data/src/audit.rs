//! The request of the audit page.

use wire::audit::Entry;
use wire::history::HistoryPage;

use crate::{Read, ReadUrl};

/// A request for one page of the audit trail.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuditQuery {
    /// A query string with the parameters of the public audit API.
    pub query: String,
}

impl Read for AuditQuery {
    const PATH: &str = wire::audit::CONSOLE_PATH;
    type Answer = HistoryPage<Entry>;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { query: url.query.to_owned() })
    }

    fn to_query(&self) -> String {
        self.query.clone()
    }
}
