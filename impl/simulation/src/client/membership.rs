//! Group membership under either rebalance protocol.

use super::consumer::Consumer;
use super::group::{Member, is_current, join};
use super::{Connection, Context};
use crate::network::Cut;

/// A member's rebalance protocol.
#[derive(Debug)]
enum Protocol {
    /// The classic protocol, with the member ID once one is assigned.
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

/// A client's membership of the group.
#[derive(Debug)]
pub(crate) struct Membership {
    protocol: Protocol,
    /// Whether it switches protocol each time it returns as a new member.
    changes: bool,
}

impl Membership {
    pub(crate) fn new(by_consumer_protocol: bool, changes: bool) -> Self {
        Self {
            protocol: Protocol::new(by_consumer_protocol),
            changes,
        }
    }

    /// Drops the membership without leaving the group, so that the client rejoins as a new member.
    pub(super) fn forget(&mut self) {
        let was_consumer = matches!(self.protocol, Protocol::Consumer(_));
        self.protocol = Protocol::new(was_consumer ^ self.changes);
    }

    /// Joins the group and waits for an assignment.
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

    /// Whether the member is still in the group with the same assignment.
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
