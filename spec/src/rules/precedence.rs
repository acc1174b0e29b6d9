//! Guard orders for mutation testing: which error a request gets when several of its checks fail.
//!
//! [`ProtocolRules::precedence`](crate::rules::ProtocolRules::precedence) holds one. EndTxn's orders are rules of their own.

use crate::protocol::guard::*;
use crate::rules::value::{Named, Value};
use std::fmt;

/// The guards of each request, in evaluation order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Precedence {
    /// InitProducerId.
    pub init: [InitGuard; 7],
    /// AddPartitionsToTxn and AddOffsetsToTxn, of clients and of partition leaders.
    pub add: [AddGuard; 6],
    /// Produce, at append.
    pub produce: [ProduceGuard; 5],
    /// TxnOffsetCommit, at append.
    pub staging: [StagingGuard; 5],
}

impl Precedence {
    /// Kafka's.
    pub const KAFKA: Self = Self {
        init: INIT_GUARDS,
        add: ADD_GUARDS,
        produce: PRODUCE_GUARDS,
        staging: STAGING_GUARDS,
    };

    /// Kafka's order with each swap of two guards of one request.
    #[inline]
    pub fn swaps() -> Vec<Swap> {
        fn swaps<G: Named, const N: usize>(
            request: &'static str,
            guards: [G; N],
            set: fn(&mut Precedence, [G; N]),
        ) -> impl Iterator<Item = Swap> {
            guards.mutations().into_iter().map(move |guards| {
                let mut precedence = Precedence::KAFKA;
                set(&mut precedence, guards);
                let value = guards.text();
                Swap {
                    request,
                    value,
                    precedence,
                }
            })
        }
        let kafkas = Self::KAFKA;
        let init = swaps("init", kafkas.init, |it, guards| it.init = guards);
        let add = swaps("add", kafkas.add, |it, guards| it.add = guards);
        let produce = swaps("produce", kafkas.produce, |it, guards| it.produce = guards);
        let staging = swaps("group", kafkas.staging, |it, guards| it.staging = guards);
        init.chain(add).chain(produce).chain(staging).collect()
    }
}

/// Kafka's order with two guards swapped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Swap {
    request: &'static str,
    value: String,
    /// The order.
    pub precedence: Precedence,
}

/// In the syntax of a setting: `add.guards=mapping_exists,no_pending_transition,…`.
impl fmt::Display for Swap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.guards={}", self.request, self.value)
    }
}

impl Named for InitGuard {
    const ALL: &'static [Self] = &INIT_GUARDS;
}

impl Named for AddGuard {
    const ALL: &'static [Self] = &ADD_GUARDS;
}

impl Named for ProduceGuard {
    const ALL: &'static [Self] = &PRODUCE_GUARDS;
}

impl Named for StagingGuard {
    const ALL: &'static [Self] = &STAGING_GUARDS;
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn swaps_cover_every_pair_of_guards_of_a_request() {
        let swaps = Precedence::swaps();
        let texts: BTreeSet<_> = swaps.iter().map(Swap::to_string).collect();
        assert_eq!(texts.len(), 21 + 15 + 10 + 10);
        assert!(swaps.iter().all(|it| it.precedence != Precedence::KAFKA));
        let first = "init.guards=keeps_or_expects,authorized,timeout_in_range,no_pending_transition,same_producer_id,nothing_decided,current_epoch";
        assert_eq!(swaps[0].to_string(), first);
    }
}
