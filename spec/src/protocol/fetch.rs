//! A Fetch between a consumer and a partition leader: the request in progress, and the response.

use super::record::Record;
use super::types::*;

/// A step of a consumer. Its fetch takes three, and the partition can change between them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConsumerStep {
    /// The consumer sends Fetch, and the leader computes its upper bound.
    ReadBound,
    /// The leader reads the records below the bound.
    ReadData,
    /// The leader adds the aborted transactions, and the consumer handles the response. With an offset, the response has reached
    /// `max.partition.fetch.bytes`, and ends there.
    Respond(Option<Offset>),
    /// The application moves the consumer to this offset.
    Seek(Offset),
}

/// A Fetch that the leader has not responded to yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fetch {
    /// The first offset that it asks for.
    pub offset: Offset,
    /// Its isolation level.
    pub isolation: IsolationLevel,
    /// Whether it has waited at the leader for records.
    pub is_delayed: bool,
    /// How far the leader has got.
    pub stage: FetchStage,
}

/// How far the leader has got with a Fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FetchStage {
    /// It has found no records to return yet.
    Unbounded,
    /// It has computed the upper bound.
    Bounded(Bound),
    /// It has read the records below this offset.
    HasData(Offset),
}

/// The upper bound of a fetch, and whether no transaction was open when it was computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Bound {
    /// No record at or past this offset is returned.
    pub upper: Offset,
    /// It was the high watermark itself.
    pub at_high_watermark: bool,
}

/// An entry of the aborted index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AbortedTxn {
    /// The transaction's producer ID.
    pub producer_id: ProducerId,
    /// Its first offset here.
    pub first: Offset,
    /// Its marker's offset.
    pub last: Offset,
}

/// The response to a Fetch.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FetchResponse {
    /// The records and markers from the fetch offset on. Aborted records are among them.
    pub records: Vec<Record>,
    /// The offset after the last one. Compaction may have left a gap before it.
    pub end: Offset,
    /// The aborted transactions that overlap the records.
    pub aborted: List<AbortedTxn, 2>,
}
