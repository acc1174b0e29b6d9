//! The external transaction manager of KIP-939, which decides the first transaction that is prepared.

mod actor;

use crate::protocol::types::{Ghost, Identity, TransactionResult};
use serde::{Deserialize, Serialize};

/// The external transaction manager (KIP-939).
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Manager {
    /// The producer ID and epoch recorded as prepared.
    pub prepared: Option<Identity>,
    /// The decision.
    pub decision: Option<TransactionResult>,
    /// The transaction that was prepared. Under TV1, others may have the same producer ID and epoch.
    pub ghost_prepared: Option<Ghost>,
}
