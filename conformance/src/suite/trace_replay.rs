//! Replays a trace's requests over the wire. The broker's internal steps may occur in any order. A trace with a step that no
//! client can cause cannot be replayed.
//!
//! A client controls that order only by waiting, so a replay waits for the markers wherever the trace has written them.

use std::net::SocketAddr;
use std::sync::OnceLock;

use fencepost_client::Endpoint;
use fencepost_spec::message::Message;
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::Seed;
use fencepost_spec::system::{Action, Actors};
use fencepost_spec::types::{
    Ghost, Identity, PartitionIndex, Payload, ProducerId, Sequence, TransactionVersion,
    TransactionalId,
};
use fencepost_spec_models::trace_file::TraceFile;

use super::case::{Body, Case, Level, Need, Requirement, Script, api};
use super::context::{Outcome, SendMode, TestContext};
use super::error::SuiteError;
use super::observation::{Observation, Observed};
use super::result::{CaseResult, Report};
use super::runner::{self, Options};
use super::steps::{compare, setup};
use super::tour::{Command, Target, drive};
use crate::oracle::Suspicion;

/// Why a trace cannot be driven.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("step {step} cannot run against a broker: {why}")]
pub struct NotDrivable {
    /// The step, from 1; 0 for the start.
    pub step: usize,
    /// Why no client can cause it.
    pub why: String,
}

/// The requests of a trace.
///
/// # Errors
/// [`NotDrivable`] for the first step that no client can cause.
pub fn plan(file: &TraceFile) -> Result<Vec<Command>, NotDrivable> {
    Ok(timed_plan(file)?.iter().map(|it| it.command).collect())
}

/// A command with the timing that it has in the trace.
#[derive(Clone, Copy, Debug)]
struct Timed {
    command: Command,
    /// Whether it waits until the broker has written all markers.
    waits: bool,
    mode: SendMode,
    /// The record value of a Produce. Its retry has the same one.
    value: Option<u8>,
}

impl Timed {
    /// A command that waits for all markers, and retries retriable errors.
    const fn patient(command: Command) -> Self {
        Self {
            command,
            waits: true,
            mode: SendMode::Retrying,
            value: None,
        }
    }
}

/// Numbers the different batches of a trace from 1.
#[derive(Default)]
struct RecordValues(Vec<(Identity, PartitionIndex, Sequence, Payload, Ghost)>);

impl RecordValues {
    fn of(&mut self, action: &Action) -> Option<u8> {
        let Action::Deliver {
            message: Message::Produce(it),
            ..
        } = action
        else {
            return None;
        };
        let batch = (it.identity, it.partition, it.sequence, it.payload, it.ghost);
        if !self.0.contains(&batch) {
            self.0.push(batch);
        }
        let index = self.0.iter().position(|known| *known == batch)?;
        u8::try_from(index + 1).ok()
    }
}

/// Whether a decided transaction is not yet complete.
fn is_ending(state: &Actors) -> bool {
    let mut entries = state.log.committed.iter().flatten();
    entries.any(|entry| entry.state.prepared().is_some())
}

fn timed_plan(file: &TraceFile) -> Result<Vec<Timed>, NotDrivable> {
    let reject = |step, why: &str| NotDrivable {
        step,
        why: why.to_owned(),
    };
    let world = file.system();
    match world.scenario.seed {
        Seed::Fresh => {}
        Seed::Logged { identity, .. } if identity.producer_epoch.0 <= setup::LAST_EPOCH => {}
        Seed::Logged { .. } | Seed::SequenceAt(_) | Seed::TakenOver { .. } => {
            return Err(reject(
                0,
                "it starts from a state that epoch bumps do not reach",
            ));
        }
    }
    if world.scenario.partitions > 2 {
        return Err(reject(0, "it has more than two partitions"));
    }
    let rules = &world.rules;
    if rules.allow.older_coordinator || rules.allow.early_topic_deletion {
        return Err(reject(
            0,
            "its scenario has an `allow` rule, which changes what the network or an operator may do",
        ));
    }
    let actions = file
        .replay()
        .map(|run| run.actions)
        .map_err(|it| reject(it.step, "the model does not enable it"))?;
    let mut commands = Vec::new();
    let mut id = TransactionalId(0);
    let mut state = world.initial();
    let mut has_new_marker = false;
    let mut values = RecordValues::default();
    for (step, action) in (1..).zip(&actions) {
        if let Action::Deliver { message, .. } = action
            && file.scenario.changes_environment()
            && world.is_lost(&state.world, message)
        {
            return Err(reject(
                step,
                "an `assume` rule makes the network lose a message",
            ));
        }
        let request = command(action).map_err(|why| reject(step, why))?;
        let overtakes_markers = is_ending(&state) && !has_new_marker;
        let (next, cell) = world
            .take_with_cell(&state, action)
            .ok_or_else(|| reject(step, "the model does not enable it"))?;
        state = next;
        if let Action::Deliver { message, .. } = action {
            has_new_marker |= matches!(message, Message::WriteTxnMarkers(_));
        }
        let Some((on, command)) = request else {
            continue;
        };
        if let Some(on) = on.filter(|on| *on != id) {
            commands.push(Timed {
                waits: false,
                ..Timed::patient(Command::Switch)
            });
            id = on;
        }
        // Where the trace gets a retriable error, its own retry is a later step.
        let is_rejected = cell.is_some_and(|cell| cell.answer.is_retriable());
        commands.push(Timed {
            command,
            waits: !overtakes_markers && !is_rejected,
            mode: if is_rejected {
                SendMode::Once
            } else {
                SendMode::Retrying
            },
            value: values.of(action),
        });
        has_new_marker = false;
    }
    if commands.is_empty() {
        return Err(reject(0, "it has no client request"));
    }
    Ok(commands)
}

