//! After a clock jump of a second or more, nothing expires for ten seconds. Further jumps do not extend that time.

use std::time::Duration;

use fencepost_broker::test_support::{Client, Fixture, TICK_MS};
use fencepost_storage::Random;

use crate::requests::*;
use crate::swarm::pick;

const GRACE_MS: i64 = 10_000;

pub(in crate::component) fn check(random: &mut Random) {
    // No tick falls on this deadline.
    let lifetime = 1050 + TICK_MS * random.below(30) as i64;
    let mut broker = Fixture::new(|it| {
        it.timeouts_every = Duration::from_millis(TICK_MS as u64);
        it.set_expiry_interval(it.timeouts_every);
        it.group.offsets_retention_ms = lifetime;
    });
    broker.create_topic("t", 1);
    let producer = broker.succeed(
        4,
        &init_producer("x").with_transaction_timeout_ms(lifetime as i32),
    );
    broker.succeed(3, &add_partition("x", producer.producer_id, "t", 0));
    broker.succeed(8, &commit_offset("g", "t", 0));
    let (deadline, mut grace_until) = (broker.clock.now.plus_millis(lifetime), 0);
    for _ in 0..250 {
        if random.chance(5) {
            broker.jump(pick(random, &[-1000, 1000, 60_000]));
            if broker.elapsed_ms() >= grace_until {
                grace_until = broker.elapsed_ms() + GRACE_MS;
            }
        }
        broker.skip(TICK_MS);
        let is_due = broker.clock.now > deadline && broker.elapsed_ms() >= grace_until;
        let transaction = &broker
            .call(0, &describe_transaction("x"))
            .transaction_states[0];
        let offset =
            broker.call(7, &fetch_offset("g", "t")).topics[0].partitions[0].committed_offset;
        let has_expired = [&*transaction.transaction_state != "Ongoing", offset < 0];
        assert_eq!(
            has_expired, [is_due; 2],
            "at {:?}, with grace until {grace_until} ms",
            broker.clock
        );
        if is_due {
            break;
        }
    }
}
