//! The cost of a transaction as the number of transactional IDs grows.
//!
//! 100,000 Kafka producers would dominate the measurement, so both brokers are driven by a lightweight client that multiplexes
//! its producers over a few connections.

use std::sync::Barrier;
use std::thread;
use std::time::{Duration, Instant};

use fencepost::types::TransactionVersion;
use fencepost_broker::testing::{Error, Producer};
use fencepost_client::{Connection, CoordinatorKey};

use super::client::Program;
use super::figure::Figure;
use super::measured::Broker;
use super::records::Moved;
use fencepost_model::exit::Failure;

const IDS: [usize; 2] = [100, 100_000];
const CONNECTIONS: usize = 8;
const TOPIC: &str = "ids";
const TIMEOUT: Duration = Duration::from_secs(10);

/// Measures commits per second with 100 and with 100,000 transactional IDs.
pub(super) fn measure(
    broker: &Broker,
    program: &Program,
    seconds: u16,
) -> Result<Vec<Figure>, Failure> {
    // The first record creates the topic.
    let mut first = program.start("Records", &[broker.address().to_string()])?;
    first.run::<Moved, _>(&format!("fill {TOPIC} 100 none 1"), || ())?;
    drop(first);
    // Apache Kafka creates `__transaction_state` on FindCoordinator, which the lightweight client never sends.
    let id = CoordinatorKey::Transaction("0-0");
    let found = Connection::open(broker.address(), TIMEOUT);
    let found = found.and_then(|mut it| it.find_coordinator(id));
    found.map_err(failed)?;
    let measured = Duration::from_secs(seconds.into());
    let mut figures = Vec::new();
    for ids in IDS {
        let before = Barrier::new(CONNECTIONS + 1);
        let (commits, cpu) = thread::scope(|threads| {
            let client = |number| {
                let before = &before;
                move || commit(broker, number, ids / CONNECTIONS, before, measured)
            };
            let clients: Vec<_> = (0..CONNECTIONS)
                .map(|number| threads.spawn(client(number)))
                .collect();
            before.wait();
            let begin = broker.used().cpu_ms;
            thread::sleep(measured);
            let end = broker.used().cpu_ms;
            let mut commits = 0;
            for client in clients {
                commits += client
                    .join()
                    .map_err(|_| failed("a client thread panicked"))??;
            }
            Ok::<_, Failure>((commits, begin.zip(end)))
        })?;
        let rate = commits as f64 / measured.as_secs_f64();
        let name = format!("commits_among_{ids}_ids");
        figures.push(Figure::of(broker, &name, rate, "commits/s"));
        if let (Some((begin, end)), 1..) = (cpu, commits) {
            let each = (end - begin) as f64 * 1e3 / commits as f64;
            figures.push(Figure::of(broker, format!("{name}_cpu"), each, "us/commit"));
        }
    }
    Ok(figures)
}

/// Initialises a producer for each ID, waits for the other clients, then commits with each producer in turn.
fn commit(
    broker: &Broker,
    client: usize,
    ids: usize,
    others: &Barrier,
    measured: Duration,
) -> Result<u64, Failure> {
    let producers = open(broker, client, ids);
    // Reach the barrier even on failure, so that the other clients do not block.
    others.wait();
    let mut producers = producers.map_err(failed)?;
    let began = Instant::now();
    let mut commits = 0;
    let mut last = producers.len() - 1;
    for next in (0..producers.len()).cycle() {
        if began.elapsed() >= measured {
            break;
        }
        if let Ok([from, to]) = producers.get_disjoint_mut([last, next]) {
            to.take_connection(from);
        }
        last = next;
        let producer = &mut producers[next];
        producer.begin().map_err(failed)?;
        producer.send(TOPIC, 0, "value").map_err(failed)?;
        producer.commit().map_err(failed)?;
        commits += 1;
    }
    Ok(commits)
}

fn open(broker: &Broker, client: usize, ids: usize) -> Result<Vec<Producer>, Error> {
    let first = Producer::connect(
        broker.address(),
        TransactionVersion::V2,
        &format!("{client}-0"),
    )?;
    let mut producers = vec![first];
    for number in 1..ids {
        let last = &mut producers[number - 1];
        let next = last.followed_by(&format!("{client}-{number}"))?;
        producers.push(next);
    }
    Ok(producers)
}

fn failed(error: impl std::fmt::Display) -> Failure {
    Failure::Internal(format!("the `ids` workload failed: {error}"))
}
