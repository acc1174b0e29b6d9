//! The choice of cryptography library.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;

/// The cryptography of every TLS connection: ring.
#[must_use]
#[allow(
    deprecated,
    reason = "ring has no post-quantum key exchange, but builds with a C compiler alone"
)]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}
