//! The validator accepts our broker under each of its injectable faults, at each step of a workload.
//!
//! Faults that make the broker wrong are excluded: losing acknowledged batches, rewriting epochs, inventing a fatal error.

use std::fs;
use std::thread::sleep;
use std::time::Duration;

use fencepost::coordinator::{Authorization, partition_for};
use fencepost_broker::testing::{
    Api, ErrorCode, FaultCommand, InjectedError, TestBroker, TransactionVersion,
};
use fencepost_conformance::recording::Proxy;
use fencepost_conformance::suite::loopback::{Blocks, Rights};
use fencepost_conformance::suite::wire::{
    Batch, Connection, GroupMember, InitProducerId, IsolationLevel, Producer, TopicPartition,
    TransactionResult, TxnOffsetCommit, WireError,
};
use tempfile::NamedTempFile;

use super::stdout;
use crate::support::{code, fencepost, stderr};

const DAY: Duration = Duration::from_secs(86_400);
const IDS: [&str; 2] = ["shop", "cart"];
const VERSIONS: [TransactionVersion; 2] = [TransactionVersion::V1, TransactionVersion::V2];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Step {
    Init,
    AddPartition,
    Produce,
    AddSecondPartition,
    ProduceToSecond,
    AddOffsets,
    CommitOffsets,
    Commit,
    Abort,
    Read,
}
use Step::*;

/// Each step with the index of its producer. The two share a partition, and their transactions overlap.
#[rustfmt::skip]
const WORKLOAD: [(usize, Step); 25] = [
    (0, Init), (0, AddPartition), (0, Produce), (0, Produce), (0, AddOffsets), (0, CommitOffsets),
    (0, AddSecondPartition), (0, ProduceToSecond),
    (1, Init), (1, AddPartition), (1, Produce),
    (0, Commit), (0, Read), (0, AddPartition), (0, Produce), (0, Abort),
    (1, Init), (0, AddSecondPartition), (0, ProduceToSecond), (0, Commit),
    (0, AddPartition), (0, Produce), (0, Commit), (0, Init), (0, Read),
];

#[derive(Clone, Debug)]
enum Fault {
    CoordinatorAway,
    ExpireTransactions,
    ExpireSessions,
    Command(FaultCommand),
    Error(InjectedError),
}

impl Fault {
    /// The client then has to time out, so the recording depends on the machine's speed.
    fn withholds_responses(&self) -> bool {
        matches!(
            self,
            Self::Command(FaultCommand::HoldLog | FaultCommand::ProducerIds(Blocks::Late))
        )
    }
}

fn faults() -> Vec<Fault> {
    let denied = Rights {
        all: Authorization::Denied,
        ..Rights::ALL
    };
    let mut orders = vec![
        FaultCommand::HoldLog,
        FaultCommand::HoldMarkers,
        FaultCommand::FailWrite,
        FaultCommand::Grant(denied),
        FaultCommand::ForeignRecords,
        FaultCommand::FailOver,
        FaultCommand::ElectAgain,
        FaultCommand::ResignLate,
        FaultCommand::Resign,
        FaultCommand::Unload,
        FaultCommand::ReadDamaged,
        FaultCommand::StopClock,
        FaultCommand::SetBack(DAY),
        FaultCommand::TwoPhase(true),
        FaultCommand::LoadLate,
        FaultCommand::Restart { gently: true },
        FaultCommand::Restart { gently: false },
    ];
    let blocks = [
        Blocks::Refused,
        Blocks::Late,
        Blocks::GivenBefore,
        Blocks::Empty,
        Blocks::PastTheEnd,
    ];
    orders.extend(blocks.map(FaultCommand::ProducerIds));
    let log_partitions = fencepost::coordinator::Config::default().transaction_log_partitions;
    orders.extend(IDS.map(|id| FaultCommand::ResignOne(partition_for(id, log_partitions))));
    orders.extend([Duration::from_secs(3600), 2 * DAY, 8 * DAY].map(FaultCommand::Pass));
    for after in 0..2 {
        let errors = [
            ErrorCode::NotEnoughReplicas,
            ErrorCode::KafkaStorageError,
            ErrorCode::MessageTooLarge,
        ];
        orders.extend(errors.map(|error| FaultCommand::FailLog(after, error)));
        orders.push(FaultCommand::FillLog(after));
    }
    let mut faults = vec![
        Fault::CoordinatorAway,
        Fault::ExpireTransactions,
        Fault::ExpireSessions,
    ];
    faults.extend(orders.into_iter().map(Fault::Command));
    for (api, moved) in [
        (Api::InitProducerId, ErrorCode::NotCoordinator),
        (Api::AddPartitionsToTxn, ErrorCode::CoordinatorNotAvailable),
        (Api::Produce, ErrorCode::NotLeaderOrFollower),
        (Api::AddOffsetsToTxn, ErrorCode::CoordinatorLoadInProgress),
        (Api::TxnOffsetCommit, ErrorCode::NotCoordinator),
        (Api::EndTxn, ErrorCode::CoordinatorNotAvailable),
    ] {
        let refusals = [
            InjectedError::lost_answer(api),
            InjectedError::next(api, moved),
            InjectedError::next(api, ErrorCode::ConcurrentTransactions),
        ];
        faults.extend(refusals.map(Fault::Error));
    }
    faults
}

