//! How volumes are mounted, beyond their source and their mode. Definitions and agents agree on this.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

const MAX_SUBPATH_BYTES: usize = 1_024;

/// What an agent is told about the mounts of a task.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Mounting {
    /// Whether a volume that has never been used gets Docker's mode 755, in place of Mesos' 777.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub closes_new_volumes: bool,
    /// By the paths in the container.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub options: BTreeMap<String, MountOptions>,
}

/// The options of one mount.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct MountOptions {
    /// Only this part of the volume is mounted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subpath: Option<Subpath>,
    /// Whether a missing subpath is made as a folder, like the source of a bind. Otherwise it fails the launch.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub create_subpath: bool,
    /// Whether an empty volume stays empty, although the image has files at its place.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub no_copy: bool,
    /// Whether a missing path of the machine fails the launch, and is not created.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub must_exist: bool,
    /// Only for a path of the machine.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub propagation: Option<Propagation>,
    /// The label for SELinux that the engine gives its files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub relabel: Option<Relabel>,
}

/// A relative path without `..`. Links can still lead out of its volume, so the agent checks as it follows them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Subpath(String);

impl Subpath {
    /// The path.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for Subpath {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let is_name = |it: &str| !matches!(it, "" | "." | "..") && !it.contains('\0');
        if text.len() <= MAX_SUBPATH_BYTES && text.split('/').all(is_name) {
            return Ok(Self(text));
        }
        Err(format!(
            "must be a path within the volume such as `site/uploads`, of at most {MAX_SUBPATH_BYTES} bytes and without `..`, got {text:.80?}"
        ))
    }
}

/// Whether later mounts below a path of the machine pass between machine and container.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Propagation {
    /// In neither direction.
    Private,
    /// The same, also for the mounts that are below it already.
    Rprivate,
    /// In both directions.
    Shared,
    /// The same, also for the mounts that are below it already.
    Rshared,
    /// Only from the machine to the container.
    Slave,
    /// The same, also for the mounts that are below it already.
    Rslave,
}

impl Propagation {
    /// As the engine has it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Private => "private",
            Self::Rprivate => "rprivate",
            Self::Shared => "shared",
            Self::Rshared => "rshared",
            Self::Slave => "slave",
            Self::Rslave => "rslave",
        }
    }

    /// The reverse of [`Self::name`].
    pub fn parse(name: &str) -> Option<Self> {
        [Self::Private, Self::Rprivate, Self::Shared, Self::Rshared, Self::Slave, Self::Rslave]
            .into_iter()
            .find(|it| it.name() == name)
    }
}

/// For whom SELinux opens the files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Relabel {
    /// For all containers.
    Shared,
    /// For this one alone.
    Private,
}

impl Relabel {
    /// As the engine has it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Shared => "z",
            Self::Private => "Z",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_subpath_can_be_written_that_leaves_its_volume() {
        for text in ["", "/etc", "..", "a/../..", "a//b", "a\0", &"a".repeat(1_025)] {
            assert!(serde_json::from_value::<Subpath>(text.into()).is_err(), "{text}");
        }
        assert_eq!(Subpath::try_from("a/..b".to_owned()).unwrap().as_str(), "a/..b");
    }
}
