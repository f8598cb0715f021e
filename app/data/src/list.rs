//! Requests for lists (filter, sort order, page) and their responses.
//!
//! The same query parameters are used in page URLs, in links that work without JavaScript, and in requests to
//! `/ui/api/v1`. So parsing and formatting are implemented once, here.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde::{Deserialize, Serialize};

/// The characters to percent-encode: all except the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Number of rows on a page by default.
pub const DEFAULT_PAGE_SIZE: u32 = 50;
/// Maximum number of rows on a page.
pub const MAX_PAGE_SIZE: u32 = 500;

/// Escapes `text` for use as a path segment or as a value in a query string.
pub fn escape(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).to_string()
}

/// As much of a user's text as a list shows: 200 characters, and "…" if there are more.
pub fn shortened(text: &str) -> String {
    text.char_indices()
        .nth(200)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// Reverses [`escape`] and replaces `+` by a space, as in HTML forms. Invalid UTF-8 becomes U+FFFD.
pub fn unescape(text: &str) -> String {
    percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned()
}

/// Splits a query string (without `?`) into decoded pairs. A key without `=` has an empty value.
pub fn query_pairs(query: &str) -> impl Iterator<Item = (String, String)> + '_ {
    query_pairs_with(query, |bytes| String::from_utf8_lossy(bytes).into_owned())
}

/// Like [`query_pairs`], but `to_text` decodes the bytes, which may not be valid UTF-8.
pub fn query_pairs_with(
    query: &str,
    to_text: impl Fn(&[u8]) -> String,
) -> impl Iterator<Item = (String, String)> {
    let decode =
        move |text: &str| to_text(&percent_decode_str(&text.replace('+', " ")).collect::<Vec<_>>());
    query.split('&').filter(|part| !part.is_empty()).map(move |part| {
        let (key, value) = part.split_once('=').unwrap_or((part, ""));
        (decode(key), decode(value))
    })
}

/// Sort direction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Direction {
    /// Smallest first.
    Asc,
    /// Largest first. The first click on a column header selects this direction.
    #[default]
    Desc,
}

/// A request for a list.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListQuery {
    /// Text to search for in all displayed values, ignoring case. An empty string matches every row.
    pub q: String,
    /// Shows only rows in this state; empty for all.
    pub state: String,
    /// Name of the column to sort by; empty for the default order.
    pub sort: String,
    /// Sort direction.
    pub dir: Direction,
    /// Page number, starting at 1; 0 also means 1.
    pub page: u32,
    /// Number of rows on a page; 0 means [`DEFAULT_PAGE_SIZE`].
    pub size: u32,
}

impl ListQuery {
    /// Parses a query string whose keys start with `prefix`. Unknown keys and invalid numbers are ignored.
    pub fn from_query(query: &str, prefix: &str) -> Self {
        let mut list = Self::default();
        for (key, value) in query_pairs(query) {
            match key.strip_prefix(prefix) {
                Some("q") => list.q = value,
                Some("state") => list.state = value,
                Some("sort") => list.sort = value,
                Some("dir") => {
                    list.dir = if value == "asc" { Direction::Asc } else { Direction::Desc }
                }
                Some("page") => list.page = value.parse().unwrap_or(0),
                Some("size") => list.size = value.parse().unwrap_or(0),
                _ => {}
            }
        }
        list
    }

    /// Formats the request as a query string without `?`. Default values are left out, so the default request gives an
    /// empty string.
    pub fn to_query(&self, prefix: &str) -> String {
        let mut parts = Vec::new();
        let mut add =
            |key: &str, value: &str| parts.push(format!("{prefix}{key}={}", escape(value)));
        for (key, value) in [("q", &self.q), ("state", &self.state), ("sort", &self.sort)] {
            if !value.is_empty() {
                add(key, value);
            }
        }
        if self.dir == Direction::Asc {
            add("dir", "asc");
        }
        if self.page > 1 {
            add("page", &self.page.to_string());
        }
        if self.size > 0 {
            add("size", &self.size.to_string());
        }
        parts.join("&")
    }

    /// The page number, starting at 1.
    pub fn page_number(&self) -> u32 {
        self.page.max(1)
    }

    /// Number of rows on a page, from 1 to [`MAX_PAGE_SIZE`].
    pub fn page_size(&self) -> u32 {
        if self.size == 0 { DEFAULT_PAGE_SIZE } else { self.size.min(MAX_PAGE_SIZE) }
    }

    /// The same request for another page.
    #[must_use]
    pub fn at_page(&self, page: u32) -> Self {
        Self { page, ..self.clone() }
    }

