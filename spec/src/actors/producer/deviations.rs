//! Where the producer can differ from Kafka 4.4.0. Under Kafka's rules, each function returns false or `None`, and changes nothing.

use super::{Outcome, Producer, ProducerContext};
use crate::actors::Out;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::RequestKind;
use crate::protocol::types::{PartitionIndex, Sequence};
use crate::rules::ProtocolRules;

/// Injected bugs. Each mutant turns on one of them; a KAFKA number means that Kafka once had it.
pub(super) mod bug {
    use super::*;

    // Sending.

    /// KAFKA-18227: the first TV2 transaction begins without an epoch bump.
    pub(crate) fn upgrades_without_bump(rules: &ProtocolRules) -> bool {
        !rules.client.bump_at_upgrade
    }

    /// The next batch has the same sequence.
    pub(crate) fn repeats_sequence(rules: &ProtocolRules) -> bool {
        !rules.client.keeps_sequence
    }

    /// KAFKA-5364: only a transaction's first batch has the transactional flag.
    pub(crate) fn omits_transactional_flag(rules: &ProtocolRules, producer: &Producer) -> bool {
        !rules.client.batches_are_transactional && producer.item > 0
    }

    // Failures.

    /// The epoch is not bumped after a write has expired, as before KIP-360.
    pub(crate) fn keeps_epoch_after_expiry(rules: &ProtocolRules) -> bool {
        !rules.client.bump_after_give_up
    }

    /// KAFKA-9279: the producer continues after a failed send, and may commit.
    pub(crate) fn continues_after_failure(rules: &ProtocolRules) -> bool {
        !rules.client.error_latch
    }

    /// KAFKA-12152: an idempotent producer's bump resets only one partition's sequence.
    pub(crate) fn resets_one_sequence(
        rules: &ProtocolRules,
        producer: &mut Producer,
        partition: Option<PartitionIndex>,
    ) -> bool {
        if rules.client.bump_resets_all_partitions {
            return false;
        }
        producer.next_sequence[partition.map_or(0, |it| usize::from(it.0))] = Sequence::FIRST;
        true
    }

    /// KAFKA-18019: after INVALID_PRODUCER_ID_MAPPING, a fenced instance obtains a new producer ID and epoch.
    pub(crate) fn recovers_from_mapping_error(
        producer: &mut Producer,
        ctx: &ProducerContext<'_>,
        error: ErrorCode,
        out: &mut Out,
    ) -> bool {
        if ctx.rules.client.mapping_error_is_fatal || error != ErrorCode::InvalidProducerIdMapping {
            return false;
        }
        producer.in_flight.clear();
        producer.set_outcome(Outcome::AbortAcknowledged);
        producer.txn += 1;
        producer.needs_bump = true;
        producer.request = None;
        producer.begin(ctx, out);
        true
    }

    // EndTxn.

    /// KAFKA-5449: EndTxn does not wait for the batches in flight.
    pub(crate) fn ends_before_acknowledgements(rules: &ProtocolRules) -> bool {
        !rules.client.end_waits_for_acks
    }

    /// SeaTunnel's bug: it reads the transaction as not started before AddPartitionsToTxn returns.
    pub(crate) fn ends_before_registration(rules: &ProtocolRules, producer: &Producer) -> bool {
        // In a scenario that names a client, this rule stands only for the Java producer's race under TV2.
        let has_bug = !rules.client.end_waits_for_registration && !rules.clients.are_named();
        has_bug
            && producer.request == Some(RequestKind::AddPartitionsToTxn)
            && producer.registered.is_empty()
    }

    /// An EndTxn that has failed is reported as successful.
    pub(crate) fn hides_end_error(rules: &ProtocolRules) -> bool {
        !rules.client.reports_end_error
    }
}

/// Repairs of Kafka's defects. `tv2-fixed` and `--rules fencepost` turn some of them on.
pub(super) mod repair {
    use super::*;

    /// KAFKA-14034: an idempotent producer completes every batch in flight before it bumps its epoch.
    pub(crate) fn drains_before_bump(rules: &ProtocolRules) -> bool {
        rules.client.drain_before_bump
    }

    /// KAFKA-18905: a partition remembers five batches, so the next one waits while it would displace one that may be retried.
    pub(crate) fn awaits_window(
        rules: &ProtocolRules,
        producer: &Producer,
        partition: PartitionIndex,
    ) -> bool {
        let next = producer.next_sequence[usize::from(partition.0)];
        let fifth_after = |sequence: Sequence| (0..5).fold(sequence, |it, _| it.next());
        let mut batches = producer.in_flight.iter();
        rules.repair.batches_stay_in_window
            && batches.any(|it| it.partition == partition && fifth_after(it.sequence) == next)
    }

    /// A TV1 producer also bumps its epoch if a batch fails during an abort.
    pub(crate) fn late_failure_bumps(rules: &ProtocolRules) -> bool {
        rules.repair.late_failure_bumps
    }

    /// librdkafka's abort waits for AddPartitionsToTxn.
    pub(crate) fn abort_waits_for_registration(rules: &ProtocolRules) -> bool {
        rules.repair.abort_waits_for_registration
    }

    /// The broker returns UNKNOWN_PRODUCER_ID for a reused sequence number, which lets librdkafka abort.
    pub(crate) fn gets_unknown_producer_id(rules: &ProtocolRules) -> bool {
        rules.repair.reused_sequence_is_rejected
    }
}
