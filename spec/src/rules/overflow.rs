//! Epoch overflow: what the coordinator does with PrevProducerId and NextProducerId.

use super::Rule;

/// All are on in Kafka 4.4.0. [`OVERFLOW`] describes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OverflowRules {
    pub retry_by_prev_producer_id: bool,
    pub log_prev_producer_id: bool,
    pub defer_next_producer_id: bool,
    pub log_next_producer_id: bool,
}

impl Default for OverflowRules {
    fn default() -> Self {
        Self {
            retry_by_prev_producer_id: true,
            log_prev_producer_id: true,
            defer_next_producer_id: true,
            log_next_producer_id: true,
        }
    }
}

pub(super) const OVERFLOW: &[Rule] = &[
    Rule {
        key: "overflow.retry_by_prev_producer_id",
        description: "After an epoch overflow, an EndTxn with PrevProducerId (PreviousProducerId in the log) and epoch 32766 is a retry.",
        source: "KIP-890",
        field: |rules| Box::new(&mut rules.overflow.retry_by_prev_producer_id),
    },
    Rule {
        key: "overflow.log_prev_producer_id",
        description: "The transaction log persists PrevProducerId, as the field PreviousProducerId.",
        source: "KAFKA-20310",
        field: |rules| Box::new(&mut rules.overflow.log_prev_producer_id),
    },
    Rule {
        key: "overflow.defer_next_producer_id",
        description: "The NextProducerId of an EndTxn replaces the producer ID only after the markers are written.",
        source: "KIP-890",
        field: |rules| Box::new(&mut rules.overflow.defer_next_producer_id),
    },
    Rule {
        key: "overflow.log_next_producer_id",
        description: "The transaction log persists NextProducerId and NextProducerEpoch.",
        source: "KAFKA-20310, KIP-939",
        field: |rules| Box::new(&mut rules.overflow.log_next_producer_id),
    },
];
