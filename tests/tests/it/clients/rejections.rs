//! Where our coordinator deliberately returns another error than Kafka's, each client continues or fails, but never hangs.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Once};
use std::time::Duration;

use fencepost_conformance::suite::wire::{
    Connection, ErrorCode, InitProducerId, TransactionResult,
};
use fencepost_tests::clients::{CLIENTS, Client, Missing, Outcome, concurrently};
use fencepost_tests::cluster::{eventually, expect};
use fencepost_tests::cpu;
use fencepost_tests::program::program;
use fencepost_tests::serve::Serve;
use fencepost_tests::setup::skip;
use kafka_protocol::messages::ApiKey;

use super::proxy;

/// The step `recover` needs fewer transactional requests than this, unless its client retries an error that is final.
const MAX_REQUESTS: usize = 20;

/// What happens to a producer during its first transaction.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Cause {
    /// Its epoch bump then gets PRODUCER_FENCED, where Kafka issues a new producer ID.
    IdExpires,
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
            Self::IdExpires => api != ApiKey::InitProducerId,
            Self::CoordinatorAborts => api == ApiKey::EndTxn,
            Self::SuccessorBegins | Self::SuccessorAborts => api == ApiKey::Produce,
        }
    }

    fn inject(self, broker: SocketAddr, id: &str) {
        let mut connection = Connection::open(broker, Duration::from_secs(60)).unwrap();
        if self == Self::IdExpires {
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
    let mut arguments = vec!["--set=transaction.protocol.fixes.enable=true"];
    if cause == Cause::IdExpires {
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
        Outcome::Passed => assert_eq!(cause, Cause::CoordinatorAborts, "{summary}"),
        Outcome::Failed(error) | Outcome::Cannot(error) => {
            let timeouts = ["not done", "TIMED_OUT", "Timeout", "deadline", "no result"];
            assert!(
                !timeouts.iter().any(|text| error.contains(text)),
                "{summary}"
            );
        }
    }
}

#[test]
fn every_client_stops_when_its_transactional_id_has_expired() {
    let _cores = cpu::reserve(1);
    concurrently(&CLIENTS.each_ref(), 3, |client| {
        ends_after(Cause::IdExpires, client)
    });
}

#[test]
#[ignore = "nightly"]
fn no_client_hangs_on_another_error_that_differs_from_kafkas() {
    let _cores = cpu::reserve(1);
    concurrently(&CLIENTS.each_ref(), 3, |client| {
        for cause in [
            Cause::CoordinatorAborts,
            Cause::SuccessorBegins,
            Cause::SuccessorAborts,
        ] {
            ends_after(cause, client);
        }
    });
}
