//! The records of groups, changes, strategies and documents.
//!
//! These records are stored in a separate folder, because older Ekiden releases refuse to become leader if they find an
//! unknown record below `/marathon`. If an older release leads during a rolling upgrade, it ignores the separate
//! folder, so these records become outdated. The next leader that runs a newer release updates them during recovery.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bytes::Bytes;
use imbl::OrdMap;
use model::{AgentId, AppId, PathId, RecordWrite, Timestamp};
use wire::changes::Failure;
use wire::scaling::Course;

use super::paths::parse_id;
use super::{DamagedRecord, Stored, project, put, put_extended, read, read_extended};
use crate::change::{Change, End, Kind, Outcome, Transition};
use crate::command::Caller;
use crate::document::{Collection, Document, DocumentKey};
use crate::identity::DeploymentId;
use crate::strategy::{StagedUpgrade, Strategy};
use crate::tree::Group;

/// The path prefix of all extension records.
pub const PREFIX: &str = "/marathon-extensions";

/// Maximum size of a stored group, most of which is its dependency list.
pub(crate) const MAX_GROUP_BYTES: usize = 15_000;
/// Maximum number of groups in one part of a change record. This limit and `APPS_PER_PART` keep each part below the
/// record size limit. Both constants belong to the storage format and must not change.
const GROUPS_PER_PART: usize = 30;
const APPS_PER_PART: usize = 256;

/// One part record, holding a subset of a change's apps and groups.
type Part = (Vec<(AppId, Transition<Timestamp>)>, Vec<(PathId, Transition<Group>)>);

/// The head record of a change. If the client that made the change has a user name, the stored record consists of this
/// tuple followed by that name. The cause of a failure follows that as JSON, where earlier versions do not look.
type Head = (DeploymentId, Kind, Option<Caller>, Option<End>);

/// Stands for a missing name before a cause. It is no UTF-8, so no version takes it for a name.
const NO_USER: &[u8] = &[0xff];

/// The path of a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Path {
    Group(PathId),
    /// A change is stored as one head record and several part records. This is the head record. It is written after the
    /// parts, and deleted before them.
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
    /// A secret. Secrets are stored under a different path from other documents. Older releases do not know the secrets
    /// collection, so they would fail to decode a secret that they found among the other documents.
    Secret(u64),
}

impl Path {
    pub(crate) fn of_document(key: &DocumentKey, document: &Document) -> Self {
        match key.collection == Collection::Secrets {
            true => Self::Secret(document.record),
            false => Self::Document(document.record),
        }
    }

    pub(crate) fn parse(path: &str) -> Option<Self> {
        let parts: Vec<&str> = path.strip_prefix(PREFIX)?.split('/').skip(1).collect();
        let time = |millis: &str| millis.parse().ok().map(Timestamp::from_millis);
        Some(match *parts.as_slice() {
            ["groups", id] => Self::Group(parse_id(id)?),
            ["changes", version] => Self::Change(time(version)?),
            ["changes", version, part] if let Some(number) = part.strip_prefix('p') => {
                Self::ProjectPart(time(version)?, number.parse().ok()?)
            }
            ["unapplied", version] => Self::Unapplied(time(version)?),
            ["changes", version, part] => Self::ChangePart(time(version)?, part.parse().ok()?),
            ["strategies", app] => Self::Strategy(parse_id(app)?),
            ["scaling", app] => Self::Course(parse_id(app)?),
            ["vacating", agent] => Self::Vacating(AgentId::named(agent)?),
            ["pauses", id] => Self::Pause(DeploymentId::new(id)),
            ["stages", id, app] => Self::Stage(DeploymentId::new(id), parse_id(app)?),
            ["documents", number] => Self::Document(number.parse().ok()?),
            ["secrets", number] => Self::Secret(number.parse().ok()?),
            _ => return None,
        })
    }

    pub(crate) fn delete(self) -> RecordWrite {
        RecordWrite::delete(self.to_string())
    }

    pub(crate) fn put(self, value: impl serde::Serialize) -> RecordWrite {
        put(&self, &Stored::V1(value))
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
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
            Self::Secret(number) => write!(f, "{PREFIX}/secrets/{number}"),
        }
    }
}

