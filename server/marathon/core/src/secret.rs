//! The paths of secrets, and which apps use them.
//!
//! Invariant: the core never sees a secret in plaintext. It stores encrypted documents; tasks carry only references.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use model::{AppId, PathId};

use crate::deployment::DeploymentPlan;
use crate::document::{Collection, DocumentKey};
use crate::edit::Edit;
use crate::effect::Refusal;
use crate::snapshot::Snapshot;

const MAX_PATH_BYTES: usize = 512;

/// Identifies a secret: a group and a name, such as `/team/db`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SecretPath {
    scope: PathId,
    name: String,
}

/// The error for a string that is not a valid secret path.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{0}` is not a valid secret path: it must be a group id followed by a name, like `/team/db_password`, with at most {MAX_PATH_BYTES} characters; the name may contain letters, digits, `_`, `-` and `.`, but must not start or end with `.`"
)]
pub struct InvalidSecretPath(String);

impl SecretPath {
    /// Parses a secret's path. The path is always absolute, and the leading slash is optional.
    ///
    /// # Errors
    /// If a segment is empty or invalid, or the path is too long.
    pub fn parse(text: &str) -> Result<Self, InvalidSecretPath> {
        let absolute = format!("/{}", text.strip_prefix('/').unwrap_or(text));
        let parse = || {
            let (group, name) = absolute.rsplit_once('/')?;
            let path =
                Self { scope: PathId::parse(&format!("/{group}")).ok()?, name: name.to_owned() };
            let is_name = !name.is_empty()
                && name.trim_matches('.') == name
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
            // Require the canonical form. The parser for group ids accepts `..` and repeated slashes, which could
            // disguise the secret's scope.
            let canonical = path.to_string();
            (is_name && canonical == absolute && absolute.len() <= MAX_PATH_BYTES).then_some(path)
        };
        parse().ok_or_else(|| InvalidSecretPath(text.chars().take(MAX_PATH_BYTES).collect()))
    }

    /// Only apps at or below this id may use the secret.
    pub fn scope(&self) -> &PathId {
        &self.scope
    }

    /// The key of the document with the encrypted value.
    pub fn key(&self) -> DocumentKey {
        DocumentKey { collection: Collection::Secrets, name: self.to_string() }
    }
}

impl fmt::Display for SecretPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.scope.as_str().trim_end_matches('/'), self.name)
    }
}

impl Snapshot {
    /// Maps each secret's path to the apps that use the secret. An app also counts if a running deployment may roll it
    /// back to a definition that uses the secret.
    pub fn secret_users(&self) -> BTreeMap<String, BTreeSet<AppId>> {
        let intents =
            self.deployments.values().flat_map(|deployment| deployment.plan.intents.iter());
        let replaced = intents.filter_map(|intent| intent.original.as_ref());
        let mut users = BTreeMap::<String, BTreeSet<AppId>>::new();
        for definition in self.apps.values().map(|app| &app.definition).chain(replaced) {
            for path in definition.spec.secrets().paths() {
                users.entry(path.to_string()).or_default().insert(definition.spec.id().clone());
            }
        }
        users
    }

    /// Refuses a plan if one of its apps needs a secret that is not stored. Rolling back a deployment is always
    /// allowed.
    pub(crate) fn check_secrets_exist(
        &self,
        edit: &Edit,
        plan: &DeploymentPlan,
    ) -> Result<(), Refusal> {
        if edit.reverts.is_some() {
            return Ok(());
        }
        for target in plan.intents.iter().filter_map(|intent| intent.target.as_ref()) {
            let mut paths = target.spec.secrets().paths();
            if let Some(path) = paths.find(|path| !self.documents.contains_key(&path.key())) {
                return Err(Refusal::SecretUnknown(path.to_string(), target.spec.id().clone()));
            }
        }
        Ok(())
    }

    /// Refuses to delete a secret's document while the secret is in use.
    pub(crate) fn check_unused(&self, key: &DocumentKey) -> Result<(), Refusal> {
        if key.collection != Collection::Secrets {
            return Ok(());
        }
        match self.secret_users().get(&key.name).and_then(BTreeSet::first) {
            Some(app) => Err(Refusal::SecretInUse(key.name.clone(), app.clone())),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::Document;
    use crate::records::extensions::{Extensions, put_document};

    #[test]
    fn a_path_is_a_group_and_a_name() {
        for (text, shown, scope) in
            [("db", "/db", "/"), ("/a/b/TLS_1.key", "/a/b/TLS_1.key", "/a/b")]
        {
            let path = SecretPath::parse(text).unwrap();
            assert_eq!((path.to_string().as_str(), path.scope().as_str()), (shown, scope));
        }
        for text in ["", "/", "//db", "a/", "a/..", "a/../b/db", "A/db", "a b", &"a".repeat(512)] {
            assert!(SecretPath::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_secret_is_stored_where_older_leaders_skip_it() {
        let key = SecretPath::parse("db").unwrap().key();
        let document = Document { value: "sealed".into(), revision: 1, record: 7 };
        let write = put_document(&key, &document);
        assert_eq!(write.path, "/marathon-extensions/secrets/7");
        let mut loaded = Extensions::default();
        loaded.add(&write.path, write.value.as_ref().unwrap()).unwrap();
        assert_eq!(loaded.documents[&key], document);
    }
}
