//! Follows both coordinators from one start state at a time.

use super::append_errors;
use super::inputs::{self, Input, WRITTEN};
use super::pair::{Mismatch, Pair, compare};
use super::text;
use crate::equivalence::setting::Setting;
use crate::equivalence::summary::{Difference, Summary};
use fencepost_spec::actors::coordinator::TransactionMetadata;

/// Far more pairs than any start state leads to.
const MAX_PAIRS: usize = 1000;

pub(super) struct Search<'a> {
    setting: &'a Setting,
    pub counts: Summary,
}

/// The inputs that may change a state, each with the pair that follows it.
type Successors = Vec<(Input, Pair)>;

impl<'a> Search<'a> {
    pub(super) fn new(setting: &'a Setting) -> Self {
        Self {
            setting,
            counts: Summary::default(),
        }
    }

    /// Compares every input in the start state of `record`, and in every pair between it and the next start state.
    pub(super) fn induct(
        &mut self,
        record: Option<TransactionMetadata>,
    ) -> Result<(), Box<Difference>> {
        let setting = self.setting;
        let report = |path: &[Input], mismatch| text::of_path(setting, record, path, mismatch);
        let start = Pair::load(setting, record).map_err(|mismatch| report(&[], mismatch))?;
        self.counts.start_states += 1;
        let mut found = vec![(Vec::new(), start)];
        let mut visited = 0;
        while let Some((path, pair)) = found.get(visited) {
            visited += 1;
            self.counts.states += 1;
            let path: Vec<Input> = path.clone();
            let then = |input| [&path[..], &[input]].concat();
            if visited > MAX_PAIRS {
                return Err(report(&path, Mismatch::NoReturn));
            }
            if inputs::is_appending(pair.model.slot()) {
                self.counts.steps += append_errors::others().count() as u64;
                append_errors::compare(pair).map_err(|(input, it)| report(&then(input), it))?;
            }
            let inputs = inputs::all(pair.model.slot(), setting.level);
            let successors = self.successors(pair, &inputs);
            for (input, next) in successors.map_err(|(input, it)| report(&then(input), it))? {
                let is_known = found.iter().any(|(_, known)| known.has_state_of(&next));
                // Only a new record can lead to another start state.
                if is_known || input == WRITTEN && next.is_start_state(setting) {
                    continue;
                }
                found.push((then(input), next));
            }
        }
        Ok(())
    }

    /// Compares the usual requests after loading `record`. Their appends succeed.
    pub(super) fn sweep(&mut self, record: TransactionMetadata) -> Result<(), Box<Difference>> {
        let setting = self.setting;
        let report = |path: &[Input], it| text::of_path(setting, Some(record), path, it);
        let start = Pair::load(setting, Some(record)).map_err(|it| report(&[], it))?;
        let successors = self.successors(&start, &inputs::of_sweep(&record));
        for (input, mut pair) in successors.map_err(|(input, it)| report(&[input], it))? {
            let mut path = vec![input];
            while let Some(input) = inputs::towards_completion(pair.model.slot()) {
                path.push(input);
                self.counts.steps += 1;
                pair.step(setting, &input).map_err(|it| report(&path, it))?;
            }
        }
        Ok(())
    }

    /// Gives each input to a copy of `pair`.
    fn successors(
        &mut self,
        pair: &Pair,
        inputs: &[Input],
    ) -> Result<Successors, (Input, Mismatch)> {
        self.counts.steps += inputs.len() as u64;
        // Most inputs are rejected, and copying and comparing production's state would take most of their time. They share one
        // copy, unless that shows a mismatch, whose cause could then be an earlier input.
        self.compare_inputs(pair, inputs, true)
            .or_else(|_| self.compare_inputs(pair, inputs, false))
    }

    fn compare_inputs(
        &self,
        pair: &Pair,
        inputs: &[Input],
        shares_copy: bool,
    ) -> Result<Successors, (Input, Mismatch)> {
        let current = pair.model.slot().metadata;
        let (mut model, mut shared) = (pair.model.clone(), pair.production.clone());
        let mut successors = Vec::new();
        for (position, input) in (1..).zip(inputs) {
            let expected = model.step(self.setting, input).messages;
            // Production still counts the markers of an abandoned transaction, which the model does not.
            let is_counted = matches!(input, Input::MarkerResult(..)) && expected.is_empty();
            let is_ignored = model == pair.model && !is_counted;
            let sent = if is_ignored {
                shared.step(input, current.as_ref())
            } else {
                let mut production = pair.production.clone();
                let sent = production.step(input, current.as_ref());
                let model = std::mem::replace(&mut model, pair.model.clone());
                successors.push((*input, Pair { model, production }));
                sent
            };
            compare(self.setting, &expected, sent).map_err(|mismatch| (*input, mismatch))?;
            if (!shares_copy || position == inputs.len()) && shared != pair.production {
                return Err((*input, Mismatch::HiddenChange));
            }
        }
        Ok(successors)
    }
}
