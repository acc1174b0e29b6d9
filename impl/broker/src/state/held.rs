//! Requests that wait for the markers of their transactional ID's previous transaction.
//!
//! Markers for other shards are outstanding when EndTxn returns. Without this, a producer would get CONCURRENT_TRANSACTIONS and
//! back off at the start of every transaction. If librdkafka's application aborts during that backoff, its producer dies.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost::coordinator::{Coordinator, Correlation, Input, Request, Stage};
use fencepost::types::TransactionalId;

/// A request is passed on at the first tick after this time. It outlasts a slow fsync on another shard, but no client's request timeout.
const MAX_HOLD: Duration = Duration::from_secs(2);

/// The deadline and the requests of each transactional ID.
#[derive(Debug, Default)]
pub(crate) struct HeldRequests(BTreeMap<TransactionalId, (Duration, Vec<Input>)>);

impl HeldRequests {
    /// Holds a request, or returns it if it need not wait.
    pub(super) fn hold(
        &mut self,
        to: Correlation,
        request: Request,
        coordinator: &Coordinator,
        now: Duration,
    ) -> Option<Input> {
        let id = changed_id(&request)
            .filter(|it| awaits_markers(coordinator, it))
            .cloned();
        let input = Input::Request(to, request);
        let Some(id) = id else { return Some(input) };
        let (_, held) = self.0.entry(id).or_insert((now + MAX_HOLD, Vec::new()));
        held.push(input);
        None
    }

    pub(super) fn release(&mut self, id: &TransactionalId) -> Vec<Input> {
        self.0.remove(id).map(|(_, held)| held).unwrap_or_default()
    }

    /// For a test with one transactional ID.
    pub(crate) fn take_newest(&mut self) -> Option<Input> {
        self.0.values_mut().find_map(|(_, held)| held.pop())
    }

    pub(super) fn take_expired(&mut self, now: Duration) -> Vec<Input> {
        let expired = self.0.extract_if(.., |_, (deadline, _)| *deadline <= now);
        expired.flat_map(|(_, (_, held))| held).collect()
    }
}

fn changed_id(request: &Request) -> Option<&TransactionalId> {
    match request {
        Request::InitProducerId(it) => it.transactional_id.as_ref(),
        Request::AddPartitionsToTxn(it) => Some(&it.transactional_id),
        Request::AddOffsetsToTxn(it) => Some(&it.transactional_id),
        Request::EndTxn(it) => Some(&it.transactional_id),
        Request::DescribeTransactions(_) | Request::ListTransactions(_) => None,
    }
}

fn awaits_markers(coordinator: &Coordinator, id: &TransactionalId) -> bool {
    let pending = coordinator
        .owner(id)
        .ok()
        .and_then(|it| it.get(id)?.pending());
    pending.is_some_and(|it| matches!(it.stage, Stage::WritingMarkers { .. }))
}
