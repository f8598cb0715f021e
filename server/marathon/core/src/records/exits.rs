//! The record of what the exits of an instance have come to. Only services have one.

use model::{InstanceId, RecordWrite};
use serde::{Deserialize, Serialize};

use super::Path;
use crate::instance::Exits;
use crate::instance::Instance;

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Counted {
    pub(crate) exits: Exits,
    /// The number of the last run that they count.
    pub(crate) incarnation: u64,
}

pub(crate) fn write(instance: &Instance) -> RecordWrite {
    if instance.exits == Exits::default() {
        return delete(&instance.id);
    }
    let counted = Counted { exits: instance.exits, incarnation: instance.incarnation };
    Path::Exits(instance.id.clone()).put(&counted)
}

pub(crate) fn delete(id: &InstanceId) -> RecordWrite {
    Path::Exits(id.clone()).delete()
}
