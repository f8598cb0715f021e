//! A newcomer's key, and its request for a certificate. The key never leaves its machine.

use anyhow::{Context as _, Result};
use rcgen::{CertificateParams, CertificateSigningRequestParams, KeyPair, PublicKeyData as _};
use wire::machines::Secret;

use super::Fingerprint;

/// A new key, and the request for it, both as PEM.
#[derive(Debug)]
pub struct NewKey {
    pub key: Secret<String>,
    pub request: String,
}

impl NewKey {
    pub fn generate() -> Result<Self> {
        let key = KeyPair::generate()?;
        let request = CertificateParams::default().serialize_request(&key)?.pem()?;
        Ok(Self { key: Secret(key.serialize_pem()), request })
    }
}

/// A public key whose owner has signed a request. Nothing else of the request is used.
#[derive(Debug)]
pub struct ProvenKey(pub(super) rcgen::PublicKey);

impl ProvenKey {
    pub fn parse(request: &str) -> Result<Self> {
        let parsed = CertificateSigningRequestParams::from_pem(request);
        Ok(Self(parsed.context("the request for a certificate is not valid")?.public_key))
    }

    pub fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of_key(self.0.der_bytes())
    }
}
