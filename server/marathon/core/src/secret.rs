//! Which apps use a secret.
//!
//! Invariant: the core never sees a secret in plaintext. It stores encrypted documents; tasks carry only references.

use std::collections::{BTreeMap, BTreeSet};

use model::AppId;
pub use run_spec::{InvalidSecretPath, SecretPath};

use crate::deployment::DeploymentPlan;
use crate::document::{Collection, DocumentKey};
use crate::edit::Edit;
use crate::effect::Refusal;
use crate::project::ProjectEdit;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

impl From<&SecretPath> for DocumentKey {
    fn from(path: &SecretPath) -> Self {
        Self { collection: Collection::Secrets, name: path.to_string() }
    }
}

/// The document that exists while the secret at `path` is shared.
pub fn sharing_key(path: &str) -> DocumentKey {
    DocumentKey { collection: Collection::SharedSecrets, name: path.to_owned() }
}

impl Snapshot {
    /// Whether the deployers of the groups below its own may use the secret at `path`.
    pub fn is_shared(&self, path: &str) -> bool {
        self.documents.contains_key(&sharing_key(path))
    }

    /// Maps each secret's path to the apps and jobs that use the secret. An app also counts if a running deployment may roll it
    /// back to a definition that uses the secret.
    pub fn secret_users(&self) -> BTreeMap<String, BTreeSet<AppId>> {
        let intents =
            self.deployments.values().flat_map(|deployment| deployment.plan.intents.iter());
        let replaced = intents.filter_map(|intent| intent.original.as_ref());
        let jobs = self.jobs.jobs.values().map(|job| &job.definition.task);
        let mut users = BTreeMap::<String, BTreeSet<AppId>>::new();
        for definition in self.apps.values().map(|app| &app.definition).chain(replaced).chain(jobs)
        {
            for path in definition.spec.secret_paths() {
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
        let mut targets = plan.intents.iter().filter_map(|intent| intent.target.as_ref());
        targets.try_for_each(|it| self.check_secrets_of(&it.spec, &edit.project))
    }

    /// The secrets that `edit` brings along count as stored.
    pub(crate) fn check_secrets_of(
        &self,
        spec: &RunSpec,
        edit: &ProjectEdit,
    ) -> Result<(), Refusal> {
        let exists = |key: &DocumentKey| {
            edit.documents.get(key).map_or(self.documents.contains_key(key), Option::is_some)
        };
        match spec.secret_paths().find(|it| !exists(&DocumentKey::from(*it))) {
            Some(path) => Err(Refusal::SecretUnknown(path.to_string(), spec.id().clone())),
            None => Ok(()),
        }
    }

    /// Refuses to delete a secret's document while the secret is in use.
    pub(crate) fn check_unused(&self, key: &DocumentKey) -> Result<(), Refusal> {
        if key.collection != Collection::Secrets {
            return Ok(());
        }
        match self.secret_users().get(&key.name).and_then(BTreeSet::first) {
            Some(job) if self.jobs.jobs.contains_key(job) => {
                Err(Refusal::SecretOfJob(key.name.clone(), job.clone()))
            }
            Some(app) => Err(Refusal::SecretInUse(key.name.clone(), app.clone())),
            None => Ok(()),
        }
    }
}
