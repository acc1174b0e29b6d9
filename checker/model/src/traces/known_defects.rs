//! Recognizes the catalogue's defects in a counterexample of any scenario.
//!
//! A repair can prevent a trace by accident, by changing a step that another bug merely passes through. So a defect explains a
//! violation only if the trace also has that defect's signs.

use super::file::Trace;
use super::path::Path;
use super::run::Run;
use crate::defects::{CATALOGUE, DEFECTS, Defect};
use crate::model::{Model, Target};
use crate::notation::Event;
use fencepost_spec::properties::Id;
use fencepost_spec::rules::Client;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec_models::scenarios::waiver;

impl Defect {
    /// The defect for whose condition `find` has found this trace.
    pub fn found_in(trace: &Trace) -> Option<&'static Self> {
        DEFECTS
            .iter()
            .filter(|defect| defect.is_in(&trace.target))
            .find(|defect| {
                let condition = defect.query();
                condition.is_some_and(|it| Trace::description_for(&it) == trace.description)
            })
    }
}

/// The steps of `run` without the mutant and the rule changes that Kafka lacks, if they still violate the property.
pub(super) fn under_kafkas_rules(run: &Run, property: Id) -> Option<Run> {
    let kafka = kafkas_rules(&run.trace.target);
    if kafka.modification() == run.trace.target.modification() {
        return Some(run.clone());
    }
    run.counterpart(&kafka, property)
}

/// The defect that a run needs in order to violate the property, whatever else it needs.
pub(super) fn defect_in(run: &Run, property: Id) -> Option<&'static Defect> {
    // The catalogue says nothing about a user's invariant, even if a defect's repair would prevent the trace.
    if property.is_invariant() {
        return None;
    }
    match run.trace.target.entry() {
        Some(_) => Evidence::new(run).defect(property),
        None => of_other_model(run, property),
    }
}

/// The other models have fixed scenarios, each with at most one known cause, and say which steps are that cause.
fn of_other_model(run: &Run, property: Id) -> Option<&'static Defect> {
    let target = &run.trace.target;
    if !target.known_violations().contains(&property) || !has_known_cause(run) {
        return None;
    }
    let mut defects = CATALOGUE.iter();
    defects.find(|defect| defect.scenario == target.scenario.name)
}

/// Whether a run of another model than the protocol model has a step that causes its known violations.
pub(super) fn has_known_cause(Run { model, path, .. }: &Run) -> bool {
    let Path { actions, states } = path;
    (0..actions.len()).any(|at| model.is_known_cause(&states[at], &actions[at], &states[at + 1]))
}

/// Why Kafka does not promise the property after the faults that a run has, such as an operator's marker.
pub(super) fn waiver_of(run: &Run, property: Id) -> Option<&'static str> {
    let (entry, rules) = run.trace.target.entry()?;
    let mut scenario = entry.scenario(rules);
    scenario.budgets = run.faults()?;
    waiver(&scenario, property)
}

/// A counterexample in the protocol model.
struct Evidence<'a> {
    run: &'a Run,
    /// The properties that it violates, as a mask.
    violated: u32,
    /// The text of each step.
    steps: Vec<String>,
}

/// What a repair does to a trace.
struct Effect {
    /// The index of the first step that it disables or visibly changes; the number of steps if it changes only what can follow.
    at: usize,
    /// The violations that it prevents, as a mask.
    prevented: u32,
}

impl<'a> Evidence<'a> {
    fn new(run: &'a Run) -> Self {
        let Run { model, path, .. } = run;
        let steps = (0..path.actions.len()).map(|at| text_of(&path.event(model, at)));
        Self {
            run,
            violated: run.violations_along(model, path),
            steps: steps.collect(),
        }
    }

