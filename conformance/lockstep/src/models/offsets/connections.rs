//! Translates the actions of the connections model to calls of the connection fence.

use super::driver::same;
use super::search::Production;
use crate::Mismatch;
use fencepost::connection_fence::{
    ConnectionFence, ConnectionOrder, Request, RequestKind, Verdict,
};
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

/// The fence of each shard's leader.
#[derive(Clone, Default, Hash)]
pub(super) struct Fences {
    by_shard: [ConnectionFence; 2],
    /// The leaders' connections, by their IDs in the model.
    orders: BTreeMap<u8, ConnectionOrder>,
}

impl Fences {
    /// Accepts the leaders' new connections, and drops those that no leader has.
    fn update_connections(&mut self, state: &State) {
        let known = std::mem::take(&mut self.orders);
        for connection in &state.connections {
            let shard = connection.node.shard;
            if connection.node == state.leader(shard) {
                let order = known.get(&connection.id).copied();
                let order = order.unwrap_or_else(|| self.by_shard[shard].accept());
                self.orders.insert(connection.id, order);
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
        let Some(&connection) = self.orders.get(&id) else {
            return Ok(());
        };
        let request = Request {
            connection,
            transactional_id: &TransactionalId::new("id"),
            producer: ProducerIdAndEpoch {
                producer_id: ProducerId::new(1),
                producer_epoch: ProducerEpoch::new(epoch.into()),
            },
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
            false => Verdict::Close,
        };
        let verdict = self.by_shard[node.shard].admit(request, Timestamp::from_millis(0));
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
            }
            Action::Elect(node) | Action::Restart(node) => {
                self.by_shard[node.shard] = ConnectionFence::default();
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

    /// N07 and N11 change only what a cluster member does around the fence, which the tests of a real cluster cover.
    #[test]
    fn the_fence_diverges_from_each_mutant_of_its_rules() {
        for mutant in MUTANTS
            .iter()
            .filter(|mutant| !["N07", "N11"].contains(&mutant.id))
        {
            let entry = Entry::find(mutant.scenario).unwrap();
            let model = Connections::new(entry, Some(mutant));
            let run = search::run::<_, Fences>(&model, entry.name, RuleSet::Tv1, &[]);
            assert!(run.divergence.is_some(), "{}", mutant.id);
        }
    }
}
