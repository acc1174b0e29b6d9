//! DescribeTransactions and DescribeProducers (KIP-664).

use kafka_protocol::messages::describe_producers_request::TopicRequest;
use kafka_protocol::messages::describe_transactions_response::TransactionState;
use kafka_protocol::messages::{DescribeProducersRequest, DescribeTransactionsRequest};

use super::{ErrorCode, Producer, TopicPartition, WireError, only, topic_name, transactional_id};
use crate::Connection;

/// A transactional ID, as its coordinator describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionDescription {
    /// Error code, for example TRANSACTIONAL_ID_NOT_FOUND.
    pub error: ErrorCode,
    /// Kafka's name of the state, for example `Ongoing`.
    pub state: String,
    /// Producer ID and epoch that the coordinator holds.
    pub producer: Producer,
    /// Transaction timeout in milliseconds.
    pub timeout_ms: i32,
    /// When the transaction began, milliseconds since 1970; -1 for none.
    pub start_time_ms: i64,
    /// Partitions of the transaction, sorted.
    pub partitions: Vec<TopicPartition>,
}

/// A producer, as a partition leader describes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActiveProducer {
    /// Producer ID and epoch that the partition holds.
    pub producer: Producer,
    /// Last sequence, -1 for none.
    pub last_sequence: i32,
    /// Epoch of the coordinator whose marker came last, -1 for none.
    pub coordinator_epoch: i32,
    /// First offset of the open transaction, -1 for none.
    pub current_txn_start_offset: i64,
}

impl Connection {
    /// DescribeTransactions v0 for one ID.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn describe_transaction(&mut self, id: &str) -> Result<TransactionDescription, WireError> {
        Ok(only(self.describe_transactions(&[id])?, "transactions")?.1)
    }

    /// DescribeTransactions v0 for several distinct IDs.
    ///
    /// # Errors
    /// As [`Connection::call`]; [`WireError::Malformed`] if the response has another number of entries.
    pub fn describe_transactions(
        &mut self,
        ids: &[&str],
    ) -> Result<Vec<(String, TransactionDescription)>, WireError> {
        let request = DescribeTransactionsRequest::default()
            .with_transactional_ids(ids.iter().copied().map(transactional_id).collect());
        let states = self.call_within(0..=0, &request)?.transaction_states;
        if states.len() != ids.len() {
            let counts = format!(
                "{} transactions returned, {} requested",
                states.len(),
                ids.len()
            );
            return Err(WireError::Malformed(counts));
        }
        let entry = |it: &TransactionState| (it.transactional_id.to_string(), description(it));
        Ok(states.iter().map(entry).collect())
    }

    /// DescribeProducers v0 for one partition, sorted by producer ID.
    ///
    /// # Errors
    /// As [`Connection::call`]; [`WireError::Malformed`] on an epoch outside 16 bits.
    pub fn describe_producers(
        &mut self,
        partition: &TopicPartition,
    ) -> Result<(ErrorCode, Vec<ActiveProducer>), WireError> {
        let topic = TopicRequest::default()
            .with_name(topic_name(&partition.topic))
            .with_partition_indexes(vec![partition.partition]);
        let request = DescribeProducersRequest::default().with_topics(vec![topic]);
        let topic = only(self.call(0, &request)?.topics, "topics")?;
        let response = only(topic.partitions, "partitions")?;
        let mut producers = response
            .active_producers
            .iter()
            .map(|active| {
                Ok(ActiveProducer {
                    producer: Producer {
                        id: active.producer_id.0,
                        epoch: i16::try_from(active.producer_epoch).map_err(|_| {
                            WireError::Malformed(format!("epoch {}", active.producer_epoch))
                        })?,
                    },
                    last_sequence: active.last_sequence,
                    coordinator_epoch: active.coordinator_epoch,
                    current_txn_start_offset: active.current_txn_start_offset,
                })
            })
            .collect::<Result<Vec<_>, WireError>>()?;
        producers.sort_by_key(|active| active.producer);
        Ok((ErrorCode(response.error_code), producers))
    }
}

fn description(found: &TransactionState) -> TransactionDescription {
    let mut partitions: Vec<TopicPartition> = found
        .topics
        .iter()
        .flat_map(|topic| {
            topic
                .partitions
                .iter()
                .map(|partition| TopicPartition::new(&topic.topic, *partition))
        })
        .collect();
    partitions.sort();
    TransactionDescription {
        error: ErrorCode(found.error_code),
        state: found.transaction_state.to_string(),
        producer: Producer {
            id: found.producer_id.0,
            epoch: found.producer_epoch,
        },
        timeout_ms: found.transaction_timeout_ms,
        start_time_ms: found.transaction_start_time_ms,
        partitions,
    }
}
