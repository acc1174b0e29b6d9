//! Searches the pairs of a model state and a Kafka state, breadth first.
//!
//! Only outputs are compared. But Kafka's fields are part of a pair, so the search follows a wrong field until an output shows it.

use std::cell::LazyCell;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::io;
use std::rc::Rc;

use fencepost_harness::kafka_server::resolve_classpath;
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec_models::scenarios;
use itertools::Itertools;

use crate::explain::Explainer;
use crate::input::Input;
use crate::kafka::{self, Kafka, Observation};
use crate::model::{Model, SCENARIO, Step};
use crate::report::{Difference, Report, Search, classify};
use crate::scope::{SCOPES, Scope};
use crate::state::State;

/// The limit on Kafka states for one model state. A patch may add a counter, which has no bound.
const MAX_VARIANTS: usize = 16;
const OUT_OF_SCOPE: [&str; 3] = [
    "races inside a handler, and exceptions that change no output",
    "KafkaApis, partitions, the group coordinator and consumers",
    "several transactional IDs, failed producer ID allocation and KIP-939",
];

/// How a search has reached a state.
#[derive(Clone)]
struct Path<'a> {
    start: Rc<State>,
    inputs: Vec<Input<'a>>,
    /// The lines for the driver.
    text: String,
}

impl<'a> Path<'a> {
    fn then(&self, input: Input<'a>, step: &Step) -> Self {
        Self {
            start: Rc::clone(&self.start),
            inputs: [&self.inputs[..], &[input]].concat(),
            text: format!("{};{}", self.text, step.line),
        }
    }
}

