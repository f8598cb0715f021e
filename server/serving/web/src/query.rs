//! The parameters of a request.

use axum::http::Uri;
use console_data::{query_pairs, query_pairs_with};

/// Names and values in the order given; a name may occur more than once.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Query(Vec<(String, String)>);

/// Error for a boolean parameter whose value is neither `true` nor `false`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("'{value}' is not a valid value of '{name}', which must be true or false")]
pub struct NotBoolean {
    name: String,
    value: String,
}

impl Query {
    /// Parses the query string of `uri`; empty if there is none.
    pub fn of(uri: &Uri) -> Self {
        Self::parse(uri.query().unwrap_or_default())
    }

    /// Parses `a=1&b=2`, the format of query strings and of HTML forms.
    pub fn parse(text: &str) -> Self {
        Self(query_pairs(text).collect())
    }

    /// Like [`Self::parse`], but uses `to_text` to decode bytes that may not be valid UTF-8.
    pub fn read(text: &str, to_text: impl Fn(&[u8]) -> String) -> Self {
        Self(query_pairs_with(text, to_text).collect())
    }

    /// The first value of `name`.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Parses a parameter, unless it is missing or empty. The error of `parse` says what the value must be.
    pub fn parsed<T, E: std::fmt::Display>(
        &self,
        name: &str,
        parse: impl FnOnce(&str) -> Result<T, E>,
    ) -> Result<Option<T>, String> {
        let Some(text) = self.get(name).filter(|text| !text.is_empty()) else { return Ok(None) };
        parse(text).map(Some).map_err(|wanted| format!("{name} is `{text}`, but must be {wanted}"))
    }

    /// The names of all parameters.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(name, _)| name.as_str())
    }

    /// All values of `name`.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Whether `name` is given and is neither `false` nor `0`.
    pub fn flag(&self, name: &str) -> bool {
        self.get(name).is_some_and(|value| !value.eq_ignore_ascii_case("false") && value != "0")
    }

    /// The boolean `name`, or `default` if it is not given.
    pub fn bool(&self, name: &str, default: bool) -> Result<bool, NotBoolean> {
        match self.get(name).map(str::to_ascii_lowercase).as_deref() {
            None | Some("") => Ok(default),
            Some("true") => Ok(true),
            Some("false") => Ok(false),
            Some(other) => Err(NotBoolean { name: name.to_owned(), value: other.to_owned() }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_may_repeat_and_values_are_decoded() {
        let uri = "/v2/apps?embed=apps.tasks&embed=a%20b+c&force=true&pretty&task_id=a%2Fb";
        let query = Query::of(&uri.parse().unwrap());
        assert_eq!(query.all("embed").collect::<Vec<_>>(), ["apps.tasks", "a b c"]);
        assert_eq!((query.get("task_id"), query.get("pretty")), (Some("a/b"), Some("")));
        assert_eq!((query.bool("force", false), query.flag("pretty")), (Ok(true), true));
        assert_eq!((query.bool("scale", false), query.get("scale")), (Ok(false), None));
        assert!(Query::parse("force=maybe").bool("force", false).is_err());
    }
}