/// A request and the ID that it is about.
type TraceRequest = (Option<TransactionalId>, Command);

/// The request for an action; `None` for internal steps of a broker or client.
fn command(action: &Action) -> Result<Option<TraceRequest>, &'static str> {
    match action {
        Action::Deliver { message, .. } => request(message),
        Action::DeleteTopic(_) => Ok(Some((None, Command::DeleteTopic))),
        Action::CommitRecord
        | Action::SendMarker(..)
        | Action::Replicate(_)
        | Action::ApplyRecord(_)
        | Action::Materialise
        | Action::Start(_)
        | Action::End(..)
        | Action::Prepare(_)
        | Action::ManagerDecides(..)
        | Action::Decided(_)
        | Action::ResendRequest(_)
        | Action::ResendBatch(..)
        | Action::GiveUp(..)
        | Action::CrashProducer(_)
        | Action::Consume(..) => Ok(None),
        Action::ArbitraryRequest { .. } => {
            Err("the model does not record the response to an arbitrary client's request")
        }
        Action::FailAppend(_) => Err("an append to the transaction-state log fails"),
        Action::FailVerification(_) => Err("a response between two brokers is lost"),
        Action::LoseMarker(_) | Action::LoseMarkerResponse(_) | Action::ResendMarker(..) => {
            Err("a marker is lost or duplicated between brokers")
        }
        Action::FindNoLeader(_) => Err("a partition has no leader"),
        Action::SkipTest(_) => Err("a fault inside the coordinator"),
        Action::Timeout(..) => Err("a transaction timeout fires at that step"),
        Action::ExpireId(..) => Err("a transactional ID expires, after a week"),
        Action::Elect(_) | Action::LearnElected(_) | Action::Load(_) | Action::Resign(_) => {
            Err("the coordinator fails over")
        }
        Action::CrashCoordinator(_) | Action::Restart(_) | Action::Recover(_) => {
            Err("a broker restarts")
        }
        Action::StepClockBack(_) => Err("a broker's clock steps back"),
        Action::FailOver(_) | Action::FollowerFetch(_) | Action::Promote(_) => {
            Err("a partition's leader changes")
        }
        Action::TakeSnapshot(_) | Action::Compact(_) | Action::Evict(..) => {
            Err("a broker's periodic task runs at that step")
        }
        Action::PrepareRebalance
        | Action::CompleteRebalance(_)
        | Action::ExpireMember
        | Action::ReplaceStaticMember(_)
        | Action::ExpireOffsets => Err("the group rebalances at that step"),
        Action::Upgrade => Err("the cluster is upgraded"),
        Action::OperatorMarker(_) => Err("an operator writes a marker, bypassing the coordinator"),
        Action::Varied(_) | Action::Resume(..) => Err("a fault inside a broker"),
    }
}

fn request(message: &Message) -> Result<Option<TraceRequest>, &'static str> {
    Ok(Some(match message {
        Message::InitProducerId(m) if m.enable_2pc => {
            return Err("two-phase commit, which 4.4.0 does not support");
        }
        Message::InitProducerId(m) => match m.transactional_id {
            Some(id) => (Some(id), Command::Init(m.expected)),
            None => (None, Command::InitIdempotent),
        },
        Message::AddPartitionsToTxn(m) => {
            let place = at(m.identity, m.partition.0);
            (Some(m.transactional_id), Command::Add(place))
        }
        Message::AddOffsetsToTxn(m) => (Some(m.transactional_id), Command::AddOffsets(m.identity)),
        Message::EndTxn(m) => {
            let command = Command::End(m.version, m.result, m.identity);
            (Some(m.transactional_id), command)
        }
        Message::Produce(m) => {
            let place = at(m.identity, m.partition.0);
            let command = if m.transactional {
                Command::Produce(m.version, place, m.sequence.0)
            } else {
                Command::ProducePlain(place, m.sequence.0)
            };
            (m.transactional_id, command)
        }
        // No member is named: the group of the broker has none.
        Message::TxnOffsetCommit(m) => {
            let command = Command::Stage(m.version, m.identity, None);
            (Some(m.transactional_id), command)
        }
        Message::OffsetFetch(_) => (None, Command::FetchOffset),
        Message::VerifyPartition(_)
        | Message::WriteTxnMarkers(_)
        | Message::AppendTxnRecord(_)
        | Message::CoordinatorResponse(_)
        | Message::ProduceResponse { .. }
        | Message::TxnOffsetCommitResponse { .. }
        | Message::OffsetFetchResponse { .. }
        | Message::VerifyResponse { .. }
        | Message::WriteTxnMarkersResponse(_)
        | Message::AppendTxnRecordResponse(_) => return Ok(None),
    }))
}

