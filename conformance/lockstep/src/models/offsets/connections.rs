//! Translates the actions of the connections model to calls of the connection fence and of the rule for first batches.

use crate::Mismatch;
use crate::models::search::{Production, Tally};
use crate::report::mismatch::same;
use fencepost::batch::BatchProducer;
use fencepost::connection_fence::{self, ConnectionFence, RequestKind, Verdict};
use fencepost::first_batch::{self, FirstBatches, Start};
use fencepost::types::{
    ProducerEpoch, ProducerId, ProducerIdAndEpoch, Sequence, Timestamp, TopicPartition,
    TransactionResult, TransactionalId,
};
use fencepost_search::Fingerprint;
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec_models::connections::{
    Action, Api, Connections, Node, Request, Response, State,
};
use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

const NOW: Timestamp = Timestamp::from_millis(0);

const APIS: [Api; 7] = [
    Api::InitProducerId,
    Api::AddPartitionsToTxn,
    Api::Produce,
    Api::AddOffsetsToTxn,
    Api::TxnOffsetCommit,
    Api::EndTxn(Commit),
    Api::EndTxn(Abort),
];

fn producer(epoch: u8) -> ProducerIdAndEpoch {
    ProducerIdAndEpoch {
        producer_id: ProducerId::new(1),
        producer_epoch: ProducerEpoch::new(epoch.into()),
    }
}

fn batch(request: Request) -> (TopicPartition, BatchProducer) {
    let ProducerIdAndEpoch {
        producer_id,
        producer_epoch,
    } = producer(request.epoch);
    let producer = BatchProducer {
        producer_id,
        producer_epoch,
        base_sequence: Some(Sequence::new(request.batch.sequence.into())),
    };
    (
        TopicPartition::new("t", request.batch.partition.into()),
        producer,
    )
}

/// The fence of each shard's leader, and the first batches of each node.
#[derive(Clone, Default, Hash)]
pub(super) struct Fences {
    by_shard: [ConnectionFence; 2],
    /// The leaders' connections, by their IDs in the model.
    connections: BTreeMap<u8, connection_fence::Connection>,
    first_batches: BTreeMap<Node, FirstBatches>,
}

impl Fences {
    /// Accepts the leaders' new connections, and drops those that no leader has.
    fn update_connections(&mut self, state: &State) {
        let mut known = std::mem::take(&mut self.connections);
        for connection in &state.connections {
            let shard = connection.node.shard;
            if connection.node == state.leader(shard) {
                let open = known.remove(&connection.id);
                let open = open.unwrap_or_else(|| self.by_shard[shard].accept());
                self.connections.insert(connection.id, open);
            }
        }
    }

    /// Gives a request to the fence, and compares the verdicts. A follower has no fence.
    fn admit(
        &mut self,
        model: &Connections,
        state: &State,
        index: usize,
        request: Request,
    ) -> Result<(), Mismatch> {
        let (id, node) = (state.connections[index].id, state.connections[index].node);
        let Some(connection) = self.connections.get_mut(&id) else {
            return Ok(());
        };
        let fence = &mut self.by_shard[node.shard];
        let transactional_id = &TransactionalId::new("id");
        let fingerprint =
            BuildHasherDefault::<DefaultHasher>::new().hash_one(request.fingerprint());
        let mut admit = |kind| {
            let request = connection_fence::Request {
                transactional_id,
                producer: producer(request.epoch),
                kind,
                fingerprint,
            };
            fence.admit(connection, request, NOW)
        };
        let verdict = match request.api {
            Api::InitProducerId => fence.admit_init(connection, transactional_id, fingerprint, NOW),
            Api::AddPartitionsToTxn | Api::AddOffsetsToTxn => admit(RequestKind::AddToTxn),
            Api::Produce => admit(RequestKind::Produce),
            Api::TxnOffsetCommit => admit(RequestKind::TxnOffsetCommit),
            Api::EndTxn(Commit) => admit(RequestKind::EndTxn(TransactionResult::Commit)),
            Api::EndTxn(Abort) => admit(RequestKind::EndTxn(TransactionResult::Abort)),
        };
        let expected = match model.admits(state, index, request) {
            true => Verdict::Serve,
            false => Verdict::Reject,
        };
        same(
            "connection, request and verdict of the fence",
            (id, request, expected),
            (id, request, verdict),
        )
    }

