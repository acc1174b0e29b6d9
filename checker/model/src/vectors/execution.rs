//! An execution of one actor, and how it grows by a step.

use super::rules::{Broker, Rules};
use super::step::{Actor, Input, Log, Membership, Step};
use fencepost_spec::actors::Context;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::types::*;
use serde::Serialize;
use std::collections::BTreeSet;

/// An actor's initial state.
#[derive(Clone, Debug)]
pub(super) enum Start {
    Coordinator {
        log: Log,
        next_producer_id: ProducerId,
    },
    Partition(PartitionIndex),
    Group(Membership),
}

/// What an implementation must support to run an execution, besides the types of its inputs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Feature {
    InitialLog,
    Concurrency,
    Failure,
    Tv1Client,
    VerifyOnly,
    TwoPhaseCommit,
    Authorization,
    NoVerification,
}

#[derive(Clone, Debug)]
pub(crate) struct Execution {
    pub(super) start: Start,
    pub(super) version: TransactionVersion,
    /// The partition of `__consumer_offsets`. Those before it hold data.
    pub(super) offsets: PartitionIndex,
    /// The brokers that give these outputs.
    pub(super) brokers: Vec<Broker>,
    pub(super) features: BTreeSet<Feature>,
    pub(super) steps: Vec<Step>,
}

/// An execution that can be extended.
#[derive(Clone)]
pub(super) struct Run<'a, A> {
    pub execution: Execution,
    pub actor: A,
    rules: &'a Rules,
    /// The actor of another broker, for as long as it gives the same outputs.
    twin: Option<(A, &'a Rules)>,
}

impl<'a, A: Actor> Run<'a, A> {
    /// `rules` determine the outputs, and `other` are compared with them.
    pub(super) fn new(
        (start, actor): (Start, A),
        offsets: PartitionIndex,
        rules: &'a Rules,
        other: Option<&'a Rules>,
    ) -> Self {
        let mut features = BTreeSet::new();
        if matches!(&start, Start::Coordinator { log, .. } if log.iter().any(Option::is_some)) {
            features.insert(Feature::InitialLog);
        }
        if !rules.protocol.verification {
            features.insert(Feature::NoVerification);
        }
        let brokers = [rules].into_iter().chain(other).map(|rules| rules.broker);
        Self {
            execution: Execution {
                start,
                version: rules.protocol.transaction_version,
                offsets,
                brokers: brokers.collect(),
                features,
                steps: Vec::new(),
            },
            twin: other.map(|other| (actor.clone(), other)),
            actor,
            rules,
        }
    }

    /// The run with one more step; `None` if the input cannot occur now.
    pub(super) fn then(&self, input: Input) -> Option<Self> {
        let version = self.execution.version;
        let context = |rules: &'a Rules| Context::new(&rules.protocol, version, false);
        let mut actor = self.actor.clone();
        let step = actor.step(&context(self.rules), input.clone())?;
        let mut execution = self.execution.clone();
        execution.features.extend(features(&input, version));
        let is_awaited = |awaited| input == awaited || input.result().is_some();
        if !self.actor.awaited().is_none_or(is_awaited) {
            execution.features.insert(Feature::Concurrency);
        }
        let mut twin = self.twin.clone();
        if let Some((other, rules)) = &mut twin
            && other
                .step(&context(rules), input)
                .is_none_or(|other| other.outputs != step.outputs)
        {
            twin = None;
            execution.brokers.truncate(1);
        }
        execution.steps.push(step);
        Some(Self {
            execution,
            actor,
            rules: self.rules,
            twin,
        })
    }

    /// The run after the input that its actor waits for.
    pub(super) fn then_awaited(&self) -> Option<Self> {
        self.then(self.actor.awaited()?)
    }

    /// The run after everything in progress has succeeded.
    pub(super) fn settled(mut self) -> Self {
        while let Some(next) = self.then_awaited() {
            self = next;
        }
        self
    }

    /// Completes the run, and observes its final state.
    pub(super) fn finish(self) -> Execution {
        let run = self.settled();
        match run.actor.observation().and_then(|input| run.then(input)) {
            Some(observed) => observed.settled().execution,
            None => run.execution,
        }
    }

    /// Whether the steps since `earlier` have left every actor as it was.
    pub(super) fn is_unchanged_since(&self, earlier: &Self) -> bool {
        let are_twins_equal = match (&self.twin, &earlier.twin) {
            (Some((twin, _)), Some((earlier, _))) => twin == earlier,
            (None, _) | (_, None) => true,
        };
        self.actor == earlier.actor && are_twins_equal
    }
}

/// The features that an input needs in a cluster at this version.
fn features(input: &Input, cluster: TransactionVersion) -> Vec<Feature> {
    let mut features = Vec::new();
    if input.result().is_some_and(|error| error != ErrorCode::None) {
        features.push(Feature::Failure);
    }
    let Input::Request(request) = input else {
        return features;
    };
    let client = match request {
        Message::InitProducerId(request) => {
            if request.enable_2pc || request.keep_prepared_txn {
                features.push(Feature::TwoPhaseCommit);
            }
            if !request.authorized {
                features.push(Feature::Authorization);
            }
            cluster
        }
        Message::VerifyPartition(request) if request.verify_only => {
            features.push(Feature::VerifyOnly);
            TransactionVersion::Tv1
        }
        Message::VerifyPartition(_) => TransactionVersion::Tv2,
        Message::AddPartitionsToTxn(_) | Message::AddOffsetsToTxn(_) => TransactionVersion::Tv1,
        Message::EndTxn(request) => request.version,
        Message::Produce(request) => request.version,
        Message::TxnOffsetCommit(request) => request.version,
        Message::WriteTxnMarkers(request) => request.version,
        _ => cluster,
    };
    if client < cluster {
        features.push(Feature::Tv1Client);
    }
    features
}
