//! The cluster's shared secret, and the mutual authentication based on it.
//!
//! Each side sends a nonce, and then sends its proof: an HMAC over both nonces. The secret itself is never sent, and a
//! proof is valid only for one side of one connection. This authenticates the peer; it does not encrypt the traffic.

use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use subtle::ConstantTimeEq as _;

use crate::durable;

/// Length of a secret in bytes. A secret's file contains the secret and nothing else.
const SECRET_BYTES: usize = 32;
/// Length of a proof.
pub const PROOF_BYTES: usize = 32;
const NONCE_BYTES: usize = 16;

/// Why a secret cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SecretError {
    /// The file cannot be read or created.
    #[error("cannot {action} the cluster secret `{path}`")]
    Io {
        /// The operation that failed.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The file is readable by other OS users.
    #[error(
        "the cluster secret `{path}` is readable by other users (mode {mode:03o}); run `chmod 600 {path}`"
    )]
    Exposed {
        /// The file.
        path: PathBuf,
        /// Its permission bits.
        mode: u32,
    },
    /// The file has the wrong length.
    #[error(
        "the cluster secret `{path}` has {bytes} bytes, but must have {SECRET_BYTES} random bytes"
    )]
    Length {
        /// The file.
        path: PathBuf,
        /// Its length.
        bytes: u64,
    },
}

/// One end of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// The agent that connects.
    Agent,
    /// The master, which accepts the connection.
    Master,
}

/// The nonces of both ends of one connection.
#[derive(Debug, Clone, Copy)]
pub struct Nonces {
    /// The agent's nonce.
    pub agent: Nonce,
    /// The master's nonce.
    pub master: Nonce,
}

/// A random number used for only one connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Nonce([u8; NONCE_BYTES]);

impl Nonce {
    /// Creates a nonce.
    pub fn random() -> Self {
        Self(rand::random())
    }

    /// Parses a nonce from a header.
    pub fn from_hex(text: &str) -> Option<Self> {
        from_hex(text).map(Self)
    }
}

impl fmt::Display for Nonce {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        hex(&self.0, f)
    }
}

/// The proof that one side knows the secret.
#[derive(Debug, Clone, Copy)]
pub struct Proof(pub [u8; PROOF_BYTES]);

impl Proof {
    /// Parses a proof from a header.
    pub fn from_hex(text: &str) -> Option<Self> {
        from_hex(text).map(Self)
    }
}

impl fmt::Display for Proof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        hex(&self.0, f)
    }
}

fn hex(bytes: &[u8], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    bytes.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
}

fn from_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    if text.len() != 2 * N || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }
    let mut bytes = [0; N];
    for (index, byte) in bytes.iter_mut().enumerate() {
        *byte = u8::from_str_radix(text.get(2 * index..2 * index + 2)?, 16).ok()?;
    }
    Some(bytes)
}

/// The secret. It never appears in logs.
pub struct ClusterSecret([u8; SECRET_BYTES]);

impl fmt::Debug for ClusterSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ClusterSecret(…)")
    }
}

impl ClusterSecret {
    /// Reads the secret from `path`, which must be readable only by its owner.
    ///
    /// # Errors
    /// If the file is missing, if others may read it, or if it has the wrong length.
    pub fn read(path: &Path) -> Result<Self, SecretError> {
        let failed = |source| SecretError::Io { action: "read", path: path.to_owned(), source };
        let mut file = File::open(path).map_err(failed)?;
        let metadata = file.metadata().map_err(failed)?;
        let mode = metadata.permissions().mode() & 0o777;
        if mode & 0o077 != 0 {
            return Err(SecretError::Exposed { path: path.to_owned(), mode });
        }
        if metadata.len() != SECRET_BYTES as u64 {
            return Err(SecretError::Length { path: path.to_owned(), bytes: metadata.len() });
        }
        let mut secret = [0; SECRET_BYTES];
        file.read_exact(&mut secret).map_err(failed)?;
        Ok(Self(secret))
    }

    /// Reads the secret from `path`, or creates one there. The folder must exist.
    ///
    /// # Errors
    /// In the same cases as [`Self::read`], and also if the file cannot be created.
    pub fn read_or_create(path: &Path) -> Result<Self, SecretError> {
        if !path.exists() {
            let secret: [u8; SECRET_BYTES] = rand::random();
            durable::replace(path, &secret, durable::PRIVATE).map_err(|source| {
                SecretError::Io { action: "create", path: path.to_owned(), source }
            })?;
        }
        Self::read(path)
    }

