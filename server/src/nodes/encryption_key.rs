//! Chooses the key with which Marathon encrypts secrets and private keys.
//!
//! The key is derived from the cluster secret. A master that listens only on loopback needs no cluster secret for
//! authentication, but it still creates a secret for encryption. If the master later listens on the network, it keeps
//! the same secret, so it can still decrypt its stored data.

use std::path::Path;
use std::sync::Arc;

use host::cluster_secret::ClusterSecret;
use tracing::warn;

/// Returns `secret`, or else that of the file in `work_dir`. If that file is missing, it is
/// created only when this is the only master (`is_alone`). If several masters each created the file, they would end up
/// with different secrets.
pub(super) fn secret(
    secret: Option<&ClusterSecret>,
    work_dir: &Path,
    is_alone: bool,
) -> Option<Arc<ClusterSecret>> {
    let path = work_dir.join("cluster_secret");
    if let Some(secret) = secret {
        if ClusterSecret::read(&path).is_ok_and(|own| own.bytes() != secret.bytes()) {
            warn!(
                "--cluster_secret_file differs from {}; any secrets and certificates that were stored before the flag was set can only be decrypted with the latter file",
                path.display()
            );
        }
        return Some(Arc::new(ClusterSecret::from_bytes(secret.bytes())));
    }
    let own =
        if is_alone { ClusterSecret::read_or_create(&path) } else { ClusterSecret::read(&path) };
    match own {
        Ok(own) => Some(Arc::new(own)),
        // Only warn, because a master must be able to start on a full disk.
        Err(error) => {
            warn!("secrets and certificates are unavailable: {:#}", anyhow::Error::from(error));
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use net::certificate::seal::{Purpose, Seal};

    use super::*;

    #[test]
    fn data_encrypted_by_a_single_master_stays_readable_when_the_cluster_grows() {
        let (folder, purpose) = (tempfile::tempdir().unwrap(), Purpose::Secret("/db"));
        let seal = |given: Option<&_>, folder, is_alone| {
            secret(given, folder, is_alone).as_deref().map(Seal::new)
        };
        assert!(seal(None, folder.path(), false).is_none());
        let sealed = seal(None, folder.path(), true).unwrap().close(purpose, &7);
        let on_network = ClusterSecret::read(&folder.path().join("cluster_secret")).unwrap();
        for secret in [None, Some(&on_network)] {
            assert_eq!(
                seal(secret, folder.path(), false).unwrap().open::<u8>(purpose, &sealed),
                Some(7)
            );
        }
    }
}
