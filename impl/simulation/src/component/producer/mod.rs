//! The production producers against a reference broker that loses and rejects requests, and an application that misuses them.

mod arbitrary;
mod idempotent;
mod partitions;
mod transactional;

use fencepost_storage::Random;

pub(super) fn check(random: &mut Random) {
    for _ in 0..12 {
        transactional::check(random);
        idempotent::check(random);
    }
    (0..50).for_each(|_| arbitrary::check(random));
}