/// Writes a group, or deletes it if `group` is `None`.
pub(crate) fn put_group(id: &PathId, group: Option<&Group>) -> RecordWrite {
    let path = Path::Group(id.clone());
    match group {
        Some(group) => put_extended(&path, group, group.enforces_role.then_some(true)),
        None => path.delete(),
    }
}

pub(crate) fn put_change(change: &Change) -> impl Iterator<Item = RecordWrite> {
    let (mut apps, mut groups) = (change.apps.iter(), change.groups.iter());
    let parts = (0..count_parts(change)).map(move |number| {
        let apps: Vec<_> = apps.by_ref().take(APPS_PER_PART).collect();
        let groups: Vec<_> = groups.by_ref().take(GROUPS_PER_PART).collect();
        let enforced: Vec<_> = groups.iter().map(|(_, group)| group.enforcement()).collect();
        let enforced = enforced.as_flattened().contains(&true).then_some(enforced);
        put_extended(&Path::ChangePart(change.version, number), (apps, groups), enforced)
    });
    parts.chain(project::put(change.version, &change.project)).chain([put_change_head(change)])
}

pub(crate) fn put_change_head(change: &Change) -> RecordWrite {
    let path = Path::Change(change.version);
    let head = (&change.deployment, change.kind, &change.caller, &change.end);
    let user = change.caller.as_ref().and_then(|caller| caller.user.as_ref());
    let cause = change.failure().and_then(|(_, cause)| serde_json::to_string(cause?).ok());
    match (user, cause) {
        (_, Some(cause)) => path.put((head, user.map_or(NO_USER, String::as_bytes), cause)),
        (Some(user), None) => path.put((head, user)),
        (None, None) => path.put(head),
    }
}

pub(crate) fn delete_change(change: &Change) -> impl Iterator<Item = RecordWrite> {
    let parts = (0..count_parts(change)).map(|number| Path::ChangePart(change.version, number));
    let parts = parts.chain(project::paths(change.version, &change.project));
    [Path::Change(change.version)].into_iter().chain(parts).map(Path::delete)
}

fn count_parts(change: &Change) -> usize {
    change.apps.len().div_ceil(APPS_PER_PART).max(change.groups.len().div_ceil(GROUPS_PER_PART))
}

pub(crate) fn put_strategy(app: &AppId, strategy: &Strategy) -> RecordWrite {
    Path::Strategy(app.clone()).put(strategy_json(strategy))
}

/// As JSON, like a strategy.
pub(crate) fn put_course(app: &AppId, course: &Course) -> RecordWrite {
    let json = serde_json::to_string(course).expect("a course has only string keys");
    Path::Course(app.clone()).put(json)
}

pub(crate) fn put_vacating(agent: &AgentId, since: Timestamp) -> RecordWrite {
    Path::Vacating(agent.clone()).put(since)
}

pub(crate) fn put_pause(deployment: &DeploymentId) -> RecordWrite {
    Path::Pause(deployment.clone()).put(())
}

pub(crate) fn put_stage(
    deployment: &DeploymentId,
    app: &AppId,
    upgrade: &StagedUpgrade,
) -> RecordWrite {
    Path::Stage(deployment.clone(), app.clone())
        .put((strategy_json(&upgrade.strategy), upgrade.index))
}

pub(crate) fn put_document(key: &DocumentKey, document: &Document) -> RecordWrite {
    Path::of_document(key, document).put((key, document))
}

/// Encodes a strategy for storage. JSON is used so that an older record can still be read after a field is added: the
/// missing field gets its default.
fn strategy_json(strategy: &Strategy) -> String {
    serde_json::to_string(strategy.json())
        .expect("a strategy has only string keys and finite numbers")
}

fn read_part(path: &str, value: &Bytes) -> Result<Part, DamagedRecord> {
    let ((apps, mut groups), enforced): (Part, Vec<[bool; 2]>) = read_extended(path, value)?;
    for ((_, group), [before, after]) in groups.iter_mut().zip(enforced) {
        group.before.iter_mut().for_each(|it| it.enforces_role = before);
        group.after.iter_mut().for_each(|it| it.enforces_role = after);
    }
    Ok((apps, groups))
}

