//! The default set: a search that reaches each class of an actor's states by its simplest path, and tries every input there.
//!
//! The simplest path needs the fewest features, so that a partial implementation can run as many executions as possible.

use super::coordinator::LoneCoordinator;
use super::domain::{DATA, Domain, OFFSETS, PRODUCER_ID};
use super::execution::{Execution, Feature, Run};
use super::leader::LoneLeader;
use super::leader_inputs::{WINDOW, batch, commit};
use super::rules::{Broker, Rules};
use super::step::Input;
use fencepost_spec::actors::coordinator::{TransactionMetadata, TransactionState};
use fencepost_spec::actors::group::Group;
use fencepost_spec::coverage::Cell;
use fencepost_spec::message::Message;
use fencepost_spec::types::*;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::mem::discriminant;

const NEXT_PRODUCER_ID: ProducerId = ProducerId(10);

/// States that need more features and kinds of event than this are not explored. An initial log counts as a feature.
const MAX_COMPLEXITY: usize = 2;

/// The executions of every actor under both transaction versions.
pub(crate) fn default_set() -> Vec<Execution> {
    let mut all = Vec::new();
    for version in [TransactionVersion::Tv1, TransactionVersion::Tv2] {
        let kafka = Broker::Kafka.rules(version);
        let fencepost = Broker::Fencepost.rules(version);
        all.extend(tour(coordinators(&kafka, &fencepost)));
        let ours = tour(coordinators(&fencepost, &kafka)).into_iter();
        all.extend(ours.filter(|execution| execution.brokers == [Broker::Fencepost]));
        all.extend(tour(partitions(&kafka)));
        all.extend(tour(groups(&kafka)));
    }
    all
}

/// A coordinator with an empty log, and those whose log is at or near the last epoch.
fn coordinators<'a>(rules: &'a Rules, other: &'a Rules) -> Vec<Run<'a, LoneCoordinator>> {
    let near_overflow = TransactionMetadata {
        producer_epoch: ProducerEpoch(ProducerEpoch::EXHAUSTED.0 - 1),
        ..TransactionMetadata::created(PRODUCER_ID, false)
    };
    let start = |record| LoneCoordinator::start(vec![record], NEXT_PRODUCER_ID);
    let run = |record| Run::new(start(record), OFFSETS, rules, Some(other));
    let mut runs = vec![run(None), run(Some(near_overflow))];
    if rules.protocol.transaction_version == TransactionVersion::Tv2 {
        // Only a fence under TV1, before an upgrade, stores this epoch.
        runs.push(run(Some(TransactionMetadata {
            state: TransactionState::CompleteAbort,
            producer_epoch: ProducerEpoch::MAX,
            ..near_overflow
        })));
    }
    runs
}

/// An empty partition, one whose producer has the last epoch, and one that has forgotten a batch.
fn partitions(rules: &Rules) -> Vec<Run<'_, LoneLeader>> {
    let empty = Run::new(LoneLeader::start(DATA[0], None), OFFSETS, rules, None);
    let mut runs = vec![empty.clone()];
    for (epoch, batches) in [
        (ProducerEpoch::EXHAUSTED, 1),
        (ProducerEpoch(3), WINDOW + 1),
    ] {
        let mut run = empty.clone();
        for sequence in (0..).map(Sequence).take(batches) {
            let identity = Identity::new(PRODUCER_ID, epoch);
            let batch = batch(&run.actor, identity, sequence, run.execution.version);
            run = after(&run, Message::Produce(batch));
        }
        runs.push(run);
    }
    runs
}

/// A group without offsets, and one whose committer has the last epoch.
fn groups(rules: &Rules) -> Vec<Run<'_, LoneLeader>> {
    // An older generation must exist, and generation 0 never has members.
    let group = Group {
        generation: Generation(2),
        ..Group::default()
    };
    let empty = Run::new(
        LoneLeader::start(OFFSETS, Some(group)),
        OFFSETS,
        rules,
        None,
    );
    let identity = Identity::new(PRODUCER_ID, ProducerEpoch::EXHAUSTED);
    let commit = commit(&empty.actor, identity, None, empty.execution.version);
    let near_overflow = after(&empty, Message::TxnOffsetCommit(commit));
    vec![empty, near_overflow]
}

fn after<'a>(run: &Run<'a, LoneLeader>, write: Message) -> Run<'a, LoneLeader> {
    let run = run.then(Input::Request(write));
    run.expect("a leader handles any write").settled()
}

