//! The token with which a master calls an agent on behalf of a client.
//!
//! The client's own credentials stay with the master, because any agent could use them elsewhere. The token is good for
//! one method, path and query, and for half a minute. The agent has a master verify it, like any other token.

use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};

use super::credentials::Presented;
use super::{Accounts, Identity, Redacted};

const PREFIX: &str = "for.";
const LIFETIME_MS: i64 = 30_000;

/// The client for whom a master calls.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delegation {
    pub identity: Identity,
    pub client: IpAddr,
}

impl Delegation {
    /// The token for the request with this line; `None` until the cluster has a signing key.
    pub(super) fn token(&self, accounts: &Accounts, request: &str, now_ms: i64) -> Option<String> {
        let claim = URL_SAFE_NO_PAD.encode(serde_json::to_vec(&(self, now_ms + LIFETIME_MS)).ok()?);
        let signature = accounts.sign(&signed_text(&claim, request))?;
        Some(format!("{PREFIX}{claim}.{}", signature.0))
    }

    /// Reads a token, if a master has made it for this request and it has not expired.
    pub(super) fn verify(
        presented: &Presented,
        accounts: &Accounts,
        request: &str,
        now_ms: i64,
    ) -> Option<Self> {
        let (claim, signature) = parts(presented)?;
        if !accounts.is_signed(&signed_text(claim, request), &Redacted(signature.to_owned())) {
            return None;
        }
        let (delegation, expiry): (Self, i64) =
            serde_json::from_slice(&URL_SAFE_NO_PAD.decode(claim).ok()?).ok()?;
        (now_ms < expiry).then_some(delegation)
    }

    /// Whether the credentials have the form of such a token.
    pub(super) fn is_claimed(presented: &Presented) -> bool {
        parts(presented).is_some()
    }
}

fn parts(presented: &Presented) -> Option<(&str, &str)> {
    let Presented::Token(token) = presented else { return None };
    token.0.strip_prefix(PREFIX)?.split_once('.')
}

fn signed_text(claim: &str, request: &str) -> String {
    format!("delegation {claim} {request}")
}
