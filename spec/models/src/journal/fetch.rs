//! Fetch in the journal model: the bound, data and aborted transactions are read in one step, and the response waits
//! until the records that it depends on are durable.

use super::rules::FetchRule;
use super::{Node, Record, State};
use fencepost_spec::actors::consumer::ConsumerStep::{ReadBound, ReadData, Respond};
use fencepost_spec::system::Action;
use fencepost_spec::types::{List, Offset, PartitionIndex};

impl Node {
    /// Handles a consumer's fetch, if there is data to return.
    pub(super) fn fetch(&self, state: &mut State, consumer: u8) -> bool {
        let at = usize::from(consumer);
        if state.journal.fetches[at].is_some() {
            return false;
        }
        let before = state.world.consumers[at].position;
        let steps = [ReadBound, ReadData, Respond(None)];
        let take = |world, step| self.system.take(&world, &Action::Consume(consumer, step));
        let Some(mut taken) = steps.into_iter().try_fold(state.world.clone(), take) else {
            return false;
        };
        let position = std::mem::replace(&mut taken.consumers[at].position, before);
        let partition = taken.consumers[at].partition;
        state.world = taken;
        let after = self.shown(state, partition, position);
        state.journal.fetches[at] = Some((position, after));
        true
    }

    /// The number of unflushed records that the response waits for.
    fn shown(&self, state: &State, partition: PartitionIndex, position: Offset) -> u8 {
        let records = (1..).zip(&state.journal.unflushed);
        let own: List<u8, 4> = records
            .filter(|(_, record)| **record == Record::Partition(partition))
            .map(|(place, _)| place)
            .collect();
        let end = state.world.partitions[usize::from(partition.0)].log_end.0;
        let behind = usize::from(end - position.0).min(own.len());
        let shown = match self.rules.fetches {
            FetchRule::LastOfPartition => own.last(),
            FetchRule::LastReturned => own[..own.len() - behind].last(),
            FetchRule::Nothing => None,
        };
        shown.copied().unwrap_or(0)
    }
}
