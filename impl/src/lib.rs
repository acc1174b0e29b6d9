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

pub mod batch;
pub mod client;
pub mod coordinator;
pub mod error_code;
pub mod group;
pub mod partition;
#[doc(hidden)]
pub mod protocol_fixes;
pub mod records;
pub mod types;
mod varint;
