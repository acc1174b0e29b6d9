//! Authorization with the semantics of Kafka's `StandardAuthorizer` (KIP-11, KIP-290, KIP-801).

pub(crate) mod access;
pub(crate) mod acl;
pub(crate) mod authorizer;
pub(crate) mod denials;
pub(crate) mod filter;
mod host;
mod index;
pub(crate) mod table;
#[cfg(test)]
mod tests;
