//! The paths by which definitions name secrets.

use std::fmt;

use model::PathId;

const MAX_PATH_BYTES: usize = 512;

/// Identifies a secret: a group and a name, such as `/team/db`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SecretPath {
    scope: PathId,
    name: String,
}

/// The error for a string that is not a valid secret path.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{0}` is not a valid secret path: it must be a group id followed by a name, like `/team/db_password`, with at most {MAX_PATH_BYTES} characters; the name may contain letters, digits, `_`, `-` and `.`, but must not start or end with `.`"
)]
pub struct InvalidSecretPath(String);

impl SecretPath {
    /// Parses a secret's path. The path is always absolute, and the leading slash is optional.
    ///
    /// # Errors
    /// If a segment is empty or invalid, or the path is too long.
    pub fn parse(text: &str) -> Result<Self, InvalidSecretPath> {
        let absolute = format!("/{}", text.trim_prefix('/'));
        let parse = || {
            let (group, name) = absolute.rsplit_once('/')?;
            let path =
                Self { scope: PathId::parse(&format!("/{group}")).ok()?, name: name.to_owned() };
            let is_name = !name.is_empty()
                && name.trim_matches('.') == name
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
            // Require the canonical form. The parser for group ids accepts `..` and repeated slashes, which could
            // disguise the secret's scope.
            let canonical = path.to_string();
            (is_name && canonical == absolute && absolute.len() <= MAX_PATH_BYTES).then_some(path)
        };
        parse().ok_or_else(|| InvalidSecretPath(text.chars().take(MAX_PATH_BYTES).collect()))
    }

    /// Only apps at or below this id may use the secret.
    pub fn scope(&self) -> &PathId {
        &self.scope
    }
}

impl fmt::Display for SecretPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.scope.as_str().trim_end_matches('/'), self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_a_group_and_a_name() {
        for (text, shown, scope) in
            [("db", "/db", "/"), ("/a/b/TLS_1.key", "/a/b/TLS_1.key", "/a/b")]
        {
            let path = SecretPath::parse(text).unwrap();
            assert_eq!((path.to_string().as_str(), path.scope().as_str()), (shown, scope));
        }
        for text in ["", "/", "//db", "a/", "a/..", "a/../b/db", "A/db", "a b", &"a".repeat(512)] {
            assert!(SecretPath::parse(text).is_err(), "{text}");
        }
    }
}
