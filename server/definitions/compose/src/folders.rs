//! What a file or a folder of the user becomes in the cluster. Plain definitions follow the same rules.

use model::content::{COPY_PREFIX, Digest, FILES_PREFIX, Permissions};
use model::docker::VOLUME_PREFIX;
use serde_json::Value;

use crate::context::tidied;
use crate::task_of;

/// In MiB. It is reserved, but not enforced.
pub(crate) const SIZE: u32 = 1_024;
const FILE_SIZE: u32 = 16;
/// Leaves room for a group within the length of a volume's path.
pub(crate) const MAX_NAME: usize = 120;
/// These do not make a folder's content.
pub const CLUTTER: [&str; 5] = [".DS_Store", ".gitignore", ".gitkeep", ".keep", "Thumbs.db"];

/// A path as a tree of the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Summary {
    /// Of a missing path, that of an empty folder which everybody may write to.
    pub digest: Digest,
    pub exists: bool,
    pub is_file: bool,
    /// Of all its files.
    pub bytes: u64,
    /// Those of its top.
    pub permissions: Permissions,
}

impl Summary {
    /// The MiB to reserve for a volume that begins with it.
    pub fn volume_size(&self) -> u32 {
        let doubled = self.bytes.saturating_mul(2).div_ceil(1 << 20).next_power_of_two();
        u32::try_from(doubled).unwrap_or(u32::MAX).max(if self.is_file { FILE_SIZE } else { SIZE })
    }
}

/// How something is mounted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Form {
    /// Read-only, from the store.
    Files,
    /// A named volume.
    Volume,
    /// Each instance has its own.
    Copy,
}

/// A host path in one of these forms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mount<'a> {
    pub form: Form,
    pub name: &'a str,
    pub tree: Option<Digest>,
}

impl<'a> Mount<'a> {
    /// `None` for a path of the machine.
    pub fn parse(text: &'a str) -> Option<Self> {
        [Form::Files, Form::Volume, Form::Copy].into_iter().find_map(|form| {
            let (name, tree) = Digest::split(text.strip_prefix(form.prefix())?);
            Some(Self { form, name, tree })
        })
    }

    /// Those of an app or a job, each with its item of `volumes`.
    pub fn all(definition: &'a Value) -> impl Iterator<Item = (Self, &'a Value)> {
        let volumes = task_of(definition)["container"]["volumes"].as_array().into_iter().flatten();
        volumes.filter_map(|it| Some((Self::parse(it["hostPath"].as_str()?)?, it)))
    }

    /// That at a path in the container.
    pub fn at(definition: &'a Value, target: &str) -> Option<Self> {
        Self::all(definition).find(|(_, it)| it["containerPath"] == target).map(|it| it.0)
    }

    pub fn host_path(&self) -> String {
        self.form.prefix().to_owned() + &Digest::join(self.name, self.tree)
    }
}

impl Form {
    fn prefix(self) -> &'static str {
        match self {
            Self::Files => FILES_PREFIX,
            Self::Volume => VOLUME_PREFIX,
            Self::Copy => COPY_PREFIX,
        }
    }
}

/// What decides the form of a writable file or folder.
#[derive(Debug, Clone, Copy, Default)]
pub struct Writable {
    /// Whether it is mounted more than once, or by a job.
    pub needs_name: bool,
    /// Whether the app has replicas, or runs on every agent.
    pub is_spread: bool,
    /// Whether its named volume may have data of a program.
    pub has_written_volume: bool,
    /// Whether it is deployed as copies, and a program has written to one.
    pub has_written_copies: bool,
}

impl Writable {
    /// A change of the number of instances never parts a service from its data.
    pub fn form(self) -> Form {
        let spreads = self.is_spread && !self.has_written_volume;
        if !self.needs_name && (self.has_written_copies || spreads) {
            Form::Copy
        } else {
            Form::Volume
        }
    }
}

/// The name of the volume, or of the copies, for a path of the user.
pub fn folder_name(path: &str) -> String {
    format!("folder.{}", plain(path))
}

/// The name of the read-only tree for a path of the user. It is only for people, so two may be the same.
pub fn files_name(path: &str) -> String {
    let name = plain(path);
    let name = name.trim_matches(['.', ' ']);
    let name = name[..name.floor_char_boundary(MAX_NAME)].trim_end();
    if name.is_empty() { "project" } else { name }.to_owned()
}

fn plain(path: &str) -> String {
    tidied(path).replace('/', ".").replace(|c: char| c.is_control() || "#:\\".contains(c), "_")
}
