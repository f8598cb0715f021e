//! Encrypts secrets for storage, and inserts their values into tasks just before the tasks are sent to the Mesos
//! master. Jobs on volumes get their keys at the same moment.

pub(super) mod former;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use marathon_core::Snapshot;
use marathon_core::document::DocumentKey;
use marathon_core::effect::Call;
use marathon_core::secret::SecretPath;
use model::Timestamp;
use model::content::messages::{self, Keys};
use model::copying::Order;
use net::certificate::seal::{Purpose, Seal};
use proto::mesos::v1;
use serde::{Deserialize, Serialize};
use web::offsite::Offsite;

/// The content of a secret's document. It has no `Debug`, so that it cannot be logged.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredSecret {
    pub(super) changed_ms: i64,
    base64: String,
}

impl StoredSecret {
    /// Encrypts a secret's value and returns the document to store. Decrypting the document requires the same `path`.
    pub(super) fn close(seal: &Seal, path: &SecretPath, value: &[u8], now: Timestamp) -> Bytes {
        let stored = Self { changed_ms: now.as_millis(), base64: BASE64_STANDARD.encode(value) };
        seal.close(Purpose::Secret(&path.to_string()), &stored).into()
    }

    pub(super) fn has(&self, value: &[u8]) -> bool {
        self.base64 == BASE64_STANDARD.encode(value)
    }

    pub(super) fn value(&self) -> Option<Vec<u8>> {
        BASE64_STANDARD.decode(&self.base64).ok()
    }

    /// Decrypts the secret at `path`; `None` if it does not exist or cannot be decrypted.
    pub(super) fn open(seal: Option<&Seal>, state: &Snapshot, path: &str) -> Option<Self> {
        let key = DocumentKey::from(&SecretPath::parse(path).ok()?);
        seal?.open(Purpose::Secret(&key.name), &state.documents.get(&key)?.value)
    }
}

/// The password of a repository of snapshots.
pub(super) fn password_of(seal: &Seal, repository: &str) -> String {
    seal.password(&format!("repository {repository}"))
}

/// What admits to a repository or a stream at an agent.
pub(super) fn token_of(seal: &Seal, repository: &str) -> String {
    seal.password(&format!("token {repository}"))
}

/// What admits to the content store of every agent.
pub(super) fn content_token(seal: &Seal) -> String {
    seal.password("content store")
}

/// Tells the locations of the off-site repository apart in records, which must not have the password in one.
pub(super) fn fingerprint_of(seal: &Seal, location: &str) -> String {
    seal.password(&format!("content location {location}"))[..16].to_owned()
}

fn content_keys(seal: &Seal, offsite: Option<&Offsite>) -> Keys {
    let offsite = offsite.and_then(Offsite::remote).map(|remote| {
        let repository = format!("content-{}", &seal.password("content repository")[..16]);
        messages::Offsite { remote, password: password_of(seal, &repository), repository }
    });
    Keys { token: content_token(seal), offsite }
}

/// Adds to each job the keys that it needs. Without a cluster secret there are none, and the agent says so.
pub(super) fn add_keys(call: &mut Call, seal: Option<&Seal>, offsite: Option<&Offsite>) {
    if let (Call::Content { request, .. }, Some(seal)) = (&mut *call, seal) {
        let goes_offsite = request.jobs.iter().any(|it| it.order.goes_offsite());
        request.keys = content_keys(seal, offsite.filter(|_| goes_offsite));
    }
    let (Call::Volumes { request, .. }, Some(seal)) = (call, seal) else { return };
    for job in &mut request.jobs {
        job.keys.token = token_of(seal, &job.repository);
        job.keys.offsite = offsite.filter(|_| job.order.goes_offsite()).and_then(Offsite::remote);
        if !matches!(job.order, Order::Hold | Order::Discard) {
            job.keys.password = password_of(seal, &job.repository);
        }
    }
}

/// Replaces the secret references in the tasks of `call` with the current values. If a secret has no value, the
/// reference is left in place, and the agent refuses the task with a message that names the secret.
pub(super) fn fill_in(call: &mut v1::scheduler::Call, seal: Option<&Seal>, state: &Snapshot) {
    let operations = call.accept.iter_mut().flat_map(|accept| &mut accept.operations);
    let tasks = operations.flat_map(|operation| {
        let apps = operation.launch.iter_mut().flat_map(|it| &mut it.task_infos);
        apps.chain(operation.launch_group.iter_mut().flat_map(|it| &mut it.task_group.tasks))
    });
    for task in tasks {
        for secret in task.secrets_mut() {
            let stored =
                secret.reference.as_ref().and_then(|it| StoredSecret::open(seal, state, &it.name));
            if let Some(value) = stored.and_then(|it| it.value()) {
                *secret = v1::Secret::of_value(value.into());
            }
        }
    }
}
