//! Chooses the steps of a random walk.
//!
//! A uniform choice spends a fault that is always enabled within the first few steps, and almost never delays a message for a whole
//! round trip. So each fault, and some of the other actions, wait for a step that is drawn in advance. Half the walks also begin
//! by repeating an earlier one up to a rare step, so that a violation that needs several rare steps need not draw them all at once.

use crate::checks::Pacing;
use crate::fingerprint::Fingerprint;
use crate::model::SearchModel;
use crate::path_hits::Path;
use crate::random::Random;
use stateright::Model;
use std::collections::{HashMap, HashSet};

/// The assumed length of a walk, until one has ended.
const FIRST_LENGTH: usize = 64;

/// The schedule of one walk.
pub(crate) struct Schedule<'a, M: Model> {
    /// Without it, nothing waits.
    pacing: Option<&'a Pacing<M>>,
    random: Random,
    /// The positions of its first actions.
    prefix: Vec<u16>,
    step: usize,
    /// The expected length of the walk.
    length: usize,
    /// One in this many actions is delayed: 4, 8 or 16.
    delay_odds: usize,
    /// The step for which each action waits. Faults are keyed by the budgets that they leave, so all ways to inject one wait together.
    due: HashMap<Fingerprint, usize>,
    taken: HashSet<Fingerprint>,
    /// The key of each fault action under the current budgets. It saves computing hundreds of successors that would only wait.
    fault_keys: HashMap<Fingerprint, Fingerprint>,
    /// The step after the latest fault, or after the prefix.
    disturbed_at: usize,
    /// Whether a fault may end a stall, in which every enabled action waits. Otherwise faults are saved for later.
    faults_end_stalls: bool,
}

impl<'a, M: SearchModel> Schedule<'a, M> {
    /// `longest` is the length of the longest walk so far, or 0.
    pub(crate) fn new(
        pacing: Option<&'a Pacing<M>>,
        mut random: Random,
        longest: usize,
        prefix: Vec<u16>,
    ) -> Self {
        Self {
            pacing,
            disturbed_at: prefix.len(),
            taken: HashSet::new(),
            fault_keys: HashMap::new(),
            prefix,
            step: 0,
            length: if longest == 0 { FIRST_LENGTH } else { longest },
            delay_odds: pacing
                .and_then(|_| random.below(3))
                .map_or(0, |shift| 4 << shift),
            faults_end_stalls: pacing.and_then(|_| random.below(2)) == Some(0),
            random,
            due: HashMap::new(),
        }
    }

    /// A random step among those that are due, or else the next to become due, with its action's position in the model's list.
    pub(crate) fn next_step(
        &mut self,
        model: &M,
        state: &M::State,
    ) -> Option<(u16, M::Action, M::State)> {
        let mut listed = Vec::new();
        model.actions(state, &mut listed);
        if let Some(&position) = self.prefix.get(self.step) {
            self.step += 1;
            let action = listed.get(usize::from(position))?;
            return Some((
                position,
                action.clone(),
                model.next_state(state, action.clone())?,
            ));
        }
        let mut listed = Vec::from_iter((0..=u16::MAX).zip(listed));
        let mut earliest: Option<(_, _, _)> = None;
        while let Some(choice) = self.random.below(listed.len()) {
            let (position, action) = listed.swap_remove(choice);
            if let Some((best, ..)) = &earliest
                && let Some(pacing) = self.pacing
                && let Some(key) = self.fault_keys.get(&(pacing.action)(&action))
                && self
                    .due
                    .get(key)
                    .is_some_and(|due| self.rank(*due, true) >= *best)
            {
                continue;
            }
            let Some(next) = model.next_state(state, action.clone()) else {
                continue;
            };
            let Some(pacing) = self.pacing else {
                return Some((position, action, next));
            };
            let budgets = (pacing.budgets)(&next);
            let is_fault = budgets != (pacing.budgets)(state);
            let key = if is_fault {
                self.fault_keys.insert((pacing.action)(&action), budgets);
                budgets
            } else {
                (pacing.action)(&action)
            };
            let due = self.due(key, is_fault);

            let rank = self.rank(due, is_fault);
            if earliest.as_ref().is_none_or(|(best, ..)| rank < *best) {
                earliest = Some((rank, (key, is_fault), (position, action, next)));
            }
            if due <= self.step {
                break;
            }
        }
        let (_, (key, is_fault), step) = earliest?;
        self.due.remove(&key);
        self.taken.insert(key);
        if is_fault {
            self.disturbed_at = self.step + 1;
            self.fault_keys.clear();
        }
        self.step += 1;
        Some(step)
    }

    /// The action with the lowest rank is taken.
    fn rank(&self, due: usize, is_fault: bool) -> (bool, bool, usize) {
        (due > self.step, is_fault && !self.faults_end_stalls, due)
    }

    /// The step for which an action waits, which is drawn when the walk first tries it.
    fn due(&mut self, key: Fingerprint, is_fault: bool) -> usize {
        // A delay matters most for a duplicate, and for what is in flight at a fault.
        let is_critical = self.taken.contains(&key) || self.step < self.disturbed_at + 2;
        let odds = if is_critical { 2 } else { self.delay_odds };
        let mut draw = |bound| self.random.below(bound).unwrap_or(0);
        *self.due.entry(key).or_insert_with(|| {
            // Some defects need their steps close together, and others a whole transaction apart.
            let longest_wait = match is_fault {
                true => self.length.saturating_sub(self.step) >> draw(3),
                false if draw(odds) == 0 => self.length >> draw(2),
                false => 0,
            };
            self.step + draw(longest_wait)
        })
    }
}

/// An action, with the fault budgets that it leaves.
type Situation = (Fingerprint, Fingerprint);

/// How often the walks have met each situation.
#[derive(Default)]
pub(crate) struct Coverage {
    positions: HashMap<Situation, usize>,
    /// In the order of discovery, each with its count and the latest path to it.
    situations: Vec<(u64, Path)>,
}

impl Coverage {
    /// Bounds the memory.
    const CAPACITY: usize = 1 << 16;

    /// Counts the last step of a path.
    pub(crate) fn note(&mut self, situation: Situation, path: &Path) {
        if let Some(&at) = self.positions.get(&situation) {
            let (count, latest) = &mut self.situations[at];
            *count += 1;
            latest.initial = path.initial;
            latest.actions.clone_from(&path.actions);
        } else if self.situations.len() < Self::CAPACITY {
            self.positions.insert(situation, self.situations.len());
            self.situations.push((1, path.clone()));
        }
    }

    /// The actions from this initial state to the rarest of a few random situations; empty for a walk that starts afresh.
    pub(crate) fn rare_path(&self, initial: usize, random: &mut Random) -> Vec<u16> {
        if self.situations.is_empty() || random.below(2) == Some(0) {
            return Vec::new();
        }

        let drawn =
            (0..4).filter_map(|_| self.situations.get(random.below(self.situations.len())?));
        let rarest = drawn
            .filter(|(_, path)| path.initial == initial)
            .min_by_key(|(count, _)| *count);
        rarest.map_or_else(Vec::new, |(_, path)| path.actions.clone())
    }
}
