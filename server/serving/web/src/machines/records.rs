//! The stored tokens, machines and revoked keys, and the rules for changing them. A field may be added, but never changed.
//!
//! Invariant: the write that takes a node out of its machine also revokes its key.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use coordination::StateMachine;
use model::{RecordWrite, Timestamp};
use net::tls::Fingerprint;
use net::tls::authority::YEAR;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wire::machines::{self, NodeName, Scope, Service};

use super::Refusal;
use crate::auth::Revoked;

pub(super) const PREFIX: &str = "/machines";
const KEY: &str = "/machines/key";
const TOKENS: &str = "/machines/tokens";
const MACHINES: &str = "/machines/at";
/// The value below it is the time after which the key's last certificate has expired.
pub(super) const REVOKED: &str = "/machines/revoked";

/// Enough for three masters. Each gets the cluster secret, so the token should not stay useful afterwards.
const MASTERS_PER_TOKEN: usize = 2;
pub(super) const MAX_TOKENS: usize = 1_000;
pub(super) const MAX_MACHINES: usize = 50_000;
/// No token and no certificate is valid for longer.
pub const MAX_LIFETIME: Duration = YEAR;
/// For this long, an expired token can be told from a revoked one.
const EXPIRED_KEPT_MS: i64 = 7 * 86_400_000;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Token {
    pub(super) id: String,
    pub(super) scope: Scope,
    pub(super) expires_ms: i64,
    pub(super) created_by: Option<String>,
    /// The machines that have joined with it as masters.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) masters: BTreeSet<IpAddr>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Machine {
    pub(super) address: IpAddr,
    pub(super) name: String,
    pub(super) joined_ms: i64,
    pub(super) nodes: BTreeMap<Service, Node>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Node {
    pub(super) key: Fingerprint,
    /// Its request for a certificate, which each renewal answers again.
    pub(super) request: String,
}

impl Token {
    pub(super) fn shown(&self) -> machines::Token {
        machines::Token {
            id: self.id.clone(),
            scope: self.scope,
            expires_at: Timestamp::from_millis(self.expires_ms).to_rfc3339_millis(),
            created_by: self.created_by.clone(),
        }
    }
}

impl Machine {
    pub(super) fn shown(self) -> machines::Machine {
        machines::Machine {
            address: self.address,
            name: self.name,
            services: self.nodes.into_keys().collect(),
            joined_at: Timestamp::from_millis(self.joined_ms).to_rfc3339_millis(),
        }
    }

    fn write(&self) -> RecordWrite {
        let path = format!("{MACHINES}/{}", self.address);
        if self.nodes.is_empty() { RecordWrite::delete(path) } else { put(path, self) }
    }
}

/// The records at one moment. Only what is asked for is parsed.
pub(super) struct Records(pub(super) Arc<StateMachine>);

impl Records {
    pub(super) fn key(&self) -> Option<Bytes> {
        self.0.platform().get(KEY).map(|record| record.value.clone())
    }

    pub(super) fn set_missing_key(&self, key: [u8; 32]) -> Option<RecordWrite> {
        self.key().is_none().then(|| RecordWrite::put(KEY, key.to_vec()))
    }

    /// The valid tokens, by expiry.
    pub(super) fn tokens(&self, now: Timestamp) -> Vec<machines::Token> {
        let mut all: Vec<Token> = self.all(TOKENS).map(|(_, token)| token).collect();
        all.retain(|token| now.as_millis() < token.expires_ms);
        all.sort_by_key(|token| token.expires_ms);
        all.iter().map(Token::shown).collect()
    }

    /// Checks that the token `id` admits these services.
    pub(super) fn check_token<'a>(
        &self,
        id: &str,
        mut services: impl Iterator<Item = &'a Service>,
        now: Timestamp,
    ) -> Result<(), Refusal> {
        let token: Token = self.one(&format!("{TOKENS}/{id}")).ok_or(Refusal::Revoked)?;
        if token.expires_ms <= now.as_millis() {
            return Err(Refusal::Expired(Timestamp::from_millis(token.expires_ms)));
        }
        if token.scope != Scope::Master && services.any(|it| *it == Service::Master) {
            return Err(Refusal::NotForMasters);
        }
        Ok(())
    }

    /// Counts a master against the token `id`. A machine that tries again counts once.
    pub(super) fn count_master(&self, id: &str, address: IpAddr) -> Result<RecordWrite, Refusal> {
        let path = format!("{TOKENS}/{id}");
        let mut token: Token = self.one(&path).ok_or(Refusal::Revoked)?;
        token.masters.insert(address);
        if token.masters.len() > MASTERS_PER_TOKEN {
            return Err(Refusal::UsedUp);
        }
        Ok(put(path, &token))
    }

    pub(super) fn add_token(
        &self,
        token: &Token,
        now: Timestamp,
    ) -> Result<Vec<RecordWrite>, Refusal> {
        if self.tokens(now).len() >= MAX_TOKENS {
            return Err(Refusal::TooManyTokens);
        }
        let stale = self
            .all::<Token>(TOKENS)
            .filter(|(_, it)| it.expires_ms + EXPIRED_KEPT_MS < now.as_millis());
        let stale = stale.map(|(path, _)| RecordWrite::delete(path));
        Ok(stale.chain([put(format!("{TOKENS}/{}", token.id), token)]).collect())
    }

    pub(super) fn revoke_token(
        &self,
        id: &str,
        now: Timestamp,
    ) -> Result<Vec<RecordWrite>, Refusal> {
        let path = format!("{TOKENS}/{id}");
        self.one::<Token>(&path).ok_or(Refusal::NoToken)?;
        Ok(vec![
            Revoked::JoinToken(id.to_owned()).record(now.as_millis()),
            RecordWrite::delete(path),
        ])
    }

    /// Removes the tokens and the nodes that were revoked after these records were backed up.
    pub(super) fn without(&self, revoked: &BTreeMap<Revoked, i64>) -> Vec<RecordWrite> {
        let tokens = self
            .all::<Token>(TOKENS)
            .filter(|(_, it)| revoked.contains_key(&Revoked::JoinToken(it.id.clone())));
        let mut writes = Vec::from_iter(tokens.map(|(path, _)| RecordWrite::delete(path)));
        for (_, mut machine) in self.all::<Machine>(MACHINES) {
            let before = machine.nodes.len();
            machine.nodes.retain(|_, it| !revoked.contains_key(&Revoked::Node(it.key.to_string())));
            writes.extend((machine.nodes.len() < before).then(|| machine.write()));
        }
        for (entry, at) in revoked {
            if let Revoked::Node(key) = entry
                && let Ok(key) = key.parse()
                && self.one::<i64>(&revoked_path(&key)).is_none()
            {
                writes.push(revocation(&key, Timestamp::from_millis(*at)));
            }
        }
        writes
    }

    pub(super) fn machine(&self, address: IpAddr) -> Option<Machine> {
        self.one(&format!("{MACHINES}/{address}"))
    }

    pub(super) fn machines(&self) -> Vec<machines::Machine> {
        let mut all: Vec<_> = self.all::<Machine>(MACHINES).map(|(_, it)| it.shown()).collect();
        all.sort_by_key(|machine| machine.address);
        all
    }

    /// Stores the nodes of `new` beside those that its machine has for other services.
    pub(super) fn enrol(
        &self,
        mut new: Machine,
        now: Timestamp,
    ) -> Result<Vec<RecordWrite>, Refusal> {
        if new.nodes.values().any(|node| self.one::<i64>(&revoked_path(&node.key)).is_some()) {
            return Err(Refusal::RevokedKey);
        }
        let mut writes = Vec::new();
        if let Some(earlier) = self.machine(new.address) {
            new.joined_ms = earlier.joined_ms;
            for (service, old) in earlier.nodes {
                let key = old.key.clone();
                let is_replaced = new.nodes.entry(service).or_insert(old).key != key;
                writes.extend(is_replaced.then(|| revocation(&key, now)));
            }
        } else if self.0.platform().under(MACHINES).count() >= MAX_MACHINES {
            return Err(Refusal::TooManyMachines);
        }
        writes.push(new.write());
        Ok(writes)
    }

    pub(super) fn revoke(&self, name: NodeName, now: Timestamp) -> Vec<RecordWrite> {
        let Some(mut machine) = self.machine(name.address) else { return Vec::new() };
        let Some(node) = machine.nodes.remove(&name.service) else { return Vec::new() };
        let stale = self.all::<i64>(REVOKED).filter(|(_, until)| *until < now.as_millis());
        let stale = stale.map(|(path, _)| RecordWrite::delete(path));
        let listed = Revoked::Node(node.key.to_string()).record(now.as_millis());
        stale.chain([listed, revocation(&node.key, now), machine.write()]).collect()
    }

    pub(super) fn revoked(&self) -> BTreeSet<Fingerprint> {
        let records = self.0.platform().under(REVOKED);
        records.filter_map(|(path, _)| path.rsplit('/').next()?.parse().ok()).collect()
    }

    fn one<T: DeserializeOwned>(&self, path: &str) -> Option<T> {
        serde_json::from_slice(&self.0.platform().get(path)?.value).ok()
    }

    fn all<T: DeserializeOwned>(&self, folder: &str) -> impl Iterator<Item = (&str, T)> {
        let records = self.0.platform().under(folder);
        records
            .filter_map(|(path, record)| Some((path, serde_json::from_slice(&record.value).ok()?)))
    }
}

fn revoked_path(key: &Fingerprint) -> String {
    format!("{REVOKED}/{key}")
}

fn revocation(key: &Fingerprint, now: Timestamp) -> RecordWrite {
    put(revoked_path(key), &(now.as_millis() + MAX_LIFETIME.as_secs().cast_signed() * 1_000))
}

fn put(path: String, record: &impl Serialize) -> RecordWrite {
    RecordWrite::put(path, serde_json::to_vec(record).expect("a record always serialises to JSON"))
}