/// A broker, a recording proxy and a client.
struct Session {
    broker: TestBroker,
    proxy: Proxy,
    recording: NamedTempFile,
    connection: Option<Connection>,
    timeout: Duration,
    is_tv2: bool,
    /// Each with its next sequence number in each partition.
    producers: [(Producer, [i32; 2]); 2],
}

impl Session {
    fn start(version: TransactionVersion) -> Self {
        let broker = TestBroker::start_at(version).expect("a free port");
        broker.create_topic("orders", 2).expect("a new topic");
        // Some faults deliver a message of an earlier coordinator epoch.
        broker.move_coordinator().expect("the broker runs");
        let recording = NamedTempFile::new().expect("a temporary file");
        let out = Box::new(recording.reopen().expect("the file exists"));
        let proxy = Proxy::start(([127, 0, 0, 1], 0).into(), broker.address(), out);
        Self {
            broker,
            proxy: proxy.expect("a free port"),
            recording,
            connection: None,
            timeout: Duration::from_secs(60),
            is_tv2: version == TransactionVersion::V2,
            producers: [(Producer::NONE, [0; 2]); 2],
        }
    }

    /// Sends one request; true if it succeeded.
    fn attempt(&mut self, step: (usize, Step)) -> bool {
        self.request(step).unwrap_or(false)
    }

    fn request(&mut self, (index, step): (usize, Step)) -> Result<bool, WireError> {
        let open = || Connection::open(self.proxy.address(), self.timeout);
        let mut client = self.connection.take().map_or_else(open, Ok)?;
        let is_second = matches!(step, AddSecondPartition | ProduceToSecond);
        let (id, at) = (IDS[index], TopicPartition::new("orders", is_second.into()));
        let mut next = self.producers[index];
        let (producer, sequence) = (next.0, next.1[usize::from(is_second)]);
        let tv2 = i16::from(self.is_tv2);
        let error = match step {
            Init => {
                let request = InitProducerId {
                    timeout_ms: 900_000,
                    ..InitProducerId::plain(id)
                };
                let response = client.init_producer_id(4, request)?;
                next = (response.producer, [0; 2]);
                response.error.0
            }
            AddPartition | AddSecondPartition | AddOffsets if self.is_tv2 => 0,
            AddPartition | AddSecondPartition => {
                client.add_partitions_to_txn(3, id, producer, &[at])?[0].1.0
            }
            AddOffsets => client.add_offsets_to_txn(3, id, producer, "group")?.0,
            Produce | ProduceToSecond => {
                next.1[usize::from(is_second)] += 1;
                let batch = Batch::transactional(producer, sequence, id);
                client.produce(11 + tv2, Some(id), &at, &batch)?.error.0
            }
            CommitOffsets => {
                let commit = TxnOffsetCommit {
                    transactional_id: id,
                    producer,
                    group_id: "group",
                    member: GroupMember::unknown(),
                    partition: at,
                    offset: 7,
                };
                client.txn_offset_commit(4 + tv2, &commit)?.0
            }
            Commit | Abort => {
                let result = match step {
                    Commit => TransactionResult::Commit,
                    _ => TransactionResult::Abort,
                };
                let response = client.end_txn(4 + tv2, id, producer, result)?;
                if self.is_tv2 {
                    next = (response.producer, [0; 2]);
                }
                response.error.0
            }
            Read => {
                client.offset_fetch("group", &at, true)?;
                let second = TopicPartition::new("orders", 1);
                client.fetch(&second, 0, IsolationLevel::ReadCommitted)?;
                client.fetch(&at, 0, IsolationLevel::ReadCommitted)?.error.0
            }
        };
        self.connection = Some(client);
        if error == 0 {
            self.producers[index] = next;
        }
        Ok(error == 0)
    }

    fn inject(&mut self, fault: &Fault) {
        if fault.withholds_responses() {
            (self.connection, self.timeout) = (None, Duration::from_millis(100));
        }
        let injected = match fault {
            Fault::CoordinatorAway => self.broker.coordinator_away(),
            Fault::ExpireTransactions => self.broker.control().expire_transactions(),
            Fault::ExpireSessions => self.broker.control().expire_sessions(),
            Fault::Command(command) => self.broker.operate(*command),
            Fault::Error(injected) => self.broker.refuse(injected.clone()),
        };
        injected.expect("the broker runs");
    }

