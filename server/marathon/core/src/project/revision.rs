//! A short name for all that a group is defined as, by which a client says what it has reviewed.

use std::fmt;
use std::str::FromStr;

use model::PathId;

use super::place_of;
use crate::document::Collection;
use crate::snapshot::Snapshot;
use crate::tree::within;

/// Changes with every app, job, secret and file in a group, but not with what they are doing. All leaders compute the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Revision(u64);

impl Revision {
    /// FNV-1a, which needs no key and is the same in every build.
    fn with(self, bytes: &[u8]) -> Self {
        let all = bytes.len().to_le_bytes().into_iter().chain(bytes.iter().copied());
        Self(all.fold(self.0, |hash, it| (hash ^ u64::from(it)).wrapping_mul(0x100_0000_01b3)))
    }
}

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for Revision {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_hex = text.len() == 16 && text.bytes().all(|it| it.is_ascii_hexdigit());
        let number = u64::from_str_radix(text, 16).ok().filter(|_| is_hex);
        number.map(Self).ok_or_else(|| {
            format!("`revision` must be the 16 digits that a dry run has answered, got '{text}'")
        })
    }
}

impl Snapshot {
    /// The revision of `group`, which need not exist. A deployer's view has another, since it lacks the files.
    pub fn revision_of(&self, group: &PathId) -> Revision {
        let groups = self.tree.groups_within(group).map(|(id, it)| (id, it.version));
        let apps = self.tree.apps_within(group).map(|(id, it)| (id, it.version));
        let jobs = within(&self.jobs.jobs, group).filter(|(_, it)| !it.definition.is_one_off());
        let members = groups.chain(apps).chain(jobs.map(|(id, it)| (id, it.version())));
        let revision = members.fold(Revision(0xcbf2_9ce4_8422_2325), |all, (id, version)| {
            all.with(id.as_str().as_bytes()).with(&version.as_millis().to_le_bytes())
        });
        let documents = self.documents.iter().filter(|(key, _)| {
            [Collection::Secrets, Collection::Projects].contains(&key.collection)
                && place_of(key).is_some_and(|it| it.is_within(group))
        });
        documents.fold(revision, |all, (key, it)| all.with(key.name.as_bytes()).with(&it.value))
    }
}
