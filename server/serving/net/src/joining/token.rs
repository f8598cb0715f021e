//! The text of a token: `ID.SECRET.AUTHORITY`, without the last part in a cluster that has no TLS.
//!
//! Invariant: the secret is never sent. It encrypts the newcomer's requests and their answers, so each side knows that
//! the other has it, with TLS or without.

use std::fmt;
use std::str::FromStr;

use host::address::{MASTER_PORT, Server};
use host::cluster_secret::ClusterSecret;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};
use wire::certificates::Sealed;
use wire::machines::{Envelope, Secret};

use crate::certificate::seal::{Purpose, Seal};
use crate::tls::Fingerprint;

/// Lets machines join.
#[derive(Debug, Clone)]
pub struct JoinToken {
    pub id: String,
    secret: Secret<String>,
    pub authority: Option<Fingerprint>,
}

impl JoinToken {
    pub fn random_id() -> String {
        format!("{:08x}", rand::random::<u32>())
    }

    pub fn is_id(text: &str) -> bool {
        is_hex(text, 8)
    }

    /// The token `id` of the cluster with this key. Masters compute a secret when they need it, and store none.
    pub fn derive(key: &ClusterSecret, id: &str, authority: Option<Fingerprint>) -> Self {
        let secret = format!("{:.32}", key.sign(&[b"token ", id.as_bytes()]).to_string());
        Self { id: id.to_owned(), secret: Secret(secret), authority }
    }

    pub fn close(&self, purpose: Purpose<'_>, value: &impl Serialize) -> Envelope {
        Envelope {
            token: self.id.clone(),
            sealed: self.seal().close_message(purpose, value).sealed,
        }
    }

    pub fn open<T: DeserializeOwned>(
        &self,
        purpose: Purpose<'_>,
        envelope: &Envelope,
    ) -> Option<T> {
        self.seal().open_message(purpose, &Sealed { sealed: envelope.sealed.clone() })
    }

    fn seal(&self) -> Seal {
        Seal::new(&ClusterSecret::from_bytes(Sha256::digest(&self.secret.0).into()))
    }
}

fn is_hex(text: &str, digits: usize) -> bool {
    text.len() == digits && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// `TOKEN@HOST`. `Display` shows the secret.
#[derive(Debug, Clone)]
pub struct Invitation {
    pub token: JoinToken,
    pub master: Server,
}

impl FromStr for Invitation {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (token, host) = text.trim().split_once('@').ok_or(
            "expected TOKEN@HOST; `ekiden token create` on a master prints the whole line",
        )?;
        let damaged = "the token is incomplete or mistyped; copy the whole line again";
        let mut parts = token.splitn(3, '.');
        let id = parts.next().filter(|it| JoinToken::is_id(it)).ok_or(damaged)?.to_owned();
        let secret = Secret(parts.next().filter(|it| is_hex(it, 32)).ok_or(damaged)?.to_owned());
        let authority = parts.next().map(str::parse).transpose().map_err(|_| damaged)?;
        let master = Server::parse(host, MASTER_PORT)
            .map_err(|_| "expected a master's HOST or HOST:PORT after the `@`")?;
        Ok(Self { token: JoinToken { id, secret, authority }, master })
    }
}

impl fmt::Display for Invitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let JoinToken { id, secret: Secret(secret), authority } = &self.token;
        write!(f, "{id}.{secret}")?;
        authority.iter().try_for_each(|authority| write!(f, ".{authority}"))?;
        let master = self.master.to_string();
        write!(f, "@{}", master.trim_suffix(&format!(":{MASTER_PORT}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PART: &str = "0123456789abcdef0123456789abcdef";

    #[test]
    fn an_invitation_is_read_as_it_is_written() {
        for end in ["@10.0.0.1", "@m1:5051", &format!(".{PART}@[2001:db8::1]")] {
            let text = format!("0000abcd.{PART}{end}");
            assert_eq!(format!(" {text}\r\n").parse::<Invitation>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn a_damaged_invitation_is_refused_without_being_quoted() {
        for (end, words) in
            [("", "TOKEN@HOST"), ("0@m", "mistyped"), (".@m", "mistyped"), ("@", "HOST")]
        {
            let problem = format!("0000abcd.{PART}{end}").parse::<Invitation>().unwrap_err();
            assert!(problem.contains(words) && !problem.contains(PART), "{problem}");
        }
    }
}
