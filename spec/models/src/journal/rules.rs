//! The journal's rules as a value, which mutants edit.

use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::TransactionVersion;

/// When the journal is flushed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Fsync {
    /// Group commit: responses wait for the fsync.
    Group,
    /// Only for blocks of producer IDs: responses wait for the write to the page cache.
    Never,
}

/// The record that a response waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ResponseRule {
    /// The last record appended by any state machine when the response was created.
    LastRecord,
    /// The last record that its own request has appended.
    OwnRecord,
    /// Nothing.
    Nothing,
}

/// The record that a Fetch response waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FetchRule {
    /// The partition's last record, because a marker after the data may have made it readable.
    LastOfPartition,
    /// The last record that it returns.
    LastReturned,
    /// Nothing.
    Nothing,
}

/// When the producer IDs of a block may be issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ProducerIdRule {
    /// Once the block is durable.
    Durable,
    /// Once the block is in the journal.
    Recorded,
    /// At once: the block is recorded later.
    Unrecorded,
}

/// The rules of a node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Rules {
    /// The rules of the protocol.
    pub protocol: ProtocolRules,
    /// What the response to an appended Produce waits for.
    pub produce: ResponseRule,
    /// What every other successful response waits for.
    pub answers: ResponseRule,
    /// What an error response waits for.
    pub refusals: ResponseRule,
    /// What a Fetch response waits for.
    pub fetches: FetchRule,
    /// When producer IDs may be issued.
    pub producer_ids: ProducerIdRule,
    /// On startup the node fsyncs the journal before reading it, because a killed process may have left unflushed
    /// records.
    pub flush_before_recovery: bool,
    /// On startup the node aborts every open transaction, if it runs each request to completion in one step.
    pub start_aborts_open: bool,
}

impl Rules {
    /// The correct rules, with Apache Kafka's for the protocol.
    pub fn right(version: TransactionVersion) -> Self {
        Self {
            protocol: ProtocolRules::kafka(version),
            produce: ResponseRule::LastRecord,
            answers: ResponseRule::LastRecord,
            refusals: ResponseRule::LastRecord,
            fetches: FetchRule::LastOfPartition,
            producer_ids: ProducerIdRule::Durable,
            flush_before_recovery: true,
            start_aborts_open: false,
        }
    }
}
