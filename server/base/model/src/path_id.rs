//! Marathon's ids, which are paths such as `/web/nginx`.

use std::fmt;
use std::sync::Arc;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

/// The absolute path of a group, app or pod; the root is `/`.
///
/// Every segment follows Marathon's grammar: labels of lower-case letters, digits and inner hyphens, joined by
/// dots.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(transparent)]
pub struct PathId(Arc<str>);

/// The id of an app.
pub type AppId = PathId;

/// The error for a string that is not a valid path id.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{0}` is not a path id: segments may contain lower-case letters, digits, dots and hyphens, but must not start or end with a hyphen"
)]
pub struct InvalidPathId(String);

impl PathId {
    /// The root group.
    pub fn root() -> Self {
        Self("/".into())
    }

    /// Parses an id; a relative one is resolved against the root. Repeated and trailing slashes are dropped.
    ///
    /// # Errors
    /// When the text is empty, a segment breaks the grammar, or `..` leads above the root.
    pub fn parse(text: &str) -> Result<Self, InvalidPathId> {
        Self::resolve(text, &Self::root())
    }

    /// Parses an id; a relative one is resolved against `base`, and so are `.` and `..`.
    ///
    /// # Errors
    /// When the text is empty, a segment breaks the grammar, or `..` leads above the root.
    pub fn resolve(text: &str, base: &Self) -> Result<Self, InvalidPathId> {
        Self::walk(text, base, false)
    }

    /// Like [`Self::resolve`], but `..` stops at the root.
    ///
    /// Compat: Marathon's `PathId.canonicalPath` does so, and its manual has a top-level app that depends on
    /// `../backend`.
    ///
    /// # Errors
    /// When the text is empty, or a segment breaks the grammar.
    pub fn resolve_dependency(text: &str, base: &Self) -> Result<Self, InvalidPathId> {
        Self::walk(text, base, true)
    }

    fn walk(text: &str, base: &Self, stops_at_root: bool) -> Result<Self, InvalidPathId> {
        let invalid = || InvalidPathId(text.to_owned());
        if text.is_empty() {
            return Err(invalid());
        }
        let mut segments: Vec<&str> =
            if text.starts_with('/') { Vec::new() } else { base.segments().collect() };
        for segment in text.split('/') {
            match segment {
                "" | "." => {}
                ".." if stops_at_root && segments.is_empty() => {}
                ".." => {
                    segments.pop().ok_or_else(invalid)?;
                }
                label if is_segment(label) => segments.push(label),
                _ => return Err(invalid()),
            }
        }
        Ok(Self(format!("/{}", segments.join("/")).into()))
    }

    /// The id as text, with its leading slash.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The segments, starting below the root.
    pub fn segments(&self) -> impl DoubleEndedIterator<Item = &str> {
        self.0.split('/').filter(|segment| !segment.is_empty())
    }

    /// The last segment; `None` for the root.
    pub fn name(&self) -> Option<&str> {
        self.segments().next_back()
    }

    /// Whether this is the root, `/`.
    pub fn is_root(&self) -> bool {
        self.name().is_none()
    }

    /// The enclosing group; `None` for the root.
    pub fn parent(&self) -> Option<Self> {
        let cut = self.0.rfind('/').filter(|_| !self.is_root())?;
        Some(if cut == 0 { Self::root() } else { Self(self.0[..cut].into()) })
    }

    /// Whether this id equals `ancestor` or lies below it.
    pub fn is_within(&self, ancestor: &Self) -> bool {
        ancestor.is_root()
            || self
                .0
                .strip_prefix(ancestor.as_str())
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// The segments joined by `_`: `/a/b` gives `a_b`. Instance ids and task ids use this as their prefix.
    pub fn safe_path(&self) -> String {
        self.segments().collect::<Vec<_>>().join("_")
    }

    /// The segments in reverse order, joined by dots: `/a/b` gives `b.a`. Used for Mesos task names and service
    /// discovery.
    pub fn hostname(&self) -> String {
        self.segments().rev().collect::<Vec<_>>().join(".")
    }
}

fn is_segment(segment: &str) -> bool {
    segment.split('.').all(|label| {
        let inner = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        !label.is_empty()
            && label.chars().all(inner)
            && !label.starts_with('-')
            && !label.ends_with('-')
    })
}

impl<'de> Deserialize<'de> for PathId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::parse(&String::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

impl fmt::Display for PathId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for PathId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PathId({})", self.0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn id(text: &str) -> PathId {
        PathId::parse(text).unwrap()
    }

    #[test]
    fn relative_ids_are_resolved_against_their_base() {
        assert_eq!(id("nginx").as_str(), "/nginx");
        assert_eq!(id("/a//b/").as_str(), "/a/b");
        assert_eq!(PathId::resolve("../x", &id("/a/b")).unwrap(), id("/a/x"));
        assert_eq!(PathId::resolve("./x", &id("/a/b")).unwrap(), id("/a/b/x"));
        assert_eq!(id("/").as_str(), "/");
    }

    #[test]
    fn ids_follow_marathons_grammar() {
        for good in ["basic-0", "a.b", "1", "a/b-c.d"] {
            assert!(PathId::parse(good).is_ok(), "{good}");
        }
        for bad in ["", "A", "a_b", "-a", "a-", "a..b", "..", "/a/../..", "a b", "é", "a./b"] {
            assert!(PathId::parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn parents_names_and_derived_forms() {
        let app = id("/web/prod/nginx");
        assert_eq!(app.name(), Some("nginx"));
        assert_eq!(app.parent().unwrap(), id("/web/prod"));
        assert_eq!(id("/web").parent(), Some(PathId::root()));
        assert_eq!(PathId::root().parent(), None);
        assert_eq!(
            (app.safe_path().as_str(), app.hostname().as_str()),
            ("web_prod_nginx", "nginx.prod.web")
        );
        assert!(app.is_within(&id("/web")) && app.is_within(&PathId::root()));
        assert!(!id("/webs").is_within(&id("/web")));
    }

    #[test]
    fn a_path_is_stored_as_text_and_checked_when_it_is_read() {
        let id = id("/a/b");
        assert_eq!(serde_json::to_string(&id).unwrap(), r#""/a/b""#);
        assert_eq!(serde_json::from_str::<PathId>(r#""/a/b""#).unwrap(), id);
        assert_eq!(postcard::to_vec(&id).unwrap(), b"\x04/a/b");
        assert_eq!(postcard::from_bytes(b"\x04/a/b"), Ok(id));
        assert!(serde_json::from_str::<PathId>(r#""/A""#).is_err());
        assert!(postcard::from_bytes::<PathId>(b"\x02/A").is_err());
    }

    proptest! {
        #[test]
        fn a_parsed_id_round_trips(text in "[a-z0-9./-]{1,20}") {
            if let Ok(id) = PathId::parse(&text) {
                prop_assert_eq!(PathId::parse(id.as_str()).unwrap(), id);
            }
        }
    }
}
