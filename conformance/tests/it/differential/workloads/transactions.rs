//! Two transactional producers that mix the requests of transaction versions 1 and 2.

use serde_json::json;

use super::fixture::{Action, Fixture, LONG_MS, Producer};
use super::{log, offsets};
use crate::differential::session::{Session, Step};

pub(super) const ACTIONS: &[Action] = &[
    (2, init_producer_id),
    (5, add_partitions_to_txn),
    (8, |s, f| {
        let producer = &mut f.transactional[s.rng.usize(..2)];
        log::produce(s, &f.partitions, producer)
    }),
    (2, add_offsets_to_txn),
    (3, txn_offset_commit),
    (2, offsets::offset_fetch),
    (2, describe_transactions),
    (2, list_transactions),
    (1, log::describe_producers),
    (4, end_txn),
    (1, write_txn_markers),
    (3, log::fetch),
    (1, log::list_offsets),
];

fn init_producer_id(s: &mut Session, f: &mut Fixture) -> Step {
    let it = &mut f.transactional[s.rng.usize(..2)];
    let (id, epoch) = s.pick(&[(-1, -1), (it.id, it.epoch)]);
    let mut body = json!({
        "TransactionalId": it.transactional_id, "TransactionTimeoutMs": s.mostly(LONG_MS, &[-1, 0, 900_000, 900_001]),
        "ProducerId": id, "ProducerEpoch": epoch, "Enable2Pc": false,
    });
    let response = s.fuzz("InitProducerId", body.clone())?;
    it.adopt(&response);
    if response["ErrorCode"] != 0 {
        body["TransactionTimeoutMs"] = LONG_MS.into();
        it.adopt(&s.send("InitProducerId", body)?);
    }
    Ok(())
}

fn add_partitions_to_txn(s: &mut Session, f: &mut Fixture) -> Step {
    let Producer {
        transactional_id,
        id,
        epoch,
        ..
    } = s.pick(&f.transactional);
    let topics = [
        json!({"Name": s.name("a"), "Partitions": [0, 1]}),
        json!({"Name": s.name("b"), "Partitions": [0]}),
    ];
    let topics = &topics[s.pick(&[0..1, 1..2, 0..2])];
    let body = json!({
        "V3AndBelowTransactionalId": transactional_id, "V3AndBelowProducerId": id, "V3AndBelowProducerEpoch": epoch,
        "V3AndBelowTopics": topics,
        "Transactions": [{
            "TransactionalId": transactional_id, "ProducerId": id, "ProducerEpoch": epoch, "VerifyOnly": s.rng.bool(), "Topics": topics,
        }],
    });
    s.fuzz("AddPartitionsToTxn", body).map(drop)
}

fn add_offsets_to_txn(s: &mut Session, f: &mut Fixture) -> Step {
    let it = s.pick(&f.transactional);
    let body = json!({"TransactionalId": it.transactional_id, "ProducerId": it.id, "ProducerEpoch": it.epoch, "GroupId": f.group});
    s.fuzz("AddOffsetsToTxn", body).map(drop)
}

pub(super) fn txn_offset_commit(s: &mut Session, f: &mut Fixture) -> Step {
    let it = s.pick(&f.transactional);
    let mut body = offsets::commit_request(s, f);
    body["TransactionalId"] = json!(it.transactional_id);
    body["ProducerId"] = json!(it.id);
    body["ProducerEpoch"] = json!(it.epoch);
    s.fuzz("TxnOffsetCommit", body).map(drop)
}

pub(super) fn end_txn(s: &mut Session, f: &mut Fixture) -> Step {
    let it = &mut f.transactional[s.rng.usize(..2)];
    let body = json!({"TransactionalId": it.transactional_id, "ProducerId": it.id, "ProducerEpoch": it.epoch, "Committed": s.rng.bool()});
    it.adopt(&s.fuzz("EndTxn", body)?);
    Ok(())
}

/// For a producer that no coordinator manages: a marker with a high epoch would block the coordinator's own for ever.
fn write_txn_markers(s: &mut Session, f: &mut Fixture) -> Step {
    let (producer, it) = (&f.idempotent, s.pick(&f.partitions));
    let marker = json!({
        "ProducerId": producer.id, "ProducerEpoch": producer.epoch, "TransactionResult": false, "CoordinatorEpoch": 1000,
        "TransactionVersion": s.rng.u8(..3), "Topics": [{"Name": it.topic, "PartitionIndexes": [it.index]}],
    });
    s.fuzz("WriteTxnMarkers", json!({"Markers": [marker]}))
        .map(drop)
}

fn describe_transactions(s: &mut Session, _: &mut Fixture) -> Step {
    s.fuzz(
        "DescribeTransactions",
        json!({"TransactionalIds": [s.name("p"), s.name("q")]}),
    )
    .map(drop)
}

fn list_transactions(s: &mut Session, f: &mut Fixture) -> Step {
    let body = json!({
        "StateFilters": s.pick::<&[_]>(&[&[], &[], &["Ongoing"], &["Empty", "CompleteAbort", "Dead"], &["ongoing"]]),
        "ProducerIdFilters": s.pick::<&[_]>(&[&[], &[f.transactional[0].id]]),
        "DurationFilter": s.pick(&[-1, -1, -2, LONG_MS, i64::MAX]),
        "TransactionalIdPattern": s.pick(&[None, Some(".*-p"), Some("p"), Some("zzz.*"), Some("(")]),
    });
    s.fuzz("ListTransactions", body).map(drop)
}
