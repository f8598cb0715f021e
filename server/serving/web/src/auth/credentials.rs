//! Credentials as they arrive in flags and headers.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use http::HeaderMap;
use http::header::AUTHORIZATION;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

/// A password or token, which `Debug` does not show.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Redacted(pub String);

impl fmt::Debug for Redacted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

impl Redacted {
    pub(super) fn random() -> Self {
        Self(URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>()))
    }

    /// A fast hash of the secret. Storing this hash is safe only for random secrets such as tokens, not for passwords.
    pub(super) fn digest(&self) -> String {
        URL_SAFE_NO_PAD.encode(Sha256::digest(self.0.as_bytes()))
    }

    /// Compares in constant time.
    pub fn is(&self, other: &Self) -> bool {
        self.digest().as_bytes().ct_eq(other.digest().as_bytes()).into()
    }
}

/// A name and its password.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Credential {
    pub principal: String,
    pub secret: Redacted,
}

impl Credential {
    /// Parses a credential in one of three formats: Mesos' JSON format, `NAME PASSWORD` or `NAME:PASSWORD`.
    pub fn parse(text: &str) -> Option<Self> {
        let credential = if text.starts_with('{') {
            serde_json::from_str(text).ok()?
        } else {
            let (name, password) =
                text.split_once([':', ' ', '\t']).filter(|_| !text.contains('\n'))?;
            Self::new(name, password.trim_start())
        };
        credential.is_usable().then_some(credential)
    }

    pub(super) fn new(name: &str, password: &str) -> Self {
        Self { principal: name.to_owned(), secret: Redacted(password.to_owned()) }
    }

    fn is_usable(&self) -> bool {
        !self.principal.is_empty()
            && !self.principal.contains(':')
            && !self.principal.starts_with('[')
            && !self.secret.0.is_empty()
    }
}

/// The principals and passwords given in a credentials flag.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Credentials {
    pub credentials: Vec<Credential>,
}

impl Credentials {
    /// Parses Mesos' JSON, or one credential per line.
    pub fn parse(text: &str) -> Option<Self> {
        if text.starts_with('{') {
            let all: Self = serde_json::from_str(text).ok()?;
            return all.credentials.iter().all(Credential::is_usable).then_some(all);
        }
        let lines =
            text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        Some(Self { credentials: lines.map(Credential::parse).collect::<Option<_>>()? })
    }

    pub(super) fn contains(&self, given: &Credential) -> bool {
        self.credentials
            .iter()
            .any(|known| known.principal == given.principal && known.secret.is(&given.secret))
    }
}

/// The credentials that a request presents.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Presented {
    Password(Credential),
    Token(Redacted),
    Session(Redacted),
}

impl Presented {
    /// Reads the `Authorization` header.
    pub(crate) fn of(headers: &HeaderMap) -> Option<Self> {
        let (scheme, value) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once([' ', '='])?;
        match scheme.to_ascii_lowercase().as_str() {
            // Compat: clients of DC/OS send `token=…`.
            "bearer" | "token" => Some(Self::Token(Redacted(value.trim().to_owned()))),
            "basic" => {
                let pair = String::from_utf8(STANDARD.decode(value.trim()).ok()?).ok()?;
                let (name, password) = pair.split_once(':')?;
                Some(Self::Password(Credential::new(name, password)))
            }
            _ => None,
        }
    }
}
