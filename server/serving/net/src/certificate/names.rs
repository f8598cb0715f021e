//! Names of the records in the certificate store. A prefix identifies the kind of record. The names of uploaded
//! certificates have no prefix, so an upload cannot overwrite a record of another kind.

use wire::certificates::{Certificate, Source};

use super::digest;

const FILE: &str = "file:";
const ACME: &str = "acme:";
const ORDER: &str = "order:";
const ACCOUNT: &str = "account:";

/// Maximum length of an upload's name; the same as for a host name.
pub const MAX_LENGTH: usize = 253;

/// Whether `name` is valid for an uploaded certificate.
pub fn fits_upload(name: &str) -> bool {
    name.len() <= MAX_LENGTH
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.chars().all(is_plain)
}

fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_')
}

/// Returns the record name for a certificate that was loaded from a file. The name is derived from the certificate's
/// host names rather than from the file's path, because the path may differ between machines.
pub fn of_file(certificate: &Certificate) -> String {
    let first = certificate.hosts.first().map_or("", String::as_str);
    let first = first.replace(|c| !is_plain(c), "_");
    format!("{FILE}{first:.MAX_LENGTH$}:{:.8}", digest(certificate.hosts.join(" ").as_bytes()))
}

/// A name under which to upload a certificate, so that it replaces an earlier one for the same hosts.
pub fn of_upload(certificate: &Certificate) -> String {
    let first = certificate.hosts.first().map_or("", String::as_str).replace('*', "any");
    let first = first.replace(|c| !is_plain(c), "_");
    let first = first.trim_start_matches(['.', '-', '_']);
    format!("{first:.200}-{:.8}", digest(certificate.hosts.join(" ").as_bytes()))
        .trim_start_matches('-')
        .to_owned()
}

/// Record name for the ACME-issued certificate of `host`.
pub fn of_issued(host: &str) -> String {
    format!("{ACME}{host}")
}

/// Record name for the ACME order of `host`.
pub fn of_order(host: &str) -> String {
    format!("{ORDER}{host}")
}

/// Record name for the ACME account at a certificate authority.
pub fn of_account(directory: &str, contact: Option<&str>) -> String {
    format!("{ACCOUNT}{directory} {}", contact.unwrap_or_default())
}

/// Extracts the host from the name of a stored record. The record must be an ACME order or a certificate issued through
/// ACME; for any other name, the result is `None`.
pub fn acme_host(name: &str) -> Option<&str> {
    name.strip_prefix(ACME).or_else(|| name.strip_prefix(ORDER))
}

/// The source of the certificate that is stored under `name`; `None` if `name` refers to an ACME order or account.
pub fn source(name: &str) -> Option<Source> {
    match name.find(':').map(|colon| &name[..=colon]) {
        None => Some(Source::Upload),
        Some(FILE) => Some(Source::File),
        Some(ACME) => Some(Source::Acme),
        Some(_) => None,
    }
}
