//! The model's counterexamples as request sequences. Each runs with and without its fault, to show that the fault is the cause.

use std::thread;
use std::time::{Duration, Instant};

use fencepost_client::InitProducerId;
use fencepost_client::TransactionResult::{Abort, Commit};

use super::client::{Client, ok};
use super::elections;
use super::exemptions::seed_epoch;
use super::experiment::{Experiment, experiments};
use super::proxy::Traffic::{
    Markers, Metadata, Replication, VerificationRequests, VerificationResponses,
};
use super::wait::{TIMEOUT, wait_for, wait_until};

pub(super) const EXPERIMENTS: &[Experiment] = experiments! {
    stale_verification, TV 1: "CompleteAbort, log [ABORT], LSO 1" => "CompleteAbort, log [ABORT data], LSO 1";
    retried_bump, TV 1: "NONE" => "PRODUCER_FENCED";
    retried_last_bump, TV 1: "NONE" => "UNKNOWN_SERVER_ERROR";
    retried_rotation, TV 1: "NONE" => "PRODUCER_FENCED";
    late_bump, TV 1: "NONE" => "PRODUCER_FENCED";
    bump_copy, TV 1: "NONE" => "INVALID_TXN_STATE";
    aborting_bump, TV 1: "NONE" => "PRODUCER_FENCED";
    late_duplicate, TV 1: "NONE" => "OUT_OF_ORDER_SEQUENCE_NUMBER";
    expired_id, TV 1: "INVALID_PRODUCER_EPOCH" => "NONE";
    stale_rejection, TV 2: "NONE" => "INVALID_PRODUCER_ID_MAPPING";
    failed_completion, TV 2: "NONE" => "PRODUCER_FENCED";
    duplicate_marker, TV 2: "NONE" => "INVALID_TXN_STATE";
    expired_batch, TV 2: "NONE" => "INVALID_TXN_STATE";
    mixed_versions, TV 2: "CompleteAbort, log [ABORT], LSO 1" => "CompleteAbort, log [ABORT data], LSO 1";
    zombie_abort, TV 2: "INVALID_PRODUCER_EPOCH" => "NONE";
    duplicate_init, TV 2: "NONE" => "INVALID_PRODUCER_EPOCH";
    late_commit, TV 2: "NONE" => "INVALID_TXN_STATE";
    recreated_topic, TV 2: "offset -1" => "offset 7";
    operator_abort, TV 2: "CompleteCommit, log [data COMMIT], LSO 2" => "CompleteCommit, log [data ABORT COMMIT], LSO 3";
    two_phase_takeover, TV 2: "NONE" => "UNSUPPORTED_VERSION";
    leaderless, TV 2: "CompleteCommit, log [data COMMIT], LSO 2" => "CompleteCommit, log [data], LSO 0";
};

/// Moves the coordinator from broker 2 to broker 1, runs `meanwhile` and sends a batch. If `is_stale`, broker 2 learns of the
/// move only afterwards.
fn after_takeover(p: &mut Client<'_>, is_stale: bool, meanwhile: fn(&mut Client<'_>)) -> String {
    if p.kafka.is_cluster() {
        return elections::produce_at_deposed_leader(p, is_stale, meanwhile);
    }
    let metadata = is_stale.then(|| p.kafka.proxy.delay(Metadata));
    match &metadata {
        Some(metadata) => {
            metadata.wait();
            p.kafka.move_coordinator(1);
        }
        None => p.kafka.fail_over_to(1),
    }
    meanwhile(p);
    p.produce(0)
}

/// Makes one broker both the coordinator and the partition's leader.
fn colocate(p: &Client<'_>) {
    match p.kafka.is_cluster() {
        true => _ = p.kafka.replicate(&p.partition),
        false => p.kafka.prepare_takeover(),
    }
}

fn stale_verification(mut p: Client<'_>, fault: bool) -> String {
    colocate(&p);
    ok(p.init());
    p.begin();
    // P aborts because its batch has expired in flight.
    after_takeover(&mut p, fault, |p| p.complete(Abort));
    p.kafka.fail_over_to(1);
    p.outcome()
}

fn stale_rejection(mut p: Client<'_>, fault: bool) -> String {
    colocate(&p);
    after_takeover(&mut p, fault, |p| ok(p.init()))
}

/// The window opens when the broker loses the log partition and closes when its coordinator resigns. One thread does both,
/// so no network delay widens it, and the test retries the race.
fn failed_completion(p: Client<'_>, fault: bool) -> String {
    if p.kafka.is_cluster() {
        return elections::abort_during_completion(p, fault);
    }
    let mut attempts = (0..30).map(|_| abort_during_completion(p.clone(), fault));
    attempts
        .find(|it| it != "NOT_COORDINATOR")
        .expect("an EndTxn inside the window")
}

