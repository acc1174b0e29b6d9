//! The client side of transactions: transactional, two-phase and idempotent producers, and the read_committed consumer's filter.

mod batches;
mod calls;
mod consumer;
mod errors;
mod idempotent;
mod input;
mod produce;
mod request;
mod responses;
mod state;
mod transaction_manager;
mod two_phase;

#[cfg(test)]
mod tests;

pub use batches::{Batch, Batches, MAX_IN_FLIGHT, Numbered};
pub use consumer::{Consumed, ReadCommittedFilter, Verdict, read_committed};
pub use errors::{Api, Class, classify};
pub use idempotent::IdempotentProducer;
pub use input::{Call, Effect, Input};
pub use produce::NotSplit;
pub use request::{
    Backoff, BatchId, CallError, Cause, ConsumerGroupMetadata, CoordinatorKey, OffsetAndMetadata,
    Operation, ProduceBatch, Request, Response,
};
pub use state::State;
pub use transaction_manager::{ProducerConfig, TransactionManager};
pub use two_phase::{TwoPhaseConfig, TwoPhaseInput, TwoPhaseManager};
