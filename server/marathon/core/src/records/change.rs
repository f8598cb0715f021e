//! The records of groups and changes. A change is stored as one head record and several part records.

use model::{AppId, PathId, RecordWrite, Timestamp};
use serde::{Deserialize, Serialize};

use super::{DamagedRecord, Path, project, read};
use crate::change::{Change, End, Kind, Transition};
use crate::command::Caller;
use crate::identity::DeploymentId;
use crate::tree::Group;

/// The limit for [`group_bytes`].
pub(crate) const MAX_GROUP_BYTES: usize = 15_000;
/// Maximum number of groups in one part of a change record. This limit and `APPS_PER_PART` keep each part below the
/// record size limit. Both constants belong to the storage format and must not change.
const GROUPS_PER_PART: usize = 30;
const APPS_PER_PART: usize = 256;

#[derive(Serialize, Deserialize)]
struct Head {
    deployment: DeploymentId,
    kind: Kind,
    caller: Option<Caller>,
    end: Option<End>,
}

/// Some of a change's apps and groups.
#[derive(Serialize, Deserialize)]
pub(crate) struct ChangePart {
    pub(crate) apps: Vec<(AppId, Transition<Timestamp>)>,
    pub(crate) groups: Vec<(PathId, Transition<Group>)>,
}

/// The size of a group, most of which is its dependency list. It does not depend on the encoding, so no migration takes
/// a stored group over the limit.
pub(crate) fn group_bytes(id: &PathId, group: &Group) -> usize {
    const REST: usize = 34;
    group.dependencies.iter().chain([id]).map(|it| it.as_str().len() + 1).sum::<usize>() + REST
}

/// Writes a group, or deletes it if `group` is `None`.
pub(crate) fn put_group(id: &PathId, group: Option<&Group>) -> RecordWrite {
    let path = Path::Group(id.clone());
    match group {
        Some(group) => path.put(group),
        None => path.delete(),
    }
}

pub(crate) fn put_change(change: &Change) -> impl Iterator<Item = RecordWrite> {
    let (mut apps, mut groups) =
        (change.apps.clone().into_iter(), change.groups.clone().into_iter());
    let parts = (0..count_parts(change)).map(move |number| {
        Path::ChangePart(change.version, number).put(&ChangePart {
            apps: apps.by_ref().take(APPS_PER_PART).collect(),
            groups: groups.by_ref().take(GROUPS_PER_PART).collect(),
        })
    });
    parts.chain(project::put(change.version, &change.project)).chain([put_change_head(change)])
}

pub(crate) fn put_change_head(change: &Change) -> RecordWrite {
    Path::Change(change.version).put(&Head {
        deployment: change.deployment.clone(),
        kind: change.kind,
        caller: change.caller.clone(),
        end: change.end.clone(),
    })
}

/// Reads a head record. The result lacks what is in the parts.
pub(crate) fn read_change(
    path: &str,
    version: Timestamp,
    value: &[u8],
) -> Result<Change, DamagedRecord> {
    let Head { deployment, kind, caller, end } = read(path, value)?;
    let (apps, groups, project) = Default::default();
    Ok(Change { version, deployment, kind, caller, apps, groups, project, end })
}

pub(crate) fn delete_change(change: &Change) -> impl Iterator<Item = RecordWrite> {
    let parts = (0..count_parts(change)).map(|number| Path::ChangePart(change.version, number));
    let parts = parts.chain(project::paths(change.version, &change.project));
    [Path::Change(change.version)].into_iter().chain(parts).map(Path::delete)
}

fn count_parts(change: &Change) -> usize {
    change.apps.len().div_ceil(APPS_PER_PART).max(change.groups.len().div_ceil(GROUPS_PER_PART))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::change::Outcome;

    fn change(apps: usize, groups: usize) -> Change {
        let version = Timestamp::from_millis(1_700_000_000_000);
        let id = |number| PathId::parse(&format!("/{number:0>250}")).unwrap();
        let group = Group { dependencies: (0..58).map(id).collect(), version, enforces_role: true };
        assert!((14_800..=MAX_GROUP_BYTES).contains(&group_bytes(&id(0), &group)));
        let cause = wire::changes::Failure::new(wire::changes::FailureKind::NotReady, "/a");
        let user = Some("dana".to_owned());
        let both = Transition { before: Some(group.clone()), after: Some(group) };
        Change {
            version,
            deployment: DeploymentId::new("d"),
            kind: Kind::Update,
            caller: Some(Caller { ip: "::1".to_owned(), uri: "/v2".to_owned(), user }),
            apps: (0..apps)
                .map(|it| (id(it), Transition { before: Some(version), after: Some(version) }))
                .collect(),
            groups: (0..groups).map(|it| (id(it), both.clone())).collect(),
            project: Default::default(),
            end: Some(End {
                at: version,
                outcome: Outcome::Failed("why".to_owned(), Some(Box::new(cause))),
            }),
        }
    }

    #[test]
    fn the_number_of_parts_of_a_change_is_fixed_by_its_size_and_each_fits_into_a_record() {
        for (apps, groups, parts) in [(256, 30, 1), (257, 1, 2), (1, 31, 2)] {
            let change = change(apps, groups);
            assert!(put_change(&change).all(|it| it.value.unwrap().len() < 1 << 20));
            let written: BTreeSet<_> = put_change(&change).map(|write| write.path).collect();
            assert_eq!(written.len(), parts + 1);
            assert_eq!(written, delete_change(&change).map(|write| write.path).collect());
        }
    }

    #[test]
    fn a_head_keeps_the_user_and_the_cause_of_a_failure() {
        let change = change(0, 0);
        let RecordWrite { path, value } = put_change_head(&change);
        assert_eq!(read_change(&path, change.version, &value.unwrap()), Ok(change));
    }
}