    /// The proof that `side` sends to show that it knows the secret.
    pub fn prove(&self, side: Side, nonces: Nonces) -> Proof {
        let side: &[u8] = match side {
            Side::Agent => b"ekiden-agent-link/1 agent",
            Side::Master => b"ekiden-agent-link/1 master",
        };
        self.sign(&[side, &nonces.agent.0, &nonces.master.0])
    }

    /// The HMAC of the concatenated `parts`.
    pub fn sign(&self, parts: &[&[u8]]) -> Proof {
        let mac = Hmac::<Sha256>::new_from_slice(&self.0).expect("HMAC takes keys of any length");
        Proof(parts.iter().fold(mac, Hmac::chain_update).finalize().into_bytes().into())
    }

    /// Derives the key that all masters share for signing requests to each other. A web page in a browser has no way to
    /// learn this key, so it cannot forge a master's signature. If the cluster has no secret, the key is derived from
    /// the cluster id alone.
    pub fn of_masters(secret: Option<&Self>, cluster: u64) -> Self {
        Self(
            secret
                .unwrap_or(&Self([0; SECRET_BYTES]))
                .sign(&[b"ekiden-masters/1", &cluster.to_be_bytes()])
                .0,
        )
    }

    /// A secret for one purpose, from which this one cannot be computed.
    pub fn derive(&self, parts: &[&[u8]]) -> Self {
        Self(self.sign(parts).0)
    }

    /// The secret with these [`Self::bytes`].
    pub fn from_bytes(bytes: [u8; SECRET_BYTES]) -> Self {
        Self(bytes)
    }

    /// The raw secret, used to authenticate masters to each other on the peer port.
    pub fn bytes(&self) -> [u8; SECRET_BYTES] {
        self.0
    }

    /// Whether `proof` is valid for `side`. Compares in constant time.
    pub fn accepts(&self, side: Side, nonces: Nonces, proof: Proof) -> bool {
        self.prove(side, nonces).0.ct_eq(&proof.0).into()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn nonces() -> Nonces {
        Nonces { agent: Nonce([1; 16]), master: Nonce([2; 16]) }
    }

    #[test]
    fn a_secret_is_created_once_and_only_its_owner_may_read_it() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cluster_secret");
        let created = ClusterSecret::read_or_create(&path).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(ClusterSecret::read_or_create(&path).unwrap().0, created.0);
        fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
        let error = ClusterSecret::read(&path).unwrap_err().to_string();
        assert!(error.contains("mode 640") && error.contains("chmod 600"), "{error}");
    }

    #[test]
    fn a_world_readable_temporary_file_does_not_expose_the_new_secret() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cluster_secret");
        let leftover = folder.path().join("cluster_secret.new");
        fs::write(&leftover, "").unwrap();
        fs::set_permissions(&leftover, fs::Permissions::from_mode(0o644)).unwrap();
        ClusterSecret::read_or_create(&path).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn a_file_of_the_wrong_length_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        fs::write(&path, "password").unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        let error = ClusterSecret::read(&path).unwrap_err().to_string();
        assert!(error.contains("has 8 bytes"), "{error}");
    }

    #[test]
    fn a_proof_is_valid_only_for_one_side_of_one_connection() {
        let secret = ClusterSecret([7; 32]);
        let proof = secret.prove(Side::Agent, nonces());
        assert!(secret.accepts(Side::Agent, nonces(), proof));
        assert!(!secret.accepts(Side::Master, nonces(), proof));
        let other = Nonces { master: Nonce([3; 16]), ..nonces() };
        assert!(!secret.accepts(Side::Agent, other, proof));
        assert!(!ClusterSecret([8; 32]).accepts(Side::Agent, nonces(), proof));
    }

    #[test]
    fn proofs_and_nonces_round_trip_through_hex() {
        let proof = ClusterSecret([7; 32]).prove(Side::Master, nonces());
        assert_eq!(Proof::from_hex(&proof.to_string()).unwrap().0, proof.0);
        let nonce = Nonce::random();
        assert_eq!(Nonce::from_hex(&nonce.to_string()), Some(nonce));
        for bad in
            ["", "00", "zz000000000000000000000000000000", "+1000000000000000000000000000000"]
        {
            assert_eq!(Nonce::from_hex(bad), None, "{bad}");
        }
    }

    #[test]
    fn debug_output_hides_the_secret() {
        assert_eq!(format!("{:?}", ClusterSecret([7; 32])), "ClusterSecret(…)");
    }
}
