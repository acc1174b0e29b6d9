//! Authentication and authorization.

pub(crate) mod authorization;
#[allow(dead_code)]
pub(crate) mod credentials;
pub(crate) mod session;