const fn at(who: Identity, partition: u8) -> Target {
    Target { who, partition }
}

const NEEDS: &[Need] = &[api!(InitProducerId, 4), api!(EndTxn, 4)];
const NEEDS_TV2: &[Need] = &[Need::TransactionVersion(2)];

/// Sends the requests of `file`, and checks each response against the unmutated rules.
///
/// # Errors
/// [`SuiteError`] if no broker responds.
pub fn replay(
    bootstrap: SocketAddr,
    file: &TraceFile,
    commands: Vec<Command>,
    options: &Options,
    progress: impl FnMut(&CaseResult),
) -> Result<Report, SuiteError> {
    replay_on(&bootstrap.into(), file, commands, options, progress)
}

/// Replays the requests of `file` on a listener of any security protocol.
///
/// # Errors
/// [`SuiteError`] if no broker responds.
pub fn replay_on(
    bootstrap: &Endpoint,
    file: &TraceFile,
    commands: Vec<Command>,
    options: &Options,
    progress: impl FnMut(&CaseResult),
) -> Result<Report, SuiteError> {
    observe_replay(bootstrap, file, commands, options, progress).map(|(report, _)| report)
}

/// Replays the requests of `file`. If the broker agrees with the model, it also returns what the broker did.
///
/// # Errors
/// [`SuiteError`] if no broker responds.
pub fn observe_replay(
    bootstrap: &Endpoint,
    file: &TraceFile,
    commands: Vec<Command>,
    options: &Options,
    mut progress: impl FnMut(&CaseResult),
) -> Result<(Report, Option<Observation>), SuiteError> {
    let world = file.system();
    let tv2 = world.rules.transaction_version == TransactionVersion::Tv2;
    // The caller may have edited the plan, and the trace then says nothing about its timing.
    let commands = timed_plan(file)
        .ok()
        .filter(|timed| timed.iter().map(|it| &it.command).eq(&commands))
        .unwrap_or_else(|| commands.into_iter().map(Timed::patient).collect());
    let (level, start) = match world.scenario.seed {
        // The slow level has time for 32,766 epoch bumps.
        Seed::Logged { identity, next } => (Level::Slow, Some(Start { identity, next })),
        Seed::Fresh | Seed::SequenceAt(_) | Seed::TakenOver { .. } => (Level::Full, None),
    };
    let script = Box::new(Requests {
        start,
        rules: world.rules,
        commands,
    });
    // Leaks one short string and one plan per trace.
    let observed: &Observed = Box::leak(Box::new(Observed {
        script,
        observation: OnceLock::new(),
    }));
    let case = Case {
        id: "trace/01",
        name: "trace",
        requirement: Requirement::Should,
        level,
        needs: if tv2 { NEEDS_TV2 } else { NEEDS },
        source: "a trace of the model",
        title: Box::leak(file.story.clone().into_boxed_str()),
        body: Body::Scripted(observed),
    };
    // A case's name is static, so its results get the scenario's.
    let named = |result: &CaseResult| CaseResult {
        name: file.scenario.name.clone(),
        ..result.clone()
    };
    let progress = |result: &CaseResult| progress(&named(result));
    let mut report = runner::run_cases(bootstrap.clone(), vec![case], options, None, 1, progress)?;
    report.cases = report.cases.iter().map(named).collect();
    Ok((report, observed.observation.get().cloned()))
}

/// The producer ID and epoch that the trace's first transactional ID already has.
#[derive(Clone, Copy, Debug)]
struct Start {
    identity: Identity,
    /// The trace's name for the next producer ID that is assigned.
    next: ProducerId,
}

/// The requests of a trace.
#[derive(Debug)]
struct Requests {
    start: Option<Start>,
    /// The trace's rules, with its mutant.
    rules: ProtocolRules,
    commands: Vec<Timed>,
}

impl Script for Requests {
    /// Runs the requests, then compares everything that can be read.
    fn execute(&self, s: &mut TestContext) -> Outcome {
        if let Some(Start { identity, next }) = self.start {
            s.oracle.allocate_from(identity.producer_id);
            setup::bump_to(s, identity.producer_epoch.0)?;
            s.oracle.allocate_from(next);
        }
        s.suspicion = Suspicion::of(&s.oracle, self.rules.clone());
        for timed in &self.commands {
            if timed.waits {
                setup::settle_if_busy(s)?;
            }
            s.set_mode(timed.mode);
            if let Some(value) = timed.value {
                s.producers.set_next_payload(value);
            }
            drive(s, timed.command)?;
        }
        s.set_mode(SendMode::Retrying);
        setup::settle_if_busy(s)?;
        let deletes_topic = |it: &Timed| it.command == Command::DeleteTopic;
        if self.commands.iter().any(deletes_topic) {
            return Ok(());
        }
        compare::all(s)
    }
}
