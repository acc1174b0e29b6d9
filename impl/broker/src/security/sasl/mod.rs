//! The server side of SASL. The state machines take frames and the time, and do no I/O.

mod authenticator;
mod config;
mod gs2;
mod jwks;
mod jwks_source;
mod jwt;
mod mechanism;
mod oauthbearer;
mod plain;
mod scram;
#[cfg(test)]
mod tests;

pub(crate) use authenticator::{Authenticator, Step};
pub(crate) use config::SaslConfig;
