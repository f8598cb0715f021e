//! The filters of the history of an app, a group or everything.

use super::list::{escape, query_pairs};

/// Which entries of a history are listed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum HistoryKind {
    #[default]
    All,
    /// Changes of definitions, with their deployments.
    Changes,
    /// Instances that failed, were lost or were moved.
    Instances,
    /// Requests that changed no definition, from the audit trail.
    Requests,
}

impl HistoryKind {
    /// In the order of the filter's buttons.
    pub const ALL: [Self; 4] = [Self::All, Self::Changes, Self::Instances, Self::Requests];

    /// The name in addresses.
    pub fn name(self) -> &'static str {
        ["", "changes", "instances", "requests"][self as usize]
    }
}

/// A request for a page of a history, as it was typed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HistoryQuery {
    /// The name of a [`HistoryKind`].
    pub kind: String,
    /// Text that an entry must contain, ignoring case.
    pub q: String,
    /// Only entries before this time, in milliseconds since the Unix epoch.
    pub before: String,
}

impl HistoryQuery {
    /// Parses a query string.
    pub fn from_query(query: &str) -> Self {
        let mut request = Self::default();
        for (key, value) in query_pairs(query) {
            match key.as_str() {
                "kind" => request.kind = value,
                "q" => request.q = value,
                "before" => request.before = value,
                _ => {}
            }
        }
        request
    }

    /// Formats the parameters that are set, each after a `&`.
    pub fn to_parameters(&self) -> String {
        let all = [("kind", &self.kind), ("q", &self.q), ("before", &self.before)];
        let set = all.into_iter().filter(|(_, value)| !value.is_empty());
        set.map(|(key, value)| format!("&{key}={}", escape(value))).collect()
    }

    /// The kind and the time.
    ///
    /// # Errors
    /// A sentence that says which is wrong.
    pub fn parse(&self) -> Result<(HistoryKind, Option<u64>), String> {
        let Self { kind, before, .. } = self;
        let known = HistoryKind::ALL.into_iter().find(|known| known.name() == kind);
        let known =
            known.ok_or(format!("kind is `{kind}`, but must be changes, instances or requests"))?;
        if before.is_empty() {
            return Ok((known, None));
        }
        // A cursor of the list of deployments has an id after the time.
        let time = before.split('-').next().and_then(|time| time.parse::<i64>().ok());
        let time =
            time.ok_or(format!("before is `{before}`, but must be milliseconds since 1970"))?;
        Ok((known, Some(time.cast_unsigned())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_round_trips_and_names_what_is_wrong_with_it() {
        let query = HistoryQuery::from_query("kind=changes&q=a%26b&before=17-x");
        assert_eq!(HistoryQuery::from_query(&query.to_parameters()), query);
        assert_eq!(query.parse(), Ok((HistoryKind::Changes, Some(17))));
        for (wrong, named) in
            [("kind=all", "`all`"), ("before=-1", "`-1`"), ("before=now", "`now`")]
        {
            assert!(HistoryQuery::from_query(wrong).parse().unwrap_err().contains(named));
        }
    }
}
