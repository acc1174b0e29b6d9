//! Unmodified clients run transactions on a broker: the same steps by each, and a table of what passed.
//!
//! Each client has a program in `tests/clients/`, which takes HOST:PORT and prints a line a step.

mod broker;
mod early_commit;
mod gaps;
mod program;
pub(crate) mod runtime;
mod table;

use std::net::SocketAddr;
use std::sync::Mutex;

pub use crate::setup::Missing;
pub use broker::{Broker, Running};
pub use early_commit::early_commit;
pub use gaps::{Gap, KNOWN_GAPS, unexpected};
pub use program::{CLIENTS, Client};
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
    // Install first, so that no program's deadline includes a build. `Client::run` reports an absent runtime.
    for client in clients {
        let _ = client.runtime.command();
    }
    let queue = Mutex::new(clients.iter().enumerate());
    let done = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..AT_ONCE {
            scope.spawn(|| {
                loop {
                    let next = queue.lock().expect("no worker panics").next();
                    let Some((place, client)) = next else { break };
                    let row = client.run(broker, &STEPS);
                    let row = row.map(|outcomes| Row {
                        client: client.name,
                        outcomes,
                    });
                    done.lock().expect("no worker panics").push((place, row));
                }
            });
        }
    });
    let mut done = done.into_inner().expect("no worker panics");
    done.sort_by_key(|(place, _)| *place);
    done.into_iter().map(|(_, row)| row).collect()
}
