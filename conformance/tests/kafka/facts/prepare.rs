//! Two brokers: the data partition's leader is paused, so a transaction stays in Prepare* with its markers in flight. Normally
//! that lasts milliseconds.

use fencepost::types::Offset;
use fencepost_conformance::audit::{Decision, Flaw, LogAudit, read_live};
use fencepost_harness::wait::wait_until;
use fencepost_wire::{
    Batch, Connection, CoordinatorKey, ErrorCode, IsolationLevel, Producer, TopicPartition,
    TopicSpec, TransactionResult,
};

use super::harness::{Facts, TIMEOUT};
use super::sequence::{Abort, Commit, RequestSequence};

const CT: &str = "CONCURRENT_TRANSACTIONS";

pub(super) fn all(facts: &mut Facts) {
    for done in [Commit, Abort] {
        held(facts, done);
    }
    topic_deleted(facts);
    leader_gone(facts);
}

/// Ongoing (P,1) with a record on broker 2; the coordinator is broker 1.
fn ongoing<'a>(facts: &'a mut Facts, area: &'static str) -> RequestSequence<'a> {
    let mut seq = facts.sequence(area);
    let mut candidate = 0;
    while coordinator(&mut seq) != 1 {
        candidate += 1;
        seq.id = format!("{}-{candidate}", seq.id);
    }
    let topic = TopicSpec {
        name: format!("{}-on-2", seq.partition.topic),
        replicas: vec![2],
        configs: Vec::new(),
    };
    let error = seq.wire().create_topic(&topic).expect("CreateTopics");
    assert_eq!(error, ErrorCode::NONE);
    seq.partition = TopicPartition::new(&topic.name, 0);
    let partition = seq.partition.clone();
    let mut leader = await_leader(&mut seq);
    let mut seq = seq.empty_at(1);
    seq.add_insisting();
    let batch = Batch::transactional(seq.producer, 0, "v");
    let answer = leader
        .produce(11, Some(&seq.id), &partition, &batch)
        .expect("Produce");
    assert_eq!(answer.error, ErrorCode::NONE, "{:?}", answer.message);
    seq
}

fn coordinator(seq: &mut RequestSequence<'_>) -> i32 {
    let id = seq.id.clone();
    seq.wire()
        .find_coordinator(CoordinatorKey::Transaction(&id))
        .expect("FindCoordinator")
        .node_id
}

fn leader(seq: &RequestSequence<'_>) -> Connection {
    Connection::open(seq.facts.server.address(2), TIMEOUT).expect("broker 2")
}

fn end_version(seq: &RequestSequence<'_>) -> i16 {
    if seq.facts.transaction_version == 2 {
        5
    } else {
        4
    }
}

/// Pauses broker 2, then ends the transaction. The response does not wait for the marker.
fn end_without_leader(seq: &mut RequestSequence<'_>, done: TransactionResult) -> Producer {
    seq.facts.server.pause(2).expect("SIGSTOP");
    seq.hold();
    seq.start = "Ongoing (P,1), the partition's broker halted".to_owned();
    let version = end_version(seq);
    let current = seq.producer;
    let promised = if version == 5 { "NONE (P,2)" } else { "NONE" };
    seq.end(version, current, done, promised);
    current
}

/// Resumes broker 2, and records the state and the log once the markers are written.
fn let_go(seq: &mut RequestSequence<'_>, promised: &str) {
    seq.facts.server.resume(2).expect("SIGCONT");
    seq.let_go();
    let state = seq.state();
    seq.row("broker goes on", promised, &state);
    let mut leader = leader(seq);
    let (log, producers) = (seq.log_at(&mut leader), seq.producers_at(&mut leader));
    seq.row_after("read log", "?", &log, &producers);
}

fn held(facts: &mut Facts, done: TransactionResult) {
    let mut seq = ongoing(facts, "prepare");
    let current = end_without_leader(&mut seq, done);
    let version = end_version(&seq);
    for verb in [Commit, Abort] {
        seq.end(version, current, verb, CT);
    }
    seq.init(Producer::NONE, CT);
    seq.init(current, CT);
    let stored = current.at(if version == 5 { 2 } else { 1 });
    seq.add(3, stored, CT);
    let other = Producer {
        id: stored.id + 5000,
        epoch: stored.epoch,
    };
    seq.add(3, other, CT);
    let promised = match (done, version) {
        (Commit, 5) => "CompleteCommit (P,2)",
        (Abort, 5) => "CompleteAbort (P,2)",
        (Commit, _) => "CompleteCommit (P,1)",
        (Abort, _) => "CompleteAbort (P,1)",
    };
    let_go(&mut seq, promised);
    let promised = if version == 5 { "NONE (P,2)" } else { "NONE" };
    seq.end(version, current, done, promised);
}

