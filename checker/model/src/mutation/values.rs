//! Tests every alternative value of every rule, one at a time, to find which property it violates and in which run.

use super::candidate_runs::CandidateRuns;
use super::value::Value;
use crate::args::Limits;
use crate::exit::Failure;
use crate::run;
use crate::select::Run;
use fencepost_runs::protocol::{self, Found};
use fencepost_spec::properties::Id;
use fencepost_spec::rules::precedence::Precedence;
use fencepost_spec::rules::{ProtocolRules, Rule, Setting};
use fencepost_spec::system::System;
use fencepost_spec::types::TransactionVersion;
use fencepost_spec_models::mutants::SURVIVORS;
use serde::Serialize;

/// The state limit per run in the first pass. Most values cause a violation within it.
const FIRST: u64 = 20_000;

/// The survival reason for a guard order that no run can distinguish from Kafka's.
const NO_RESPONSE_CHANGES: &str = "no response changes in the searched runs";

/// A value that was tried.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Trial {
    /// The rule and its value.
    pub rule: String,
    /// The violation that it causes; `None` if it survives.
    pub killed: Option<Killed>,
    /// Why it survives.
    pub why: Option<&'static str>,
    /// Whether some run's state space differs from that under Kafka's value.
    pub changes: bool,
    /// Runs that were searched.
    pub runs: usize,
    /// Distinct states searched.
    pub distinct: u64,
    /// Whether every search was exhaustive, or a violation was found.
    pub complete: bool,
}

/// The violation that kills a value.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Killed {
    /// The scenario.
    pub scenario: String,
    /// The rule set.
    pub rules: &'static str,
    /// The property.
    pub property: &'static str,
    /// The steps of the shortest counterexample.
    pub steps: usize,
}

impl Trial {
    /// An empty result, with the expected survival reason if there is one.
    fn new(value: &Value) -> Self {
        let survivor = SURVIVORS.iter().find(|it| it.covers(value));
        Self {
            rule: value.to_string(),
            killed: None,
            why: survivor.map(|it| it.why),
            changes: false,
            runs: 0,
            distinct: 0,
            complete: true,
        }
    }

    /// Searches a run for a violation other than its known ones, and records the search.
    fn search(&mut self, at: &Run, value: &Value, limits: &Limits) -> Found {
        let (entry, rules) = at;
        let mut system = System::of(entry, *rules);
        match value {
            Value::Rule(setting) => system.rules.set(setting),
            Value::Order(swap) => system.rules.precedence = swap.precedence,
        }
        // The list of survivors is about what clients observe, so an exception alone (S15) kills no value.
        let known = entry.known_violations(*rules).into_iter();
        let ignored = known.fold(Id::S15.bit(), |mask, id| mask | id.bit());
        let mut options = run::options(&format!("{value} {}", run::name(at)), limits, 1, false);
        options.stop_at_first = true;
        let found = protocol::search_except(&system, ignored, &options);
        self.runs += 1;
        self.distinct += found.distinct;
        self.killed = killed(at, &found);
        self.changes |= self.killed.is_some();
        found
    }

    /// Whether the outcome matches the table of survivors.
    pub(crate) fn is_ok(&self) -> bool {
        self.complete && self.killed.is_none() == self.why.is_some()
    }
}

/// Whether a setting overrides a cell of EndTxn's table with the row that Kafka has there.
fn restates_kafka(setting: &Setting) -> bool {
    let mut rules = ProtocolRules::kafka(TransactionVersion::Tv2);
    rules.set(setting);
    let mut cells = rules.end_txn.cell.iter();
    cells.any(|(cell, row)| cell.row() == *row)
}

/// The values with one of these prefixes, such as `end_txn` or `end_txn.cell=tv1:empty`; all values if there are no prefixes.
pub(crate) fn all(keys: &[String]) -> Result<Vec<Value>, Failure> {
    let right = ProtocolRules::with_kip_939(TransactionVersion::Tv2);
    // These rules apply to the whole run, and each scenario already runs under both versions.
    let own = ["transaction_version", "upgrade"];
    let wanted = |value: &Value| {
        let text = value.to_string();
        keys.is_empty() || keys.iter().any(|it| text.starts_with(it.as_str()))
    };
    let rules = || Rule::all().filter(|rule| rule.is_in_kafka());
    let settings = rules()
        .filter(|rule| !own.contains(&rule.key))
        .flat_map(|rule| right.mutations(rule))
        .filter(|setting| !restates_kafka(setting))
        .map(Value::Rule);
    let orders = Precedence::swaps().into_iter().map(Value::Order);
    let values: Vec<_> = settings.chain(orders).filter(wanted).collect();
    if values.is_empty() {
        let known = rules().map(|rule| rule.key);
        return Err(Failure::unlisted("rule", &keys.join(" "), known, "rules"));
    }
    Ok(values)
}

/// Applies the rule value or guard swap, and searches for a violation that does not occur under Kafka's rules.
pub(crate) fn try_value(value: &Value, candidates: &CandidateRuns, limits: &Limits) -> Trial {
    let mut tried = Trial::new(value);
    let mut left = candidates.of(value);
    let mut first_pass = limits.clone();
    first_pass.max_states = Some(FIRST);
    for limits in [&first_pass, limits] {
        for candidate in std::mem::take(&mut left) {
            let found = tried.search(&candidate.run, value, limits);
            if tried.killed.is_some() {
                return tried;
            }
            let complete = found.incomplete.is_none();
            tried.changes |= complete && candidate.digest.is_some_and(|it| it != found.digest);
            if !complete {
                left.push(candidate);
            }
        }
    }
    tried.complete = left.is_empty() && candidates.are_complete();
    if tried.runs == 0 && value.order().is_some() {
        tried.why = tried.why.or(Some(NO_RESPONSE_CHANGES));
    }
    tried
}

/// Tests a value in one run. Returns `None` if it causes no violation there.
pub(crate) fn try_at(at: &Run, value: &Value, limits: &Limits) -> Option<Trial> {
    let mut tried = Trial::new(value);
    tried.search(at, value, limits);
    tried.killed.is_some().then_some(tried)
}

fn killed((entry, rules): &Run, found: &Found) -> Option<Killed> {
    let hit = found.violations.iter().min_by_key(|hit| hit.trace.len())?;
    Some(Killed {
        scenario: entry.name.clone(),
        rules: rules.name(),
        property: Id::parse(&hit.name)?.name(),
        steps: hit.trace.len(),
    })
}
