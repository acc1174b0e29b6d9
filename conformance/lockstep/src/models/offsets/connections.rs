//! Translates the actions of the connections model to calls of the connection fence.

use super::driver::same;
use super::search::Production;
use crate::Mismatch;
use fencepost::connection_fence::{self, ConnectionFence, Request, RequestKind, Verdict};
use fencepost::types::{
    ProducerEpoch, ProducerId, ProducerIdAndEpoch, Timestamp, TransactionResult, TransactionalId,
};
use fencepost_search::Fingerprint;
use fencepost_spec::models::connections::{Action, Api, Connection, Connections, State};
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use std::collections::BTreeMap;

const APIS: [Api; 6] = [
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

/// The fence of each shard's leader.
#[derive(Clone, Default, Hash)]
pub(super) struct Fences {
    by_shard: [ConnectionFence; 2],
    /// The leaders' connections, by their IDs in the model.
    connections: BTreeMap<u8, connection_fence::Connection>,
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
        api: Api,
        epoch: u8,
    ) -> Result<(), Mismatch> {
        let Connection { id, node, .. } = state.connections[index];
        let Some(connection) = self.connections.get_mut(&id) else {
            return Ok(());
        };
        let request = Request {
            fingerprint: api.fingerprint() as u64,
            transactional_id: &TransactionalId::new("id"),
            producer: producer(epoch),
            kind: match api {
                Api::AddPartitionsToTxn | Api::AddOffsetsToTxn => RequestKind::AddToTxn,
                Api::Produce => RequestKind::Produce,
                Api::TxnOffsetCommit => RequestKind::TxnOffsetCommit,
                Api::EndTxn(Commit) => RequestKind::EndTxn(TransactionResult::Commit),
                Api::EndTxn(Abort) => RequestKind::EndTxn(TransactionResult::Abort),
            },
        };
        let expected = match model.admits(state, index, api, epoch) {
            true => Verdict::Serve,
            false => Verdict::Reject,
        };
        let verdict =
            self.by_shard[node.shard].admit(connection, request, Timestamp::from_millis(0));
        same(
            "connection, request and verdict of the fence",
            (id, api, expected),
            (id, api, verdict),
        )
    }
}

impl Production<Connections> for Fences {
    fn new(initial: &State) -> Self {
        let mut fences = Self::default();
        fences.update_connections(initial);
        fences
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
    ) -> Result<(), Mismatch> {
        match action {
            Action::Send(..) | Action::TimeOut(_) | Action::Abandon(_) => {}
            Action::Receive(id, request) => {
                let index = from.index_of(id).expect("the action is enabled");
                self.admit(model, from, index, request.api, request.epoch)?;
                let writes_marker = from.log.has_partition && !to.log.has_partition;
                if writes_marker && request.api == Api::EndTxn(Abort) {
                    // The last shard has the partition.
                    self.by_shard[model.scenario.shards - 1]
                        .record_abort(producer(request.epoch), Timestamp::from_millis(0));
                }
            }
            Action::Elect(node) | Action::Restart(node) => {
                self.by_shard[node.shard] = ConnectionFence::default();
                self.update_connections(to);
                if from.has_led(node) {
                    self.by_shard[node.shard].retire_all();
                }
            }
        }
        self.update_connections(to);
        Ok(())
    }

    /// The two sides represent the fence differently, so this compares what it would do with each request on each connection.
    fn compare(&self, model: &Connections, state: &State) -> Result<(), Mismatch> {
        for index in 0..state.connections.len() {
            for api in APIS {
                self.clone()
                    .admit(model, state, index, api, state.epoch())?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::search;
    use super::*;
    use fencepost_spec::models::connections::{Entry, MUTANTS};
    use fencepost_spec::scenario::RuleSet;

    /// N11 and N12 change only what a cluster member does around the fence, which the tests of a real cluster cover.
    #[test]
    fn the_fence_diverges_from_each_mutant_of_its_rules() {
        for mutant in MUTANTS
            .iter()
            .filter(|mutant| !["N11", "N12"].contains(&mutant.id))
        {
            let entry = Entry::find(mutant.scenario).unwrap();
            let model = Connections::new(entry, Some(mutant));
            let run = search::run::<_, Fences>(&model, entry.name, RuleSet::Tv1, &[]);
            assert!(run.divergence.is_some(), "{}", mutant.id);
        }
    }
}
