//! Snapshots keep a producer for as long as its partition does.
//!
//! A checkpoint once dropped a producer of old records immediately. After a restart, its retry was appended twice; and if a
//! marker had recreated it without a sequence, its next batch got OUT_OF_ORDER_SEQUENCE_NUMBER.

use super::missing::produced;
use super::support::{at, open, small};
use super::topic::{Topic, batch};
use crate::Fsync;

const YEAR: i64 = 365 * 86_400_000;

/// Checkpoints a batch at each minute: a year-old one from the producer, or else another client's.
fn is_recovered(writes: &[(i64, bool)]) -> bool {
    let mut topic = Topic::new(Fsync::Group, &[]);
    for &(minute, is_producer) in writes {
        topic.append(if is_producer {
            produced(1)
        } else {
            batch(0, "a=1")
        });
        topic.checkpoint(YEAR + minute * 60_000);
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
fn a_producer_of_old_records_expires_after_two_idle_check_intervals() {
    assert!(is_recovered(&[(0, true)]));
    assert!(is_recovered(&[(0, true), (19, false)]));
    assert!(!is_recovered(&[(0, true), (20, false)]));
    assert!(is_recovered(&[(0, true), (19, true), (20, false)]));
    assert!(!is_recovered(&[
        (0, true),
        (19, true),
        (20, false),
        (40, false)
    ]));
}
