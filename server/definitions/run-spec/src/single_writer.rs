//! Volumes whose data a second instance of their app would destroy.

use std::fmt;

use serde::{Deserialize, Serialize};
use wire::projects::IMAGE_VOLUMES_LABEL;

use crate::{RunSpec, Storage};

/// The member `service.database`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Database {
    Postgres,
    Mysql,
    Mariadb,
    Redis,
}

/// Why only one instance may have a volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SingleWriter {
    Database,
    /// Under Docker, each container has a volume of its own at this path.
    ImageVolume(String),
}

impl fmt::Display for SingleWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Database => f.write_str(
                "it is a database, and two servers on one folder destroy its data; give it more memory or CPUs instead",
            ),
            Self::ImageVolume(path) => write!(
                f,
                "the VOLUME {path} of its image has the data of one container; to share a folder, mount a named volume there in the compose file"
            ),
        }
    }
}

impl RunSpec {
    /// What kind of database it is declared to be.
    pub fn database(&self) -> Option<Database> {
        self.service()?.database
    }

    /// The names of the named volumes that only one of its instances may have, each with the reason.
    pub fn single_writer_volumes(&self) -> Vec<(&str, SingleWriter)> {
        let of_image = self.labels.get(IMAGE_VOLUMES_LABEL);
        let of_image: Vec<String> =
            of_image.and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default();
        // A compose file's translation names the volume after its service. Any other one is shared on purpose.
        let own = format!("{}.", self.id().name().unwrap_or_default());
        let writable = self.volumes().filter(|volume| volume.is_writable);
        let reasons = writable.filter_map(|volume| {
            let Storage::Named(mount) = &volume.storage else { return None };
            let path = &volume.container_path;
            let is_of_image = mount.tree.is_none()
                && mount.name.starts_with(&own)
                && of_image.iter().any(|declared| cleaned_path(declared) == *path);
            let reason = match self.database() {
                Some(_) => Some(SingleWriter::Database),
                None => is_of_image.then(|| SingleWriter::ImageVolume(path.clone())),
            };
            Some((mount.name.as_str(), reason?))
        });
        reasons.collect()
    }

    /// The same without `service.database`, which changes nothing in a container.
    pub(crate) fn without_database(mut self) -> Self {
        if let Some(service) = &mut self.service {
            service.database = None;
        }
        self.service.take_if(|service| **service == crate::service::Service::default());
        self
    }
}

/// A path in a container as the engine takes it. The root becomes empty.
pub fn cleaned_path(path: &str) -> String {
    let mut names = Vec::new();
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." => _ = names.pop(),
            _ => names.push(name),
        }
    }
    names.into_iter().flat_map(|it| ["/", it]).collect()
}
