//! Three variants of Kafka's rules. `trunk` has the changes merged since 4.4.0. `tv2-fixed` has changes that remove the known
//! violations, none of which alters the format of a request or response. [`fencepost`] has the rules of our broker.

use super::fencepost;
use fencepost_spec::actors::producer::{Item, Workload, misuse_of_offsets};
use fencepost_spec::properties::Id::{self, *};
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{Scenario, Seed, Variant};
use fencepost_spec::system::Fault;

/// What a result under `trunk` is about.
pub const TRUNK_NOTE: &str = "These rules follow the changes merged into Kafka up to 2 November 2026, as their descriptions state them. \
    They were not compared with a running trunk.";

const MERGED: &[&str] = &[
    // KAFKA-20734, apache/kafka#22680.
    "markers.drop_leaderless=off",
    // KAFKA-20357, #22096.
    "log.log_last_epoch=on",
    // KAFKA-20785, #23204.
    "later.late_commit_is_fenced=on",
    "later.late_commit_must_be_fenced=on",
    // KAFKA-21181, #23831 and #23630.
    "later.empty_commit=on",
    "later.follower_rejects_requests=on",
    // KAFKA-15591, #23234.
    "later.empty_log_starts_at_0=on",
    // KAFKA-21349, #23943.
    "later.load_waits_for_high_watermark=on",
];

const FIXES: &[&str] = &[
    // KAFKA-20734: the marker waits for a leader.
    "markers.drop_leaderless=off",
    // A deposed coordinator then returns CONCURRENT_TRANSACTIONS instead of PRODUCER_FENCED until it resigns.
    "log.refused_completion_clears_pending=off",
    // Every TV2 marker bumps the epoch, so the epoch check already rejects a write whose transaction has ended. The guard
    // adds only wrong rejections, when a marker or batch of an earlier transaction clears it.
    "produce.compare_guard=off",
    // A replica that has a transaction's records must also get its marker.
    "storage.compact_after_replicas=on",
    // A batch whose old copy may still be written must not be resent under a new epoch and sequence.
    "client.drain_before_bump=on",
    // KAFKA-18905: a partition must still know the batch that a producer retries.
    "repair.batches_stay_in_window=on",
    // The sender checks for incomplete batches under the lock of the request queue.
    "client.end_waits_for_registration=on",
    // A repeated bump to the last epoch is recognized as a retry before the handler throws.
    "repair.last_bump_can_be_retried=on",
    // A delayed InitProducerId must not abort a prepared transaction. It arrives on an older connection than the last one did.
    "repair.two_phase_init_fence=on",
    // KAFKA-14359: a leader without state for an idempotent producer must not accept its second batch before its first.
    "repair.first_batch_goes_first=on",
    // The rest matter only with a fault inside a broker.
    "later.load_waits_for_high_watermark=on",
    "repair.timeout_rechecks_transaction=on",
    "repair.fence_is_exclusive=on",
    "repair.prepare_stays_pending=on",
    "repair.callbacks_check_epoch=on",
    "repair.errors_are_retried=on",
    "repair.group_confirms_leadership=on",
];

/// How a variant differs from Kafka 4.4.0.
pub(super) fn settings(variant: Variant) -> Vec<Setting> {
    let lines = match variant {
        Variant::Release => Vec::new(),
        Variant::Trunk => MERGED.to_vec(),
        Variant::Fixed => FIXES.to_vec(),
        Variant::Fencepost => fencepost::default_rules().collect(),
    };
    let read = |line| Setting::read(line).expect("a rule of the model");
    lines.into_iter().map(read).collect()
}

/// Violations that a privileged actor or a setting causes, and that no wire-compatible rule change prevents.
const WAIVERS: [(Fault, &[Id], &str); 3] = [
    (
        Fault::OperatorMarker,
        &[S1, S3, S6, S16],
        "an operator aborts a transaction on one partition, bypassing the coordinator",
    ),
    (
        Fault::OffsetExpiry,
        &[S6],
        "committed offsets expire after offsets.retention.minutes, and the input is processed again",
    ),
    (
        Fault::ArbitraryClient,
        &[S1, S2, S3, S4, S5, S6, S7, S16, S18, L1, L2, L3, L4],
        "another authorized client sends requests or markers with the producer's ID and epoch",
    ),
];

/// Why `tv2-fixed` may still violate a property in this scenario; `None` if it must hold.
pub fn waiver(scenario: &Scenario, property: Id) -> Option<&'static str> {
    if let Some(why) = misuse_of_offsets(&scenario.workloads).filter(|_| property == S6) {
        return Some(why);
    }
    let has = |fault| scenario.budgets.left(fault) > 0;
    if property == S7 && has(Fault::OperatorMarker) && has(Fault::ResendBatch) {
        return Some(
            "after an operator's marker, a delayed copy of a batch is verified again, and the next batch is rejected as out of order",
        );
    }
    // A delayed copy of a takeover's InitProducerId gives the transaction to no instance.
    let may_lose_owner = has(Fault::ProducerCrash) || has(Fault::ResendRequest);
    if property == L4 && may_lose_owner && may_await_two_phase_offsets(scenario) {
        return Some(
            "a two-phase transaction never times out, so OffsetFetch waits until an instance or an operator ends it (KIP-939)",
        );
    }
    if property == S16 && may_terminate_by_force(scenario) {
        return Some(
            "a new instance without both enable2Pc and keepPreparedTxn may abort even a prepared transaction, which is how KIP-939 lets an operator end one (KAFKA-19003)",
        );
    }
    let pipelines = |it: &Workload| it.transactional_id.is_none() && it.max_in_flight > 1;
    let recovers = [Fault::Restart, Fault::FailOver, Fault::Promotion]
        .into_iter()
        .any(has);
    let may_fail =
        |it: &Workload| it.max_in_flight > 1 && (property == S7 || property == S6 && pipelines(it));
    if has(Fault::Snapshot) && recovers && scenario.workloads.iter().any(may_fail) {
        return Some(
            "a producer snapshot has only the last batch, so after recovery the retry of an earlier one is rejected as out of order",
        );
    }
    let mut waivers = WAIVERS.into_iter();
    let waiver = waivers.find(|(fault, ids, _)| has(*fault) && ids.contains(&property));
    waiver.map(|(.., why)| why)
}

/// Whether an instance that does not keep the transaction prepared can start after another has prepared one.
fn may_terminate_by_force(scenario: &Scenario) -> bool {
    let scripts = || scenario.workloads.iter().enumerate();
    let is_seeded = matches!(scenario.seed, Seed::TakenOver { .. });
    let mut preparing = scripts()
        .filter(|(index, it)| it.two_phase && it.transactions > 0 || *index == 0 && is_seeded);
    preparing.any(|(own, prepares)| {
        scripts().any(|(other, starts)| {
            let has_crashed = other < own && prepares.starts_after_crash_of.is_some();
            // Without enable2Pc, a transaction that is kept can time out.
            let keeps_prepared = starts.takes_over.is_some() && starts.two_phase;
            starts.transactional_id == prepares.transactional_id
                && other != own
                && !keeps_prepared
                && !has_crashed
        })
    })
}

fn may_await_two_phase_offsets(scenario: &Scenario) -> bool {
    let scripts = || scenario.workloads.iter();
    let is_two_phase = |id| {
        scripts().any(|it| it.transactional_id == id && (it.two_phase || it.takes_over.is_some()))
    };
    let holds_offsets =
        |it: &Workload| it.items.contains(&Item::CommitOffset) && is_two_phase(it.transactional_id);
    scripts().any(holds_offsets) && scripts().any(|it| it.items.contains(&Item::FetchOffset))
}
