//! The latest revocations of users, tokens and machines. Agents keep a copy, and bring it to masters that were restored
//! from an earlier backup.
//!
//! Invariant: the list only ever takes rights away, and an agent cannot add to it.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::routing::post;
use axum::{Json, Router};
use coordination::{Election, Namespace};
use hmac::{Hmac, KeyInit as _, Mac as _};
use host::durable;
use http::StatusCode;
use model::RecordWrite;
use serde::{Deserialize, Serialize};
use sha2::Sha256;
use tokio::sync::watch;
use tracing::{error, warn};

use super::agents::is_from_an_agent;
use super::{Accounts, MasterCheck, Redacted, failure};
use crate::ApiError;
use crate::audit::{self, Note};

pub(super) const PATH: &str = "/ekiden/v1/revocations";
const PREFIX: &str = "/revoked";
/// Every agent is sent the whole list after each change.
const MAX_ENTRIES: usize = 1_000;
const RETRY: Duration = Duration::from_secs(1);

/// What has been revoked.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Revoked {
    /// The account that had this name at that time.
    User(String),
    /// A user's token, by its digest.
    Token(String),
    /// A token for joining, by its id.
    JoinToken(String),
    /// A node of a machine, by the fingerprint of its key.
    Node(String),
}

impl Revoked {
    pub(crate) fn record(&self, at_ms: i64) -> RecordWrite {
        let json = serde_json::to_vec(&(self, at_ms)).expect("a record always serialises to JSON");
        RecordWrite::put(self.path(), json)
    }

    fn path(&self) -> String {
        format!("{PREFIX}/{}", Redacted(serde_json::json!(self).to_string()).digest())
    }
}

/// The list as it travels, with the time of each revocation, the newest first.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct SignedList {
    entries: Vec<(Revoked, i64)>,
    signature: Redacted,
}

impl SignedList {
    /// Signs with the stored key alone, because a recovery changes the key of the masters.
    fn new(key: &Redacted, entries: Vec<(Revoked, i64)>) -> Self {
        let mut mac = Hmac::<Sha256>::new_from_slice(key.0.as_bytes())
            .expect("HMAC takes a key of any length");
        mac.update(serde_json::json!(["revoked", entries]).to_string().as_bytes());
        let signature =
            Redacted(mac.finalize().into_bytes().iter().map(|it| format!("{it:02x}")).collect());
        Self { entries, signature }
    }

    pub(super) fn is(&self, other: &Self) -> bool {
        self.signature.is(&other.signature)
    }

    /// Whether it has all of `other` that it has room for.
    fn covers(&self, other: &Self) -> bool {
        let known = BTreeMap::from_iter(self.entries.iter().map(|(it, at)| (it, at)));
        let oldest = self.entries.get(MAX_ENTRIES - 1).map(|(_, at)| at);
        other.entries.iter().all(|(it, at)| known.get(it).copied().max(oldest) >= Some(at))
    }
}

fn stored(accounts: &Accounts) -> Vec<(Revoked, i64)> {
    let records = accounts.session().load(PREFIX);
    let mut all: Vec<(Revoked, i64)> =
        records.iter().filter_map(|(_, value)| serde_json::from_slice(value).ok()).collect();
    all.sort_by_key(|(_, at)| std::cmp::Reverse(*at));
    all
}

/// Keeps the list for the agents up to date. The leader of `election` also deletes what it has no room for.
pub(super) async fn follow(accounts: &Accounts, election: Election) {
    accounts.until(|records| records.key.is_some()).await;
    let mut changes = accounts.session().subscribe(Namespace::Platform, PREFIX);
    while changes.next().await.is_some() {
        let mut entries = stored(accounts);
        let surplus = entries.split_off(entries.len().min(MAX_ENTRIES));
        let list = accounts.records().key.as_ref().map(|key| SignedList::new(key, entries));
        accounts.revoked().send_replace(list.map(Arc::new));
        if !surplus.is_empty() {
            let deletions = surplus.iter().map(|(it, _)| RecordWrite::delete(it.path())).collect();
            let _ = accounts.change(election, |_| Ok(deletions)).await;
        }
    }
}

