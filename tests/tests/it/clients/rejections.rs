//! Where our coordinator deliberately returns another error than Kafka's, each client continues or fails, but never hangs.

use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, Once};
use std::time::Duration;

use fencepost_conformance::suite::wire::{
    Connection, ErrorCode, InitProducerId, TransactionResult,
};
use fencepost_harness::relay::replace;
use fencepost_tests::clients::{CLIENTS, Client, Missing, Outcome, SARAMA, concurrently};
use fencepost_tests::cluster::{eventually, expect};
use fencepost_tests::cpu;
use fencepost_tests::program::program;
use fencepost_tests::serve::{Serve, restartable};
use fencepost_tests::setup::skip;
use kafka_protocol::messages::ApiKey;

use super::proxy::{self, Request, i16_at};

/// The step `recover` needs fewer transactional requests than this, unless its client retries an error that is final.
const MAX_REQUESTS: usize = 20;

/// What happens to a producer during its first transaction.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Cause {
    /// It continues without an error, where Kafka returns INVALID_PRODUCER_ID_MAPPING.
    IdExpires,
    /// Its ID expires, and the broker lacks the memory to retain it. Its epoch bump then gets PRODUCER_FENCED, where Kafka issues
    /// a new producer ID.
    IdIsDeleted,
    /// Its TV2 commit then gets TRANSACTION_ABORTABLE, as after a timeout, where Kafka returns INVALID_TXN_STATE.
    CoordinatorAborts,
    /// If it bumps its epoch, it gets PRODUCER_FENCED, where Kafka aborts the successor's transaction.
    SuccessorBegins,
    /// Its TV2 abort then gets PRODUCER_FENCED, where Kafka returns the successor's epoch.
    SuccessorAborts,
}

impl Cause {
    fn precedes(self, api: ApiKey) -> bool {
        match self {
            Self::IdExpires | Self::IdIsDeleted => api != ApiKey::InitProducerId,
            Self::CoordinatorAborts => api == ApiKey::EndTxn,
            Self::SuccessorBegins | Self::SuccessorAborts => api == ApiKey::Produce,
        }
    }

    fn inject(self, broker: SocketAddr, id: &str) {
        let mut connection = Connection::open(broker, Duration::from_secs(60)).unwrap();
        if matches!(self, Self::IdExpires | Self::IdIsDeleted) {
            return eventually(|| expect(connection.list_transactions(&[], &[], -1)?.1.len(), 0));
        }
        let mut init = || connection.init_producer_id(4, InitProducerId::plain(id));
        if self == Self::CoordinatorAborts {
            assert_eq!(init().unwrap().error, ErrorCode::CONCURRENT_TRANSACTIONS);
            return;
        }
        let successor = eventually(|| {
            let response = init()?;
            expect(response.error, ErrorCode::NONE).map(|()| response.producer)
        });
        let added = connection.add_offsets_to_txn(3, id, successor, "group");
        assert_eq!(added.unwrap(), ErrorCode::NONE);
        if self == Self::SuccessorAborts {
            let ended = connection.end_txn(3, id, successor, TransactionResult::Abort);
            assert_eq!(ended.unwrap().error, ErrorCode::NONE);
        }
    }
}

fn ends_after(cause: Cause, client: &Client) {
    let mut arguments = Vec::new();
    if cause == Cause::IdIsDeleted {
        // A quarter of this is too little for one ID in each of the 50 log partitions.
        arguments.push("--set=max.client.state.bytes=100000");
    }
    if matches!(cause, Cause::IdExpires | Cause::IdIsDeleted) {
        arguments.extend([
            "--set=transactional.id.expiration.ms=500",
            "--set=transaction.remove.expired.transaction.cleanup.interval.ms=100",
        ]);
    }
    let broker = Serve::start(program(), &arguments).unwrap();
    let address = broker.address();
    let injected = Arc::new(Once::new());
    let requests = Arc::new(AtomicUsize::new(0));
    let proxy = proxy::start(address, {
        let (injected, requests) = (Arc::clone(&injected), Arc::clone(&requests));
        move |request| {
            requests.fetch_add(1, Ordering::Relaxed);
            if cause.precedes(request.api) {
                injected.call_once(|| cause.inject(address, &request.transactional_id));
            }
            request.forward()
        }
    });
    let outcome = match client.run(proxy, &["recover"]) {
        Ok(mut outcomes) => outcomes.remove(0),
        Err(Missing(what)) => return skip(client.name, &what),
    };
    let requests = requests.load(Ordering::Relaxed);
    let summary = format!(
        "{}, {cause:?}, {requests} requests: {outcome:?}",
        client.name
    );
    println!("{summary}");
    assert!(
        injected.is_completed() && requests < MAX_REQUESTS,
        "{summary}"
    );
    match outcome {
        Outcome::Passed => {
            let may_continue = matches!(cause, Cause::IdExpires | Cause::CoordinatorAborts);
            assert!(may_continue, "{summary}")
        }
        Outcome::Failed(error) | Outcome::Cannot(error) => {
            assert!(
                cause != Cause::IdExpires && !is_timeout(&error),
                "{summary}"
            )
        }
    }
}

