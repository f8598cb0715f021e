//! What is stored: the sets, the protections of apps, and the repositories that agents have yet to delete.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::copying::Place;
use model::stored::{Mark, Undecodable, from_record};
use model::{AgentId, AppId, InstanceId, RecordWrite, VolumeId, VolumePath};
use serde::{Deserialize, Serialize};
use wire::volumes::Protection;

use crate::copies::Discard;
use crate::{NewVolume, Owner, VolumeSet};

/// The folder of these records.
pub const PREFIX: &str = "/marathon/volumes";

#[derive(Serialize, Deserialize)]
struct Resync {
    #[serde(rename = "era")]
    generation: u64,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    awaited: BTreeMap<AgentId, Arc<str>>,
}

/// The path of a record.
#[derive(Debug)]
pub(crate) enum Path {
    /// By its label, so that giving it to another app is one write.
    Set(InstanceId),
    Protection(Owner),
    Request(VolumePath),
    Alias(AppId),
    DefaultProtection,
    /// How far the disks have been checked since a restore of the masters.
    Resync,
    Discard(AgentId, String),
}

impl Path {
    fn parse(path: &str) -> Option<Self> {
        let parts: Vec<&str> = path.strip_prefix(PREFIX)?.split('/').skip(1).collect();
        let app = |text: &str| AppId::parse(&format!("/{}", text.replace('_', "/"))).ok();
        Some(match *parts.as_slice() {
            ["sets", label] => Self::Set(InstanceId::named(label)?),
            ["app-protections", id] => Self::Protection(Owner::App(app(id)?)),
            ["protections", path] => Self::Protection(Owner::Name(decode(path)?)),
            ["requests", path] => Self::Request(decode(path)?),
            ["aliases", id] => Self::Alias(app(id)?),
            ["default-protection"] => Self::DefaultProtection,
            ["era"] => Self::Resync,
            ["discards", agent, name] => Self::Discard(AgentId::named(agent)?, name.to_owned()),
            _ => return None,
        })
    }

    pub(crate) fn delete(self) -> RecordWrite {
        RecordWrite::delete(self.to_string())
    }

    fn put(self, value: &impl Serialize) -> RecordWrite {
        RecordWrite::of(&self, value)
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Set(label) => write!(f, "{}/{label}", Records::SETS),
            Self::Protection(Owner::App(app)) => {
                write!(f, "{PREFIX}/app-protections/{}", app.safe_path())
            }
            Self::Protection(Owner::Name(path)) => {
                write!(f, "{PREFIX}/protections/{}", encode(path))
            }
            Self::Request(path) => write!(f, "{PREFIX}/requests/{}", encode(path)),
            Self::Alias(app) => write!(f, "{PREFIX}/aliases/{}", app.safe_path()),
            Self::DefaultProtection => write!(f, "{PREFIX}/default-protection"),
            Self::Resync => write!(f, "{PREFIX}/era"),
            Self::Discard(agent, name) => write!(f, "{PREFIX}/discards/{agent}/{name}"),
        }
    }
}

pub(crate) fn put_set(set: &VolumeSet) -> RecordWrite {
    Path::Set(set.label.clone()).put(set)
}

/// Names may have characters that the paths of records may not.
fn encode(path: &VolumePath) -> String {
    path.to_string().bytes().map(|it| format!("{it:02x}")).collect()
}

fn decode(text: &str) -> Option<VolumePath> {
    let byte = |at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok();
    let bytes = (0..text.len()).step_by(2).map(byte).collect::<Option<_>>()?;
    VolumePath::parse(&String::from_utf8(bytes).ok()?).ok()
}

pub(crate) fn put_request(path: &VolumePath, wanted: &NewVolume) -> RecordWrite {
    Path::Request(path.clone()).put(wanted)
}

pub(crate) fn put_alias(app: &AppId) -> RecordWrite {
    Path::Alias(app.clone()).put(&Mark {})
}

pub(crate) fn put_protection(owner: &Owner, protection: &Protection) -> RecordWrite {
    Path::Protection(owner.clone()).put(protection)
}

pub(crate) fn put_default_protection(protection: &Protection) -> RecordWrite {
    Path::DefaultProtection.put(protection)
}

