//! The node's decision on a marker that a client has sent.

use super::Production;
use crate::actors::Difference;
use crate::map;
use fencepost::operator_marker::{Decision, Evidence, decide};
use fencepost_spec::message::WriteTxnMarkers;
use fencepost_spec::types::{BrokerId, PartitionIndex};

impl Production {
    /// Whether the leader of a data partition writes a `forged` marker, or else an operator's abort, while `coordinator` leads the
    /// transaction log. `None` if the partition has no leader, or nothing for an operator to abort.
    pub(crate) fn admits_marker(
        &self,
        coordinator: BrokerId,
        partition: PartitionIndex,
        forged: Option<&WriteTxnMarkers>,
    ) -> Result<Option<bool>, Difference> {
        let Some(replica) = self.replicas.get(usize::from(partition.0)) else {
            return Ok(None);
        };
        let Ok(leader) = replica.core() else {
            return Ok(None);
        };
        let marker = match forged {
            Some(forged) => map::write_txn_marker(forged)?,
            None => match replica.operator_marker()? {
                Some(marker) => marker,
                None => return Ok(None),
            },
        };
        let producer = leader.producers().get(marker.producer_id);
        let mut decision = decide(&marker, producer, None);
        if let Decision::AskCoordinator(asked_about) = decision {
            let broker = &self.brokers[usize::from(coordinator.0)];
            let at = broker.topics.partition(partition);
            let status = broker
                .core
                .transaction_status(marker.producer_id, &at, |_| true)
                .map_err(|error| Difference::effect("coordinator", error))?;
            let evidence = Evidence {
                asked_about,
                status,
            };
            decision = decide(&marker, producer, Some(&evidence));
        }
        Ok(Some(decision == Decision::Write))
    }
}