    /// The same request, sorted by `column` and on page 1. A newly selected column is sorted in descending order.
    /// Selecting the `current` column again reverses the order.
    #[must_use]
    pub fn sorted_by(&self, column: &str, current: &str) -> Self {
        let dir = if current == column && self.dir == Direction::Desc {
            Direction::Asc
        } else {
            Direction::Desc
        };
        Self { sort: column.to_owned(), dir, page: 0, ..self.clone() }
    }
}

/// One page of a list.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Page<T> {
    /// The rows of this page, in order.
    pub rows: Vec<T>,
    /// Number of rows before any filter is applied.
    pub total: u64,
    /// Number of rows that match the filter, on all pages.
    pub matching: u64,
    /// Number of this page, starting at 1.
    pub page: u32,
    /// Maximum number of rows on a page.
    pub size: u32,
    /// Number of rows in each state, counted without applying the state filter. The entries are in the same order as
    /// the filter buttons.
    #[serde(default)]
    pub states: Vec<StateCount>,
}

/// Number of rows in one state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateCount {
    /// Name of the state, as used in `ListQuery::state`.
    pub state: String,
    pub count: u64,
}

impl<T> Default for Page<T> {
    fn default() -> Self {
        Self {
            rows: Vec::new(),
            total: 0,
            matching: 0,
            page: 1,
            size: DEFAULT_PAGE_SIZE,
            states: Vec::new(),
        }
    }
}

impl<T> Page<T> {
    /// Pagination details.
    pub fn numbers(&self) -> PageNumbers {
        self.numbers_of(self.rows.len())
    }

    /// Pagination details for a page that displays `shown` rows. `shown` may exceed the length of `rows`, because the
    /// app list also displays groups as rows.
    pub(super) fn numbers_of(&self, shown: usize) -> PageNumbers {
        let pages = self.matching.div_ceil(u64::from(self.size.max(1))).max(1);
        let before = u64::from(self.page.saturating_sub(1)) * u64::from(self.size);
        let shown = shown as u64;
        let (first, last) = if shown == 0 { (0, 0) } else { (before + 1, before + shown) };
        let pages = u32::try_from(pages).unwrap_or(u32::MAX);
        PageNumbers { first, last, matching: self.matching, page: self.page, pages }
    }
}

/// Numbers for the pager: "51-53 of 53", page 2 of 2.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PageNumbers {
    /// Number of the first row on the page, starting at 1; 0 if there are no rows.
    pub first: u64,
    /// Number of the last row on the page; 0 if there are no rows.
    pub last: u64,
    /// Number of rows on all pages.
    pub matching: u64,
    /// Number of this page, starting at 1.
    pub page: u32,
    /// Number of pages, at least 1.
    pub pages: u32,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_query_round_trips_through_its_query_string() {
        let request = ListQuery {
            q: "nginx & 日志/+".to_owned(),
            state: "TASK_RUNNING".to_owned(),
            sort: "started".to_owned(),
            dir: Direction::Asc,
            page: 3,
            size: 25,
        };
        assert_eq!(ListQuery::from_query(&request.to_query("c-"), "c-"), request);
    }

    #[test]
    fn a_page_size_of_one_is_kept_but_the_first_page_is_left_out() {
        assert_eq!(ListQuery { page: 1, size: 1, ..ListQuery::default() }.to_query(""), "size=1");
    }

    #[test]
    fn the_default_query_formats_as_an_empty_string() {
        assert_eq!(ListQuery::default().to_query(""), "");
    }

    #[test]
    fn parameters_with_another_prefix_are_ignored() {
        assert_eq!(ListQuery::from_query("c-q=x&page=2", "").q, "");
        assert_eq!(ListQuery::from_query("c-q=x&page=2", "").page_number(), 2);
    }

    #[test]
    fn sorting_by_the_same_column_again_reverses_the_order() {
        let first = ListQuery::default().sorted_by("name", "started");
        assert_eq!((first.sort.as_str(), first.dir), ("name", Direction::Desc));
        assert_eq!(first.sorted_by("name", "name").dir, Direction::Asc);
    }

    #[test]
    fn page_numbers_are_computed_from_the_page_and_its_size() {
        let page = Page {
            rows: vec![1, 2, 3],
            total: 60,
            matching: 53,
            page: 2,
            size: 50,
            states: Vec::new(),
        };
        assert_eq!(
            page.numbers(),
            PageNumbers { first: 51, last: 53, matching: 53, page: 2, pages: 2 }
        );
        assert_eq!(
            Page::<u8>::default().numbers(),
            PageNumbers { page: 1, pages: 1, ..PageNumbers::default() }
        );
    }

    #[test]
    fn a_plus_in_a_query_is_decoded_as_a_space() {
        assert_eq!(
            query_pairs("q=a+b%2B").collect::<Vec<_>>(),
            [("q".to_owned(), "a b+".to_owned())]
        );
    }
}