pub(crate) fn put_resync(generation: u64, awaited: &BTreeMap<AgentId, Arc<str>>) -> RecordWrite {
    Path::Resync.put(&Resync { generation, awaited: awaited.clone() })
}

pub(crate) fn put_discard(agent: &AgentId, repository: &str, discard: &Discard) -> RecordWrite {
    Path::Discard(agent.clone(), repository.to_owned()).put(discard)
}

/// The decoded records.
#[derive(Debug, Default)]
pub struct Records {
    pub(crate) sets: Vec<VolumeSet>,
    pub(crate) protections: OrdMap<Owner, Protection>,
    pub(crate) requested: OrdMap<VolumePath, NewVolume>,
    pub(crate) aliases: OrdSet<AppId>,
    pub(crate) default_protection: Protection,
    pub(crate) generation: u64,
    /// The agents of a restored backup that have not answered, with their host names.
    pub(crate) awaited: BTreeMap<AgentId, Arc<str>>,
    pub(crate) discards: Vec<(AgentId, String, Discard)>,
}

impl Records {
    /// The folder of the records of sets.
    pub const SETS: &str = "/marathon/volumes/sets";

    /// The volumes on `agent` that nobody has deleted.
    pub fn volumes_on(&self, agent: &AgentId) -> Vec<VolumeId> {
        let sets = self.sets.iter().filter(|it| it.agent == *agent && it.is_described());
        sets.flat_map(|it| &it.volumes).map(|it| it.id.clone()).collect()
    }

    /// The repositories that have off-site snapshots.
    pub fn offsite_repositories(&self) -> impl Iterator<Item = &String> {
        // A backup goes on with the former series for as long as there is one.
        let all = self
            .sets
            .iter()
            .filter_map(|it| it.copies.former.as_ref().or(it.copies.series.as_ref()));
        all.filter(|it| it.is_offsite()).map(|it| &it.id)
    }

    /// The names of all repositories.
    pub fn repositories(&self) -> impl Iterator<Item = &String> {
        self.sets.iter().flat_map(|it| it.copies.all_series()).map(|it| &it.id)
    }

    /// Adds a record, if it is one of volumes.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn add(&mut self, path: &str, value: &[u8]) -> Result<(), Undecodable> {
        match Path::parse(path) {
            Some(Path::Set(_)) => self.sets.push(from_record(value)?),
            Some(Path::Protection(of)) => drop(self.protections.insert(of, from_record(value)?)),
            Some(Path::Request(path)) => drop(self.requested.insert(path, from_record(value)?)),
            Some(Path::Alias(app)) => drop(self.aliases.insert(app)),
            Some(Path::Discard(agent, name)) => {
                self.discards.push((agent, name, from_record(value)?));
            }
            Some(Path::DefaultProtection) => self.default_protection = from_record(value)?,
            Some(Path::Resync) => {
                Resync { generation: self.generation, awaited: self.awaited } = from_record(value)?
            }
            None => {}
        }
        Ok(())
    }
}

/// What becomes of a record when all machines are lost, if it is one of volumes and has to change.
pub fn without_machines(path: &str, value: &[u8]) -> Option<RecordWrite> {
    let path = Path::parse(path)?;
    let Path::Set(_) = path else {
        return matches!(path, Path::Discard(..)).then(|| path.delete());
    };
    let mut set: VolumeSet = from_record(value).ok()?;
    let copies = Arc::make_mut(&mut set.copies);
    copies.is_away = true;
    copies.problems.clear();
    for series in
        [&mut copies.series, &mut copies.former, &mut copies.inherited].into_iter().flatten()
    {
        series.holders.clear();
        series.taken.iter_mut().for_each(|it| it.copies.retain(|(at, _)| *at == Place::Offsite));
        series.taken.retain(|it| !it.copies.is_empty());
    }
    // A volume in use stays even without a snapshot, so that nothing starts empty in its place.
    let is_of_use = set.is_held() || (set.is_described() && set.copies.snapshot(None).is_some());
    Some(if is_of_use { put_set(&VolumeSet { is_confirmed: true, ..set }) } else { path.delete() })
}
