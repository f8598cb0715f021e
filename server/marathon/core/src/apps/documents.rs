//! Writes and deletes documents.

mod domains;

use std::sync::Arc;

use bytes::Bytes;

use crate::apps::handlers::DocumentHandler;
use crate::command::PutDocument;
use crate::document::{
    Document, DocumentKey, Expected, MAX_NAME_BYTES, MAX_PER_COLLECTION, MAX_VALUE_BYTES,
};
use crate::effect::Refusal;
use crate::records::{self, Path};
use crate::run_spec::VersionedRunSpec;

impl DocumentHandler<'_> {
    pub(crate) fn put_document(&mut self, put: PutDocument) -> Result<(), Refusal> {
        let current = self.state.documents.get(&put.key).map(|document| document.revision);
        let is_expected = match put.expected {
            Expected::Any => true,
            Expected::Absent => current.is_none(),
            Expected::Revision(revision) => current == Some(revision),
        };
        if !is_expected {
            return Err(Refusal::DocumentChanged(put.key.name));
        }
        match put.value {
            Some(value) => self.store_document(put.key, value)?,
            None => {
                self.state.check_unused(&put.key)?;
                self.delete_document(&put.key);
            }
        }
        self.state.reroute();
        Ok(())
    }

    pub(crate) fn store_document(&mut self, key: DocumentKey, value: Bytes) -> Result<(), Refusal> {
        Refusal::check_size("The name", key.name.len(), MAX_NAME_BYTES)?;
        Refusal::check_size(format_args!("'{}'", key.name), value.len(), MAX_VALUE_BYTES)?;
        if !self.state.documents.contains_key(&key)
            && self.state.documents_in(key.collection).count() >= MAX_PER_COLLECTION
        {
            return Err(Refusal::TooManyDocuments(MAX_PER_COLLECTION));
        }
        self.write_document(key, value);
        Ok(())
    }

    /// Stores a document whose limits have been checked.
    pub(crate) fn write_document(&mut self, key: DocumentKey, value: Bytes) {
        let existing = self.state.documents.get(&key).map(|document| document.record);
        // Limit the revision to 53 bits, so that every JSON parser can read it without losing precision.
        let revision = self.entropy.below(1 << 53);
        let document = Document { value, revision, record: existing.unwrap_or(revision) };
        self.cx.persist(records::put_document(&key, &document));
        self.state.documents.insert(key, document);
    }

    pub(crate) fn delete_document(&mut self, key: &DocumentKey) {
        if let Some(document) = self.state.documents.remove(key) {
            self.cx.persist(Path::Document(document.record).delete());
        }
    }

    /// Deletes the policies of the writable folders that only the `removed` apps and jobs have mounted.
    pub(crate) fn drop_policies_of(&mut self, removed: &[Arc<VersionedRunSpec>]) {
        for key in self.state.abandoned_policies(removed.iter().map(|it| &it.spec)) {
            self.delete_document(&key);
        }
    }
}
