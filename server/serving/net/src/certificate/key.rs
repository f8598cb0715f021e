//! Completes an elliptic-curve key that lacks its public half.
//!
//! That half is optional (RFC 5915, section 3). Java leaves it out, and ring needs it.

use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_parser::der_parser::parse_der;

/// `key`, with the public key of the certificate that it belongs to if it is unusable without.
pub(crate) fn completed(
    key: &PrivateKeyDer<'_>,
    certificates: &[CertificateDer<'_>],
) -> PrivateKeyDer<'static> {
    let with_public =
        certificates.iter().filter_map(|certificate| joined(&scalar(key)?, certificate));
    // ring checks that the two halves belong together.
    let mut candidates = std::iter::once(key.clone_key()).chain(with_public);
    candidates.find(|key| any_supported_type(key).is_ok()).unwrap_or_else(|| key.clone_key())
}

fn scalar(key: &PrivateKeyDer<'_>) -> Option<Vec<u8>> {
    let member = |der: &[u8], at: usize| {
        Some(parse_der(der).ok()?.1.as_sequence().ok()?.get(at)?.as_slice().ok()?.to_vec())
    };
    match key {
        PrivateKeyDer::Pkcs8(_) => member(&member(key.secret_der(), 2)?, 1),
        _ => member(key.secret_der(), 1),
    }
}

/// An `ECPrivateKey` of SEC 1.
fn joined(scalar: &[u8], certificate: &CertificateDer<'_>) -> Option<PrivateKeyDer<'static>> {
    let (_, certificate) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let point = &certificate.public_key().subject_public_key.data;
    let padding = vec![0; (point.len() / 2).checked_sub(scalar.len())?];
    let public = element(0xa1, &element(0x03, &[&[0], &point[..]].concat())?)?;
    let members = [element(0x02, &[1])?, element(0x04, &[&padding, scalar].concat())?, public];
    Some(PrivateKeyDer::Sec1(element(0x30, &members.concat())?.into()))
}

fn element(tag: u8, content: &[u8]) -> Option<Vec<u8>> {
    let length = u8::try_from(content.len()).ok()?;
    let long_form: &[u8] = if length < 0x80 { &[] } else { &[0x81] };
    Some([&[tag], long_form, &[length], content].concat())
}
