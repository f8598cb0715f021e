//! Paths of znodes and records: absolute, `/` between the segments, no `/` at the end except for the root.

use crate::ErrorCode;

/// Checks a path against the rules that ZooKeeper applies in create, set and check operations.
///
/// # Errors
/// `BadArguments` if the path:
/// * is empty, is relative, or ends with `/`;
/// * has a segment that is empty, `.` or `..`; or
/// * contains a character that ZooKeeper forbids (control characters, surrogates, private use, specials, and everything
///   beyond the Basic Multilingual Plane).
///
/// Source: apache/zookeeper: zookeeper-server/src/main/java/org/apache/zookeeper/common/PathUtils.java
pub fn validate(path: &str) -> Result<(), ErrorCode> {
    if path == "/" {
        return Ok(());
    }
    let Some(segments) = path.strip_prefix('/') else { return Err(ErrorCode::BadArguments) };
    // Nearly all paths are printable ASCII, which needs no decoding.
    let is_plain = segments.bytes().fold(true, |all, byte| all & matches!(byte, b' '..=b'~'));
    let malformed = (!is_plain && segments.chars().any(is_forbidden))
        || segments
            .as_bytes()
            .split(|byte| *byte == b'/')
            .any(|it| matches!(it, b"" | b"." | b".."));
    if malformed { Err(ErrorCode::BadArguments) } else { Ok(()) }
}

fn is_forbidden(character: char) -> bool {
    matches!(u32::from(character),
        0x00..=0x1f | 0x7f..=0x9f | 0xd800..=0xf8ff | 0xfff0..=0xffff | 0x1_0000..)
}

/// Returns the path of the parent; `None` for the root and for a path without `/`.
pub fn parent(path: &str) -> Option<&str> {
    match path.rfind('/')? {
        0 if path.len() == 1 => None,
        0 => Some("/"),
        slash => Some(&path[..slash]),
    }
}

/// Returns the last segment of the path.
pub fn name(path: &str) -> &str {
    path.rfind('/').map_or(path, |slash| &path[slash + 1..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn well_formed_paths_pass() {
        for path in ["/", "/a", "/a/b c/...", "/.x/ä", "/mesos/json.info_0000000001"] {
            assert_eq!(validate(path), Ok(()), "{path}");
        }
    }

    #[test]
    fn malformed_paths_are_bad_arguments() {
        for path in [
            "",
            "a",
            "/a/",
            "//",
            "/a//b",
            "/a/./b",
            "/..",
            "/a\u{0}",
            "/\u{7f}",
            "/\u{e000}",
            "/😀",
        ] {
            assert_eq!(validate(path), Err(ErrorCode::BadArguments), "{path:?}");
        }
    }

    #[test]
    fn a_path_splits_into_parent_and_name() {
        assert_eq!((parent("/a/b"), name("/a/b")), (Some("/a"), "b"));
        assert_eq!((parent("/a"), name("/a")), (Some("/"), "a"));
        assert_eq!((parent("/"), parent("a")), (None, None));
    }
}
