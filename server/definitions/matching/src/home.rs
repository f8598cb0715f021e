//! What an instance with persistent volumes already has on its agent.

use model::{AgentId, Scalar, Source, VolumeId};
use serde::{Deserialize, Serialize};

/// The part of a set of volumes that decides whether its instance fits there again.
#[derive(Debug, Clone, Copy)]
pub struct Home<'a> {
    /// Its volumes, which need disk only to grow.
    pub volumes: &'a [LocalVolume],
    /// Its host ports, which it keeps if they still do.
    pub ports: &'a [u16],
}

/// One persistent volume of an instance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalVolume {
    /// Compat: `<app>#<name>#<uuid>`, with the app and the name that it had at first.
    pub id: VolumeId,
    /// Its `containerPath`.
    pub name: String,
    pub size: Scalar,
    /// Its disk, unless that is the one of the work directory.
    pub source: Option<Source>,
}

impl LocalVolume {
    /// The last part of its id, by which clients name it.
    pub fn uuid(&self) -> &str {
        self.id.as_str().rsplit('#').next().unwrap_or_default()
    }
}

/// The volumes that a definition mounts by name, while a task may start on them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mounted {
    pub agent: AgentId,
    pub volumes: Vec<LocalVolume>,
}

impl Mounted {
    pub fn id_of(&self, name: &str) -> Option<&VolumeId> {
        self.volumes.iter().find(|it| it.name == name).map(|it| &it.id)
    }
}
