//! Expiry: a tombstone removes a transactional ID that has been idle for seven days.
//!
//! WHO: the coordinator's hourly sweep. SOURCE: `transactional.id.expiration.ms`; KAFKA-18019 for how a producer must
//! react.
//!
//! Fencepost takes this step later than Kafka: it retains an expired ID, and serves its producer as before, until it needs the memory.

use super::{Coordinator, Role, Then};
use crate::actors::{Context, Out, Step};
use crate::protocol::types::TransactionalId;

impl Coordinator {
    /// Expires the idle transactional ID `id`.
    pub fn expire_id(&mut self, ctx: &Context<'_>, id: TransactionalId, out: &mut Out) -> Step {
        let slot = *self.slot(id);
        let expirable = match slot.metadata {
            Some(metadata) => metadata.state.may_expire(),
            // KAFKA-14880: an ID whose first append failed expires too.
            None => slot.created.is_some(),
        };
        if self.role != Role::Leader || slot.pending.is_some() || !expirable {
            return Step::NotEnabled;
        }
        self.begin_append(ctx, id, None, Then::Expire, out);
        Step::Handled
    }
}
