//! Unmodified clients run transactions on a broker: the same steps by each, and a table of what passed.
//!
//! Each client has a program in `tests/clients/`, which takes HOST:PORT and prints a line a step.

mod broker;
mod early_commit;
mod gaps;
mod program;
mod remote;
pub(crate) mod runtime;
mod table;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Mutex;

pub use crate::setup::Missing;
pub use broker::{Broker, Running};
pub use early_commit::early_commit;
pub use gaps::{Gap, KNOWN_GAPS, unexpected};
pub use program::{CLIENTS, Client, KAFKA_GO, PLATFORMATIC, SARAMA};
pub use remote::{CallError, Remote};
pub use table::markdown;

/// The steps that every client runs, in order.
pub const STEPS: [&str; 9] = [
    "init",
    "commit",
    "abort",
    "fence",
    "timeout",
    "transform",
    "kip-848",
    "isolation",
    "partitions",
];

/// The number of concurrent programs, which mostly wait.
const AT_ONCE: usize = 3;

/// How a step ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The step succeeded with the expected records.
    Passed,
    /// The step failed for this reason.
    Failed(String),
    /// The client lacks the feature.
    Cannot(String),
}

/// What one client did: an outcome for each of [`STEPS`].
#[derive(Debug)]
pub struct Row {
    /// The client's name.
    pub client: &'static str,
    /// By step.
    pub outcomes: Vec<Outcome>,
}

/// Runs the clients concurrently. Returns each one's results or missing runtime, in order.
#[must_use]
pub fn run(clients: &[&'static Client], broker: SocketAddr) -> Vec<Result<Row, Missing>> {
    concurrently(clients, AT_ONCE, |client| {
        let outcomes = client.run(broker, &STEPS)?;
        Ok(Row {
            client: client.name,
            outcomes,
        })
    })
}

/// Calls `test` for each client, on `threads` threads. Returns the results in order.
pub fn concurrently<T: Send>(
    clients: &[&'static Client],
    threads: usize,
    test: impl Fn(&'static Client) -> T + Sync,
) -> Vec<T> {
    // Install first, so that no program's deadline includes a build. `Client::run` reports an absent runtime.
    for client in clients {
        let _ = client.install();
    }
    let queue = Mutex::new(clients.iter().enumerate());
    let done = Mutex::new(BTreeMap::new());
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let next = queue.lock().expect("not held across a test").next();
                    let Some((index, client)) = next else { break };
                    let result = test(client);
                    done.lock()
                        .expect("not held across a test")
                        .insert(index, result);
                }
            });
        }
    });
    done.into_inner()
        .expect("not held across a test")
        .into_values()
        .collect()
}
