//! Kafka's transaction protocol as sans-IO state machines: no sockets, clocks, locks or disks.
//!
//! | State machine | Entry point | Responsibility |
//! |---|---|---|
//! | transaction coordinator | [`coordinator::Coordinator::step`] | producer IDs and epochs, transaction state, markers |
//! | partition | [`partition::Partition::handle`] | idempotence, verification, last stable offset, aborted transactions |
//! | group coordinator | [`group::GroupCoordinator::handle`] | committed offsets, classic and KIP-848 membership |
//! | producer | [`client::TransactionManager::step`] | the client side of a transaction |
//! | two-phase producer | [`client::TwoPhaseManager::step`] | prepared transactions (KIP-939) |
//! | idempotent producer | [`client::IdempotentProducer::step`] | sequences and epoch bumps without a transactional ID |
//!
//! The caller passes in one input at a time, carries out the returned effects (appends, requests, responses) in order, and
//! reports their results as further inputs. [`batch`] and [`records`] implement Kafka's log formats.
//!
//! The crate shares no code with the model in `fencepost-spec`, so comparing the two can expose a bug in either.
//!
//! # Example
//!
//! A coordinator responds to InitProducerId only after its caller has reported that the log entry is written. The example
//! `commit_transaction` continues to a commit.
//!
//! ```
//! use fencepost::coordinator::*;
//! use fencepost::types::{CoordinatorEpoch, ProducerId, Timestamp, TransactionVersion, TransactionalId};
//!
//! let config = Config { transaction_log_partitions: 1, ..Config::default() };
//! let mut coordinator = Coordinator::new(config, TransactionVersion::V2);
//! let mut step = |input| Vec::from_iter(coordinator.step(input, Timestamp::from_millis(0)));
//!
//! // It becomes the leader of an empty transaction log, and gets producer IDs to assign.
//! let (partition, coordinator_epoch) = (0, CoordinatorEpoch::new(0));
//! step(Input::Leadership(Leadership::Elected { partition, coordinator_epoch }));
//! step(Input::Leadership(Leadership::Loaded { partition, coordinator_epoch }));
//! step(Input::ProducerIdBlockArrived(Some(ProducerIdBlock { first: ProducerId::new(42), len: 1000 })));
//!
//! let request = Request::InitProducerId(InitProducerId {
//!     version: 5,
//!     transactional_id: Some(TransactionalId::new("shop")),
//!     transaction_timeout_ms: 60_000,
//!     expected_producer_id: None,
//!     expected_producer_epoch: None,
//!     enable_2pc: false,
//!     keep_prepared_txn: false,
//!     authorization: Authorization::Allowed,
//!     two_phase_commit_authorization: Authorization::Allowed,
//! });
//! let effects = step(Input::Request(Correlation(0), request));
//! let [Effect::Append { ticket, .. }] = &effects[..] else { panic!("{effects:?}") };
//!
//! let effects = step(Input::AppendFinished(ticket.clone(), AppendOutcome::Written));
//! let [Effect::Reply(_, Response::InitProducerId(Ok(response)))] = &effects[..] else { panic!("{effects:?}") };
//! assert_eq!(response.producer.producer_id, ProducerId::new(42));
//! ```

pub mod batch;
pub mod client;
#[doc(hidden)]
pub mod connection_fence;
pub mod coordinator;
pub mod error_code;
#[doc(hidden)]
pub mod first_batch;
pub mod group;
#[doc(hidden)]
pub mod operator_marker;
pub mod partition;
#[doc(hidden)]
pub mod protocol_fixes;
pub mod records;
pub mod types;
mod varint;