fn abort_during_completion(mut p: Client<'_>, fault: bool) -> String {
    let kafka = p.kafka;
    kafka.prepare_takeover();
    p.open_transaction();
    let log_end = p.fetch().high_watermark;
    let markers = kafka.proxy.delay(Markers);
    ok(p.end(Commit));
    let replication = kafka.proxy.delay(Replication);
    replication.wait();
    drop(markers);
    wait_until("the marker", || p.fetch().high_watermark > log_end);
    // CompleteCommit cannot be replicated, and P aborts its next transaction.
    let mut coordinator = kafka.coordinator();
    let mut abort = || {
        coordinator
            .end_txn(5, &p.id, p.producer, Abort)
            .unwrap()
            .error
            .to_string()
    };
    assert_eq!(abort(), "CONCURRENT_TRANSACTIONS");
    let error = thread::scope(|scope| {
        if fault {
            scope.spawn(|| kafka.fail_over_to(1));
        } else {
            drop(replication);
        }
        let start = Instant::now();
        std::iter::repeat_with(abort)
            .find(|it| it != "CONCURRENT_TRANSACTIONS" || start.elapsed() > TIMEOUT)
            .unwrap()
    });
    println!("  P {}: EndTxn v5 Abort on broker 2 -> {error}", p.producer);
    // P was never fenced: the current coordinator accepts the same request.
    p.complete(Abort);
    error
}

fn duplicate_marker(mut p: Client<'_>, fault: bool) -> String {
    p.open_transaction();
    let first_copy = p.kafka.proxy.delay(Markers);
    let q = thread::scope(|scope| {
        scope.spawn(|| first_copy.force_retry());
        p.successor()
    });
    let deliver = || {
        drop(first_copy);
        // A shard discards a message that others have overtaken.
        wait_until("the second marker", || {
            p.kafka.is_cluster() || p.fetch().high_watermark == 3
        });
    };
    if fault {
        return q.produce_during(VerificationRequests, deliver);
    }
    deliver();
    q.produce_during(VerificationRequests, || ())
}

/// A leader has one verification request in flight per coordinator, so the proxy cannot see when the second batch has reached
/// the leader. The test waits longer on each attempt.
fn expired_batch(p: Client<'_>, fault: bool) -> String {
    if !fault {
        return append_expired_batch(p, None);
    }
    let attempt = |seconds| append_expired_batch(p.clone(), Some(Duration::from_secs(seconds)));
    // A shard's verification times out after four seconds.
    let longest = if p.kafka.is_cluster() { 1 } else { 5 };
    let rejection = (1..=longest).map(attempt).find(|error| error != "NONE");
    rejection.unwrap_or_else(|| "NONE".to_owned())
}

/// The next transaction's first batch is sent `overlap` before the expired batch is appended, or else after it.
fn append_expired_batch(mut p: Client<'_>, overlap: Option<Duration>) -> String {
    ok(p.init());
    let (proxy, before_abort) = (&p.kafka.proxy, p.clone());
    thread::scope(|scope| {
        let response = proxy.delay(VerificationResponses);
        let expired = scope.spawn(|| before_abort.produce(0));
        response.wait();
        let markers = proxy.delay(Markers);
        ok(p.end(Abort));
        let request = proxy.delay(VerificationRequests);
        let p = &p;
        let send_next = || scope.spawn(move || p.produce(0));
        let next = overlap.map(|_| send_next());
        thread::sleep(overlap.unwrap_or_default());
        drop(response);
        ok(expired.join().unwrap());
        let next = next.unwrap_or_else(send_next);
        request.wait();
        drop(markers);
        p.wait_for_state("CompleteAbort");
        drop(request);
        next.join().unwrap()
    })
}

fn mixed_versions(mut p: Client<'_>, fault: bool) -> String {
    ok(p.init());
    let q = Client {
        is_tv2: false,
        ..p.successor()
    };
    if fault {
        assert_eq!(p.produce(0), "INVALID_PRODUCER_EPOCH");
    }
    q.begin();
    q.produce_during(VerificationResponses, || q.clone().complete(Abort));
    q.outcome()
}

fn zombie_abort(mut p: Client<'_>, fault: bool) -> String {
    ok(p.init());
    let mut q = Client {
        is_tv2: !fault,
        ..p.successor()
    };
    q.begin();
    q.complete(Abort);
    p.end(Abort);
    p.produce(0)
}

