//! Roles: paths such as `web/front`, under which resources are offered, reserved and accounted for.

use crate::Role;

/// Why a string is not a valid role.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("role `{role}` is invalid: {problem}")]
pub struct InvalidRole {
    /// The rejected text.
    pub role: String,
    /// What is wrong with it.
    pub problem: &'static str,
}

impl Role {
    /// The default role `*`, for frameworks that name none.
    pub fn any() -> Self {
        Self::new("*")
    }

    /// Parses a role from untrusted input.
    ///
    /// Source: apache/mesos: src/common/roles.cpp.
    ///
    /// # Errors
    /// When the text is neither `*` nor a path of valid names.
    pub fn checked(text: &str) -> Result<Self, InvalidRole> {
        match problem(text) {
            Some(problem) => Err(InvalidRole { role: text.to_owned(), problem }),
            None => Ok(Self::new(text)),
        }
    }

    /// The top-level role that it is within: `web` for `web/front`.
    pub fn top(&self) -> &str {
        self.as_str().split('/').next().unwrap_or_default()
    }

    /// Whether this role equals `other` or lies below it: `web/front` is within `web`.
    pub fn is_within(&self, other: &Self) -> bool {
        let rest = self.as_str().strip_prefix(other.as_str());
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}

fn problem(role: &str) -> Option<&'static str> {
    if role == "*" {
        return None;
    }
    if role.is_empty() {
        return Some("it is empty");
    }
    if role.chars().any(|c| c.is_whitespace() || c == '\u{8}') {
        return Some("it contains whitespace or a backspace");
    }
    role.split('/').find_map(|part| match part {
        "" => Some("it has an empty component"),
        "." | ".." => Some("it has '.' or '..' as a component"),
        "*" => Some("it has '*' as a component"),
        part if part.starts_with('-') => Some("it has a component that starts with '-'"),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn malformed_roles_are_refused() {
        for bad in ["", "/a", "a/", "a//b", "a/..", ".", "a/*", "-a", "a/-b", "a b", "a\t"] {
            assert!(Role::checked(bad).is_err(), "{bad:?}");
        }
        for good in ["*", "a", "a/b-c", "a*"] {
            assert_eq!(Role::checked(good).unwrap().as_str(), good);
        }
    }

    #[test]
    fn a_role_is_within_itself_and_its_ancestors() {
        let is_within = |role: &str, other: &str| Role::from(role).is_within(&Role::from(other));
        assert!(is_within("web", "web") && is_within("web/front/a", "web"));
        assert!(!is_within("web", "web/front") && !is_within("website", "web"));
    }
}
