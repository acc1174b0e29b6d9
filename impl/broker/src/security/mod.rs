//! Authentication and authorization.

pub(crate) mod authorization;
pub(crate) mod credentials;
pub(crate) mod initial_credentials;
pub(crate) mod listener;
mod principal_mapping;
pub(crate) mod refreshed;
pub(crate) mod sasl;
pub(crate) mod session;
#[cfg(test)]
mod tests;
pub(crate) mod tls;
