//! Reads the values of `Content-Type`, `Accept` and `Accept-Encoding`.
//!
//! Like the originals, it accepts any text and finds what it can in it.

use http::header::{AsHeaderName, CONTENT_TYPE, HeaderMap};

/// The media type of a message without its parameters; `None` if it names none.
pub fn content_type(headers: &HeaderMap) -> Option<&str> {
    headers.get(CONTENT_TYPE).map(|value| parse(value.to_str().unwrap_or_default()).0)
}

/// Everything that a header such as `Accept` lists, each with its weight.
pub fn listed(headers: &HeaderMap, name: impl AsHeaderName) -> impl Iterator<Item = (&str, f32)> {
    let values = headers.get_all(name).into_iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).map(parse).filter(|(name, _)| !name.is_empty())
}

fn parse(entry: &str) -> (&str, f32) {
    let mut parts = entry.split(';').map(str::trim);
    let name = parts.next().unwrap_or_default();
    (name, parts.find_map(|part| part.strip_prefix("q=")?.parse().ok()).unwrap_or(1.0))
}

#[cfg(test)]
mod tests {
    use http::header::ACCEPT;

    use super::*;

    #[test]
    fn parameters_and_blanks_are_left_out_and_weights_are_kept() {
        let mut headers = HeaderMap::new();
        assert_eq!(content_type(&headers), None);
        headers.insert(CONTENT_TYPE, "text/plain ; charset=utf-8".parse().unwrap());
        assert_eq!(content_type(&headers), Some("text/plain"));
        headers.append(ACCEPT, "a/b;level=1; q=0.5, ,c/d".parse().unwrap());
        headers.append(ACCEPT, "*/*;q=0".parse().unwrap());
        let found: Vec<_> = listed(&headers, ACCEPT).collect();
        assert_eq!(found, [("a/b", 0.5), ("c/d", 1.0), ("*/*", 0.0)]);
    }
}
