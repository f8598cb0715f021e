//! The durable records: their paths below `/marathon` and their encoding.
//!
//! Every record is small. There are records for:
//! * the framework id and the root group's version;
//! * each app's versions, the pointer to its current version, and its last failure;
//! * each instance that has been launched;
//! * each running deployment, as a head record plus part records.
//!
//! Values are encoded with postcard and tagged with a format version. Task states and instance conditions are stored by
//! name, so that their enum variants can be reordered.

mod deployment;
pub(crate) mod exits;
pub mod extensions;
mod paths;
pub(crate) mod project;
mod stored;

use bytes::Bytes;
use model::{AppId, FrameworkId, InstanceId, RecordWrite, Timestamp};
use serde::de::DeserializeOwned;

use crate::instance::Instance;
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::TaskFailure;

pub(crate) use deployment::{
    Head, Part, StoredDeployment, put_head, put_parts, read_head, read_part,
};
pub use network_core::{encryption, isolation};
pub use paths::PREFIX;
pub(crate) use paths::Path;
pub(crate) use stored::{Extended, Stored};

/// All that a leader loads is below these.
pub const FOLDERS: [&str; 3] = [jobs_core::records::PREFIX, PREFIX, extensions::PREFIX];

/// What becomes of a record when all machines are lost, if it has to change.
pub fn without_machines(path: &str, value: &[u8]) -> Option<RecordWrite> {
    volumes_core::without_machines(path, value)
        .or_else(|| network_core::without_machines(path))
        .or_else(|| content_core::without_machines(path, value))
}

/// A record that cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("record `{path}` cannot be read: {reason}")]
pub struct DamagedRecord {
    /// Its path.
    pub path: String,
    /// What is wrong with it.
    pub reason: String,
}

impl DamagedRecord {
    pub(crate) fn new(path: &str, reason: impl ToString) -> Self {
        Self { path: path.to_owned(), reason: reason.to_string() }
    }
}

pub(crate) fn put_framework(framework: &FrameworkId) -> RecordWrite {
    put(&Path::Framework, &Stored::V1(framework.clone()))
}

pub(crate) fn put_root_version(version: Timestamp) -> RecordWrite {
    put(&Path::Root, &Stored::V1(version))
}

/// Returns the write that records `version` as the app's current version.
pub(crate) fn put_pointer(app: &AppId, version: Timestamp) -> RecordWrite {
    put(&Path::Pointer(app.clone()), &Stored::V1(version))
}

/// Maximum size of a record in bytes, slightly below the replicated log's limit of 1 MiB.
pub(crate) const MAX_BYTES: usize = 1_000_000;

/// Maximum total size, in bytes, of the definitions in one change. The replicated log accepts 64 MiB at once, so this
/// limit leaves room for the change's other records and for any other writes in the same batch.
pub(crate) const MAX_CHANGE_BYTES: usize = 40_000_000;

pub(crate) fn put_version(definition: &VersionedRunSpec) -> RecordWrite {
    let path = Path::Version(definition.spec.id().clone(), definition.version);
    put(&path, &Stored::V1(stored::Definition::from(definition)))
}

/// The cause follows the record. Earlier versions stop before it, and read the message as they always did.
pub(crate) fn put_failure(app: &AppId, failure: &TaskFailure) -> RecordWrite {
    let (path, stored) = (Path::Failure(app.clone()), stored::Failure::from(failure));
    match &failure.cause {
        Some(cause) => put(&path, &Stored::V1((stored, cause.to_string()))),
        None => put(&path, &Stored::V1(stored)),
    }
}

pub(crate) fn put_instance(instance: &Instance) -> RecordWrite {
    put(&Path::Instance(instance.id.clone()), &stored::InstanceRecord::from(instance))
}

pub(crate) fn delete(path: &Path) -> RecordWrite {
    RecordWrite::delete(path.to_string())
}

pub(crate) fn read_version(
    path: &str,
    app: &AppId,
    value: &Bytes,
) -> Result<VersionedRunSpec, DamagedRecord> {
    let definition: stored::Definition = read(path, value)?;
    definition.restore(app).map_err(|reason| DamagedRecord::new(path, reason))
}

pub(crate) fn read_failure(path: &str, value: &Bytes) -> Result<TaskFailure, DamagedRecord> {
    let (Stored::V1(failure), rest): (Stored<stored::Failure>, _) =
        model::stored::decode_first(value).map_err(|error| DamagedRecord::new(path, error))?;
    failure
        .restore(model::stored::decode(rest).ok())
        .map_err(|reason| DamagedRecord::new(path, reason))
}

pub(crate) fn read_instance(
    path: &str,
    id: InstanceId,
    value: &Bytes,
) -> Result<Instance, DamagedRecord> {
    let record: stored::InstanceRecord =
        model::stored::decode(value).map_err(|error| DamagedRecord::new(path, error))?;
    record.restore(id).map_err(|reason| DamagedRecord::new(path, reason))
}

pub(crate) fn read<T: DeserializeOwned>(path: &str, value: &Bytes) -> Result<T, DamagedRecord> {
    let Stored::V1(value) =
        model::stored::decode(value).map_err(|error| DamagedRecord::new(path, error))?;
    Ok(value)
}

/// Reads a value, and the addition to it or else the default.
fn read_extended<T: DeserializeOwned, More: DeserializeOwned + Default>(
    path: &str,
    value: &Bytes,
) -> Result<(T, More), DamagedRecord> {
    Ok(match model::stored::decode(value).map_err(|error| DamagedRecord::new(path, error))? {
        Extended::V1(value) => (value, More::default()),
        Extended::V2(value, more) => (value, more),
    })
}

fn put_extended(
    path: &impl ToString,
    value: impl serde::Serialize,
    more: Option<impl serde::Serialize>,
) -> RecordWrite {
    match more {
        Some(more) => put(path, &Extended::V2(value, more)),
        None => put(path, &Stored::V1(value)),
    }
}

fn put<T: serde::Serialize>(path: &impl ToString, value: &T) -> RecordWrite {
    let bytes = postcard::to_vec(value).expect("postcard can serialize every type in this module");
    RecordWrite::put(path.to_string(), bytes)
}

#[cfg(test)]
mod tests;