    /// A trace can need several defects. The most specific one names it, and among equals the first to strike.
    fn defect(&self, property: Id) -> Option<&'static Defect> {
        if waiver_of(self.run, property).is_some() {
            return None;
        }
        let text = self.steps.concat();
        let shows = |defect| Some((defect, self.effect_of_repairing(defect, &text)?));
        let prevents = |(defect, effect): &(&Defect, Effect)| {
            let only = &defect.signs.only_violates;
            effect.prevented & property.bit() != 0 && (only.is_empty() || only.contains(&property))
        };
        let rank = |(defect, effect): &(&Defect, Effect)| {
            let has_property = |it: &Defect| it.number == defect.number && it.property == property;
            (
                !defect.summary().is_reproduced(),
                !CATALOGUE.iter().any(has_property),
                effect.at,
            )
        };
        let shown = CATALOGUE.iter().filter_map(shows);
        let (defect, _) = shown.filter(prevents).min_by_key(rank)?;
        Some(defect)
    }

    /// `None` if the trace lacks the defect's signs. `text` is that of all steps.
    fn effect_of_repairing(&self, defect: &Defect, text: &str) -> Option<Effect> {
        let (signs, (entry, rules)) = (&defect.signs, self.run.trace.target.entry()?);
        // librdkafka uses TV1 even if the broker offers TV2.
        let mixes_versions = rules == RuleSet::Upgrade
            || rules == RuleSet::Tv2 && entry.clients().include(Client::Librdkafka);
        let has_version = mixes_versions || signs.only_under.is_none_or(|it| it == rules);
        if !has_version || !signs.needs.iter().all(|it| has_phrases(text, it)) {
            return None;
        }
        let (first, others) = signs.repairs.split_first()?;
        let mut effect = self.effect_of(first)?;
        let step = self.steps.get(effect.at).map_or("", String::as_str);
        if signs.at.is_some_and(|phrases| !has_phrases(step, phrases)) {
            return None;
        }
        for repair in others {
            effect.prevented &= self.effect_of(repair)?.prevented;
        }
        Some(effect)
    }

    /// `None` if every violation survives the repair.
    fn effect_of(&self, repair: &str) -> Option<Effect> {
        let model = self.run.trace.target.with_lines(repair).model();
        let path = Path::along(&self.run.path, &model, &self.run.trace);
        let prevented = self.violated & !self.run.violations_along(&model, &path);
        if prevented == 0 {
            return None;
        }
        let is_same = |at: &usize| text_of(&path.event(&model, *at)) == self.steps[*at];
        let at = (0..path.actions.len()).take_while(is_same).count();
        Some(Effect { at, prevented })
    }
}

/// A target without its mutant, and with only the rule changes that leave it a model of Kafka.
fn kafkas_rules(target: &Target) -> Target {
    let rules = target.rules;
    let mut settings = target.settings().to_vec();
    settings.retain(|setting| {
        let setting = setting.to_string();
        // These lift or add an assumption, or are a broker's setting. Under TV2, the Java producer's sender thread really does not
        // wait, although most scenarios assume that it does.
        setting.starts_with("allow.")
            || setting.starts_with("assume.")
            || setting.starts_with("verification=")
            || setting == "client.end_waits_for_registration=off" && rules == RuleSet::Tv2
    });
    target.with_changes(None, &settings)
}

/// Every row of a step, one per line.
pub(super) fn text_of(event: &Event) -> String {
    String::from_iter(event.rows().map(|row| format!("{row}\n")))
}

/// Whether the text matches `A … B | C`: it has A and later B, or it has C.
pub(super) fn has_phrases(text: &str, phrases: &str) -> bool {
    phrases.split(" | ").any(|sequence| {
        let mut phrases = sequence.split(" … ");
        let rest = phrases.try_fold(text, |rest, phrase| Some(rest.split_once(phrase)?.1));
        rest.is_some()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::builtin_traces;
    use crate::traces::known_defect;
    use std::collections::BTreeSet;

    /// The saved counterexamples that need their mutant, each with the violated property.
    fn planted_bugs() -> Vec<(&'static str, Trace, Id)> {
        let read = |name: &'static str| {
            let trace = Trace::read(name.as_ref()).expect("a built-in trace");
            let property = trace.violates().filter(|_| trace.target.mutant.is_some())?;
            let is_known = trace.target.known_violations().contains(&property);
            (!is_known).then_some((name, trace, property))
        };
        let bugs = Vec::from_iter(builtin_traces::names().into_iter().filter_map(read));
        assert!(bugs.len() > 100, "{}", bugs.len());
        bugs
    }

    #[test]
    fn a_planted_bug_is_not_a_known_defect() {
        for (name, trace, property) in planted_bugs() {
            let defect = known_defect(&trace, property);
            assert!(defect.is_none(), "{name}: {defect:?}");
        }
    }

    /// A bug that Kafka has and the catalogue lacks is not announced as a mutant, so only the repairs and signs can reject it.
    #[test]
    fn a_planted_bug_that_passes_for_kafkas_own_gets_no_other_defects_name() {
        let mut named = BTreeSet::new();
        for (name, trace, property) in planted_bugs() {
            if trace.target.entry().is_some() {
                let defect = defect_in(&Run::of(&trace), property);
                let mutant = trace.target.mutant_id().expect(name);
                named.extend(defect.map(|it| (mutant, it.summary().name)));
            }
        }
        // This mutant only removes the client's protection against that very defect, so the name is right.
        assert_eq!(named, [("M22", "Expired ID")].into());
    }
}
