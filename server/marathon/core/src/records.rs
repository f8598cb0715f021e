//! The durable records: their paths below `/marathon`, and one type for each.
//!
//! Every record is small. There are records for:
//! * the framework id and the root group's version;
//! * each app's versions, the pointer to its current version, its last failure, its strategy and its scaling;
//! * each instance that has been launched;
//! * each running deployment and each change, as a head record plus part records;
//! * groups and documents.
//!
//! The hosted cores have folders of their own. The encoding is that of [`model::stored::to_record`], so the names of
//! fields and variants are stored.

mod change;
mod decoded;
mod deployment;
pub(crate) mod exits;
mod paths;
pub(crate) mod project;
mod stored;

use bytes::Bytes;
use model::stored::{Mark, from_record};
use model::{AgentId, AppId, FrameworkId, InstanceId, RecordWrite, Timestamp};
use serde::{Deserialize, Serialize};
use wire::scaling::Course;

use crate::document::{Document, DocumentKey};
use crate::identity::DeploymentId;
use crate::instance::Instance;
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::TaskFailure;
use crate::strategy::{StagedUpgrade, Strategy};

pub(crate) use change::{
    ChangePart, MAX_GROUP_BYTES, delete_change, group_bytes, put_change, put_change_head,
    put_group, read_change,
};
pub(crate) use decoded::Content;
pub use decoded::Decoded;
pub(crate) use deployment::{Head, Part, StoredDeployment, put_head, put_parts};
pub use network_core::{encryption, is_encrypted, isolation, no_encryption};
pub use overlay::settings::Isolation;
pub use paths::PREFIX;
pub(crate) use paths::Path;

/// All that a leader loads is below these.
pub const FOLDERS: [&str; 2] = [jobs_core::records::PREFIX, PREFIX];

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

#[derive(Serialize, Deserialize)]
pub(crate) struct Framework {
    pub(crate) id: FrameworkId,
}

/// The present version of an app or of the root group.
#[derive(Serialize, Deserialize)]
pub(crate) struct Pointer {
    pub(crate) version: Timestamp,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Vacating {
    pub(crate) since: Timestamp,
}

#[derive(Serialize, Deserialize)]
struct Stage {
    strategy: wire::strategy::Strategy,
    index: usize,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct StoredDocument {
    pub(crate) key: DocumentKey,
    pub(crate) document: Document,
}

pub(crate) fn put_framework(framework: &FrameworkId) -> RecordWrite {
    Path::Framework.put(&Framework { id: framework.clone() })
}

pub(crate) fn put_root_version(version: Timestamp) -> RecordWrite {
    Path::Root.put(&Pointer { version })
}

/// Returns the write that records `version` as the app's current version.
pub(crate) fn put_pointer(app: &AppId, version: Timestamp) -> RecordWrite {
    Path::Pointer(app.clone()).put(&Pointer { version })
}

/// Maximum size of a record in bytes, slightly below the replicated log's limit of 1 MiB.
pub(crate) const MAX_BYTES: usize = 1_000_000;

/// Maximum total size, in bytes, of the definitions in one change. The replicated log accepts 64 MiB at once, so this
/// limit leaves room for the change's other records and for any other writes in the same batch.
pub(crate) const MAX_CHANGE_BYTES: usize = 40_000_000;

pub(crate) fn put_version(definition: &VersionedRunSpec) -> RecordWrite {
    let path = Path::Version(definition.spec.id().clone(), definition.version);
    path.put(&stored::Definition::from(definition))
}

pub(crate) fn put_failure(app: &AppId, failure: &TaskFailure) -> RecordWrite {
    Path::Failure(app.clone()).put(&stored::Failure::from(failure))
}

pub(crate) fn put_instance(instance: &Instance) -> RecordWrite {
    Path::Instance(instance.id.clone()).put(&stored::StoredInstance::from(instance))
}

pub(crate) fn put_strategy(app: &AppId, strategy: &Strategy) -> RecordWrite {
    Path::Strategy(app.clone()).put(strategy.json())
}

pub(crate) fn put_course(app: &AppId, course: &Course) -> RecordWrite {
    Path::Course(app.clone()).put(course)
}

pub(crate) fn put_vacating(agent: &AgentId, since: Timestamp) -> RecordWrite {
    Path::Vacating(agent.clone()).put(&Vacating { since })
}

pub(crate) fn put_pause(deployment: &DeploymentId) -> RecordWrite {
    Path::Pause(deployment.clone()).put(&Mark {})
}

pub(crate) fn put_stage(
    deployment: &DeploymentId,
    app: &AppId,
    upgrade: &StagedUpgrade,
) -> RecordWrite {
    let stage = Stage { strategy: upgrade.strategy.json().clone(), index: upgrade.index };
    Path::Stage(deployment.clone(), app.clone()).put(&stage)
}

pub(crate) fn put_document(key: &DocumentKey, document: &Document) -> RecordWrite {
    Path::Document(document.record)
        .put(&StoredDocument { key: key.clone(), document: document.clone() })
}

fn read_version(path: &str, app: &AppId, value: &Bytes) -> Result<VersionedRunSpec, DamagedRecord> {
    let definition: stored::Definition = read(path, value)?;
    definition.restore(app).map_err(|reason| DamagedRecord::new(path, reason))
}

pub(crate) fn read_failure(path: &str, value: &Bytes) -> Result<TaskFailure, DamagedRecord> {
    let failure: stored::Failure<'_> = read(path, value)?;
    failure.restore().map_err(|reason| DamagedRecord::new(path, reason))
}

fn read_instance(path: &str, id: InstanceId, value: &Bytes) -> Result<Instance, DamagedRecord> {
    let instance: stored::StoredInstance<'_> = read(path, value)?;
    instance.restore(id).map_err(|reason| DamagedRecord::new(path, reason))
}

pub(crate) fn read_strategy(path: &str, value: &Bytes) -> Result<Strategy, DamagedRecord> {
    Strategy::parse(read(path, value)?).map_err(|error| DamagedRecord::new(path, error))
}

pub(crate) fn read_stage(path: &str, value: &Bytes) -> Result<StagedUpgrade, DamagedRecord> {
    let Stage { strategy, index } = read(path, value)?;
    let strategy = Strategy::parse(strategy).map_err(|error| DamagedRecord::new(path, error))?;
    StagedUpgrade::at(strategy, index)
        .ok_or_else(|| DamagedRecord::new(path, format!("its strategy has no stage {index}")))
}

pub(crate) fn read<'a, T: Deserialize<'a>>(
    path: &str,
    value: &'a [u8],
) -> Result<T, DamagedRecord> {
    from_record(value).map_err(|error| DamagedRecord::new(path, error))
}

#[cfg(test)]
mod tests;
