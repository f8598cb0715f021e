//! The path of each record.

use std::fmt;

use model::{AgentId, AppId, InstanceId, PathId, RecordWrite, Timestamp};

use crate::identity::DeploymentId;

/// The folder of Marathon's records.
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
    Exits(InstanceId),
    Group(PathId),
    /// The head record of a change. It is written after the parts, and deleted before them.
    Change(Timestamp),
    ChangePart(Timestamp, usize),
    /// A part with something that the change does beside apps and groups.
    ProjectPart(Timestamp, usize),
    /// Marks a change whose jobs and documents may not all have been written.
    Unapplied(Timestamp),
    Strategy(AppId),
    /// The steps of an app that scales itself. The newest has its present number.
    Course(AppId),
    Vacating(AgentId),
    Pause(DeploymentId),
    Stage(DeploymentId, AppId),
    Document(u64),
}

impl Path {
    /// Parses a path; `None` if it is not one of our records, for example a folder.
    pub(crate) fn parse(path: &str) -> Option<Self> {
        let parts: Vec<&str> = path.strip_prefix(PREFIX)?.split('/').skip(1).collect();
        let time = |millis: &str| millis.parse().ok().map(Timestamp::from_millis);
        Some(match parts.as_slice() {
            ["framework"] => Self::Framework,
            ["root"] => Self::Root,
            ["apps", safe, "current"] => Self::Pointer(parse_id(safe)?),
            ["apps", safe, "failure"] => Self::Failure(parse_id(safe)?),
            ["apps", safe, "versions", millis] => Self::Version(parse_id(safe)?, time(millis)?),
            ["instances", id] => Self::Instance(InstanceId::named(id)?),
            ["deployments", id] => Self::Deployment(DeploymentId::new(*id)),
            ["deployments", id, part] => {
                Self::DeploymentPart(DeploymentId::new(*id), part.parse().ok()?)
            }
            ["exits", id] => Self::Exits(InstanceId::named(id)?),
            ["groups", id] => Self::Group(parse_id(id)?),
            ["changes", version] => Self::Change(time(version)?),
            ["changes", version, part] if let Some(number) = part.strip_prefix('p') => {
                Self::ProjectPart(time(version)?, number.parse().ok()?)
            }
            ["changes", version, part] => Self::ChangePart(time(version)?, part.parse().ok()?),
            ["unapplied", version] => Self::Unapplied(time(version)?),
            ["strategies", app] => Self::Strategy(parse_id(app)?),
            ["scaling", app] => Self::Course(parse_id(app)?),
            ["vacating", agent] => Self::Vacating(AgentId::named(agent)?),
            ["pauses", id] => Self::Pause(DeploymentId::new(*id)),
            ["stages", id, app] => Self::Stage(DeploymentId::new(*id), parse_id(app)?),
            ["documents", number] => Self::Document(number.parse().ok()?),
            _ => return None,
        })
    }

    pub(crate) fn put(self, value: &impl serde::Serialize) -> RecordWrite {
        RecordWrite::of(&self, value)
    }

    pub(crate) fn delete(self) -> RecordWrite {
        RecordWrite::delete(self.to_string())
    }
}

/// Parses an app id from the underscore-separated form used in record paths.
fn parse_id(safe: &str) -> Option<AppId> {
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
            Self::Exits(id) => write!(f, "{PREFIX}/exits/{id}"),
            Self::Group(id) => write!(f, "{PREFIX}/groups/{}", id.safe_path()),
            Self::Change(version) => write!(f, "{PREFIX}/changes/{}", version.as_millis()),
            Self::ChangePart(version, part) => write!(f, "{}/{part}", Self::Change(*version)),
            Self::ProjectPart(version, part) => write!(f, "{}/p{part}", Self::Change(*version)),
            Self::Unapplied(version) => write!(f, "{PREFIX}/unapplied/{}", version.as_millis()),
            Self::Strategy(app) => write!(f, "{PREFIX}/strategies/{}", app.safe_path()),
            Self::Course(app) => write!(f, "{PREFIX}/scaling/{}", app.safe_path()),
            Self::Vacating(agent) => write!(f, "{PREFIX}/vacating/{agent}"),
            Self::Pause(id) => write!(f, "{PREFIX}/pauses/{id}"),
            Self::Stage(id, app) => write!(f, "{PREFIX}/stages/{id}/{}", app.safe_path()),
            Self::Document(number) => write!(f, "{PREFIX}/documents/{number}"),
        }
    }
}
