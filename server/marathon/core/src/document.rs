//! Documents: small opaque values that the core stores for other components.

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::snapshot::Snapshot;

pub(crate) const MAX_NAME_BYTES: usize = 2_048;
pub(crate) const MAX_VALUE_BYTES: usize = 256 * 1_024;
pub(crate) const MAX_PER_COLLECTION: usize = 10_000;

/// The collection that a document belongs to, which indicates the document's purpose.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Collection {
    /// Webhooks.
    Subscriptions,
    /// Certificates of virtual hosts.
    Certificates,
    /// ACME accounts and orders.
    Acme,
    /// The load balancers that must drain a task before it is killed.
    Balancers,
    /// Encrypted values of secrets, by path.
    Secrets,
    /// The source of each project and what belongs to it, by its group.
    Projects,
    /// The domains that were added to each app, by its id.
    Domains,
    /// What holds for all domains.
    DomainSettings,
    /// Whether deploys keep or sync each writable folder.
    Folders,
    /// The encrypted values that each secret had before, by its path.
    FormerSecrets,
    /// Marks the secrets that the deployers of the groups below may use, by their paths.
    SharedSecrets,
}

/// Identifies a document.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct DocumentKey {
    pub collection: Collection,
    pub name: String,
}

/// A stored value.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Document {
    pub value: Bytes,
    /// Changes with every write.
    pub revision: u64,
    /// The id used in the document's storage path. The document's name is not used there, because it might not be a
    /// valid path component.
    pub(crate) record: u64,
}

impl fmt::Debug for Document {
    // The value may be a secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Document").field("revision", &self.revision).finish_non_exhaustive()
    }
}

/// The condition under which a document is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expected {
    Any,
    Absent,
    Revision(u64),
}

impl Snapshot {
    /// The documents of a collection with their names, ordered by name.
    pub fn documents_in(&self, collection: Collection) -> impl Iterator<Item = (&str, &Document)> {
        let from = self.documents.range(DocumentKey { collection, name: String::new() }..);
        from.take_while(move |(key, _)| key.collection == collection)
            .map(|(key, document)| (key.name.as_str(), document))
    }
}
