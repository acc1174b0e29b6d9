//! ListTransactions (KIP-664): all transactional IDs of a broker.

use kafka_protocol::messages::{ListTransactionsRequest, ProducerId};

use super::{ErrorCode, WireError, text};
use crate::Connection;

/// One line of the list.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ListedTransaction {
    /// Transactional ID.
    pub transactional_id: String,
    /// Producer ID that the coordinator holds.
    pub producer_id: i64,
    /// Kafka's name of the state.
    pub state: String,
}

impl Connection {
    /// ListTransactions v1, sorted by ID. An empty filter matches everything. `min_duration_ms` selects transactions that have
    /// been open for longer; -1 selects all.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn list_transactions(
        &mut self,
        states: &[&str],
        producer_ids: &[i64],
        min_duration_ms: i64,
    ) -> Result<(ErrorCode, Vec<ListedTransaction>), WireError> {
        let request = ListTransactionsRequest::default()
            .with_state_filters(states.iter().copied().map(text).collect())
            .with_producer_id_filters(producer_ids.iter().copied().map(ProducerId).collect())
            .with_duration_filter(min_duration_ms);
        // The duration filter (KIP-994) came with v1, in Kafka 3.8.
        let oldest = i16::from(min_duration_ms >= 0);
        let response = self.call_within(oldest..=1, &request)?;
        let mut listed: Vec<ListedTransaction> = response
            .transaction_states
            .iter()
            .map(|state| ListedTransaction {
                transactional_id: state.transactional_id.to_string(),
                producer_id: state.producer_id.0,
                state: state.transaction_state.to_string(),
            })
            .collect();
        listed.sort();
        Ok((ErrorCode(response.error_code), listed))
    }
}
