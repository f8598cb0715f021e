//! The cryptography behind every TLS connection of this process.

use rustls::crypto::{CryptoProvider, ring};

/// All algorithms of *ring*.
#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but the other provider is a far larger build"
)]
pub fn all() -> CryptoProvider {
    ring::default_provider()
}

/// Makes [`all`] the default of the libraries that set up TLS by themselves. A second call changes nothing.
pub fn install() {
    let _ = all().install_default();
}
