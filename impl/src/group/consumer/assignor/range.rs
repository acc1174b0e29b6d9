//! The range assignor. Members are ordered by instance ID, then member ID.

use std::collections::BTreeMap;

use super::Candidate;
use crate::records::consumer_group::{TopicId, TopicPartitions};

/// The target assignment of each member, in member order.
pub(in super::super) fn assign(
    members: &[Candidate],
    partitions: &BTreeMap<TopicId, i32>,
) -> Vec<TopicPartitions> {
    let mut order: Vec<usize> = (0..members.len()).collect();
    order.sort_by_key(|at| {
        let Candidate {
            id, instance_id, ..
        } = &members[*at];
        (instance_id.is_none(), instance_id, id)
    });
    let mut targets = vec![TopicPartitions::new(); members.len()];
    for (topic, count) in partitions {
        let readers = order.iter().copied();
        let readers: Vec<usize> = readers
            .filter(|at| members[*at].topics.contains(topic))
            .collect();
        let total = readers.len() as i32;
        let mut next = 0;
        for (rank, reader) in (0_i32..).zip(readers) {
            // The first members share the remainder.
            let end = next + count / total + i32::from(rank < count % total);
            if next < end {
                targets[reader].insert(*topic, (next..end).collect());
            }
            next = end;
        }
    }
    targets
}
