//! Checks how an ACME authority is described, whether in a balancer's flags or in the cluster's settings.

use http::Uri;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use wire::domains::{Authority, Settings};

const MAX_DIRECTORY: usize = 1_000;
const MAX_EMAIL: usize = 254;

/// Why settings cannot be stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    #[error(
        "the authority's `directory` must be an https:// URL of at most {MAX_DIRECTORY} characters"
    )]
    Directory,
    #[error("the authority's `email` must be one address such as ops@example.com")]
    Email,
    #[error(
        "the authority's `root` must be one certificate in PEM format, without a key, of at most {} bytes",
        Settings::MAX_ROOT_BYTES
    )]
    Root,
    #[error(
        "an authority issues nothing without your agreement to its terms of service; set `agrees_to_terms`"
    )]
    Terms,
    #[error(
        "`public_addresses` must have at most {} addresses, each of one machine",
        Settings::MAX_ADDRESSES
    )]
    Addresses,
}

/// Whether `text` can be the URL of a directory.
pub fn is_directory(text: &str) -> bool {
    text.len() <= MAX_DIRECTORY
        && text.parse::<Uri>().is_ok_and(|it| it.scheme_str() == Some("https"))
}

/// Whether `text` can be the contact of an account.
pub fn is_email(text: &str) -> bool {
    text.len() <= MAX_EMAIL
        && text.split_once('@').is_some_and(|(user, host)| !user.is_empty() && !host.is_empty())
        && !text.contains(|it: char| it.is_whitespace() || it.is_control() || ",:".contains(it))
}

/// Settings are not encrypted, so a key that has been pasted along with the root is refused.
fn is_root(text: &str) -> bool {
    let blocks: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    text.len() <= Settings::MAX_ROOT_BYTES
        && !text.contains("PRIVATE KEY")
        && blocks.is_ok_and(
            |it| matches!(&it[..], [one] if x509_parser::parse_x509_certificate(one).is_ok()),
        )
}

/// Checks without network access.
///
/// # Errors
/// The first member that is at fault.
pub fn check(settings: &Settings) -> Result<(), Invalid> {
    let require = |is_valid: bool, why| if is_valid { Ok(()) } else { Err(why) };
    if let Some(Authority { directory, email, root, agrees_to_terms }) = &settings.authority {
        require(is_directory(directory), Invalid::Directory)?;
        require(email.as_deref().is_none_or(is_email), Invalid::Email)?;
        require(root.as_deref().is_none_or(is_root), Invalid::Root)?;
        require(*agrees_to_terms, Invalid::Terms)?;
    }
    let all = &settings.public_addresses;
    let are_machines = all.iter().all(|it| !it.is_unspecified() && !it.is_multicast());
    require(all.len() <= Settings::MAX_ADDRESSES && are_machines, Invalid::Addresses)
}
