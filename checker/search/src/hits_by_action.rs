//! The first violation of each property per *way*: the kind of its last action.

use std::collections::BTreeMap;

use crate::outcome::HitPlace;

/// The maximum number of terminal violations to classify.
const MOST_TERMINAL: usize = 4096;

/// One worker's hits.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct HitsByAction {
    /// The lowest-numbered hit of each bit and way.
    first: BTreeMap<(u32, u16), u64>,
    /// The lowest-numbered terminal violations, in order. They are classified at the end, because their predecessors are
    /// unavailable during expansion.
    terminal: Vec<(u64, u64)>,
}

impl HitsByAction {
    /// Records that state number `state` violates these bits, with `action_kind` as the kind of its last action.
    pub(crate) fn record(&mut self, bits: u64, action_kind: u16, state: u64) {
        for bit in (0..u64::BITS).filter(|bit| bits >> bit & 1 == 1) {
            let first = self.first.entry((bit, action_kind)).or_insert(state);
            *first = state.min(*first);
        }
    }

    /// Records that terminal state number `state` violates these bits.
    pub(crate) fn record_terminal(&mut self, bits: u64, state: u64) {
        // The insertion point is nearly always the end, because a thread visits states mostly in order.
        let at = self.terminal.partition_point(|(before, _)| *before < state);
        if at < MOST_TERMINAL {
            self.terminal.truncate(MOST_TERMINAL - 1);
            self.terminal.insert(at, (state, bits));
        }
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        for ((bit, action_kind), state) in &other.first {
            self.record(1 << bit, *action_kind, *state);
        }
        for (state, bits) in &other.terminal {
            self.record_terminal(*bits, *state);
        }
    }

    /// Bit, way and number of each first hit.
    pub(crate) fn first(&self) -> impl Iterator<Item = (u32, u16, u64)> {
        self.first
            .iter()
            .map(|((bit, action_kind), state)| (*bit, *action_kind, *state))
    }

    /// The state number and violated bits of each terminal violation.
    pub(crate) fn terminal(&self) -> &[(u64, u64)] {
        &self.terminal
    }

    /// The first hit per bit and action kind, including terminal violations, which `action_kind_of` classifies.
    pub(crate) fn all(
        &self,
        action_kind_of: &dyn Fn(u64) -> Option<u16>,
    ) -> Vec<(u32, u64, HitPlace)> {
        let mut all = BTreeMap::new();
        for (key, state) in &self.first {
            all.insert(*key, (*state, HitPlace::State));
        }
        for (state, bits) in &self.terminal {
            let Some(action_kind) = action_kind_of(*state) else {
                continue;
            };
            for bit in (0..u64::BITS).filter(|bit| bits >> bit & 1 == 1) {
                let first = all
                    .entry((bit, action_kind))
                    .or_insert((*state, HitPlace::Terminal));
                if *state < first.0 {
                    *first = (*state, HitPlace::Terminal);
                }
            }
        }
        let hits = all.iter();
        Vec::from_iter(hits.map(|((bit, _), (state, place))| (*bit, *state, *place)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merging_keeps_the_lowest_numbered_violation() {
        let (mut one, mut other) = (HitsByAction::default(), HitsByAction::default());
        one.record(0b101, 7, 30);
        other.record(0b1, 7, 20);
        other.record_terminal(0b1, 10);
        one.merge(&other);
        let first: Vec<_> = one.first().collect();
        assert_eq!(first, [(0, 7, 20), (2, 7, 30)]);
        assert_eq!(
            one.all(&|_| Some(7)),
            [(0, 10, HitPlace::Terminal), (2, 30, HitPlace::State)]
        );
    }

    #[test]
    fn the_lowest_terminal_states_are_kept_regardless_of_insertion_order() {
        let most = MOST_TERMINAL as u64;
        let mut by_action = HitsByAction::default();
        for state in (most..2 * most).chain(0..most / 2) {
            by_action.record_terminal(1, state);
        }
        let kept: Vec<_> = by_action
            .terminal()
            .iter()
            .map(|(state, _)| *state)
            .collect();
        let expected: Vec<_> = (0..most / 2).chain(most..most + most / 2).collect();
        assert_eq!(kept, expected);
    }
}
