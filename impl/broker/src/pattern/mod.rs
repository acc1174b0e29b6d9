//! Client-supplied regular expressions: KIP-848 subscriptions and the ListTransactions filter (KIP-1152).
//!
//! Kafka uses RE2/J for both. [`syntax`] parses that dialect, and `regex-automata` matches it with a lazy DFA. Both run on
//! the node thread, so patterns are limited in size and every request has a [`matcher::Budget`]. The budget counts steps rather than
//! time, which keeps the node deterministic.

pub(crate) mod error;
pub(crate) mod matcher;
pub(crate) mod resolver;
mod syntax;
#[cfg(test)]
mod tests;
pub(crate) mod visible;
