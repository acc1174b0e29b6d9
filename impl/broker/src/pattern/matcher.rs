//! Whole-string matching at a metered cost.

use std::collections::BTreeSet;

use regex_automata::Anchored;
use regex_automata::MatchKind;
use regex_automata::hybrid::LazyStateID;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{NFA, WhichCaptures};
use regex_automata::util::start;
use regex_syntax::hir::{Hir, Look};

use super::error::{MAX_STATES, PatternError};
use super::syntax;

/// Stops the compiler before it builds a huge NFA.
const COMPILER_BYTES: usize = 4 << 20;
/// The lazy DFA drops its states when they exceed this.
const DFA_CACHE_BYTES: usize = 2 << 20;

/// The matching work that one request may still do, in NFA states visited.
#[derive(Debug)]
pub(crate) struct Budget(usize);

impl Budget {
    /// Enough for the largest pattern on the longest topic name (249 bytes), so a resumed resolution always advances.
    pub(super) const FULL: usize = 256 * MAX_STATES;

    pub(super) fn spend(&mut self, steps: usize) -> Result<(), PatternError> {
        let left = self.0.checked_sub(steps);
        self.0 = left.unwrap_or(0);
        left.map(drop).ok_or(PatternError::BudgetExhausted)
    }
}

impl Default for Budget {
    fn default() -> Self {
        Self(Self::FULL)
    }
}

/// A compiled RE2/J pattern, without capture groups.
#[derive(Debug)]
pub(crate) struct Pattern {
    dfa: DFA,
    cache: Cache,
    /// States whose end-of-input transition is cached; the DFA reports that only for byte transitions.
    finished: BTreeSet<LazyStateID>,
    /// How often the cache had been cleared when `finished` was last valid.
    clear_count: usize,
}

impl Pattern {
    pub(crate) fn new(pattern: &str) -> Result<Self, PatternError> {
        let whole = Hir::concat(vec![syntax::parse(pattern)?, Hir::look(Look::End)]);
        let config = NFA::config()
            .which_captures(WhichCaptures::None)
            .nfa_size_limit(Some(COMPILER_BYTES));
        let nfa = NFA::compiler().configure(config).build_from_hir(&whole);
        let nfa = nfa.ok().filter(|it| it.states().len() <= MAX_STATES);
        let config = DFA::config()
            .match_kind(MatchKind::All)
            .cache_capacity(DFA_CACHE_BYTES)
            .skip_cache_capacity_check(true);
        let dfa = nfa.and_then(|it| DFA::builder().configure(config).build_from_nfa(it).ok());
        let dfa = dfa.ok_or(PatternError::TooLarge)?;
        Ok(Self {
            cache: dfa.create_cache(),
            dfa,
            finished: BTreeSet::new(),
            clear_count: 0,
        })
    }

    /// Whether the pattern matches all of `text`.
    ///
    /// A transition that the DFA must compute is charged as a visit to every NFA state. Cached transitions are free: they
    /// cost about as much as copying the text.
    pub(crate) fn matches(
        &mut self,
        text: &str,
        budget: &mut Budget,
    ) -> Result<bool, PatternError> {
        // The DFA is configured never to give up, but its API is still fallible.
        const GAVE_UP: PatternError = PatternError::BudgetExhausted;
        const ALLOCATION_STEPS: usize = 64;
        let (dfa, cache) = (&self.dfa, &mut self.cache);
        let miss = dfa.get_nfa().states().len() + ALLOCATION_STEPS;
        let anchored = start::Config::new().anchored(Anchored::Yes);
        let mut state = dfa.start_state(cache, &anchored).or(Err(GAVE_UP))?;
        for byte in text.bytes() {
            // A match can only end with the input, so before that the dead state is the only tagged one.
            if state.is_tagged() {
                return Ok(false);
            }
            if dfa.next_state_untagged(cache, state, byte).is_unknown() {
                budget.spend(miss)?;
            }
            state = dfa.next_state(cache, state, byte).or(Err(GAVE_UP))?;
        }
        if self.clear_count != cache.clear_count() {
            self.clear_count = cache.clear_count();
            self.finished.clear();
        }
        if !self.finished.contains(&state) {
            budget.spend(miss)?;
            self.finished.insert(state);
        }
        Ok(dfa
            .next_eoi_state(cache, state)
            .or(Err(GAVE_UP))?
            .is_match())
    }

    pub(super) fn memory_usage(&self) -> usize {
        self.dfa.get_nfa().memory_usage() + self.cache.memory_usage()
    }
}
