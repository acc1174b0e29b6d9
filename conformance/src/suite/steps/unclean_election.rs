//! Partition checks that the model does not cover: unclean elections and multi-record batches.

use fencepost_client::{Batch, IsolationLevel};

use crate::suite::context::format::pair;
use crate::suite::context::{Outcome, TestContext};

const UNCLEAN: &str =
    "unclean.leader.election.enable: producer state is rebuilt from the remaining log";

/// Produce v11, expecting an offset or an error.
pub(crate) fn produce_again(s: &mut TestContext, sequence: i32, allowed: &str) -> Outcome {
    produce_several(s, sequence, 1, allowed)
}

/// Produces a batch of this many records.
pub(crate) fn produce_several(
    s: &mut TestContext,
    sequence: i32,
    records: usize,
    allowed: &str,
) -> Outcome {
    let (id, partition) = (s.producers.id(), s.topics.partition());
    let mut batch = Batch::transactional(s.wire(s.me()), sequence, "again");
    batch.records = vec![batch.records[0].clone(); records];
    let leader = s.router.leader(&partition)?;
    let response = leader.produce(11, Some(&id), &partition, &batch)?;
    let found = format!("{} at {}", response.error, response.base_offset);
    let who = pair(s.me());
    let request = format!("Produce v11 {who} sequence {sequence}, {records} records");
    s.expect(&request, &found, &[allowed], UNCLEAN)
}

/// Checks the producers, the end offsets at both isolation levels, and the aborted transactions.
pub(crate) fn expect_state(s: &mut TestContext, allowed: &str) -> Outcome {
    let partition = s.topics.partition();
    let leader = s.router.leader(&partition)?;
    let (_, producers) = leader.describe_producers(&partition)?;
    let producers: Vec<String> = producers
        .iter()
        .map(|it| {
            let (sequence, open) = (it.last_sequence, it.current_txn_start_offset);
            format!(
                "epoch {} sequence {sequence} open {open}",
                it.producer.epoch
            )
        })
        .collect();
    let (_, end) = leader.latest_offset(&partition, IsolationLevel::ReadUncommitted)?;
    let (_, stable) = leader.latest_offset(&partition, IsolationLevel::ReadCommitted)?;
    let fetched = leader.fetch(&partition, 0, IsolationLevel::ReadCommitted)?;
    let found = format!(
        "[{}] end {end} stable {stable} aborted {}",
        producers.join(", "),
        fetched.aborted.map_or(0, |it| it.len())
    );
    s.expect(
        "DescribeProducers, ListOffsets, Fetch",
        &found,
        &[allowed],
        UNCLEAN,
    )
}