fn is_timeout(error: &str) -> bool {
    let timeouts = ["not done", "TIMED_OUT", "Timeout", "deadline", "no result"];
    timeouts.iter().any(|text| error.contains(text))
}

/// Returns this error in a response of the request's version. The broker gets an unknown transactional ID, and so changes nothing.
fn reject(mut request: Request, error: i16) -> io::Result<Vec<u8>> {
    const INVALID_PRODUCER_ID_MAPPING: i16 = 49;
    let id = request.transactional_id.as_bytes();
    replace(&mut request.frame, id, &vec![b'x'; id.len()]);
    let mut response = request.forward()?;
    let [from, to] = [INVALID_PRODUCER_ID_MAPPING, error].map(i16::to_be_bytes);
    // It begins with the correlation ID.
    replace(&mut response[4..], &from, &to);
    Ok(response)
}

/// Runs a step, in which `error` decides the response to each request from the number of errors so far. Returns that number too.
/// The broker's own responses need a race between brokers or group members, which the client's program cannot arrange.
fn with_errors(
    client: &Client,
    step: &str,
    error: impl Fn(&Request, usize) -> Option<i16> + Send + Sync + 'static,
) -> Result<(Outcome, usize), Missing> {
    let broker = Serve::start(program(), &["--set=fsync=never"]).unwrap();
    let errors = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&errors);
    let proxy = proxy::start(broker.address(), move |request| {
        let Some(error) = error(&request, count.load(Ordering::Relaxed)) else {
            return request.forward();
        };
        count.fetch_add(1, Ordering::Relaxed);
        reject(request, error)
    });
    let outcome = client.run(proxy, &[step])?.remove(0);
    let errors = errors.load(Ordering::Relaxed);
    println!("{}, {step}, {errors} errors: {outcome:?}", client.name);
    Ok((outcome, errors))
}

/// F2: where Kafka returns PRODUCER_FENCED, a deposed coordinator tells the producer to wait, until it resigns.
#[test]
#[ignore = "nightly"]
fn every_client_that_retries_end_txn_outlasts_a_pending_completion() {
    const ERRORS: [i16; 3] = [51, 51, 16];
    let _cores = cpu::reserve(1);
    let clients = Vec::from_iter(CLIENTS.iter().chain([&SARAMA]));
    concurrently(&clients, 3, |client| {
        let error = |request: &Request, count| match request.api {
            ApiKey::EndTxn => ERRORS.get(count).copied(),
            _ => None,
        };
        match with_errors(client, "commit", error) {
            Ok((Outcome::Failed(error), 1)) if client.name.starts_with("kafkajs") => {
                assert!(!is_timeout(&error), "{error}")
            }
            Ok(result) => assert_eq!(result, (Outcome::Passed, ERRORS.len()), "{}", client.name),
            Err(Missing(what)) => skip(client.name, &what),
        }
    });
}

