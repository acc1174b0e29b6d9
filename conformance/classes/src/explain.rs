//! Names the rules under which the model would behave like Kafka in a differing sequence.

use fencepost_spec::rules::Rule;
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{Entry, RuleSet};

use crate::input::Input;
use crate::model::Model;
use crate::report::{Difference, Explanation, classify};
use crate::state::State;

pub(crate) struct Explainer {
    model: Model,
    /// Each model that differs from it in one rule.
    others: Vec<(Setting, Model)>,
}

impl Explainer {
    pub(crate) fn new(entry: &Entry) -> Self {
        let current = entry.protocol_rules(RuleSet::Tv2);
        // `end_txn.cell` can describe any response, so it explains none.
        let rules = Rule::all();
        let rules = rules.filter(|rule| rule.key.contains('.') && rule.key != "end_txn.cell");
        let others = rules
            .flat_map(|rule| current.mutations(rule))
            .map(|setting| {
                let model = Model::new(&entry.with_settings(std::slice::from_ref(&setting)));
                (setting, model)
            });
        Self {
            model: Model::new(entry),
            others: others.collect(),
        }
    }

    /// The rules that remove this kind of difference from the last step, and add no other.
    pub(crate) fn explain(
        &self,
        start: &State,
        inputs: &[Input<'_>],
        difference: &Difference,
    ) -> Vec<Explanation> {
        let kafka = difference.kafka.join(";");
        let last = difference.inputs.last().map_or("", String::as_str);
        let verb = last.split(' ').next().unwrap_or_default();
        let (kinds, _) = classify(verb, &difference.model.join(";"), &kafka);
        let explains = |other: &Model| {
            self.replay(other, start, inputs).is_some_and(|output| {
                let (left, _) = classify(verb, &output, &kafka);
                left.iter()
                    .all(|kind| *kind != difference.kind && kinds.contains(kind))
            })
        };
        let found = self.others.iter().filter(|(_, other)| explains(other));
        Vec::from_iter(found.map(|(setting, _)| Explanation {
            rule: setting.to_string(),
            source: setting.rule.source,
        }))
    }

    /// The other model's last output, unless it leaves the sequence before.
    fn replay(&self, other: &Model, start: &State, inputs: &[Input<'_>]) -> Option<String> {
        let (last, earlier) = inputs.split_last()?;
        let (mut state, mut other_state) = (start.clone(), start.clone());
        for input in earlier {
            let step = self.model.step(&state, *input).ok()?;
            let other_step = other.step(&other_state, *input).ok()?;
            let (_, is_in_step) = classify("", &step.output, &other_step.output);
            if !is_in_step {
                return None;
            }
            (state, other_state) = (step.next, other_step.next);
        }
        Some(other.step(&other_state, *last).ok()?.output)
    }
}