struct Comparison<'a> {
    kafka: Kafka,
    errors: &'a str,
    sets: &'a [RuleSet],
    model: Model,
    /// Each setting, with the model that lacks it and the number of steps in which that shows.
    settings: Vec<(&'a Setting, Model, u64)>,
    /// Each with the start and the inputs of its sequence.
    differences: BTreeMap<String, (Difference, Path<'a>)>,
    skipped: BTreeMap<&'static str, u64>,
    is_cut: bool,
}

/// Compares the classes with the model, under a variant of Kafka's rules and further settings. An error means no verdict.
/// `on_search` receives each finished search of the coordinator.
pub fn compare(
    classpath: &str,
    sets: &[RuleSet],
    variant: impl Fn(&Entry) -> Entry,
    settings: &[Setting],
    progress: impl Fn(&str),
    on_search: impl Fn(&Search),
) -> io::Result<Report> {
    let entry = variant(&scenarios::named(SCENARIO).expect("a valid scenario"));
    let without = |setting| {
        let others = settings.iter().filter(|other| *other != setting).cloned();
        (
            setting,
            Model::new(&entry.with_settings(&others.collect_vec())),
            0,
        )
    };
    progress("resolving the classpath and compiling the driver");
    let classpath = resolve_classpath(classpath).map_err(io::Error::other)?;
    let kafka = Kafka::start(&kafka::COORDINATOR, &classpath)?;
    let (classes, errors) = kafka.ready()?;
    let mut comparison = Comparison {
        kafka,
        errors: &errors,
        sets,
        model: Model::new(&entry.with_settings(settings)),
        settings: settings.iter().map(without).collect(),
        differences: BTreeMap::new(),
        skipped: BTreeMap::new(),
        is_cut: false,
    };
    let mut report = Report {
        classes,
        ..Report::default()
    };
    // It runs meanwhile, in a JVM of its own.
    let mut producer = Kafka::start(&kafka::PRODUCER, &classpath)?;
    producer.send(&sets.iter().map(|set| set.name()).join(","));
    for scope in SCOPES
        .iter()
        .filter(|scope| !scope.versions(sets).is_empty())
    {
        progress(&format!("searching: {}", scope.name));
        let search = comparison.search(scope)?;
        on_search(&search);
        report.searches.push(search);
    }
    for (setting, _, steps) in comparison.settings {
        report.rules.insert(setting.to_string(), steps);
        let reason = format!("{setting} changes no compared step");
        report.inconclusive.extend((steps == 0).then_some(reason));
    }
    let reason = format!("Kafka has more than {MAX_VARIANTS} states for one state of the model");
    report
        .inconclusive
        .extend(comparison.is_cut.then_some(reason));
    let explainer = LazyCell::new(|| Explainer::new(&entry.with_settings(settings)));
    for (mut difference, path) in comparison.differences.into_values() {
        difference.explained_by = explainer.explain(&path.start, &path.inputs, &difference);
        report.differences.push(difference);
    }
    report.differences.sort_by_key(|kind| kind.inputs.len());
    let skipped = comparison
        .skipped
        .iter()
        .map(|(what, steps)| format!("{what} ({steps} steps)"));
    report.not_compared = skipped.chain(OUT_OF_SCOPE.map(String::from)).collect();
    progress("searching: the producer");
    if let Err(error) = report.producer.collect(&producer) {
        let reason = format!("the producer's search is incomplete: {error}");
        report.inconclusive.push(reason);
    }
    Ok(report)
}

impl<'a> Comparison<'a> {
    fn search(&mut self, scope: &Scope) -> io::Result<Search> {
        let mut search = Search {
            name: scope.name,
            ..Search::default()
        };
        let mut queue = VecDeque::from_iter(scope.versions(self.sets).into_iter().map(|version| {
            let state = State::new(version, scope);
            let path = Path {
                text: state.start_line(),
                start: Rc::new(state.clone()),
                inputs: Vec::new(),
            };
            (state, path)
        }));
        let mut seen = HashMap::<_, Vec<_>>::new();
        while let Some((state, path)) = queue.pop_front() {
            let steps = self.model_steps(scope, &state);
            let lines = steps
                .iter()
                .map(|(_, step)| step.line.as_str())
                .collect_vec();
            let observations = self.kafka.try_each(&path.text, &lines)?;
            search.states += 1;
            for ((input, step), observed) in steps.into_iter().zip(observations) {
                let differs = step.output != observed.output;
                search.steps += 1;
                search.differing_steps += u64::from(differs);
                if differs && !self.note_difference(&path.then(input, &step), &step, &observed) {
                    *self
                        .skipped
                        .entry("what follows a diverging step")
                        .or_default() += 1;
                } else if scope.contains(&step.next) {
                    let variants = seen.entry(step.next.key()).or_default();
                    let variant = (
                        observed.fields,
                        observed.updated == Some(step.next.times.updated),
                    );
                    let is_new = !variants.contains(&variant);
                    self.is_cut |= is_new && variants.len() == MAX_VARIANTS;
                    if is_new && variants.len() < MAX_VARIANTS {
                        variants.push(variant);
                        let path = path.then(input, &step);
                        queue.push_back((step.next, path));
                    }
                }
            }
        }
        Ok(search)
    }

    fn model_steps(&mut self, scope: &Scope, state: &State) -> Vec<(Input<'a>, Step)> {
        let mut steps = Vec::new();
        for input in scope.inputs(state, self.errors, self.sets.contains(&RuleSet::Upgrade)) {
            match self.model.step(state, input) {
                Ok(step) => {
                    for (_, other, changed) in &mut self.settings {
                        *changed += u64::from(other.step(state, input).as_ref() != Ok(&step));
                    }
                    steps.push((input, step));
                }
                Err(what) => *self.skipped.entry(what).or_default() += 1,
            }
        }
        steps
    }

    /// Returns whether later steps can still be compared.
    fn note_difference(&mut self, path: &Path<'a>, step: &Step, observed: &Observation) -> bool {
        let lines = path.text.split(';');
        let inputs = lines.filter_map(|line| line.splitn(3, ' ').last());
        let verb = step.line.split(' ').nth(2).unwrap_or_default();
        let (kinds, is_in_step) = classify(verb, &step.output, &observed.output);
        for kind in kinds {
            let entry = self.differences.entry(kind.clone());
            let (known, known_path) =
                entry.or_insert_with(|| (Difference::default(), path.clone()));
            known.steps += 1;
            if known.steps == 1 || inputs.clone().count() < known.inputs.len() {
                known_path.clone_from(path);
                *known = Difference {
                    kind,
                    steps: known.steps,
                    inputs: inputs.clone().map_into().collect(),
                    model: step.output.split(';').map_into().collect(),
                    kafka: observed.output.split(';').map_into().collect(),
                    exception: Some(observed.exception.clone()).filter(|text| !text.is_empty()),
                    explained_by: Vec::new(),
                };
            }
        }
        is_in_step
    }
}
