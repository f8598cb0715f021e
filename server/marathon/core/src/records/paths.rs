//! The path of each record.

use std::fmt;

use model::{AppId, InstanceId, Timestamp};

use crate::identity::DeploymentId;

/// The folder of the records of apps, instances and deployments.
pub const PREFIX: &str = "/marathon";

/// Identifies a record. In a record's path, the segments of an app id are joined with `_`. This is unambiguous, because
/// a segment cannot contain `_`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Path {
    Framework,
    Root,
    Pointer(AppId),
    Version(AppId, Timestamp),
    Failure(AppId),
    Instance(InstanceId),
    Deployment(DeploymentId),
    DeploymentPart(DeploymentId, u32),
}

impl Path {
    /// Parses a path; `None` if it is not one of our records, for example a folder.
    pub(crate) fn parse(path: &str) -> Option<Self> {
        let parts: Vec<&str> = path.strip_prefix(PREFIX)?.split('/').skip(1).collect();
        Some(match parts.as_slice() {
            ["framework"] => Self::Framework,
            ["root"] => Self::Root,
            ["apps", safe, "current"] => Self::Pointer(parse_id(safe)?),
            ["apps", safe, "failure"] => Self::Failure(parse_id(safe)?),
            ["apps", safe, "versions", millis] => {
                Self::Version(parse_id(safe)?, Timestamp::from_millis(millis.parse().ok()?))
            }
            ["instances", id] => Self::Instance(InstanceId::named(id)?),
            ["deployments", id] => Self::Deployment(DeploymentId::new(*id)),
            ["deployments", id, part] => {
                Self::DeploymentPart(DeploymentId::new(*id), part.parse().ok()?)
            }
            _ => return None,
        })
    }
}

/// Parses an app id from the underscore-separated form used in record paths.
pub(super) fn parse_id(safe: &str) -> Option<AppId> {
    AppId::parse(&format!("/{}", safe.replace('_', "/"))).ok()
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Framework => write!(f, "{PREFIX}/framework"),
            Self::Root => write!(f, "{PREFIX}/root"),
            Self::Pointer(app) => write!(f, "{PREFIX}/apps/{}/current", app.safe_path()),
            Self::Version(app, version) => {
                write!(f, "{PREFIX}/apps/{}/versions/{}", app.safe_path(), version.as_millis())
            }
            Self::Failure(app) => write!(f, "{PREFIX}/apps/{}/failure", app.safe_path()),
            Self::Instance(id) => write!(f, "{PREFIX}/instances/{id}"),
            Self::Deployment(id) => write!(f, "{PREFIX}/deployments/{id}"),
            Self::DeploymentPart(id, part) => write!(f, "{PREFIX}/deployments/{id}/{part}"),
        }
    }
}
