//! Listeners, TLS and SASL on a running broker.

mod client;
mod oauthbearer;
mod sasl;
pub(super) mod support;
mod tls;
