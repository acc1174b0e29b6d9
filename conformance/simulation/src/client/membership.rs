//! Group membership under either rebalance protocol.

use super::consumer::Consumer;
use super::group::{Member, is_current, join};
use super::{Connection, Context};
use crate::network::Cut;

/// How a member speaks with its group.
#[derive(Debug)]
enum Protocol {
    /// With its member id, once it has one.
    Classic(String),
    /// KIP-848.
    Consumer(Consumer),
}

impl Protocol {
    fn new(by_consumer_protocol: bool) -> Self {
        if by_consumer_protocol {
            Self::Consumer(Consumer::default())
        } else {
            Self::Classic(String::new())
        }
    }
}

/// A member's place in the group.
#[derive(Debug)]
pub(crate) struct Membership {
    protocol: Protocol,
    /// Whether it comes back by the other protocol each time.
    changes: bool,
}

impl Membership {
    pub(crate) fn new(by_consumer_protocol: bool, changes: bool) -> Self {
        Self {
            protocol: Protocol::new(by_consumer_protocol),
            changes,
        }
    }

    /// The member goes without a word, and comes back as another one.
    pub(super) fn forget(&mut self) {
        let was_consumer = matches!(self.protocol, Protocol::Consumer(_));
        self.protocol = Protocol::new(was_consumer ^ self.changes);
    }

    /// Comes to have partitions, or its part in the generation.
    pub(super) async fn join(
        &mut self,
        context: &Context,
        connection: &Connection,
    ) -> Result<Member, Cut> {
        match &mut self.protocol {
            Protocol::Classic(member_id) => join(context, connection, member_id).await,
            Protocol::Consumer(consumer) => consumer.join(context, connection).await,
        }
    }

    /// Whether the member is still one, and has what it had.
    pub(super) async fn is_current(
        &mut self,
        connection: &Connection,
        member: &mut Member,
    ) -> Result<bool, Cut> {
        match &mut self.protocol {
            Protocol::Classic(_) => is_current(connection, member).await,
            Protocol::Consumer(consumer) => consumer.is_current(connection, member).await,
        }
    }
}