    fn heal(&mut self, fault: &Fault) {
        (self.connection, self.timeout) = (None, Duration::from_secs(60));
        let healed = match fault {
            Fault::CoordinatorAway => self.broker.coordinator_back(),
            Fault::Command(FaultCommand::Grant(_)) => {
                self.broker.operate(FaultCommand::Grant(Rights::ALL))
            }
            Fault::Command(
                FaultCommand::Resign | FaultCommand::ResignOne(_) | FaultCommand::FailLog(..),
            ) => self.broker.move_coordinator(),
            Fault::ExpireTransactions
            | Fault::ExpireSessions
            | Fault::Command(_)
            | Fault::Error(_) => self.broker.operate(FaultCommand::LetGo),
        };
        healed.expect("the broker runs");
    }

    /// Retries, and initializes the producer again if that does not help.
    fn run(&mut self, step: (usize, Step)) {
        if self.producers[step.0].0 == Producer::NONE {
            // The broker backs off after the controller has refused it a block of producer IDs.
            for _ in 0..200 {
                if self.attempt((step.0, Init)) {
                    return;
                }
                sleep(Duration::from_millis(10));
            }
        }
        for step in [step, (step.0, Init)] {
            if (0..4).any(|_| self.attempt(step)) {
                return;
            }
        }
    }

    fn validate(&self, flags: &[&str]) -> Result<(), String> {
        let path = self.recording.path().to_str().expect("a UTF-8 path");
        let version = if self.is_tv2 { "2" } else { "1" };
        let output =
            fencepost(&[&["validate", path, "--transaction-version", version], flags].concat());
        if code(&output) == 0 {
            return Ok(());
        }
        let events = fs::read_to_string(path).expect("a recording");
        Err(stdout(&output) + &stderr(&output) + &events)
    }
}

/// Injects every fault before every `stride`-th step. A fault lasts until a request fails.
fn sweep(faults: &[Fault], stride: usize) {
    let mut rejected = 0;
    for (index, fault) in faults.iter().enumerate() {
        for (shift, version) in VERSIONS.into_iter().enumerate() {
            for at in ((index + shift) % stride..WORKLOAD.len()).step_by(stride) {
                let mut session = Session::start(version);
                WORKLOAD[..at].iter().for_each(|step| session.run(*step));
                session.inject(fault);
                let passed = WORKLOAD[at..]
                    .iter()
                    .take_while(|it| session.attempt(**it))
                    .count();
                session.heal(fault);
                WORKLOAD[at + passed..]
                    .iter()
                    .for_each(|step| session.run(*step));
                let flags: &[&str] = match fault {
                    Fault::Command(FaultCommand::Pass(time)) if *time > 7 * DAY => {
                        &["--allow-expiry"]
                    }
                    _ => &[],
                };
                if let Err(output) = session.validate(flags) {
                    eprintln!("{fault:?} before step {at}, {version:?}: {output}");
                    rejected += 1;
                }
            }
        }
    }
    assert_eq!(rejected, 0);
}

#[test]
fn every_fault_is_accepted_at_some_steps() {
    let mut faults = faults();
    faults.retain(|it| !it.withholds_responses());
    sweep(&faults, 10);
}

#[test]
#[ignore = "over 2,000 recordings"]
fn every_fault_is_accepted_at_every_step() {
    sweep(&faults(), 1);
}

#[test]
fn many_retries_while_the_coordinator_is_away_stay_conclusive() {
    for version in VERSIONS {
        let mut session = Session::start(version);
        for step in [Init, AddPartition, Produce, Commit, Init, Read] {
            session.inject(&Fault::CoordinatorAway);
            let succeeded = (0..12).any(|_| session.attempt((0, step)));
            assert!(!succeeded || matches!(step, AddPartition | Read));
            session.heal(&Fault::CoordinatorAway);
            session.run((0, step));
        }
        session.validate(&[]).unwrap_or_else(|it| panic!("{it}"));
    }
}

/// Offsets and correlation numbers have eight bits in the model.
#[test]
fn a_long_recording_is_checked_to_its_end() {
    for version in VERSIONS {
        let mut session = Session::start(version);
        session.inject(&Fault::Error(InjectedError::lost_answer(Api::EndTxn)));
        let short = [AddPartition, Produce, Commit].repeat(150);
        let steps = [
            &[Init][..],
            &short,
            &[AddPartition],
            &[Produce; 300],
            &[Commit, Read],
        ];
        steps
            .concat()
            .into_iter()
            .for_each(|step| session.run((0, step)));
        session.validate(&[]).unwrap_or_else(|it| panic!("{it}"));

        // The first transaction, which the model has long truncated, is aborted in the log.
        let events = fs::read_to_string(&session.recording).expect("a recording");
        let wrong = events
            .replacen(r#""marker":true"#, r#""marker":false"#, 1)
            .replace(r#""committed":true"#, r#""committed":false"#);
        fs::write(&session.recording, wrong).expect("a writable file");
        let violation = session.validate(&[]).expect_err("a wrong marker");
        assert!(violation.contains("has an abort marker"), "{violation}");
    }
}
