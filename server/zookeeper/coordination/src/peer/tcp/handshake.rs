//! The start of a connection between masters. Both ends send a greeting, and then a proof.
//!
//! ```text
//! greeting  "EKDNPEER" | oldest protocol u8 | newest protocol u8 | 32 random bytes
//! proof     HMAC-SHA256(key = cluster secret, message = side u8 | own greeting | other greeting)
//! ```

use std::io;
use std::ops::RangeInclusive;

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{ByteStream, PeerConnection};

const MAGIC: &[u8; 8] = b"EKDNPEER";
/// The versions of the protocol that this program speaks.
const PROTOCOLS: RangeInclusive<u8> = 1..=1;

pub(super) type Secret = Option<[u8; 32]>;

/// Included in each proof to prevent reflection attacks.
#[derive(Debug, Clone, Copy)]
pub(super) enum Side {
    Caller = 0,
    Listener = 1,
}

/// Performs the handshake. Fails with [`io::ErrorKind::PermissionDenied`] if the other master's version or cluster
/// secret does not match. Fails in the same way if the other master is remote and no secret is set.
pub(super) async fn perform(
    PeerConnection { peer, mut stream }: PeerConnection,
    side: Side,
    secret: Secret,
) -> io::Result<Box<dyn ByteStream>> {
    let denied = |reason| Err(io::Error::new(io::ErrorKind::PermissionDenied, reason));
    if secret.is_none() && !peer.ip().to_canonical().is_loopback() {
        return denied(
            "a remote master requires a secret; start all masters with the same --cluster_secret_file",
        );
    }
    let nonce: [u8; 32] = rand::random();
    let ours = [&MAGIC[..], &[*PROTOCOLS.start(), *PROTOCOLS.end()], &nonce].concat();
    stream.write_all(&ours).await?;
    stream.flush().await?;
    let mut theirs = vec![0; ours.len()];
    stream.read_exact(&mut theirs).await?;
    let Some([oldest, newest, ..]) = theirs.strip_prefix(MAGIC) else {
        return Err(io::Error::other("that is not the peer port of an Ekiden master"));
    };
    if oldest > PROTOCOLS.end() || newest < PROTOCOLS.start() {
        return denied("its version is incompatible with this master's; upgrade the older master");
    }
    let proof = |side: Side, first: &[u8], second: &[u8]| {
        Hmac::<Sha256>::new_from_slice(&secret.unwrap_or_default())
            .expect("HMAC takes keys of any length")
            .chain_update([side as u8])
            .chain_update(first)
            .chain_update(second)
    };
    stream.write_all(&proof(side, &ours, &theirs).finalize().into_bytes()).await?;
    stream.flush().await?;
    let mut received = [0; 32];
    stream.read_exact(&mut received).await?;
    let other = match side {
        Side::Caller => Side::Listener,
        Side::Listener => Side::Caller,
    };
    match proof(other, &theirs, &ours).verify_slice(&received) {
        Ok(()) => Ok(stream),
        Err(_) => {
            denied("it has a different cluster secret; give all masters a copy of the same file")
        }
    }
}
