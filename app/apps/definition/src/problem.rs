//! Validation of form values before they are sent to Marathon.

use super::constraints;
use super::fields::{EXECUTOR, Kind};

/// Why a value is invalid.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Problem {
    /// A value is required.
    Missing,
    /// Not a valid app id.
    Id,
    /// Not the name of a volume.
    Name,
    /// Not an absolute path.
    Relative,
    /// Not the path of a file.
    File,
    /// Not a number in this range.
    Number {
        /// Minimum.
        min: f64,
        /// Maximum. May be infinite.
        max: f64,
        /// Whether only whole numbers are accepted.
        is_whole: bool,
    },
    /// Not a valid constraint.
    Constraint,
    /// Neither a path nor the default executor.
    Executor,
    /// Another row has the same key.
    Duplicate,
}

/// Validates a field's text. Empty text passes this check.
pub(super) fn problem(kind: Kind, text: &str) -> Option<Problem> {
    if text.is_empty() {
        return None;
    }
    match kind {
        Kind::Id => (!is_id(text)).then_some(Problem::Id),
        Kind::Name => (text.contains(['/', '#', ':', '\\']) || matches!(text, "." | ".."))
            .then_some(Problem::Name),
        Kind::AbsolutePath => (!text.starts_with('/')).then_some(Problem::Relative),
        Kind::File => (!is_path(text) || text.split('/').any(|it| matches!(it, "." | "..")))
            .then_some(Problem::File),
        Kind::Number { min, max, is_whole } => {
            let fits = |number: f64| {
                (min..=max).contains(&number)
                    && number.is_finite()
                    && !(is_whole && number.fract() != 0.0)
            };
            let number = text.trim().parse();
            (!number.is_ok_and(fits)).then_some(Problem::Number { min, max, is_whole })
        }
        Kind::Constraints => constraints::read(text).is_none().then_some(Problem::Constraint),
        Kind::Executor => (text != EXECUTOR && !is_path(text)).then_some(Problem::Executor),
        Kind::Text | Kind::Flag | Kind::Choice(_) | Kind::Words => None,
    }
}

fn is_path(text: &str) -> bool {
    !text.trim_prefix('/').split('/').any(str::is_empty)
}

/// Whether `text` is a valid app id: slash-separated segments of lowercase letters, digits, hyphens and dots.
fn is_id(text: &str) -> bool {
    let is_label = |label: &str| {
        let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        !label.is_empty()
            && label.chars().all(is_allowed)
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let path = text.trim_matches('/');
    !path.is_empty() && path.split('/').all(|part| part == ".." || part.split('.').all(is_label))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Field;

    fn is_valid(field: Field, text: &str) -> bool {
        problem(field.kind(), text).is_none()
    }

    #[test]
    fn ids_must_be_slash_separated_host_names() {
        for valid in ["nginx", "/prod/web-1", "a.b/c", "prod/web/"] {
            assert!(is_valid(Field::Id, valid), "{valid}");
        }
        for invalid in ["My App", "a_b", "-a", "a-", "a//b", "/", "名"] {
            assert!(!is_valid(Field::Id, invalid), "{invalid}");
        }
    }

    #[test]
    fn an_executor_is_a_path_or_the_default() {
        assert!(is_valid(Field::Executor, "") && is_valid(Field::Executor, "//cmd"));
        assert!(is_valid(Field::Executor, "/opt/run") && is_valid(Field::Executor, "run.py"));
        assert!(!is_valid(Field::Executor, "/opt/") && !is_valid(Field::Executor, "//cmd "));
    }

    #[test]
    fn numbers_are_checked_against_each_fields_range() {
        for (field, valid, invalid) in [
            (Field::Cpus, "0.2", "0"),
            (Field::Mem, "32.0", "-1"),
            (Field::Instances, "0", "1.5"),
            (Field::MinimumHealthCapacity, "0.5", "2"),
            (Field::Mem, "1e3", "128m"),
        ] {
            assert!(is_valid(field, valid), "{valid}");
            assert!(!is_valid(field, invalid), "{invalid}");
        }
        assert!(!is_valid(Field::Mem, "inf") && !is_valid(Field::Mem, "NaN"));
    }
}
