//! Replays a trace's requests over the wire. The broker's internal steps may occur in any order. A trace with a step that no
//! client can cause cannot be replayed.

use std::net::SocketAddr;
use std::sync::OnceLock;

use fencepost_spec::extended;
use fencepost_spec::message::Message;
use fencepost_spec::trace::TraceFile;
use fencepost_spec::types::{Identity, ProducerId, TransactionVersion, TransactionalId};
use fencepost_spec::world::{Action, Seed};
use fencepost_wire::Endpoint;

use super::case::{Body, Case, Level, Need, Requirement, Script};
use super::context::{Outcome, SendMode, TestContext};
use super::error::SuiteError;
use super::observation::{Observation, Observed};
use super::result::{CaseResult, Report};
use super::runner::{self, Options};
use super::steps::{compare, setup};
use super::tour::drive;
use super::tour::{Command, Target};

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
    let reject = |step, why: &str| NotDrivable {
        step,
        why: why.to_owned(),
    };
    let world = file.world();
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
    if file.scenario.changes_environment() {
        return Err(reject(0, "it has an `assume` or `allow` rule"));
    }
    let actions = fencepost_lockstep::trace_actions(file)
        .map_err(|it| reject(it.step, "the model does not enable it"))?;
    let mut commands = Vec::new();
    let mut id = TransactionalId(0);
    for (step, action) in (1..).zip(&actions) {
        let extended::Action::Step(action) = action else {
            return Err(reject(step, "a fault inside a broker"));
        };
        let Some((on, command)) = command(action).map_err(|why| reject(step, why))? else {
            continue;
        };
        if let Some(on) = on.filter(|on| *on != id) {
            commands.push(Command::Switch);
            id = on;
        }
        commands.push(command);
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
        | Action::ManagerDecides(_)
        | Action::Decided(_)
        | Action::ResendRequest(_)
        | Action::ResendBatch(..)
        | Action::GiveUp(..)
        | Action::CrashProducer(_)
        | Action::TakeBound(_)
        | Action::TakeData(_)
        | Action::TakeAborted(_) => Ok(None),
        Action::Stranger { .. } => {
            Err("the model does not record the response to an arbitrary client's request")
        }
        Action::FailAppend(_) => Err("an append to the transaction-state log fails"),
        Action::FailVerification(_) => Err("a response between two brokers is lost"),
        Action::LoseMarker(_) | Action::LoseMarkerAnswer(_) | Action::ResendMarker(..) => {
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
        | Message::CoordinatorAnswer(_)
        | Message::ProduceAnswer { .. }
        | Message::TxnOffsetCommitAnswer { .. }
        | Message::OffsetFetchAnswer { .. }
        | Message::VerifyAnswer { .. }
        | Message::WriteTxnMarkersAnswer(_)
        | Message::AppendTxnRecordAnswer(_) => return Ok(None),
    }))
}

const fn at(who: Identity, partition: u8) -> Target {
    Target { who, partition }
}

const NEEDS: &[Need] = &[
    Need::Api {
        key: 22,
        name: "InitProducerId",
        version: 4,
    },
    Need::Api {
        key: 26,
        name: "EndTxn",
        version: 4,
    },
];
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

/// As [`replay`], for a listener of any security protocol.
///
/// # Errors
/// As [`replay`].
pub fn replay_on(
    bootstrap: &Endpoint,
    file: &TraceFile,
    commands: Vec<Command>,
    options: &Options,
    progress: impl FnMut(&CaseResult),
) -> Result<Report, SuiteError> {
    observe_replay(bootstrap, file, commands, options, progress).map(|(report, _)| report)
}

/// As [`replay_on`]. If the broker agrees with the model, it also returns what the broker did.
///
/// # Errors
/// As [`replay`].
pub fn observe_replay(
    bootstrap: &Endpoint,
    file: &TraceFile,
    commands: Vec<Command>,
    options: &Options,
    progress: impl FnMut(&CaseResult),
) -> Result<(Report, Option<Observation>), SuiteError> {
    let tv2 = file.world().rules.transaction_version == TransactionVersion::Tv2;
    let (level, script): (_, Box<dyn Script>) = match file.world().scenario.seed {
        // The slow level has time for 32,766 epoch bumps.
        Seed::Logged { identity, next } => (
            Level::Slow,
            Box::new(FromEpoch {
                start: identity,
                next,
                commands,
            }),
        ),
        Seed::Fresh | Seed::SequenceAt(_) | Seed::TakenOver { .. } => {
            (Level::Full, Box::new(commands))
        }
    };
    // Leaks one short string and one plan per trace.
    let observed: &Observed = Box::leak(Box::new(Observed {
        script,
        observation: OnceLock::new(),
    }));
    let case = Case {
        id: "trace/01",
        name: file.scenario.name,
        requirement: Requirement::Should,
        level,
        needs: if tv2 { NEEDS_TV2 } else { NEEDS },
        source: "a trace of the model",
        title: Box::leak(file.story.clone().into_boxed_str()),
        body: Body::Scripted(observed),
    };
    let report = runner::run_cases(bootstrap.clone(), vec![case], options, None, 1, progress)?;
    Ok((report, observed.observation.get().cloned()))
}

/// The requests of a trace whose first transactional ID already has a producer ID and epoch.
#[derive(Debug)]
struct FromEpoch {
    start: Identity,
    /// The trace's name for the next producer ID that is assigned.
    next: ProducerId,
    commands: Vec<Command>,
}

impl Script for FromEpoch {
    fn execute(&self, s: &mut TestContext) -> Outcome {
        s.oracle.allocate_from(self.start.producer_id);
        setup::bump_to(s, self.start.producer_epoch.0)?;
        s.oracle.allocate_from(self.next);
        self.commands.execute(s)
    }
}

impl Script for Vec<Command> {
    /// Runs the requests, then compares everything that can be read.
    fn execute(&self, s: &mut TestContext) -> Outcome {
        s.set_mode(SendMode::Once);
        for (at, command) in self.iter().enumerate() {
            // A retry that overtakes the markers only gets CONCURRENT_TRANSACTIONS. The last one waits for them, so that
            // the broker has to recognize it.
            let is_retry = matches!(command, Command::End(..)) && self[..at].contains(command);
            if is_retry && !self[at + 1..].contains(command) {
                setup::settle_if_busy(s)?;
            }
            drive(s, *command)?;
        }
        s.set_mode(SendMode::Retrying);
        setup::settle_if_busy(s)?;
        if self.contains(&Command::DeleteTopic) {
            return Ok(());
        }
        compare::all(s)
    }
}
