//! Certificates and encryption keys for tests.

use super::seal::Seal;
use crate::cluster_secret::ClusterSecret;

/// A new self-signed certificate and its key, as PEM.
pub(crate) fn self_signed(host: &str) -> [String; 2] {
    let generated = rcgen::generate_simple_self_signed([host.to_owned()]).unwrap();
    [generated.cert.pem(), generated.signing_key.serialize_pem()]
}

/// An encryption key derived only from `cluster`.
pub(crate) fn seal(cluster: u64) -> Seal {
    Seal::new(&ClusterSecret::of_masters(None, cluster))
}
