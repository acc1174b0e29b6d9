//! Producers and offsets expire by the broker's clock.

use fencepost::batch::NewRecord;
use fencepost::types::Timestamp;

use super::*;

const HOUR_MS: i64 = 3_600_000;

#[test]
fn a_retry_of_old_records_is_a_duplicate_for_a_day_whatever_restarts_intervene() {
    for (checkpoints, restarts) in [(false, false), (false, true), (true, true)] {
        let mut broker = Fixture::new(|_| {});
        broker.create_topic("t", 1);
        broker.jump(100 * HOUR_MS);
        let record = NewRecord::new(Timestamp::from_millis(1), None, None);
        let old = NewBatch {
            producer: Some(batch_producer(7, 0, 0)),
            ..new_batch(0, vec![record])
        };
        let request = produce("t", 0, &old.write().unwrap());
        let offset = |broker: &mut Fixture| {
            broker.succeed(9, &request).responses[0].partition_responses[0].base_offset
        };
        assert_eq!(offset(&mut broker), 0);
        if checkpoints {
            broker.checkpoint();
        }
        for hour in 1..=26 {
            // Without a checkpoint, each start dates the batch anew.
            if restarts && (checkpoints || hour == 1) {
                broker.restart();
            }
            broker.skip(HOUR_MS);
            if hour < 24 {
                assert_eq!(offset(&mut broker), 0, "after {hour} hours");
            }
        }
        let producers = broker.succeed(0, &describe_producers("t"));
        assert_eq!(producers.topics[0].partitions[0].active_producers, []);
    }
}

#[test]
fn an_offset_that_is_committed_after_its_group_became_empty_has_the_whole_retention_time() {
    const WEEK_MS: i64 = 7 * 24 * HOUR_MS;
    let mut broker = with_topic(1);
    let member = broker
        .succeed(3, &join_classic("g", &["range"], &Default::default()))
        .member_id;
    broker.succeed(3, &sync_group("g", &member, 1));
    let commit = commit_offset("g", "t", 0);
    let as_member = commit.clone().with_generation_id_or_member_epoch(1);
    broker.succeed(8, &as_member.with_member_id(member.clone()));
    broker.succeed(3, &leave_group("g", &member, None));
    broker.skip(WEEK_MS - HOUR_MS);
    broker.succeed(8, &commit);
    for (millis, expected) in [(WEEK_MS - HOUR_MS, 0), (2 * HOUR_MS, -1)] {
        broker.skip(millis);
        let fetched = broker.succeed(7, &fetch_offset("g", "t"));
        assert_eq!(fetched.topics[0].partitions[0].committed_offset, expected);
    }
}