/// How many features and kinds of event an execution needs. Any implementation has requests, results and timeouts.
fn complexity(execution: &Execution) -> usize {
    let inputs = execution.steps.iter().map(|step| &step.input);
    let events = inputs.filter(|input| {
        let is_ordinary = matches!(
            input,
            Input::Request(_) | Input::Timeout | Input::Elect(_) | Input::Load(_)
        );
        !is_ordinary && input.result().is_none()
    });
    let features = execution.features.iter();
    features.filter(|it| **it != Feature::InitialLog).count()
        + events.unique_by(|it| discriminant(*it)).count()
}

/// What makes a step worth an execution: no earlier one has had this input with this result.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Novelty<Class> {
    /// The index in [`Domain::inputs`].
    input: usize,
    cell: Option<Cell>,
    outputs: usize,
    brokers: usize,
    /// The coarse class of the state, which counts if the execution is simple, or if the input has effects but no cell.
    class: Option<Class>,
}

fn tour<A: Domain>(starts: Vec<Run<'_, A>>) -> Vec<Execution> {
    let mut search = Search {
        queue: BTreeMap::new(),
        queued: 0,
        explored: BTreeSet::new(),
        tried: BTreeSet::new(),
        executions: Vec::new(),
    };
    starts.into_iter().for_each(|run| search.enqueue(run));
    while let Some((_, run)) = search.queue.pop_first() {
        if search.explored.insert(run.actor.class()) {
            search.explore(&run);
        }
    }
    search.executions
}

struct Search<'a, A: Domain> {
    /// The simplest first. Of equally simple runs, those on which the brokers agree come first, then the shortest.
    queue: BTreeMap<[usize; 5], Run<'a, A>>,
    queued: usize,
    explored: BTreeSet<A::Class>,
    tried: BTreeSet<Novelty<A::Class>>,
    executions: Vec<Execution>,
}

impl<'a, A: Domain> Search<'a, A> {
    fn enqueue(&mut self, run: Run<'a, A>) {
        let execution = &run.execution;
        let complexity = complexity(execution);
        let is_near_overflow = execution.features.contains(&Feature::InitialLog);
        if complexity + usize::from(is_near_overflow) > MAX_COMPLEXITY
            || self.explored.contains(&run.actor.class())
        {
            return;
        }
        self.queued += 1;
        let order = [
            complexity,
            execution.features.len(),
            usize::from(execution.brokers.len() == 1),
            execution.steps.len(),
            self.queued,
        ];
        self.queue.insert(order, run);
    }

    fn explore(&mut self, run: &Run<'a, A>) {
        // Requests that change nothing share an execution, if they have the same type and needs.
        let mut chains: Vec<Run<'a, A>> = Vec::new();
        let inputs = run.actor.inputs(run.execution.version);
        for (index, input) in inputs.into_iter().enumerate() {
            let Some(next) = input.clone().and_then(|input| run.then(input)) else {
                continue;
            };
            let novelty = novelty(run, index, &next);
            let in_any_class = Novelty {
                class: None,
                ..novelty
            };
            let is_new = self.tried.insert(novelty);
            self.tried.insert(in_any_class);
            if !next.is_unchanged_since(run) {
                if is_new {
                    self.executions.push(next.clone().finish());
                }
                for run in successors(Some(next), Run::then_awaited) {
                    self.enqueue(run);
                }
            } else if is_new {
                match chains.iter_mut().find(|chain| is_alike(chain, &next)) {
                    Some(chain) => chain
                        .execution
                        .steps
                        .extend(next.execution.steps.last().cloned()),
                    None => chains.push(next),
                }
            }
        }
        self.executions.extend(chains.into_iter().map(Run::finish));
    }
}

fn novelty<A: Domain>(before: &Run<'_, A>, input: usize, after: &Run<'_, A>) -> Novelty<A::Class> {
    let (mut cell, mut outputs) = (None, 0);
    // A write is decided only after its verification.
    for run in successors(Some(after.clone()), Run::then_awaited) {
        let step = run.execution.steps.last().expect("a step was taken");
        (cell, outputs) = (step.cell, outputs + step.outputs.len());
        if cell.is_some() {
            break;
        }
    }
    let is_simple = complexity(&after.execution) == 0;
    let class = if is_simple || cell.is_none() && outputs > 0 {
        Some(before.actor.coarse_class())
    } else {
        None
    };
    Novelty {
        input,
        cell,
        outputs,
        brokers: after.execution.brokers.len(),
        class,
    }
}

/// Whether two runs need the same of an implementation, and end with the same kind of request.
fn is_alike<A>(left: &Run<'_, A>, right: &Run<'_, A>) -> bool {
    let (left, right) = (&left.execution, &right.execution);
    let request = |execution: &Execution| Some(execution.steps.last()?.cell?.request);
    request(left).is_some()
        && request(left) == request(right)
        && (&left.features, &left.brokers) == (&right.features, &right.brokers)
}
