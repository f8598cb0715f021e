//! Certificate code that is shared by Marathon's API and the balancers: the PEM format, the names of the stored
//! records, and the use of the cluster secret to encrypt private keys.

pub mod authority;
pub(crate) mod key;
pub mod names;
pub mod pem;
pub mod seal;

use sha2::{Digest as _, Sha256};
use wire::certificates::Certificate;

/// When renewal is due, in milliseconds since 1970: after two thirds of the certificate's lifetime, or after half of a
/// lifetime of less than ten days, as Let's Encrypt asks.
pub fn renewal_ms(certificate: &Certificate) -> i64 {
    let lifetime = certificate.not_after_ms - certificate.not_before_ms;
    certificate.not_after_ms - lifetime / if lifetime < 10 * 86_400_000 { 2 } else { 3 }
}

/// 32 hexadecimal digits that identify `content`.
pub fn digest(content: &[u8]) -> String {
    let hash = Sha256::digest(content);
    format!("{:032x}", hash.iter().take(16).fold(0, |all, byte| (all << 8) | u128::from(*byte)))
}
