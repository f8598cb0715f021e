//! The part of loading a record that needs no other record, so that a driver can do it on several threads.

use std::sync::Arc;

use bytes::Bytes;
use model::{AppId, Timestamp};

use super::{DamagedRecord, Path, read_instance, read_version};
use crate::instance::Instance;
use crate::run_spec::VersionedRunSpec;

/// A record for [`Marathon::recover_decoded`](crate::Marathon::recover_decoded).
#[derive(Debug)]
pub struct Decoded<'a>(pub(crate) Content<'a>);

/// Versions and instances are most of what a large cluster stores. The other records are decoded when they are loaded.
#[derive(Debug)]
pub(crate) enum Content<'a> {
    Version(AppId, Timestamp, Arc<VersionedRunSpec>),
    Instance(Arc<Instance>),
    Other { path: &'a str, parsed: Option<Path>, value: &'a Bytes },
}

impl<'a> Decoded<'a> {
    /// # Errors
    /// If the record is damaged.
    pub fn new((path, value): (&'a str, &'a Bytes)) -> Result<Self, DamagedRecord> {
        Ok(Self(match Path::parse(path) {
            Some(Path::Version(app, version)) => {
                let definition = Arc::new(read_version(path, &app, value)?);
                Content::Version(app, version, definition)
            }
            Some(Path::Instance(id)) => {
                Content::Instance(Arc::new(read_instance(path, id, value)?))
            }
            parsed => Content::Other { path, parsed, value },
        }))
    }
}
