//! Identifiers. Each kind has its own type, so a task id cannot be passed where an agent id is expected.
//!
//! Ids are cheap to clone (`Arc<str>`) and sort as strings. Every constructor checks that the id is safe as the name of
//! a folder. Deserialization does not, because only our own records are deserialized, and they must open whatever they
//! hold.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// Why a string is not valid as an id. Ids become components of file paths.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidId {
    /// The id is empty.
    #[error("the id must not be empty")]
    Empty,
    /// The id is longer than 255 bytes.
    #[error("the id must not be longer than 255 bytes")]
    TooLong,
    /// The id is `.` or `..`, which would allow path traversal.
    #[error("'{0}' is disallowed")]
    Dots(String),
    /// The id contains a slash, a backslash or a control character.
    #[error("'{0}' contains invalid characters")]
    Characters(String),
}

/// Checks the rules that Mesos applies to ids that become folder names, except for their length.
///
/// Source: apache/mesos: src/common/validation.cpp.
fn check(text: &str) -> Result<(), InvalidId> {
    if text.is_empty() {
        return Err(InvalidId::Empty);
    }
    if text == "." || text == ".." {
        return Err(InvalidId::Dots(text.to_owned()));
    }
    if text.chars().any(|c| c.is_control() || c == '/' || c == '\\') {
        return Err(InvalidId::Characters(text.to_owned()));
    }
    Ok(())
}

/// A type for one kind of name, without constructors.
macro_rules! name_type {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(Arc<str>);

        impl $name {
            /// The id as text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}({})", stringify!($name), self.0)
            }
        }

        impl AsRef<str> for $name {
            fn as_ref(&self) -> &str {
                &self.0
            }
        }

        impl std::borrow::Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }
    };
}

macro_rules! id_type {
    ($(#[$doc:meta])* $name:ident) => {
        name_type!($(#[$doc])* $name);

        impl $name {
            /// Parses the id of something new.
            ///
            /// # Errors
            /// When the text is empty, is longer than 255 bytes, or would allow path traversal.
            pub fn parse(text: &str) -> Result<Self, InvalidId> {
                if text.len() > 255 {
                    return Err(InvalidId::TooLong);
                }
                check(text).map(|()| Self(text.into()))
            }

            /// The id under which to look for something that may exist; `None` if nothing can have this id. It may be
            /// of any length, because earlier releases stored overlong ids.
            pub fn named(text: &str) -> Option<Self> {
                check(text).ok().map(|()| Self(text.into()))
            }

            /// Puts an id together from parts that are valid by construction, such as other ids and numbers.
            ///
            /// # Panics
            /// If the result is not a valid id.
            pub fn generate(parts: fmt::Arguments<'_>) -> Self {
                let text = parts.to_string();
                Self::named(&text).unwrap_or_else(|| panic!("{text:?} is not a valid id"))
            }
        }

        impl std::str::FromStr for $name {
            type Err = InvalidId;

            fn from_str(text: &str) -> Result<Self, InvalidId> {
                Self::parse(text)
            }
        }

        /// For literals.
        impl From<&'static str> for $name {
            fn from(text: &'static str) -> Self {
                Self::generate(format_args!("{text}"))
            }
        }
    };
}

id_type!(
    /// A persistent volume. Whoever creates the volume chooses its id.
    VolumeId
);
id_type!(
    /// A framework's name for an operation whose outcome it wants to hear.
    OperationId
);
id_type!(
    /// One master process: a UUID generated when it starts.
    MasterId
);
id_type!(
    /// Identifies an agent (a machine that runs tasks). The leading master generates the id, in the form
    /// `<master id>-S<n>`, when the agent first registers.
    AgentId
);
id_type!(
    /// Identifies a framework (a scheduler). The leading master generates the id, in the form `<master id>-<nnnn>`,
    /// when the framework first subscribes.
    FrameworkId
);
id_type!(
    /// Resources proposed to a framework: `<master id>-O<n>`, generated by the leading master.
    OfferId
);
id_type!(
    /// A unit of work. The task's framework generates the id, which is unique within that framework.
    TaskId
);
id_type!(
    /// Identifies an executor, which runs tasks on an agent. The framework generates the id. For command and Docker
    /// tasks, it equals the task id.
    ExecutorId
);
id_type!(
    /// One run of an executor: a UUID generated by the agent before it starts anything.
    ContainerId
);
id_type!(
    /// One running copy of an app: `<safe path>.instance-<uuid>`, generated by Marathon.
    InstanceId
);
name_type!(
    /// The role under which a framework receives resources; `*` is the default. Frameworks in the same role share that
    /// role's resources.
    Role
);

impl Role {
    /// Wraps the name of a role without checking it; see [`Role::checked`]. A role never names a folder.
    pub fn new(text: impl Into<Arc<str>>) -> Self {
        Self(text.into())
    }
}

impl From<&str> for Role {
    fn from(text: &str) -> Self {
        Self(text.into())
    }
}

impl From<String> for Role {
    fn from(text: String) -> Self {
        Self(text.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_that_are_not_safe_as_folder_names_are_refused() {
        for bad in ["", ".", "..", "a/b", "a\\b", "a\nb", "a\0"] {
            assert!(TaskId::parse(bad).is_err(), "{bad:?}");
            assert_eq!(TaskId::named(bad), None);
            assert!(std::panic::catch_unwind(|| TaskId::from(bad)).is_err(), "{bad:?}");
        }
        assert!(TaskId::parse(&"x".repeat(256)).is_err());
        assert_eq!(
            TaskId::parse("nginx.instance-1._app.1").unwrap().as_str(),
            "nginx.instance-1._app.1"
        );
    }

    #[test]
    fn an_overlong_id_stored_by_an_earlier_version_is_still_readable() {
        let long = "x".repeat(300);
        let stored = postcard::to_vec(&long).unwrap();
        let id: TaskId = postcard::from_bytes(&stored).unwrap();
        assert_eq!(TaskId::named(&long).as_ref(), Some(&id));
        assert_eq!(postcard::to_vec(&id).unwrap(), stored);
    }

    #[test]
    fn ids_sort_as_strings() {
        assert!(AgentId::from("a-S1") < AgentId::from("a-S2"));
    }
}
