//! AddPartitionsToTxn in both forms, and AddOffsetsToTxn.

use fencepost_wire::{ErrorCode, Producer, TopicPartition, TransactionToAdd};

use super::harness::Facts;
use super::sequence::{Abort, Commit, RequestSequence};

const MAP: &str = "INVALID_PRODUCER_ID_MAPPING";
const PF: &str = "PRODUCER_FENCED";
const CT: &str = "CONCURRENT_TRANSACTIONS";
const ABORTABLE: &str = "TRANSACTION_ABORTABLE";

/// The request that adds or verifies partitions.
#[derive(Clone, Copy, PartialEq)]
enum Form {
    Client(i16),
    Broker(i16),
    Verify(i16),
    Offsets(i16),
}

pub(super) fn all(facts: &mut Facts) {
    for form in [
        Form::Client(3),
        Form::Broker(4),
        Form::Broker(5),
        Form::Offsets(4),
    ] {
        adding(facts, form);
    }
    for version in [4, 5] {
        verifying(facts, Form::Verify(version));
    }
    downgrades(facts);
    several_partitions(facts);
    stored_client_version(facts);
}

fn other(producer: Producer) -> Producer {
    Producer {
        id: producer.id + 5000,
        epoch: producer.epoch,
    }
}

fn ask(seq: &mut RequestSequence<'_>, form: Form, producer: Producer, promised: &str) {
    let shown_pair = seq.pair(producer);
    let (request, answer) = match form {
        Form::Client(version) => (
            format!("AddPartitionsToTxn v{version} {shown_pair}"),
            seq.add_raw(version, producer).to_string(),
        ),
        Form::Broker(version) => (
            format!("AddPartitionsToTxn v{version} (broker) {shown_pair}"),
            batched(seq, version, producer, false),
        ),
        Form::Verify(version) => (
            format!("AddPartitionsToTxn v{version} verifyOnly {shown_pair}"),
            batched(seq, version, producer, true),
        ),
        Form::Offsets(version) => {
            let id = seq.id.clone();
            let error = seq
                .wire()
                .add_offsets_to_txn(version, &id, producer, "group")
                .expect("AddOffsetsToTxn");
            (
                format!("AddOffsetsToTxn v{version} {shown_pair}"),
                error.to_string(),
            )
        }
    };
    seq.row(&request, promised, &answer);
}

fn batched(
    seq: &mut RequestSequence<'_>,
    version: i16,
    producer: Producer,
    verify_only: bool,
) -> String {
    let id = seq.id.clone();
    let partitions = vec![seq.partition.clone()];
    let transaction = TransactionToAdd {
        transactional_id: &id,
        producer,
        verify_only,
        partitions,
    };
    let (error, results) = seq
        .wire()
        .add_partitions_to_txn_batched(version, &[transaction])
        .expect("AddPartitionsToTxn");
    if error != ErrorCode::NONE {
        return format!("top level {error}");
    }
    seq.errors(&results[0].1)
}

fn adding(facts: &mut Facts, form: Form) {
    let end = if facts.transaction_version == 2 { 5 } else { 4 };
    let mut seq = facts.sequence("parts").named("no mapping");
    ask(&mut seq, form, Producer { id: 3, epoch: 0 }, MAP);

    let mut seq = facts.sequence("parts").empty_at(1);
    let current = seq.producer;
    ask(&mut seq, form, other(current), MAP);
    ask(&mut seq, form, current.at(0), PF);
    ask(&mut seq, form, current.at(2), PF);
    ask(&mut seq, form, current, "NONE");
    ask(&mut seq, form, current, "NONE");

    let mut seq = facts.sequence("parts").ongoing_at(1);
    let current = seq.producer;
    ask(&mut seq, form, other(current), MAP);
    ask(&mut seq, form, current.at(0), PF);
    ask(&mut seq, form, current.at(2), PF);
    ask(&mut seq, form, current, "NONE");

    for done in [Commit, Abort] {
        let mut seq = facts.sequence("parts").complete_from(1, done, end);
        let current = seq.producer;
        ask(&mut seq, form, current.at(current.epoch - 1), PF);
        ask(&mut seq, form, current, "NONE");

        let mut seq = facts.sequence("parts").stuck_from(1, done, end);
        let current = seq.producer;
        ask(&mut seq, form, current, CT);
        ask(&mut seq, form, other(current), CT);
        ask(&mut seq, form, current.at(0), CT);
    }
}