    /// Notes a batch of an unknown producer at its node, and compares whether it may be the producer's first.
    fn note_batch(
        &mut self,
        model: &Connections,
        state: &State,
        index: usize,
        request: Request,
    ) -> Result<(), Mismatch> {
        let node = state.connections[index].node;
        let is_known =
            node == state.leader(node.shard) && state.log.knows_producer(request.batch.partition);
        if request.api != Api::Produce || is_known {
            return Ok(());
        }
        let (at, producer) = batch(request);
        let start = self
            .first_batches
            .entry(node)
            .or_default()
            .note(&at, producer, NOW);
        let expected = match model.may_start(state, node, request) {
            true => Start::Allowed,
            false => Start::Deferred,
        };
        same(
            "node, batch and whether it may be the producer's first",
            (node, request, expected),
            (node, request, start),
        )
    }
}

impl Production<Connections> for Fences {
    fn new(_: &Connections, initial: &State, _: &mut Tally) -> Result<Self, Mismatch> {
        let mut fences = Self::default();
        fences.update_connections(initial);
        Ok(fences)
    }

    fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of(self)
    }

    fn violated(_: &Connections, state: &State) -> u32 {
        state.violated()
    }

    fn take(
        &mut self,
        model: &Connections,
        (from, action, to): (&State, Action, &State),
        _: &mut Tally,
    ) -> Result<(), Mismatch> {
        match action {
            Action::Send(..) | Action::TimeOut(_) | Action::Abandon(_) => {}
            Action::Reject(id, request) => {
                let index = from.index_of(id).expect("the action is enabled");
                self.note_batch(model, from, index, request)?;
            }
            Action::Evict => {
                let later = Timestamp::from_millis(first_batch::MAX_IDLE_MS + 1);
                self.first_batches
                    .values_mut()
                    .for_each(|it| it.expire(later));
            }
            Action::Receive(id, request) => {
                let index = from.index_of(id).expect("the action is enabled");
                self.admit(model, from, index, request)?;
                self.note_batch(model, from, index, request)?;
                if model.response(from, index) == Response::Ok {
                    if request.api == Api::Produce {
                        let (at, producer) = batch(request);
                        let node = from.connections[index].node;
                        self.first_batches
                            .entry(node)
                            .or_default()
                            .appended(&at, producer);
                    }
                    let writes_marker = request.api == Api::EndTxn(Abort) && from.log.is_ongoing();
                    if writes_marker && model.scenario.shards == 2 {
                        self.by_shard[1].record_remote_abort(producer(request.epoch), NOW);
                    }
                }
            }
            Action::Elect(node) | Action::Restart(node) => {
                self.by_shard[node.shard] = ConnectionFence::default();
                self.first_batches.remove(&from.leader(node.shard));
                self.update_connections(to);
                if from.has_led(node) {
                    self.by_shard[node.shard].retire_all();
                }
            }
        }
        self.update_connections(to);
        self.first_batches
            .retain(|_, it| *it != FirstBatches::default());
        Ok(())
    }

    /// The two sides represent the fence differently, so this compares what it would do with each request on each connection.
    fn compare(&self, model: &Connections, state: &State) -> Result<(), Mismatch> {
        for index in 0..state.connections.len() {
            for api in APIS {
                let request = model.request(state, api, 0);
                self.clone().admit(model, state, index, request)?;
            }
            for batch in 0..model.scenario.batches.len() {
                let request = model.request(state, Api::Produce, batch);
                self.clone().note_batch(model, state, index, request)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::search;
    use super::*;
    use fencepost_spec::scenario::RuleSet;
    use fencepost_spec_models::connections::{Entry, MUTANTS};

    /// N11 and N12 change only what a cluster member does around the fence, which the tests of a real cluster cover.
    #[test]
    fn the_fence_diverges_from_each_mutant_of_its_rules() {
        for mutant in MUTANTS
            .iter()
            .filter(|mutant| !["N11", "N12"].contains(&mutant.id))
        {
            let entry = Entry::find(mutant.scenario).unwrap();
            let model = Connections::new(entry, Some(mutant));
            let run =
                search::run::<_, Fences>(&model, search::Plan::new(entry.name, RuleSet::Tv1, &[]));
            assert!(run.divergence.is_some(), "{}", mutant.id);
        }
    }
}