fn read_cause(path: &str, value: &Bytes) -> Option<Failure> {
    let (_, _, cause) = read::<(Head, Vec<u8>, String)>(path, value).ok()?;
    serde_json::from_str(&cause).ok()
}

fn read_strategy(path: &str, json: &str) -> Result<Strategy, DamagedRecord> {
    let posted = serde_json::from_str(json).map_err(|error| DamagedRecord::new(path, error))?;
    Strategy::parse(posted).map_err(|error| DamagedRecord::new(path, error))
}

/// The decoded extension records, grouped by kind.
#[derive(Default)]
pub(crate) struct Extensions {
    pub(crate) groups: BTreeMap<PathId, Group>,
    /// The changes. Their apps and groups are kept separately, in `parts`.
    pub(crate) changes: BTreeMap<Timestamp, Change>,
    pub(crate) parts: Vec<(Timestamp, usize, Part)>,
    pub(crate) projects: BTreeMap<Timestamp, BTreeMap<usize, Bytes>>,
    pub(crate) unapplied: BTreeSet<Timestamp>,
    pub(crate) strategies: OrdMap<AppId, Strategy>,
    pub(crate) courses: BTreeMap<AppId, Course>,
    pub(crate) vacating: BTreeMap<AgentId, Timestamp>,
    pub(crate) pauses: BTreeSet<DeploymentId>,
    pub(crate) stages: Vec<(DeploymentId, AppId, StagedUpgrade)>,
    pub(crate) documents: OrdMap<DocumentKey, Document>,
}

impl Extensions {
    /// Decodes and adds one record. Unknown kinds are skipped, so that this release can take over from a newer leader.
    pub(crate) fn add(&mut self, path: &str, value: &Bytes) -> Result<(), DamagedRecord> {
        let Some(parsed) = Path::parse(path) else { return Ok(()) };
        match parsed {
            Path::Group(id) => {
                let (group, enforces_role) = read_extended(path, value)?;
                self.groups.insert(id, Group { enforces_role, ..group });
            }
            Path::Change(version) => {
                let (deployment, kind, caller, mut end) = read::<Head>(path, value)?;
                if let Some(End { outcome: Outcome::Failed(reason, cause), .. }) = &mut end {
                    *cause = read_cause(path, value).or(Failure::from_reason(reason)).map(Box::new);
                }
                let user = read::<(Head, String)>(path, value).ok().map(|(_, user)| user);
                let caller = caller.map(|caller| Caller { user, ..caller });
                let (apps, groups, project) = Default::default();
                self.changes.insert(
                    version,
                    Change { version, deployment, kind, caller, apps, groups, project, end },
                );
            }
            Path::ChangePart(version, number) => {
                self.parts.push((version, number, read_part(path, value)?))
            }
            Path::ProjectPart(version, number) => {
                self.projects.entry(version).or_default().insert(number, value.clone());
            }
            Path::Unapplied(version) => {
                self.unapplied.insert(version);
            }
            Path::Strategy(app) => {
                self.strategies.insert(app, read_strategy(path, &read::<String>(path, value)?)?);
            }
            Path::Course(app) => {
                let course = serde_json::from_str(&read::<String>(path, value)?);
                self.courses.insert(app, course.map_err(|it| DamagedRecord::new(path, it))?);
            }
            Path::Vacating(agent) => {
                self.vacating.insert(agent, read(path, value)?);
            }
            Path::Pause(deployment) => {
                self.pauses.insert(deployment);
            }
            Path::Stage(deployment, app) => {
                let (json, index): (String, usize) = read(path, value)?;
                let upgrade = StagedUpgrade::at(read_strategy(path, &json)?, index);
                let upgrade = upgrade.ok_or_else(|| {
                    DamagedRecord::new(path, format!("its strategy has no stage {index}"))
                })?;
                self.stages.push((deployment, app, upgrade));
            }
            Path::Document(_) | Path::Secret(_) => {
                let (key, document) = read(path, value)?;
                self.documents.insert(key, document);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
