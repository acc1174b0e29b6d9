//! The runs in which rule values are tested, and which of them can distinguish a value from Kafka's.

use super::value::Value;
use crate::args::{Limits, RulesArg};
use crate::exit::Failure;
use crate::run;
use crate::select::{Run, runs_of};
use fencepost_runs::protocol;
use fencepost_search::Digest;
use fencepost_spec::actors::coordinator::EndTxnRow;
use fencepost_spec::coverage::{Cell, CellRequest, CellState};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::rules::precedence::Precedence;
use fencepost_spec::rules::{Clients, ProtocolRules, Setting};
use fencepost_spec::scenario::{CATALOGUE, Profile};
use fencepost_spec::system::System;
use fencepost_spec::types::{TransactionResult, TransactionVersion};
use fencepost_spec_models::mutants::{MUTANTS, Mutant};
use fencepost_spec_models::scenarios::built_in;
use std::collections::{BTreeSet, HashSet};

/// Scenarios that cover what the default set does not: cells of the EndTxn tables, group members whose transaction has timed out
/// after they lost their input, and an abort under a new producer ID before the previous transaction has completed.
const MORE: [&str; 6] = [
    "rotation-deleted-topic",
    "alone.resent-request.election",
    "two.election.upgrade",
    "group.timer.rebalance",
    "group.timer.member-expiry",
    "group.timer.static-replacement",
];

/// The runs in which values are tried.
#[derive(Default)]
pub(crate) struct CandidateRuns {
    runs: Vec<CandidateRun>,
}

/// A run under Kafka's rules.
#[derive(Clone)]
pub(crate) struct CandidateRun {
    /// The run.
    pub run: Run,
    /// The digest of its states. `None` for a run that is used only if a catalogued mutant changes the same rule.
    pub digest: Option<Digest>,
    /// Whether its search was exhaustive.
    complete: bool,
    /// The decision-table cells that it hits.
    cells: BTreeSet<Cell>,
    /// The guard orders under which some request gets a different response.
    contested: HashSet<Precedence>,
}

impl CandidateRuns {
    /// The default set, a few [`MORE`], and the runs that only mutants use, most of which have no violation without a mutant.
    pub(crate) fn new(values: &[Value], limits: &Limits) -> Result<Self, Failure> {
        let default = CATALOGUE.iter().filter(|it| it.profile == Profile::Default);
        // No mutant of a handler needs a fault inside a broker or a named client.
        let default =
            default.filter(|it| !it.has_internal_faults() && it.clients() == Clients::DEFAULT);
        let more = Vec::from_iter(MORE.into_iter().filter_map(built_in));
        let mut runs: Vec<Run> = default
            .chain(&more)
            .flat_map(|entry| runs_of(entry, RulesArg::All))
            .collect();
        let searched = runs.len();
        runs.extend(of_mutants());
        let orders: Vec<_> = values.iter().filter_map(Value::order).collect();
        let has_rules = orders.len() < values.len();
        let candidate = |at: usize| -> Result<_, Failure> {
            let run = &runs[at];
            let options = run::options(&run::name(run), limits, 1, false);
            let world = System::of(&run.0, run.1);
            let mut candidate = CandidateRun {
                run: run.clone(),
                digest: None,
                complete: true,
                cells: BTreeSet::new(),
                contested: HashSet::new(),
            };
            if has_rules && at < searched {
                let (found, cells) = protocol::cells(&world, &options);
                candidate.digest = Some(found.digest);
                candidate.complete &= found.incomplete.is_none();
                candidate.cells = cells.into_keys().collect();
            }
            if !orders.is_empty() {
                let (found, contested) = protocol::contested(&world, &orders, &options);
                candidate.digest = (at < searched).then_some(found.digest);
                candidate.complete &= found.incomplete.is_none();
                candidate.contested = contested;
            }
            Ok(candidate)
        };
        let threads = limits.thread_count();
        let runs = crate::parallel::in_order(threads, runs.len(), candidate, |_| Ok(()))?;
        Ok(Self { runs })
    }

