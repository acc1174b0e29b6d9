//! The named scenarios, with the expected violations under each rule set.

mod arbitrary_client;
mod batches;
mod clients;
mod elections;
mod epochs;
mod extended;
mod instances;
mod logs;
mod markers;
mod nightly;
mod offsets;
mod requests;
mod unverified;

use super::entry::{Build, Entry, Profile, RuleSet};
pub use extended::EXTENDED;

/// Every named scenario, except the [`EXTENDED`] ones.
pub const CATALOGUE: &[Entry] = &[
    requests::SMOKE,
    requests::RETRY,
    markers::MARKERS,
    instances::ZOMBIE,
    requests::TIMER,
    batches::LATE,
    elections::ELECTION,
    elections::RE_ELECTION,
    elections::RE_ELECTION_ONCE,
    elections::STALE_COORDINATOR,
    requests::FAILED_APPEND,
    offsets::OFFSETS,
    offsets::REBALANCE,
    offsets::INPUTS,
    offsets::INPUTS_CONTINUE,
    offsets::INPUTS_READ_ON,
    offsets::MEMBER_EXPIRY,
    offsets::STATIC_MEMBER,
    offsets::OFFSETS_RESTART,
    logs::READER,
    logs::READER_ONCE,
    logs::READER_FAIL_OVER,
    logs::STORAGE,
    markers::EVICTION,
    logs::COMPACTION,
    epochs::EXHAUSTION,
    epochs::ROTATION,
    epochs::ROTATION_DELETED_TOPIC,
    epochs::TWO_PHASE,
    batches::UPGRADE,
    batches::PIPELINE,
    batches::IDEMPOTENT,
    requests::ANSWERS,
    elections::MIX,
    nightly::MIX_TIMER,
    nightly::MIX_TWO_PARTITIONS,
    nightly::MIX_EVERYTHING,
    nightly::MIX_TWO_TRANSACTIONS,
    nightly::THREE_INSTANCES_ELECTION,
    nightly::THREE_INSTANCES,
    nightly::ELECTION_TWO_TRANSACTIONS,
    batches::HANGING,
    markers::DELETED_TOPIC,
    instances::EXPIRED_ID,
    requests::CLOCK,
    markers::OPERATOR,
    batches::SEQUENCE_WRAP,
    logs::COMPACTION_REPLICA,
    markers::MISSED_TEST,
    requests::RETRY_EAGER,
    requests::RETRY_ONCE,
    instances::BUMP_RETRY,
    instances::UPGRADE_RETRY,
    instances::LATE_BUMP,
    offsets::OFFSETS_LATE,
    offsets::OFFSETS_ONLY,
    offsets::OFFSETS_ELECTION,
    markers::LOST_MARKER,
    requests::TIMER_ONCE,
    epochs::TWO_PHASE_ROTATION,
    epochs::TWO_PHASE_DOUBLE_OVERFLOW,
    markers::LEADERLESS,
    arbitrary_client::ANY_CLIENT,
    arbitrary_client::ANY_CLIENT_LAST_EPOCH,
    arbitrary_client::ANY_CLIENT_KEPT,
    arbitrary_client::ANY_CLIENT_ELECTION,
    epochs::FAILED_FENCE,
    batches::PIPELINE_VERIFICATION,
    arbitrary_client::CROWD,
    arbitrary_client::CROWD_WIDE,
    elections::ABANDONED,
    unverified::ZOMBIE,
    unverified::TIMER,
    batches::IDEMPOTENT_EXPIRY,
    requests::SENDER_RACE,
    batches::IDEMPOTENT_WINDOW,
    epochs::ROTATION_RESTART,
];
