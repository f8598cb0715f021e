//! Uses a key derived from the cluster secret to encrypt and authenticate values.
//!
//! Private keys and app secrets are encrypted ("sealed"), because Marathon's API may be unauthenticated and backups can
//! be downloaded. A sealed value is a random nonce followed by the value's JSON, which is encrypted with
//! ChaCha20-Poly1305.

use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use host::cluster_secret::ClusterSecret;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;
use serde::Serialize;
use serde::de::DeserializeOwned;
use wire::certificates::Sealed;

/// What a sealed value is for. A value can be decrypted only for the purpose that it was sealed for, so an attacker
/// cannot download sealed state and replay it as a write request.
#[derive(Debug, Clone, Copy)]
pub enum Purpose<'a> {
    /// The stored record of this name.
    Record(&'a str),
    /// The state that balancers read.
    State,
    /// A write request from a load balancer.
    Write,
    /// The stored secret at this path.
    Secret(&'a str),
    /// The address of this receiver of alerts.
    Receiver(&'a str),
    /// A newcomer's request to this path.
    Joining(&'a str),
    /// The answer to the newcomer's request with this ciphertext.
    Answer(&'a str),
    /// A backup of the masters that agents keep.
    Backup,
}

impl Purpose<'_> {
    fn label(self) -> Aad<String> {
        Aad::from(match self {
            Self::Record(name) => format!("record {name}"),
            Self::State => "state".to_owned(),
            Self::Write => "write".to_owned(),
            Self::Secret(path) => format!("secret {path}"),
            Self::Receiver(name) => format!("receiver {name}"),
            Self::Joining(path) => format!("joining {path}"),
            Self::Answer(request) => format!("answer {request}"),
            Self::Backup => "backup".to_owned(),
        })
    }
}

/// The key. `Debug` shows only its algorithm.
#[derive(Debug, Clone)]
pub struct Seal(Arc<LessSafeKey>, Arc<hmac::Key>);

impl Seal {
    /// Derives the key.
    pub fn new(secret: &ClusterSecret) -> Self {
        let bytes = secret.sign(&[b"ekiden-certificates/1"]).0;
        let key = UnboundKey::new(&CHACHA20_POLY1305, &bytes).expect("the key has 32 bytes");
        let passwords = hmac::Key::new(hmac::HMAC_SHA256, &secret.sign(&[b"ekiden-passwords/1"]).0);
        Self(Arc::new(LessSafeKey::new(key)), Arc::new(passwords))
    }

    /// The password for `name`. It need not be stored, since the cluster secret always gives the same.
    pub fn password(&self, name: &str) -> String {
        hmac::sign(&self.1, name.as_bytes()).as_ref().iter().map(|it| format!("{it:02x}")).collect()
    }

    /// Encrypts and authenticates a value.
    pub fn close(&self, purpose: Purpose<'_>, value: &impl Serialize) -> Vec<u8> {
        self.close_bytes(purpose, serde_json::to_vec(value).expect("wire types serialize"))
    }

    /// The same for bytes.
    pub fn close_bytes(&self, purpose: Purpose<'_>, mut text: Vec<u8>) -> Vec<u8> {
        let nonce: [u8; NONCE_LEN] = rand::random();
        self.0
            .seal_in_place_append_tag(
                Nonce::assume_unique_for_key(nonce),
                purpose.label(),
                &mut text,
            )
            .expect("the cipher takes up to 256 GiB");
        [nonce.as_slice(), &text].concat()
    }

    /// Decrypts a value. Returns `None` if the ciphertext was altered, or if the value was encrypted with a different
    /// secret or for a different `purpose`.
    pub fn open<T: DeserializeOwned>(&self, purpose: Purpose<'_>, sealed: &[u8]) -> Option<T> {
        serde_json::from_slice(&self.open_bytes(purpose, sealed)?).ok()
    }

    /// The same for bytes.
    pub fn open_bytes(&self, purpose: Purpose<'_>, sealed: &[u8]) -> Option<Vec<u8>> {
        let (nonce, text) = sealed.split_first_chunk()?;
        let (nonce, mut text) = (Nonce::assume_unique_for_key(*nonce), text.to_vec());
        let length = self.0.open_in_place(nonce, purpose.label(), &mut text).ok()?.len();
        text.truncate(length);
        Some(text)
    }

    /// Like [`Self::close`], for a JSON body.
    pub fn close_message(&self, purpose: Purpose<'_>, value: &impl Serialize) -> Sealed {
        Sealed { sealed: BASE64_STANDARD.encode(self.close(purpose, value)) }
    }

    /// Like [`Self::open`], for a JSON body.
    pub fn open_message<T: DeserializeOwned>(
        &self,
        purpose: Purpose<'_>,
        message: &Sealed,
    ) -> Option<T> {
        self.open(purpose, &BASE64_STANDARD.decode(&message.sealed).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seal(cluster: u64) -> Seal {
        Seal::new(&ClusterSecret::of_masters(None, cluster))
    }

    #[test]
    fn a_value_opens_only_unaltered_with_its_secret_and_for_its_purpose() {
        let purpose = Purpose::Record("a");
        let mut sealed = seal(1).close(purpose, &"private");
        assert!(!String::from_utf8_lossy(&sealed).contains("private"));
        assert_eq!(seal(1).open::<String>(purpose, &sealed).unwrap(), "private");
        assert_eq!(seal(2).open::<String>(purpose, &sealed), None);
        assert_eq!(seal(1).open::<String>(Purpose::Record("b"), &sealed), None);
        assert_eq!(seal(1).open::<String>(purpose, &sealed[..5]), None);
        sealed[14] ^= 1;
        assert_eq!(seal(1).open::<String>(purpose, &sealed), None);
    }
}
