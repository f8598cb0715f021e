//! Validates PEM text that contains a certificate, its issuers and its key. Also puts these parts in the order that
//! HAProxy expects.
//!
//! Keys and signatures must meet OpenSSL's minimum strength, because HAProxy rejects weaker ones. Without this check,
//! an unusable file could replace a working certificate on every load balancer. Error messages never quote the PEM
//! text, since it contains a private key.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use wire::certificates::{Certificate, Confidential};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::public_key::PublicKey;

/// Maximum size of the PEM text in bytes.
pub const MAX_BYTES: usize = 64 << 10;

/// Object ids of the weak signature algorithms: MD5 with RSA, and SHA-1 with RSA, ECDSA or DSA.
const WEAK_SIGNATURES: [&str; 4] =
    ["1.2.840.113549.1.1.4", "1.2.840.113549.1.1.5", "1.2.840.10045.4.1", "1.2.840.10040.4.3"];

/// Why PEM text was rejected.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    #[error(
        "the text has more than {MAX_BYTES} bytes; include only one certificate, its issuers and its key"
    )]
    TooLong,
    #[error(
        "a PEM block is damaged or incomplete; with curl, use --data-binary, which keeps the line breaks"
    )]
    Damaged,
    #[error("the private key is encrypted; remove its passphrase with `openssl pkey`")]
    Encrypted,
    #[error(
        "there must be one private key in PEM format, but there are {0}; join the certificate and its key with `cat`"
    )]
    Keys(usize),
    #[error(
        "the private key must be RSA with 2048, 3072 or 4096 bits, ECDSA with P-256 or P-384, or Ed25519"
    )]
    UnsupportedKey,
    #[error("there is no certificate in PEM format; join the certificate and its key with `cat`")]
    NoCertificate,
    #[error("certificate number {0} is not valid X.509")]
    NotX509(usize),
    #[error(
        "the private key matches none of the certificates; use the key with which the certificate was requested"
    )]
    Mismatch,
    #[error("the certificate has no host name; it needs a DNS name or a common name")]
    NoHost,
    #[error(
        "the certificate {0:?} relies on MD5, SHA-1 or a short key, which HAProxy rejects; have it reissued"
    )]
    Weak(String),
}

/// Parses PEM blocks in any order, with any line endings and with any text between them.
pub fn parse(bytes: &[u8]) -> Result<Certificate, Invalid> {
    if bytes.len() > MAX_BYTES {
        return Err(Invalid::TooLong);
    }
    // The text may be several files concatenated. Each may start with a byte order mark, or lack its final line break.
    let text = String::from_utf8_lossy(bytes).replace("-----BEGIN ", "\n-----BEGIN ");
    let text = text.replace('\u{feff}', "").lines().map(str::trim).collect::<Vec<_>>().join("\n");
    let key = private_key(&text)?;
    let blocks: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    let blocks = blocks.map_err(|_| Invalid::Damaged)?;
    let chain = chain(&blocks, &super::key::completed(&key, &blocks))?;
    if let Some(weak) = chain.iter().find(|certificate| is_weak(certificate)) {
        return Err(Invalid::Weak(weak.subject().to_string()));
    }
    let label = match key {
        PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
        PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
        _ => "PRIVATE KEY",
    };
    let certificates = chain.iter().map(|certificate| block("CERTIFICATE", certificate.as_raw()));
    let leaf = &chain[0];
    Ok(Certificate {
        hosts: hosts(leaf)?,
        not_before_ms: leaf.validity().not_before.timestamp() * 1_000,
        not_after_ms: leaf.validity().not_after.timestamp() * 1_000,
        pem: Confidential(certificates.chain([block(label, key.secret_der())]).collect()),
    })
}

fn private_key(text: &str) -> Result<PrivateKeyDer<'static>, Invalid> {
    if text.contains("BEGIN ENCRYPTED") || text.contains("Proc-Type: 4,ENCRYPTED") {
        return Err(Invalid::Encrypted);
    }
    let keys: Result<Vec<_>, _> = PrivateKeyDer::pem_slice_iter(text.as_bytes()).collect();
    let keys = keys.map_err(|_| Invalid::Damaged)?;
    let [key] = <[_; 1]>::try_from(keys).map_err(|keys| Invalid::Keys(keys.len()))?;
    Ok(key)
}

/// Puts a certificate chain in order. The certificate that matches `key` comes first, followed by its issuer, that
/// issuer's issuer, and so on. Any remaining certificates, such as cross-signed issuers, come last.
fn chain<'a>(
    blocks: &'a [CertificateDer<'_>],
    key: &PrivateKeyDer<'_>,
) -> Result<Vec<X509Certificate<'a>>, Invalid> {
    let mut rest = Vec::new();
    for (index, block) in blocks.iter().enumerate() {
        if !blocks[..index].contains(block) {
            let parsed = x509_parser::parse_x509_certificate(block);
            rest.push(parsed.map_err(|_| Invalid::NotX509(index + 1))?.1);
        }
    }
    if rest.is_empty() {
        return Err(Invalid::NoCertificate);
    }
    let key =
        rustls::crypto::ring::sign::any_supported_type(key).map_err(|_| Invalid::UnsupportedKey)?;
    let public = key.public_key().ok_or(Invalid::UnsupportedKey)?;
    let leaf = rest.iter().position(|certificate| certificate.public_key().raw == public.as_ref());
    let (mut chain, mut next) = (Vec::new(), Some(leaf.ok_or(Invalid::Mismatch)?));
    while let Some(index) = next {
        let certificate = rest.remove(index);
        next = rest.iter().position(|issuer| issuer.subject() == certificate.issuer());
        chain.push(certificate);
    }
    chain.extend(rest);
    Ok(chain)
}

