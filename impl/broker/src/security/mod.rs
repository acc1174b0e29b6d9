//! Authentication and authorization.

#[allow(dead_code)]
pub(crate) mod credentials;
pub(crate) mod session;