/// A deleted topic needs no marker.
fn topic_deleted(facts: &mut Facts) {
    let mut seq = ongoing(facts, "prepare");
    end_without_leader(&mut seq, Commit);
    let topic = seq.partition.topic.clone();
    let error = seq.wire().delete_topic(&topic).expect("DeleteTopics");
    seq.row("DeleteTopics", "NONE", &error.to_string());
    seq.facts.server.resume(2).expect("SIGCONT");
    seq.let_go();
    let state = seq.state();
    let promised = match end_version(&seq) {
        5 => "CompleteCommit (P,2)",
        _ => "CompleteCommit (P,1)",
    };
    seq.row("broker goes on", promised, &state);
}

/// KAFKA-20734: the coordinator treats a partition without a live leader as deleted, drops its marker and completes. The
/// transaction stays open on the partition, and takes the outcome of the producer's next one.
fn leader_gone(facts: &mut Facts) {
    let mut seq = ongoing(facts, "prepare");
    let topic = seq.partition.topic.clone();
    seq.facts.server.kill(2).expect("SIGKILL");
    wait_until("no leader", TIMEOUT, || {
        let (_, leaders) = seq.wire().leaders(&topic).expect("Metadata");
        leaders.iter().all(|leader| leader.leader == -1)
    });
    seq.start = "Ongoing (P,1), the partition's broker killed, its leader -1".to_owned();
    let version = end_version(&seq);
    let current = seq.producer;
    let promised = if version == 5 { "NONE (P,2)" } else { "NONE" };
    let answer = seq.end_raw(version, current, Commit);
    let shown = seq.with_pair(answer.error, answer.producer);
    seq.row_after(
        &format!("EndTxn v{version} Commit (P,1)"),
        promised,
        &shown,
        "",
    );
    std::thread::sleep(std::time::Duration::from_millis(500));
    let (held, epoch) = match version {
        5 => ("PrepareCommit (P,2) 1 part.", 2),
        _ => ("PrepareCommit (P,1) 1 part.", 1),
    };
    let state = seq.state();
    seq.row("500 ms later", held, &state);
    seq.facts.server.restart(2).expect("restart");
    let mut leader = await_leader(&mut seq);
    std::thread::sleep(std::time::Duration::from_millis(500));
    let (log, producers) = (seq.log_at(&mut leader), seq.producers_at(&mut leader));
    let committed = match version {
        5 => "[d1 C2] hw 2 lso 2 aborted 0",
        _ => "[d1 C1] hw 2 lso 2 aborted 0",
    };
    seq.row_after("broker restarted, read log", committed, &log, &producers);

    let next = current.at(epoch);
    let sequence = if version == 5 { 0 } else { 1 };
    seq.add(3, next, "NONE");
    let batch = Batch::transactional(next, sequence, "v");
    let (id, partition) = (seq.id.clone(), seq.partition.clone());
    let answer = leader
        .produce(11, Some(&id), &partition, &batch)
        .expect("Produce");
    let pair = seq.pair(next);
    seq.row(
        &format!("Produce v11 {pair} seq {sequence}"),
        "NONE",
        &answer.error.to_string(),
    );
    seq.end(
        version,
        next,
        Abort,
        if version == 5 { "NONE (P,3)" } else { "NONE" },
    );
    let (log, producers) = (seq.log_at(&mut leader), seq.producers_at(&mut leader));
    let promised = match version {
        5 => "[d1 C2 d2 A3] hw 4 lso 4 aborted 1",
        _ => "[d1 C1 d1 A1] hw 4 lso 4 aborted 1",
    };
    seq.row_after("read log", promised, &log, &producers);
    let aborted = leader
        .fetch(&partition, 0, IsolationLevel::ReadCommitted)
        .expect("Fetch")
        .aborted;
    let firsts: Vec<i64> = aborted.unwrap_or_default().iter().map(|it| it.1).collect();
    seq.row_after(
        "Fetch read_committed, aborted from",
        "[2]",
        &format!("{firsts:?}"),
        "",
    );
    // The audit detects this only under TV2. Under TV1 the next transaction has the same epoch.
    let mut audit = LogAudit::default();
    let read = read_live(&mut leader, &partition, None, |batch| audit.take(batch));
    read.expect("the log can be read");
    let found: Vec<Flaw> = audit.findings().iter().map(|it| it.flaw).collect();
    let decision = Decision {
        offset: Offset::new(2),
        result: fencepost::types::TransactionResult::Abort,
    };
    let shown = if version == 5 { 1 } else { 0 };
    assert_eq!(found, vec![Flaw::Unmarked(Some(decision)); shown]);
}

fn await_leader(seq: &mut RequestSequence<'_>) -> Connection {
    let mut leader = leader(seq);
    let partition = seq.partition.clone();
    wait_until("leader back", TIMEOUT, || {
        let (error, _) = leader
            .latest_offset(&partition, IsolationLevel::ReadUncommitted)
            .expect("ListOffsets");
        error == ErrorCode::NONE
    });
    leader
}
