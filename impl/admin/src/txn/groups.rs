//! The groups whose offsets an open transaction holds pending. OffsetFetch returns UNSTABLE_OFFSET_COMMIT for those offsets.
//!
//! No API names them: a coordinator knows only the partition of `__consumer_offsets`, which many groups share. So this reads the
//! keys of the transaction's records there.

use std::collections::{BTreeMap, BTreeSet};

use fencepost::records::offset_commit::OffsetCommitKey;
use fencepost_client::cluster::take;
use fencepost_client::{BatchView, Cluster, Connection, IsolationLevel, TopicPartition};

use super::Result;
use super::producers::describe;

const CONSUMER_OFFSETS: &str = "__consumer_offsets";
/// How much is read from a transaction's first record on. The log behind a hanging transaction can be of any length.
const MAX_BYTES: usize = 1024 * 1024;

/// The groups of each open transaction, by partition and producer ID.
#[derive(Default)]
pub struct PendingGroups(BTreeMap<(TopicPartition, i64), BTreeSet<String>>);

impl PendingGroups {
    /// Reads those of these partitions that belong to `__consumer_offsets`. It skips one that is unavailable or that ACLs protect.
    pub fn read<'a>(
        cluster: &mut Cluster,
        partitions: impl IntoIterator<Item = &'a TopicPartition>,
    ) -> Self {
        let mut partitions = BTreeSet::from_iter(partitions);
        partitions.retain(|partition| partition.topic == CONSUMER_OFFSETS);
        let mut groups = Self::default();
        for partition in partitions {
            if let Ok(leader) = cluster.leader(partition) {
                let _ = cluster.on_broker(leader, |leader| groups.read_from(leader, partition));
            }
        }
        groups
    }

    /// The groups that this producer's transaction blocks in this partition, in order.
    pub fn of(&self, partition: &TopicPartition, producer_id: i64) -> Vec<String> {
        let groups = self.0.get(&(partition.clone(), producer_id));
        groups.into_iter().flatten().cloned().collect()
    }

    fn read_from(&mut self, leader: &mut Connection, partition: &TopicPartition) -> Result<()> {
        let mut described = describe(leader, std::slice::from_ref(partition));
        let mut batches: Vec<BatchView> = Vec::new();
        for open in take(&mut described, partition)? {
            let start = open.start_offset;
            // Transactions come by start offset, so the last response often has this one too.
            if batches.last().is_none_or(|last| last.last_offset < start) {
                let isolation = IsolationLevel::ReadUncommitted;
                let (response, _) = leader.fetch_up_to(partition, start, isolation, MAX_BYTES)?;
                batches = response.batches;
            }
            let own = batches
                .iter()
                .filter(|batch| batch.producer.id == open.producer.id && batch.last_offset >= start)
                .take_while(|batch| batch.control.is_none());
            let groups = own.flat_map(|batch| &batch.records).filter_map(|record| {
                let key = OffsetCommitKey::decode(record.key.as_ref()?).ok()?;
                Some(key.group.as_str().to_owned())
            });
            let transaction = (partition.clone(), open.producer.id);
            self.0.insert(transaction, groups.collect());
        }
        Ok(())
    }
}