fn retried_bump(mut p: Client<'_>, fault: bool) -> String {
    ok(p.init());
    // The response is lost.
    ok(p.clone().init());
    if fault {
        p.kafka.fail_over_to(2);
    }
    p.init()
}

fn retried_last_bump(mut p: Client<'_>, fault: bool) -> String {
    ok(p.init());
    if fault {
        seed_epoch(&mut p, i16::MAX - 2);
    }
    // The response is lost.
    ok(p.clone().init());
    p.init()
}

fn retried_rotation(mut p: Client<'_>, fault: bool) -> String {
    ok(p.init());
    if fault {
        seed_epoch(&mut p, i16::MAX - 1);
    }
    // Both responses are lost.
    ok(p.clone().init());
    ok(p.clone().init());
    p.init()
}

fn late_bump(mut p: Client<'_>, fault: bool) -> String {
    ok(p.init());
    let mut q = p.successor();
    if fault {
        q.begin();
    }
    assert_eq!(p.init(), "PRODUCER_FENCED");
    if !fault {
        q.begin();
    }
    q.end(Commit)
}

fn bump_copy(mut p: Client<'_>, fault: bool) -> String {
    ok(p.init());
    let mut delayed = p.clone();
    ok(p.init());
    p.begin();
    // The response is lost.
    p.complete(Commit);
    if fault {
        ok(delayed.init());
    }
    p.end(Commit)
}

fn aborting_bump(mut p: Client<'_>, fault: bool) -> String {
    p.open_transaction();
    p.complete(Abort);
    if fault {
        // A delayed copy of the AddPartitionsToTxn above.
        p.begin();
    }
    p.init()
}

fn late_duplicate(mut p: Client<'_>, fault: bool) -> String {
    p.open_transaction();
    p.complete(Commit);
    if fault {
        assert_eq!(p.produce(0), "TRANSACTION_ABORTABLE");
    }
    p.begin();
    p.produce(1)
}

fn expired_id(mut p: Client<'_>, fault: bool) -> String {
    ok(p.init());
    let q = p.successor();
    if fault {
        q.kafka.skip(Duration::from_secs(8 * 24 * 3600));
        q.wait_for_state("TRANSACTIONAL_ID_NOT_FOUND");
    }
    p.init();
    p.add_partition();
    p.produce(0)
}

fn duplicate_init(mut p: Client<'_>, fault: bool) -> String {
    let mut delayed = p.clone();
    ok(p.init());
    if fault {
        ok(delayed.init());
    }
    p.produce(0)
}

fn late_commit(mut p: Client<'_>, fault: bool) -> String {
    if fault {
        p.timeout_ms = 5000;
    }
    p.open_transaction();
    if fault {
        p.kafka.skip(Duration::from_secs(6));
        p.wait_for_state("CompleteAbort");
    }
    p.end(Commit)
}

fn recreated_topic(mut p: Client<'_>, fault: bool) -> String {
    ok(p.init());
    if !fault {
        ok(p.commit_offset(7));
    }
    p.kafka.delete_topic(&p.partition);
    p.kafka.create_topic(&p.partition);
    if fault {
        ok(p.commit_offset(7));
    }
    p.complete(Commit);
    wait_for("a stable offset", || {
        let committed = p
            .kafka
            .connect(1)
            .offset_fetch(&p.id, &p.partition, true)
            .unwrap();
        (committed.error.0 == 0).then(|| format!("offset {}", committed.offset))
    })
}

fn operator_abort(mut p: Client<'_>, fault: bool) -> String {
    p.open_transaction();
    if fault {
        p.abort_as_operator();
    }
    p.complete(Commit);
    p.outcome()
}

/// Fails once Kafka implements `keepPreparedTxn`, which is when the `two-phase` counterexample can be tried.
fn two_phase_takeover(mut p: Client<'_>, keep_prepared: bool) -> String {
    ok(p.init());
    let request = InitProducerId {
        enable_2pc: true,
        keep_prepared,
        ..InitProducerId::plain(&p.id)
    };
    p.kafka
        .coordinator()
        .init_producer_id(6, request)
        .unwrap()
        .error
        .to_string()
}

fn leaderless(mut p: Client<'_>, fault: bool) -> String {
    p.open_transaction();
    if fault {
        p.kafka.stop(2);
        wait_until("no leader", || p.kafka.is_offline(&p.partition));
    }
    ok(p.end(Commit));
    if fault {
        // Fencepost completes the transaction only when the leader is back.
        if p.kafka.is_kafka() {
            p.wait_for_state("CompleteCommit");
        }
        p.kafka.restart(2);
        p.kafka.wait_for_leader_at(&p.partition, 2);
    }
    p.wait_for_state("CompleteCommit");
    p.outcome()
}
