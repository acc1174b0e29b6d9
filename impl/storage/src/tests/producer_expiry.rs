//! Snapshots keep a producer for as long as its partition does.
//!
//! A checkpoint once dropped a producer of old records immediately. After a restart, its retry was appended twice; and if a
//! marker had recreated it without a sequence, its next batch got OUT_OF_ORDER_SEQUENCE_NUMBER.

use super::missing::produced;
use super::support::{at, open, small};
use super::topic::{Topic, batch};
use crate::Fsync;

const YEAR: i64 = 365 * 86_400_000;

/// Checkpoints a batch and restarts, at each minute: a year-old one from the producer, or else another client's.
fn is_recovered(writes: &[(i64, bool)]) -> bool {
    let mut topic = Topic::new(Fsync::Group, &[]);
    for &(minute, is_producer) in writes {
        topic.append(if is_producer {
            produced(1)
        } else {
            batch(0, "a=1")
        });
        topic.checkpoint(YEAR + minute * 60_000);
        topic.restart();
    }
    topic.disk.lose_power();
    let (_, recovered) = open(&topic.disk, small(Fsync::Group)).unwrap();
    recovered.partitions[&at(0)]
        .snapshot
        .producers
        .iter()
        .count()
        == 1
}

#[test]
fn a_producer_of_old_records_expires_a_day_and_two_check_intervals_after_its_last_append() {
    const LIMIT: i64 = 24 * 60 + 20;
    assert!(is_recovered(&[(0, true)]));
    assert!(is_recovered(&[(0, true), (LIMIT - 1, false)]));
    assert!(!is_recovered(&[(0, true), (LIMIT, false)]));
    assert!(is_recovered(&[
        (0, true),
        (200, true),
        (LIMIT + 199, false)
    ]));
    assert!(!is_recovered(&[
        (0, true),
        (200, true),
        (400, false),
        (LIMIT + 200, false)
    ]));
}