/// The route at which an agent hands in a list that the leading master lacks.
pub fn revoked_route(accounts: Accounts) -> Router {
    Router::new().route(PATH, post(adopt)).with_state(accounts)
}

async fn adopt(
    State(accounts): State<Accounts>,
    Json((pass, list)): Json<(Redacted, SignedList)>,
) -> Result<StatusCode, ApiError> {
    audit::note(Note::new("ADOPT_REVOCATIONS"));
    if !is_from_an_agent(&accounts, &pass) {
        return Err(failure(
            StatusCode::UNAUTHORIZED,
            "only an agent of this cluster may send this",
        ));
    }
    let key = accounts.records().key.clone();
    if !key.is_some_and(|key| SignedList::new(&key, list.entries.clone()).is(&list)) {
        return Err(failure(StatusCode::FORBIDDEN, "this list was not made by this cluster"));
    }
    let revoked = BTreeMap::from_iter(list.entries);
    // The list is stored last, since the agents stop sending it once they see it.
    if let Some(machines) = accounts.machines() {
        machines.adopt(&revoked).await?;
    }
    let plan = |records: &super::records::Records| {
        let known = BTreeMap::from_iter(stored(&accounts));
        let new = revoked.iter().filter(|(it, at)| known.get(it) < Some(at));
        Ok(records
            .without(&revoked)
            .into_iter()
            .chain(new.map(|(it, at)| it.record(*at)))
            .collect())
    };
    accounts.change(Election::Mesos, plan).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// An agent's side: stores each list that `heard` brings, unless that lacks something of the one in `file`.
pub(super) async fn keep(
    master: &MasterCheck,
    mut heard: watch::Receiver<Option<Arc<SignedList>>>,
    file: &Path,
) {
    let bytes = tokio::fs::read(file).await.unwrap_or_default();
    let mut own = serde_json::from_slice::<SignedList>(&bytes).ok().map(Arc::new);
    loop {
        let list = heard.borrow_and_update().clone();
        if let Some(list) = list.filter(|list| own.as_ref().is_none_or(|own| !own.is(list))) {
            if let Some(own) = own.as_ref().filter(|own| !list.covers(own)) {
                let answer = master.post(PATH, &**own).await;
                if answer.is_none_or(|(status, _)| status != StatusCode::FORBIDDEN) {
                    let _ = tokio::time::timeout(RETRY, heard.changed()).await;
                    continue;
                }
                warn!(
                    "forgetting the revocations in {}, which are those of another cluster",
                    file.display()
                );
            }
            write(file, &list).await;
            own = Some(list);
        }
        if heard.changed().await.is_err() {
            return;
        }
    }
}

async fn write(file: &Path, list: &SignedList) {
    let (file, json) = (file.to_owned(), serde_json::json!(list).to_string());
    let _ = tokio::task::spawn_blocking(move || {
        if let Err(error) = durable::replace(&file, json.as_bytes(), durable::PRIVATE) {
            error!("cannot keep the cluster's revocations in {}: {error}", file.display());
        }
    })
    .await;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(times: impl DoubleEndedIterator<Item = i64>) -> SignedList {
        SignedList::new(
            &Redacted::default(),
            times.rev().map(|at| (Revoked::Token(at.to_string()), at)).collect(),
        )
    }

    #[test]
    fn a_list_covers_another_unless_it_lacks_an_entry_for_which_it_has_room() {
        assert!(list(0..3).covers(&list(0..2)) && !list(0..2).covers(&list(0..3)));
        assert!(!list(1..3).covers(&list(0..2)));
        assert!(list(1..1_001).covers(&list(0..1_000)) && !list(0..1_000).covers(&list(1..1_001)));
    }
}
