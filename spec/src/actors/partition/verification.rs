//! The verification guard: the coordinator's response is valid only for the transaction that requested it.
//!
//! SOURCE: KIP-890 part 1; KAFKA-14884 (the guard); KAFKA-14920 (the lowest sequence seen). Kafka's guard is a unique
//! object. Here each waiting request has a flag for whether its guard is still valid, which is equivalent and needs no
//! counter.

use super::deviations::{bug, repair};
use super::{Partition, Record, RecordKind};
use crate::protocol::message::{Message, Produce, TxnOffsetCommit, VerifyPartition};
use crate::protocol::short_list::ShortList;
use crate::protocol::types::*;
use crate::rules::ProtocolRules;

/// A request that needs verification.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ParkedRequest {
    /// A batch.
    Produce(Produce),
    /// A transactional offset commit.
    TxnOffsetCommit(TxnOffsetCommit),
}

/// A request awaiting verification by the coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Parked {
    /// The request.
    pub request: ParkedRequest,
    /// Whether its guard is still valid. Appending data or a marker of the producer clears it.
    pub guard_stands: bool,
}

/// A transaction for which verification was requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VerificationEntry {
    /// The producer ID.
    pub producer_id: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
    /// The lowest sequence submitted for verification.
    pub lowest_sequence: Sequence,
    /// The version of the first request. Kafka never updates it.
    pub version: TransactionVersion,
}

impl ParkedRequest {
    /// The request's producer ID and epoch.
    pub fn identity(&self) -> Identity {
        match self {
            Self::Produce(m) => m.identity,
            Self::TxnOffsetCommit(m) => m.identity,
        }
    }

    /// Distinguishes a producer's waiting requests: the sequence or, for an offset commit, which has none, the request
    /// number.
    pub fn sequence(&self) -> Sequence {
        match self {
            Self::Produce(m) => m.sequence,
            Self::TxnOffsetCommit(m) => Sequence(i32::from(m.correlation.number)),
        }
    }
}

impl Partition {
    /// Holds a request for verification and returns the verification request to send.
    pub(crate) fn park(
        &mut self,
        rules: &ProtocolRules,
        request: ParkedRequest,
        transactional_id: TransactionalId,
        version: TransactionVersion,
        ghost: Ghost,
    ) -> VerifyPartition {
        let (identity, sequence) = (request.identity(), request.sequence());
        self.note_verification(rules, identity, sequence, version);
        self.parked.push(Parked {
            request,
            guard_stands: true,
        });
        self.parked.sort_short();
        VerifyPartition {
            partition: self.index,
            transactional_id,
            identity,
            sequence,
            verify_only: version == TransactionVersion::Tv1,
            ghost,
        }
    }

    /// The write that waits for this message, if that is a verification response.
    pub(crate) fn continued_by(&self, message: &Message) -> Option<&ParkedRequest> {
        let Message::VerifyResponse {
            identity, sequence, ..
        } = *message
        else {
            return None;
        };
        let mut writes = self.parked.iter().map(|parked| &parked.request);
        writes.find(|write| (write.identity(), write.sequence()) == (identity, sequence))
    }

    /// Removes and returns the waiting request that matches a verification response.
    pub(crate) fn unpark(&mut self, identity: Identity, sequence: Sequence) -> Option<Parked> {
        let at = self
            .parked
            .iter()
            .position(|p| p.request.identity() == identity && p.request.sequence() == sequence)?;
        Some(self.parked.remove(at))
    }

    /// Clears a producer's guards when its data or marker is appended. A TV2 marker keeps a guard at its own epoch,
    /// which belongs to the next transaction.
    pub(super) fn wipe_guards(&mut self, rules: &ProtocolRules, record: &Record) {
        let id = record.identity.producer_id;
        let is_next = self.verification.iter().any(|v| {
            v.producer_id == id
                && v.version == TransactionVersion::Tv2
                && v.epoch == record.identity.producer_epoch
        });
        let marker = matches!(record.kind, RecordKind::Marker(_));
        if is_next && marker && !bug::marker_clears_next_guard(rules) {
            return;
        }
        self.verification.retain(|v| v.producer_id != id);
        for parked in &mut self.parked {
            if parked.request.identity().producer_id == id {
                parked.guard_stands = false;
            }
        }
    }

    fn note_verification(
        &mut self,
        rules: &ProtocolRules,
        identity: Identity,
        sequence: Sequence,
        version: TransactionVersion,
    ) {
        let found = self
            .verification
            .iter_mut()
            .find(|v| v.producer_id == identity.producer_id);
        match found {
            Some(entry) if entry.epoch == identity.producer_epoch => {
                entry.lowest_sequence = entry.lowest_sequence.min(sequence);
            }
            Some(entry) if entry.epoch < identity.producer_epoch => {
                entry.epoch = identity.producer_epoch;
                entry.lowest_sequence = sequence;
                if repair::entry_version_follows_epoch(rules) {
                    entry.version = version;
                }
            }
            Some(_) => {}
            None => {
                self.verification.push(VerificationEntry {
                    producer_id: identity.producer_id,
                    epoch: identity.producer_epoch,
                    lowest_sequence: sequence,
                    version,
                });
                self.verification.sort_short();
            }
        }
    }
}