fn is_weak(certificate: &X509Certificate<'_>) -> bool {
    let has_short_key = match certificate.public_key().parsed() {
        Ok(PublicKey::RSA(key)) => key.key_size() < 2_048,
        Ok(PublicKey::EC(point)) => point.key_size() < 224,
        Ok(PublicKey::DSA(_)) | Err(_) => true,
        Ok(_) => false,
    };
    let signature = certificate.signature_algorithm.algorithm.to_id_string();
    // TLS clients do not verify a root certificate's signature, so a weak signature on a root certificate does not
    // matter.
    let is_root = certificate.subject() == certificate.issuer();
    has_short_key || (!is_root && WEAK_SIGNATURES.contains(&signature.as_str()))
}

fn hosts(leaf: &X509Certificate<'_>) -> Result<Vec<String>, Invalid> {
    let alternatives = leaf.subject_alternative_name().ok().flatten();
    let mut hosts = BTreeSet::new();
    for name in alternatives.iter().flat_map(|extension| &extension.value.general_names) {
        if let GeneralName::DNSName(host) = name {
            hosts.insert(host.to_ascii_lowercase());
        }
    }
    if hosts.is_empty() {
        let common = leaf.subject().iter_common_name().find_map(|name| name.as_str().ok());
        hosts.insert(common.ok_or(Invalid::NoHost)?.to_ascii_lowercase());
    }
    Ok(hosts.into_iter().collect())
}

fn block(label: &str, der: &[u8]) -> String {
    let lines: Vec<_> = der.chunks(48).map(|line| BASE64_STANDARD.encode(line)).collect();
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use fixtures::tls::self_signed;
    use rcgen::{CertificateParams, DnType, Issuer, KeyPair};

    use super::*;

    #[test]
    fn line_endings_byte_order_marks_and_comments_are_ignored() {
        let [certificate, key] = self_signed("Shop.Example");
        let plain = format!("{certificate}{key}");
        for text in [
            format!("\u{feff}{key}\u{feff}{certificate}").replace('\n', "\r\n"),
            format!("{}{}", certificate.trim(), key.trim()),
            format!("Bag Attributes\n{certificate}\n{certificate}{key}").replace('\n', " \n  "),
        ] {
            let parsed = parse(text.as_bytes()).unwrap();
            assert_eq!(parsed.pem.0, plain);
            assert_eq!(parsed.hosts, ["shop.example"]);
            assert!(!format!("{parsed:?}").contains("PRIVATE"));
        }
    }

    #[test]
    fn a_reversed_chain_is_put_in_order() {
        let mut issuer = None;
        let (mut blocks, mut last_key) = (Vec::new(), String::new());
        for name in ["root", "intermediate", "shop.example"] {
            let (mut params, key) = (CertificateParams::default(), KeyPair::generate().unwrap());
            params.distinguished_name.push(DnType::CommonName, name);
            let signed = match &issuer {
                Some(issuer) => params.signed_by(&key, issuer),
                None => params.self_signed(&key),
            };
            blocks.push(signed.unwrap().pem());
            last_key = key.serialize_pem();
            issuer = Some(Issuer::new(params, key));
        }
        blocks.insert(0, last_key);
        let parsed = parse(blocks.concat().as_bytes()).unwrap();
        blocks.reverse();
        assert_eq!(parsed.pem.0, blocks.concat());
        assert_eq!(parsed.hosts, ["shop.example"]);
    }

    #[test]
    fn each_mistake_has_its_own_error() {
        let ([certificate, key], [_, other]) = (self_signed("a"), self_signed("a"));
        for (text, error) in [
            (format!("{certificate}{other}"), Invalid::Mismatch),
            (format!("{certificate}{key}{other}"), Invalid::Keys(2)),
            (format!("{key}{certificate:.200}"), Invalid::Damaged),
            (format!("{certificate}{key}").replace('\n', ""), Invalid::Damaged),
            (key.replace("PRIVATE", "ENCRYPTED PRIVATE"), Invalid::Encrypted),
            (block("CERTIFICATE", b"text") + &key, Invalid::NotX509(1)),
            (block("PRIVATE KEY", b"text") + &certificate, Invalid::UnsupportedKey),
            (" ".repeat(MAX_BYTES + 1), Invalid::TooLong),
            (certificate, Invalid::Keys(0)),
            (key, Invalid::NoCertificate),
        ] {
            assert_eq!(parse(text.as_bytes()), Err(error));
        }
    }

    #[test]
    fn an_elliptic_key_without_its_public_half_is_accepted_with_its_certificate() {
        for curve in ["prime256v1", "secp384r1"] {
            let script = format!(
            "openssl ecparam -name {curve} -genkey -noout | openssl ec -no_public | openssl pkcs8 -topk8 -nocrypt > key
             cat key; openssl req -x509 -key key -subj /CN=a"
        );
            let folder = tempfile::tempdir().unwrap();
            let made = std::process::Command::new("sh")
                .args(["-c", &script])
                .current_dir(&folder)
                .output()
                .unwrap();
            assert_eq!(parse(&made.stdout).unwrap().hosts, ["a"], "{curve}");
            let key = std::fs::read_to_string(folder.path().join("key")).unwrap();
            assert!(parse((key + &self_signed("a")[0]).as_bytes()).is_err());
        }
    }
}
