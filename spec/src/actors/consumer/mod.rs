//! A consumer of one partition. It fetches from its position, filters out aborted transactions, and delivers the other records.
//!
//! A consumer either reads on its own and may seek, or supplies the input of an application that commits its offsets in
//! transactions. That application positions it at the group's committed offset.
//!
//! SOURCE: KIP-98, KIP-447; `CompletedFetch` and `FetchCollector` of kafka-clients 4.4.0.

mod actor;
mod deviations;
mod fetch_response;
mod filter;
mod position;

pub use crate::protocol::fetch::{ConsumerStep, Fetch, FetchResponse, FetchStage};
pub(crate) use actor::ConsumerContext;
pub use filter::{AbortFilter, read_committed_view};

use crate::protocol::types::*;

/// What a consumer reads, and for whom.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Subscription {
    /// The partition that it reads.
    pub partition: PartitionIndex,
    /// Its isolation level.
    pub isolation: IsolationLevel,
    /// How often it may seek. A seek before the first fetch chooses where it starts.
    pub seeks: u8,
    /// The group member whose application polls it, if any.
    pub member: Option<ProducerIndex>,
}

impl Subscription {
    /// That of a consumer outside the group, which reads from offset 0.
    pub fn new(partition: PartitionIndex, isolation: IsolationLevel) -> Self {
        Self {
            partition,
            isolation,
            seeks: 0,
            member: None,
        }
    }
}

/// A consumer of one partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Consumer {
    /// The partition that it reads.
    pub partition: PartitionIndex,
    /// Its isolation level.
    pub isolation: IsolationLevel,
    /// Whether it has a position. A group member's consumer has none before the first OffsetFetch.
    pub is_assigned: bool,
    /// The next offset to deliver or filter out.
    pub position: Offset,
    /// How often it may still seek.
    pub seeks_left: u8,
    /// Its fetch in progress.
    pub fetch: Option<Fetch>,
    /// The aborted transactions that it is inside of, or is approaching.
    pub filter: AbortFilter,
}

impl Consumer {
    /// A consumer that has fetched nothing.
    pub fn new(subscription: &Subscription) -> Self {
        Self {
            partition: subscription.partition,
            isolation: subscription.isolation,
            is_assigned: subscription.member.is_none(),
            position: Offset(0),
            seeks_left: subscription.seeks,
            fetch: None,
            filter: AbortFilter::default(),
        }
    }
}
