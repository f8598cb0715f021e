//! Identifiers. Each kind has its own type, so a task id cannot be passed where an agent id is expected.
//!
//! Ids are cheap to clone (`Arc<str>`) and sort as strings. Like `new`, deserialization skips validation: only our
//! own records are deserialized, and validation would reject the overlong task ids that earlier releases stored.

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

/// Checks the rules that Mesos applies to ids that become folder names.
///
/// Source: apache/mesos: src/common/validation.cpp.
fn check(text: &str) -> Result<(), InvalidId> {
    if text.is_empty() {
        return Err(InvalidId::Empty);
    }
    if text.len() > 255 {
        return Err(InvalidId::TooLong);
    }
    if text == "." || text == ".." {
        return Err(InvalidId::Dots(text.to_owned()));
    }
    if text.chars().any(|c| c.is_control() || c == '/' || c == '\\') {
        return Err(InvalidId::Characters(text.to_owned()));
    }
    Ok(())
}

macro_rules! id_type {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(Arc<str>);

        impl $name {
            /// Wraps a string that is known to be a valid id, because we generated it or read it from our own records.
            pub fn new(text: impl Into<Arc<str>>) -> Self {
                Self(text.into())
            }

            /// Parses an id from untrusted input.
            ///
            /// # Errors
            /// When the text is empty, is longer than 255 bytes, or would allow path traversal.
            pub fn parse(text: &str) -> Result<Self, InvalidId> {
                check(text).map(|()| Self(text.into()))
            }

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

        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                Self(text.into())
            }
        }

        impl From<String> for $name {
            fn from(text: String) -> Self {
                Self(text.into())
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

id_type!(
    /// One master process: a UUID generated when it starts.
    MasterId
);
id_type!(
    /// A machine that runs tasks: `<master id>-S<n>`, minted by the leading master when the agent first registers.
    AgentId
);
id_type!(
    /// A scheduler: `<master id>-<nnnn>`, minted by the leading master when the framework first subscribes.
    FrameworkId
);
id_type!(
    /// Resources proposed to a framework: `<master id>-O<n>`, minted by the leading master.
    OfferId
);
id_type!(
    /// A unit of work; minted by its framework and unique within it.
    TaskId
);
id_type!(
    /// Runs tasks on an agent; minted by the framework. For command and Docker tasks it equals the task id.
    ExecutorId
);
id_type!(
    /// One run of an executor: a UUID minted by the agent before it starts anything.
    ContainerId
);
id_type!(
    /// One running copy of an app: `<safe path>.instance-<uuid>`, minted by Marathon.
    InstanceId
);
id_type!(
    /// The role in which a framework gets resources. Frameworks in the same role share them; `*` is the default.
    Role
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_that_could_leave_its_folder_is_refused() {
        for bad in ["", ".", "..", "a/b", "a\\b", "a\nb", "a\0"] {
            assert!(TaskId::parse(bad).is_err(), "{bad:?}");
        }
        assert!(TaskId::parse(&"x".repeat(256)).is_err());
        assert_eq!(
            TaskId::parse("nginx.instance-1._app.1").unwrap().as_str(),
            "nginx.instance-1._app.1"
        );
    }

    #[test]
    fn an_id_that_an_earlier_version_stored_is_read_as_it_is() {
        let long = "x".repeat(300);
        let stored = postcard::to_stdvec(&long).unwrap();
        let id: TaskId = postcard::from_bytes(&stored).unwrap();
        assert_eq!(id.as_str(), long);
        assert_eq!(postcard::to_stdvec(&id).unwrap(), stored);
    }

    #[test]
    fn ids_order_as_their_text() {
        assert!(AgentId::new("a-S1") < AgentId::new("a-S2"));
    }
}
