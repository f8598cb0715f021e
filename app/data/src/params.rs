//! Reads and writes the parameters of query strings.
//!
//! Serde is not used here, because it would add a parser for each type of request to the browser's code.

use crate::{escape, query_pairs};

/// Decoded parameters, in the order in which they were given.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Params(pub Vec<(String, String)>);

impl Params {
    /// Decodes a query string without `?`.
    pub fn parse(query: &str) -> Self {
        Self(query_pairs(query).collect())
    }

    /// The first value of a parameter.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.all(name).next()
    }

    /// The first value of a parameter; empty if it is missing.
    pub fn text(&self, name: &str) -> String {
        self.get(name).unwrap_or_default().to_owned()
    }

    /// All values of a parameter.
    pub fn all<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }
}

/// Builds a query string without `?`.
#[derive(Debug, Default)]
#[must_use]
pub(crate) struct QueryBuilder(String);

impl QueryBuilder {
    pub(crate) fn new() -> Self {
        Self::default()
    }

    /// Adds a parameter, even if its value is empty.
    pub(crate) fn with(self, name: &str, value: &str) -> Self {
        self.append(&format!("{name}={}", escape(value)))
    }

    pub(crate) fn with_optional(self, name: &str, value: Option<&str>) -> Self {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }

    pub(crate) fn unless_empty(self, name: &str, value: &str) -> Self {
        if value.is_empty() { self } else { self.with(name, value) }
    }

    /// Adds a query string that is already escaped, such as that of a list.
    pub(crate) fn append(mut self, query: &str) -> Self {
        if !self.0.is_empty() && !query.is_empty() {
            self.0.push('&');
        }
        self.0.push_str(query);
        self
    }

    pub(crate) fn finish(self) -> String {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_escaped_and_only_given_parts_are_joined() {
        let query = QueryBuilder::new()
            .append("")
            .unless_empty("skipped", "")
            .with("text", "a&b=c d")
            .with_optional("missing", None)
            .with("empty", "")
            .append("text=second")
            .append("")
            .finish();
        assert_eq!(query, "text=a%26b%3Dc%20d&empty=&text=second");

        let params = Params::parse(&query);
        assert_eq!(params.text("text"), "a&b=c d");
        assert_eq!(Vec::from_iter(params.all("text")), ["a&b=c d", "second"]);
        assert_eq!((params.get("empty"), params.get("missing")), (Some(""), None));
    }
}