    /// Whether every search was exhaustive, so that no difference between a value and Kafka's can have been missed.
    pub(crate) fn are_complete(&self) -> bool {
        self.runs.iter().all(|candidate| candidate.complete)
    }

    /// The runs that this value can affect. A single cell's value is tested only in runs that hit the cell, and a guard order
    /// only in runs where it changes some response.
    pub(crate) fn of(&self, value: &Value) -> Vec<&CandidateRun> {
        match value {
            Value::Rule(setting) => self.of_rule(setting),
            Value::Order(swap) => {
                let distinguishes = |it: &&CandidateRun| it.contested.contains(&swap.precedence);
                self.runs.iter().filter(distinguishes).collect()
            }
        }
    }

    /// Runs in which a catalogued mutant changes the same rule come first.
    fn of_rule(&self, setting: &Setting) -> Vec<&CandidateRun> {
        let wanted = cell(setting);
        let decides =
            |seen: &BTreeSet<Cell>| wanted.as_ref().is_none_or(|cell| seen.contains(cell));
        let near = near(setting);
        let matters = |candidate: &&CandidateRun| match candidate.digest {
            Some(_) => decides(&candidate.cells),
            None => near.contains(candidate.run.0.name.as_str()),
        };
        let mut runs: Vec<_> = self.runs.iter().filter(matters).collect();
        runs.sort_by_key(|candidate| !near.contains(candidate.run.0.name.as_str()));
        runs
    }
}

/// The runs that only catalogued mutants use.
fn of_mutants() -> impl Iterator<Item = Run> {
    let plans = MUTANTS.iter().flat_map(|mutant| mutant.plans);
    let names: BTreeSet<_> = plans.map(|plan| plan.scenario).collect();
    let entries = CATALOGUE.iter().filter(move |entry| {
        let named = matches!(entry.profile, Profile::Named);
        named && names.contains(entry.name.as_str())
    });
    entries.flat_map(|entry| runs_of(entry, RulesArg::All))
}

/// The scenarios in which the mutant catalogue checks mutants of the same rule.
fn near(value: &Setting) -> BTreeSet<&'static str> {
    let right = ProtocolRules::kafka(TransactionVersion::Tv2);
    let edits = |mutant: &&Mutant| {
        let mut edited = right.clone();
        mutant.apply(&mut edited);
        let changes = right.settings_to(&edited);
        changes.iter().any(|it| it.rule.key == value.rule.key)
    };
    let plans = MUTANTS.iter().filter(edits).flat_map(|mutant| mutant.plans);
    plans.map(|plan| plan.scenario).collect()
}

/// The cell that a value changes: its prefix in reports, the state, and Kafka's response.
fn cell(value: &Setting) -> Option<Cell> {
    let mut rules = ProtocolRules::kafka(TransactionVersion::Tv2);
    rules.set(value);
    let (cell, _) = rules.end_txn.cell.pop_first()?;
    let response = match cell.row() {
        EndTxnRow::Begin | EndTxnRow::BeginEmpty | EndTxnRow::AlreadyDone => ErrorCode::None,
        EndTxnRow::Refuse(error) => error,
    };
    let request = match (cell.version, cell.result) {
        (TransactionVersion::Tv1, TransactionResult::Commit) => CellRequest::EndTxnTv1Commit,
        (TransactionVersion::Tv1, TransactionResult::Abort) => CellRequest::EndTxnTv1Abort,
        (TransactionVersion::Tv2, TransactionResult::Commit) => CellRequest::EndTxnTv2Commit,
        (TransactionVersion::Tv2, TransactionResult::Abort) => CellRequest::EndTxnTv2Abort,
    };
    Some(Cell {
        request,
        state: CellState::Settled(cell.state),
        answer: response,
    })
}
