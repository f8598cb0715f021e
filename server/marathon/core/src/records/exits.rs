//! The record of what the exits of an instance have come to. Only services have one.

use bytes::Bytes;
use model::{InstanceId, RecordWrite};

use super::{DamagedRecord, Stored, extensions, put, read};
use crate::instance::Instance;
use crate::lifetime::Exits;

const FOLDER: &str = "/exits/";

/// The exits, and the number of the last run that they count.
pub(crate) type Counted = (Exits, u64);

pub(crate) fn write(instance: &Instance) -> RecordWrite {
    if instance.exits == Exits::default() {
        return delete(&instance.id);
    }
    put(&path(&instance.id), &Stored::V1((instance.exits, instance.incarnation)))
}

pub(crate) fn delete(id: &InstanceId) -> RecordWrite {
    RecordWrite::delete(path(id))
}

/// `None` for a record of another kind.
pub(crate) fn load(
    path: &str,
    value: &Bytes,
) -> Result<Option<(InstanceId, Counted)>, DamagedRecord> {
    let name = path.strip_prefix(extensions::PREFIX).and_then(|it| it.strip_prefix(FOLDER));
    name.and_then(InstanceId::named).map(|id| Ok((id, read(path, value)?))).transpose()
}

fn path(id: &InstanceId) -> String {
    format!("{}{FOLDER}{id}", extensions::PREFIX)
}
