//! Volumes whose data a second instance of their app would destroy.

use std::fmt;

use model::AppId;
use serde::{Deserialize, Serialize};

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

/// A definition asks for more instances than its data allows.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("'{app}' can have only one instance, not {wanted}: {reason}")]
pub struct SecondWriter {
    app: AppId,
    wanted: u32,
    reason: SingleWriter,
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
        let of_image = self.image_volumes();
        // A compose file's translation names the volume after its service. Any other one is shared on purpose.
        let own = format!("{}.", self.id().name().unwrap_or_default());
        let writable = self.volumes().filter(|volume| volume.is_writable);
        let reasons = writable.filter_map(|volume| {
            let Storage::Named(mount) = &volume.storage else { return None };
            let path = &volume.container_path;
            let is_of_image =
                mount.tree.is_none() && mount.name.starts_with(&own) && of_image.contains(path);
            let reason = match self.database() {
                Some(_) => Some(SingleWriter::Database),
                None => is_of_image.then(|| SingleWriter::ImageVolume(path.clone())),
            };
            Some((mount.name.as_str(), reason?))
        });
        reasons.collect()
    }

    /// Checks this definition as the successor of `present`.
    ///
    /// # Errors
    /// If it could have a second instance on such a volume.
    pub fn check_single_writer(&self, present: Option<&Self>) -> Result<(), SecondWriter> {
        // A suspended app that scales itself resumes without another check.
        let most = |spec: &Self| spec.autoscale().map_or(spec.instances(), |rule| rule.max);
        let wanted = most(self);
        if wanted <= 1 {
            return Ok(());
        }
        let before = present.map(Self::single_writer_volumes).unwrap_or_default();
        // An app that was scaled before this rule existed can still be changed, and scaled down.
        if present.is_some_and(|present| !before.is_empty() && wanted <= most(present)) {
            return Ok(());
        }
        // A definition that merely leaves out the label or the member does not make the data safe to share.
        let kept = before.into_iter().filter(|(name, _)| self.mounts().any(|it| it.name == *name));
        match self.single_writer_volumes().into_iter().chain(kept).next() {
            Some((_, reason)) => Err(SecondWriter { app: self.id().clone(), wanted, reason }),
            None => Ok(()),
        }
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
