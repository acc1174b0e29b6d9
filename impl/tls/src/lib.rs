//! Key stores and TLS configuration, shared by the broker, its peers and the tools.
//!
//! [`SslConfig`] turns Kafka's `ssl.*` properties into rustls configurations. The format of a store (PEM, PKCS#12 or JKS)
//! is detected from its content, because `keytool` writes PKCS#12 into files named `.jks`.

mod config;
mod error;
mod jaas;
mod pem;
pub mod properties;
mod secret;
mod store;
mod subject;
mod verifier;

pub use config::{ClientAuth, SslConfig, provider};
pub use error::Error;
pub use jaas::JaasConfig;
pub use rustls;
pub use secret::Secret;
pub use subject::subject_name;
