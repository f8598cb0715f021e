//! The certificates that a user has named for a server outside the cluster.

use std::sync::Arc;

use rustls::client::danger::ServerCertVerifier as _;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, Error, RootCertStore};

use super::verifier::Verifier;
use super::{ServerCheck, algorithms};

/// Trusts a server that has one of the certificates, or one for its name that they have signed.
///
/// The first is needed because `openssl req -x509` marks its certificate as an authority, which no server may present as its own.
#[derive(Debug)]
pub struct Trust(Verifier);

impl Trust {
    /// # Errors
    /// If `pem` has no certificate.
    pub fn of(pem: &str) -> Result<Self, Error> {
        let pinned = Vec::from_iter(CertificateDer::pem_slice_iter(pem.as_bytes()).flatten());
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(pinned.iter().cloned());
        if roots.is_empty() {
            return Err(Error::NoCertificatesPresented);
        }
        let algorithms = algorithms::all().signature_verification_algorithms;
        Ok(Self(Verifier { check: ServerCheck::IssuerAndName, roots, pinned, algorithms }))
    }

    /// The settings of a client that trusts nothing else.
    ///
    /// # Errors
    /// If the algorithms serve no version of TLS.
    pub fn client(self) -> Result<ClientConfig, Error> {
        let builder = ClientConfig::builder_with_provider(Arc::new(algorithms::all()));
        let builder = builder.with_safe_default_protocol_versions()?.dangerous();
        Ok(builder.with_custom_certificate_verifier(Arc::new(self.0)).with_no_client_auth())
    }

    /// Judges the certificates that `host` has presented in a handshake, its own first.
    ///
    /// # Errors
    /// If they are not trusted.
    pub fn check(&self, chain: Vec<Vec<u8>>, host: &str) -> Result<(), Error> {
        let chain = Vec::from_iter(chain.into_iter().map(CertificateDer::from));
        let (own, issuers) = chain.split_first().ok_or(Error::NoCertificatesPresented)?;
        let name = ServerName::try_from(host).map_err(|_| Error::UnsupportedNameType)?;
        self.0.verify_server_cert(own, issuers, &name, &[], UnixTime::now()).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};

    use super::*;

    #[test]
    fn a_named_certificate_is_trusted_itself_and_as_an_authority_for_the_right_name() {
        let authority = || {
            let (mut own, key) = (CertificateParams::default(), KeyPair::generate().unwrap());
            own.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            (own.self_signed(&key).unwrap(), Issuer::new(own, key))
        };
        let ((named, issuer), (other, _)) = (authority(), authority());
        let signed = CertificateParams::new(["mail.test".to_owned()]).unwrap();
        let signed = signed.signed_by(&KeyPair::generate().unwrap(), &issuer).unwrap();
        let trust = Trust::of(&named.pem()).unwrap();
        let cases = [
            (&named, "mail.test"),
            (&signed, "mail.test"),
            (&signed, "other.test"),
            (&other, "mail.test"),
        ];
        let trusted = cases.map(|(it, host)| trust.check(vec![it.der().to_vec()], host).is_ok());
        assert_eq!(trusted, [true, true, false, false]);
        assert!(Trust::of("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----").is_err());
    }
}
