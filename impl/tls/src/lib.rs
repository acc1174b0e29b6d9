//! Key stores and TLS configuration, shared by the broker, its peers and the tools.
//!
//! [`SslConfig`] turns Kafka's `ssl.*` properties into rustls configurations. The format of a store (PEM, PKCS#12 or JKS)
//! is detected from its content, because `keytool` writes PKCS#12 into files named `.jks`.

mod algorithms;
mod config;
mod error;
mod https;
mod jaas;
mod pem;
mod private_key;
pub mod properties;
mod provider;
mod rejection;
mod secret;
mod store;
mod subject;
mod trust;
mod verifier;

pub use config::{ClientAuth, SslConfig};
pub use error::Error;
#[doc(hidden)]
pub use https::http_agent;
pub use jaas::JaasConfig;
pub use provider::provider;
#[doc(hidden)]
pub use rejection::describe;
pub use rustls;
pub use secret::Secret;
pub use subject::subject_name;
