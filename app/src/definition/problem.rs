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
    /// Not a number in this range.
    Number {
        /// Minimum.
        least: f64,
        /// Maximum. May be infinite.
        most: f64,
        /// Whether only whole numbers are accepted.
        is_whole: bool,
    },
    /// Not a valid constraint.
    Constraint,
    /// Not a supported executor.
    Executor,
    /// Another row has the same key.
    Twice,
}

/// Validates a field's text. Empty text passes this check.
pub(super) fn problem(kind: Kind, text: &str) -> Option<Problem> {
    if text.is_empty() {
        return None;
    }
    match kind {
        Kind::Id => (!is_id(text)).then_some(Problem::Id),
        Kind::Number { least, most, is_whole } => {
            let fits = |number: f64| {
                (least..=most).contains(&number)
                    && number.is_finite()
                    && !(is_whole && number.fract() != 0.0)
            };
            let number = text.trim().parse();
            (!number.is_ok_and(fits)).then_some(Problem::Number { least, most, is_whole })
        }
        Kind::Constraints => constraints::read(text).is_none().then_some(Problem::Constraint),
        Kind::Executor => (text != EXECUTOR).then_some(Problem::Executor),
        Kind::Text | Kind::Flag | Kind::Choice(_) | Kind::Words => None,
    }
}

/// Whether `text` is a valid app id: slash-separated segments of lowercase letters, digits, hyphens and dots.
fn is_id(text: &str) -> bool {
    let is_label = |label: &str| {
        let is_known = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        !label.is_empty()
            && label.chars().all(is_known)
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let path = text.trim_matches('/');
    !path.is_empty() && path.split('/').all(|part| part == ".." || part.split('.').all(is_label))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::definition::Field;

    fn is_right(field: Field, text: &str) -> bool {
        problem(field.kind(), text).is_none()
    }

    #[test]
    fn ids_are_paths_of_host_names() {
        for right in ["nginx", "/prod/web-1", "a.b/c", "prod/web/"] {
            assert!(is_right(Field::Id, right), "{right}");
        }
        for wrong in ["My App", "a_b", "-a", "a-", "a//b", "/", "名"] {
            assert!(!is_right(Field::Id, wrong), "{wrong}");
        }
    }

    #[test]
    fn there_is_one_executor() {
        assert!(is_right(Field::Executor, "") && is_right(Field::Executor, "//cmd"));
        assert!(!is_right(Field::Executor, "/opt/run") && !is_right(Field::Executor, "//cmd "));
    }

    #[test]
    fn numbers_have_their_ranges() {
        for (field, right, wrong) in [
            (Field::Cpus, "0.2", "0"),
            (Field::Mem, "32.0", "-1"),
            (Field::Instances, "0", "1.5"),
            (Field::MinimumHealth, "0.5", "2"),
            (Field::Mem, "1e3", "128m"),
        ] {
            assert!(is_right(field, right), "{right}");
            assert!(!is_right(field, wrong), "{wrong}");
        }
        assert!(!is_right(Field::Mem, "inf") && !is_right(Field::Mem, "NaN"));
    }
}
