//! The race between a marker and a write to an open transaction.
//!
//! Kafka skips verification if the transaction is open, then appends under another lock. A marker in between leaves the write
//! unverified, giving INVALID_TXN_STATE. The model checks and appends in one step (spec/README.md, "Abstractions"), so this module adds that
//! error.

use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::State;
use fencepost_spec::types::*;

use super::{Allowed, ModelResponse, OFFSETS, Oracle};

impl Oracle {
    /// The errors for a write overtaken by a marker of its own epoch, one per resulting state. The model covers later epochs.
    pub(super) fn overtaken(&self, request: &Message) -> Vec<Allowed> {
        let Some((partition, identity)) = written(request) else {
            return Vec::new();
        };
        let leader = |state: &State| state.partitions.get(usize::from(partition.0)).cloned();
        let mut open = self.clone();
        open.states = self.reachable();
        open.states.retain(|state| {
            leader(state).is_some_and(|it| it.has_open_transaction(&self.world.rules, identity))
        });
        let mut closed = open.reachable();
        closed.retain(|state| {
            leader(state)
                .and_then(|it| it.producer(identity.producer_id).cloned())
                .is_some_and(|it| it.open.is_none() && it.epoch == identity.producer_epoch)
        });
        let rejected = |after| Allowed {
            answer: ModelResponse {
                error: ErrorCode::InvalidTxnState,
                identity: None,
                ongoing: None,
                offset: None,
                is_reused_sequence: false,
            },
            cell: None,
            after,
        };
        closed.into_iter().map(rejected).collect()
    }
}

/// The partition and producer of a transactional write.
fn written(request: &Message) -> Option<(PartitionIndex, Identity)> {
    match request {
        Message::Produce(m) => m.transactional.then_some((m.partition, m.identity)),
        Message::TxnOffsetCommit(m) => Some((OFFSETS, m.identity)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use fencepost_spec::message::{EndTxn, InitProducerId, Produce};
    use fencepost_spec::rules::ProtocolRules;

    use super::*;

    const ID: TransactionalId = TransactionalId(0);

    /// Takes the first response without an error.
    fn succeed(oracle: &mut Oracle, request: &Message) -> ModelResponse {
        let mut allowed = oracle.allowed_responses(request);
        allowed.retain(|it| it.answer.error == ErrorCode::None);
        let response = allowed.first().expect("the model allows a success").answer;
        allowed.retain(|it| it.answer == response);
        oracle.observe(allowed.iter());
        response
    }

    fn produce(oracle: &mut Oracle, identity: Identity, sequence: i32) -> Message {
        Message::Produce(Produce {
            correlation: oracle.correlation(),
            transactional_id: Some(ID),
            identity,
            partition: PartitionIndex(0),
            sequence: Sequence(sequence),
            transactional: true,
            version: TransactionVersion::Tv2,
            payload: Payload(1),
            ghost: Ghost::NONE,
        })
    }

    fn errors(oracle: &Oracle, request: &Message) -> Vec<ErrorCode> {
        let mut errors: Vec<_> = oracle
            .allowed_responses(request)
            .iter()
            .map(|it| it.answer.error)
            .collect();
        errors.sort();
        errors.dedup();
        errors
    }

    #[test]
    fn produce_may_be_rejected_only_while_a_marker_of_its_epoch_is_in_flight() {
        let mut oracle = Oracle::new(ProtocolRules::kafka(TransactionVersion::Tv2));
        let init = Message::InitProducerId(InitProducerId {
            correlation: oracle.correlation(),
            transactional_id: Some(ID),
            expected: None,
            enable_2pc: false,
            keep_prepared_txn: false,
            timeout_in_range: true,
            authorized: true,
        });
        let identity = succeed(&mut oracle, &init)
            .identity
            .expect("a producer ID and epoch");
        let first = produce(&mut oracle, identity, 0);
        succeed(&mut oracle, &first);

        let second = produce(&mut oracle, identity, 1);
        assert_eq!(errors(&oracle, &second), [ErrorCode::None], "no marker yet");

        // EndTxn v4 does not bump the epoch.
        let end = Message::EndTxn(EndTxn {
            correlation: oracle.correlation(),
            transactional_id: ID,
            identity,
            result: TransactionResult::Commit,
            version: TransactionVersion::Tv1,
            ghost: Ghost::NONE,
        });
        succeed(&mut oracle, &end);
        let in_flight = errors(&oracle, &second);
        assert!(
            in_flight.contains(&ErrorCode::InvalidTxnState) && in_flight.contains(&ErrorCode::None),
            "{in_flight:?}"
        );

        oracle.settle();
        assert_eq!(
            errors(&oracle, &second),
            [ErrorCode::None],
            "next transaction"
        );
    }
}
