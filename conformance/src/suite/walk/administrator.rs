//! Administration between a walk's requests. The broker must have no internal step left.

use fencepost_client::CoordinatorKey;
use fencepost_spec::types::Payload;
use fencepost_storage::Random;
use kafka_protocol::ResponseError::GroupIdNotFound;
use kafka_protocol::messages::ApiKey;

use super::client::Client;
use super::shuffled;
use crate::suite::context::{Outcome, TestContext};
use crate::suite::steps::{group, topics};

pub(super) struct Administrator {
    partitions: i32,
}

impl Administrator {
    pub(super) const fn new() -> Self {
        Self { partitions: 2 }
    }

    /// A request that the broker does not support is left out.
    pub(super) fn act(
        &mut self,
        s: &mut TestContext,
        client: &mut Client,
        random: &mut Random,
    ) -> Outcome {
        match random.below(10) {
            0..5 => delete_records(s, client, random),
            5 => self.grow_topic(s),
            _ => change_offset(s, random),
        }
    }

    /// New partitions do not affect the others.
    fn grow_topic(&mut self, s: &mut TestContext) -> Outcome {
        // An automatically created topic has an unknown number of partitions.
        if !s.features.supports(ApiKey::CreatePartitions, 3)
            || !s.features.supports(ApiKey::CreateTopics, 5)
        {
            return Ok(());
        }
        self.partitions += 1;
        topics::grow(s, self.partitions).map(drop)
    }
}

/// Deletes records of both partitions, up to the last stable offset at most. Producer state and aborted transactions must survive.
fn delete_records(s: &mut TestContext, client: &mut Client, random: &mut Random) -> Outcome {
    let order = shuffled(random, vec![0, 1]).into_iter();
    let parts = Vec::from_iter(order.map(|index: u8| {
        let state = s.oracle.any_state();
        let stable = state.map_or(0, |it| {
            it.partitions[usize::from(index)].last_stable_offset().0
        });
        (index, random.below(u64::from(stable) + 1) as i64)
    }));
    let Some(version) = client.version(s, ApiKey::DeleteRecords, 0..=2) else {
        return Ok(());
    };
    topics::delete_records(s, version, &parts)
}

/// Resets or deletes the group's offset, unless one is pending: the model does not order the two.
fn change_offset(s: &mut TestContext, random: &mut Random) -> Outcome {
    let (choice, offset) = (random.below(3), 100 + random.below(100) as u8);
    let state = s.oracle.any_state();
    let stored = state
        .and_then(|it| it.group.as_deref().cloned())
        .unwrap_or_default();
    if !stored.staged.is_empty() {
        return Ok(());
    }
    s.topics.select(0);
    let (id, partition) = (s.group.id(), s.topics.partition());
    let supports = |key, version| s.features.supports(key, version);
    let key = CoordinatorKey::Group(&id);
    let (request, error) = match choice {
        _ if stored.committed == Payload(0) || choice == 0 => {
            if supports(ApiKey::OffsetCommit, 7) {
                group::offset_commit(s, offset)?;
            }
            return group::fetch_offset(s, true);
        }
        1 if supports(ApiKey::OffsetDelete, 0) => (
            "OffsetDelete v0",
            s.retry(|router| router.coordinator(key)?.offset_delete(&id, &partition))?,
        ),
        2 if supports(ApiKey::DeleteGroups, 1) => (
            "DeleteGroups",
            s.retry_change(GroupIdNotFound, |router| {
                router.coordinator(key)?.delete_group(&id)
            })?,
        ),
        _ => return Ok(()),
    };
    s.expect(request, &error.to_string(), &["NONE"], "KIP-229, KIP-496")?;
    s.oracle.commit_plainly(0);
    group::fetch_offset(s, true)
}