fn verifying(facts: &mut Facts, form: Form) {
    let end = if facts.transaction_version == 2 { 5 } else { 4 };
    let mut seq = facts.sequence("verify").named("no mapping");
    ask(&mut seq, form, Producer { id: 3, epoch: 0 }, MAP);

    let mut seq = facts.sequence("verify").empty_at(1);
    let current = seq.producer;
    ask(&mut seq, form, current, ABORTABLE);
    ask(&mut seq, form, other(current), MAP);
    ask(&mut seq, form, current.at(0), PF);
    ask(&mut seq, form, current.at(2), PF);

    let mut seq = facts.sequence("verify").ongoing_at(1);
    let current = seq.producer;
    ask(&mut seq, form, current, "NONE");
    ask(&mut seq, form, current.at(0), PF);
    ask(&mut seq, form, current.at(2), PF);
    ask(&mut seq, form, other(current), MAP);
    let elsewhere = facts.sequence("verify").partition;
    let mut seq = facts.sequence("verify").ongoing_at(1);
    let current = seq.producer;
    seq.partition = elsewhere;
    ask(&mut seq, form, current, ABORTABLE);

    for done in [Commit, Abort] {
        let mut seq = facts.sequence("verify").complete_from(1, done, end);
        let current = seq.producer;
        ask(&mut seq, form, current, ABORTABLE);
        ask(&mut seq, form, current.at(current.epoch - 1), PF);

        let mut seq = facts.sequence("verify").stuck_from(1, done, end);
        let current = seq.producer;
        ask(&mut seq, form, current, CT);
        ask(&mut seq, form, other(current), MAP);
        ask(&mut seq, form, current.at(0), PF);
    }
}

fn downgrades(facts: &mut Facts) {
    let mut seq = facts.sequence("parts").ongoing_at(1);
    let current = seq.producer;
    for version in 0..=3 {
        let promised = if version < 2 {
            "INVALID_PRODUCER_EPOCH"
        } else {
            PF
        };
        ask(&mut seq, Form::Client(version), current.at(0), promised);
        ask(&mut seq, Form::Offsets(version), current.at(0), promised);
    }
}

fn several_partitions(facts: &mut Facts) {
    let mut seq = facts.sequence("parts").empty_at(0);
    let (id, producer) = (seq.id.clone(), seq.producer);
    let known = seq.partition.clone();
    let wanted = [
        known.clone(),
        TopicPartition::new("no-such-topic", 0),
        TopicPartition::new(&known.topic, 9),
    ];
    let errors = seq
        .wire()
        .add_partitions_to_txn(3, &id, producer, &wanted)
        .expect("AddPartitionsToTxn");
    let mut errors = errors;
    errors.sort_by_key(|(partition, _)| wanted.iter().position(|it| it == partition));
    let shown = seq.errors(&errors);
    seq.row(
        "AddPartitionsToTxn v3 of [known, unknown topic, unknown partition]",
        "OPERATION_NOT_ATTEMPTED, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_OR_PARTITION",
        &shown,
    );
    let errors = seq
        .wire()
        .add_partitions_to_txn(3, "", producer, &[known])
        .expect("AddPartitionsToTxn");
    let shown = seq.errors(&errors);
    seq.row(
        "AddPartitionsToTxn v3 with id \"\"",
        "INVALID_REQUEST",
        &shown,
    );
    let errors = seq
        .wire()
        .add_partitions_to_txn(3, &id, producer, &[])
        .expect("AddPartitionsToTxn");
    let shown = format!("{} errors", errors.len());
    seq.row("AddPartitionsToTxn v3 of nothing", "?", &shown);
}

/// clientTransactionVersion, which the log value keeps in tag 2.
fn stored_client_version(facts: &mut Facts) {
    for form in [
        Form::Client(3),
        Form::Broker(4),
        Form::Broker(5),
        Form::Offsets(4),
    ] {
        let mut seq = facts.sequence("parts").empty_at(0);
        let current = seq.producer;
        ask(&mut seq, form, current, "NONE");
        let stored = seq.stored();
        seq.row_after("read __transaction_state", "?", &stored, "");
    }
}