/// Kafka forgets an epoch bump in a restart, and fences its retry. Our coordinator returns the bumped epoch.
#[test]
#[ignore = "nightly"]
fn a_client_that_retries_its_epoch_bump_after_a_restart_continues() {
    const UNKNOWN_PRODUCER_ID: i16 = 59;
    let _cores = cpu::reserve(1);
    let clients = Vec::from_iter(CLIENTS.iter().chain([&SARAMA]));
    let continued = AtomicUsize::new(0);
    concurrently(&clients, 3, |client| {
        let broker = restartable(&["--set=transaction.version=1"]);
        let address = broker.address();
        let broker = Arc::new(Mutex::new(broker));
        let has_rejected = AtomicBool::new(false);
        let bumps = Arc::new(AtomicUsize::new(0));
        let proxy = proxy::start(address, {
            // The proxy outlives the test, and must not keep the broker running.
            let (broker, bumps) = (Arc::downgrade(&broker), Arc::clone(&bumps));
            move |request| {
                if request.api == ApiKey::EndTxn && !has_rejected.swap(true, Ordering::Relaxed) {
                    return reject(request, UNKNOWN_PRODUCER_ID);
                }
                let response = request.forward();
                let is_bump =
                    request.api == ApiKey::InitProducerId && has_rejected.load(Ordering::Relaxed);
                if is_bump && bumps.fetch_add(1, Ordering::Relaxed) == 0 {
                    let broker = broker.upgrade().unwrap();
                    let mut broker = broker.lock().unwrap();
                    broker.kill().unwrap();
                    broker.restart().unwrap();
                    return Err(io::ErrorKind::ConnectionReset.into());
                }
                response
            }
        });
        let outcome = match client.run(proxy, &["recover"]) {
            Ok(mut outcomes) => outcomes.remove(0),
            Err(Missing(what)) => return skip(client.name, &what),
        };
        let bumps = bumps.load(Ordering::Relaxed);
        println!("{}, {bumps} bumps: {outcome:?}", client.name);
        if bumps > 1 {
            assert_eq!(outcome, Outcome::Passed, "{}", client.name);
            continued.fetch_add(1, Ordering::Relaxed);
        }
    });
    assert!(continued.into_inner() >= 3);
}

/// F8: a KIP-848 member cannot commit the offset of a partition that it has given up, however often it retries.
#[test]
#[ignore = "nightly"]
fn no_client_keeps_committing_the_offset_of_a_revoked_partition() {
    let (illegal_generation, stale_member_epoch) = (22, 113);
    let _cores = cpu::reserve(1);
    concurrently(&CLIENTS.each_ref(), 3, |client| {
        let has_ended = Mutex::new(false);
        let error = move |request: &Request, _| {
            let mut has_ended = has_ended.lock().unwrap();
            *has_ended |= request.api == ApiKey::EndTxn;
            let error = match i16_at(&request.frame, 2) {
                ..6 => illegal_generation,
                6.. => stale_member_epoch,
            };
            (request.api == ApiKey::TxnOffsetCommit && !*has_ended).then_some(error)
        };
        match with_errors(client, "kip-848", error) {
            Ok((Outcome::Cannot(_), 0)) => {}
            Ok((outcome, errors)) => {
                let hangs = matches!(&outcome, Outcome::Failed(error) if is_timeout(error));
                let is_bounded = (1..MAX_REQUESTS).contains(&errors);
                assert!(is_bounded && !hangs, "{}: {outcome:?}", client.name);
            }
            Err(Missing(what)) => skip(client.name, &what),
        }
    });
}

#[test]
#[ignore = "long"]
fn every_client_resumes_after_its_id_has_expired_and_stops_after_it_is_deleted() {
    let _cores = cpu::reserve(1);
    concurrently(&CLIENTS.each_ref(), 3, |client| {
        ends_after(Cause::IdExpires, client);
        ends_after(Cause::IdIsDeleted, client);
    });
}

#[test]
#[ignore = "nightly"]
fn no_client_hangs_on_another_error_that_differs_from_kafkas() {
    let _cores = cpu::reserve(1);
    ends_after(Cause::IdExpires, &SARAMA);
    ends_after(Cause::IdIsDeleted, &SARAMA);
    let clients = Vec::from_iter(CLIENTS.iter().chain([&SARAMA]));
    concurrently(&clients, 3, |client| {
        for cause in [
            Cause::CoordinatorAborts,
            Cause::SuccessorBegins,
            Cause::SuccessorAborts,
        ] {
            ends_after(cause, client);
        }
    });
}
