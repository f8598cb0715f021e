//! What is stored: the sets, the protections of apps, and the repositories that agents have yet to delete.

use std::fmt;

use imbl::OrdMap;
use model::{AgentId, AppId, InstanceId, RecordWrite, VolumeId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wire::volumes::Protection;

use crate::VolumeSet;
use crate::copies::Discard;

const PREFIX: &str = "/marathon-extensions";

type Error = Box<dyn std::error::Error>;

/// A value with the version of its format, in postcard. A new version is a new variant at the end.
#[derive(Serialize, Deserialize)]
enum Stored<T> {
    V1(T),
}

/// The path of a record.
#[derive(Debug)]
pub(crate) enum Path {
    /// By its label, so that giving it to another app is one write.
    Set(InstanceId),
    Protection(AppId),
    DefaultProtection,
    /// The era in which the agents have last been heard.
    Era,
    Discard(AgentId, String),
}

impl Path {
    fn parse(path: &str) -> Option<Self> {
        let parts: Vec<&str> = path.strip_prefix(PREFIX)?.split('/').skip(1).collect();
        Some(match *parts.as_slice() {
            ["residences", label] => Self::Set(InstanceId::named(label)?),
            ["protections", app] => {
                Self::Protection(AppId::parse(&format!("/{}", app.replace('_', "/"))).ok()?)
            }
            ["volumes", "default-protection"] => Self::DefaultProtection,
            ["volumes", "era"] => Self::Era,
            ["discards", agent, name] => Self::Discard(AgentId::named(agent)?, name.to_owned()),
            _ => return None,
        })
    }

    pub(crate) fn delete(self) -> RecordWrite {
        RecordWrite::delete(self.to_string())
    }

    fn put(self, value: impl Serialize) -> RecordWrite {
        let bytes = postcard::to_stdvec(&Stored::V1(value)).expect("every list has a length");
        RecordWrite::put(self.to_string(), bytes)
    }

    /// A record in JSON can get further members without a new version.
    fn put_json(self, value: &impl Serialize) -> RecordWrite {
        self.put(
            serde_json::to_string(value).expect("the records have only string keys and integers"),
        )
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Set(label) => write!(f, "{}/{label}", Records::SETS),
            Self::Protection(app) => write!(f, "{PREFIX}/protections/{}", app.safe_path()),
            Self::DefaultProtection => write!(f, "{PREFIX}/volumes/default-protection"),
            Self::Era => write!(f, "{PREFIX}/volumes/era"),
            Self::Discard(agent, name) => write!(f, "{PREFIX}/discards/{agent}/{name}"),
        }
    }
}

pub(crate) fn put_set(set: &VolumeSet) -> RecordWrite {
    Path::Set(set.label.clone()).put_json(set)
}

pub(crate) fn put_protection(app: &AppId, protection: &Protection) -> RecordWrite {
    Path::Protection(app.clone()).put_json(protection)
}

pub(crate) fn put_default_protection(protection: &Protection) -> RecordWrite {
    Path::DefaultProtection.put_json(protection)
}

pub(crate) fn put_era(era: u64) -> RecordWrite {
    Path::Era.put(era)
}

pub(crate) fn put_discard(agent: &AgentId, repository: &str, discard: &Discard) -> RecordWrite {
    Path::Discard(agent.clone(), repository.to_owned()).put((discard.until, &discard.known_parts))
}

/// The decoded records.
#[derive(Debug, Default)]
pub struct Records {
    pub(crate) sets: Vec<VolumeSet>,
    pub(crate) protections: OrdMap<AppId, Protection>,
    pub(crate) default_protection: Protection,
    pub(crate) era: u64,
    pub(crate) discards: Vec<(AgentId, String, Discard)>,
}

impl Records {
    /// The folder of the records of sets.
    pub const SETS: &str = "/marathon-extensions/residences";

    /// The volumes on `agent` that nobody has deleted.
    pub fn volumes_on(&self, agent: &AgentId) -> Vec<VolumeId> {
        let sets = self.sets.iter().filter(|it| it.agent == *agent && it.is_described());
        sets.flat_map(|it| &it.volumes).map(|it| it.id.clone()).collect()
    }

    /// Adds a record, if it is one of volumes.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn add(&mut self, path: &str, value: &[u8]) -> Result<(), Error> {
        match Path::parse(path) {
            Some(Path::Set(_)) => self.sets.push(read_json(value)?),
            Some(Path::Protection(app)) => drop(self.protections.insert(app, read_json(value)?)),
            Some(Path::Discard(agent, name)) => {
                // Versions before 0.23.0 write only the time, and read no further.
                let (until, known_parts) =
                    read(value).or_else(|_| read(value).map(|until| (until, None)))?;
                self.discards.push((agent, name, Discard { until, known_parts }));
            }
            Some(Path::DefaultProtection) => self.default_protection = read_json(value)?,
            Some(Path::Era) => self.era = read(value)?,
            None => {}
        }
        Ok(())
    }
}

fn read<T: DeserializeOwned>(value: &[u8]) -> postcard::Result<T> {
    postcard::from_bytes(value).map(|Stored::V1(it)| it)
}

fn read_json<T: DeserializeOwned>(value: &[u8]) -> Result<T, Error> {
    Ok(serde_json::from_str(&read::<String>(value)?)?)
}
