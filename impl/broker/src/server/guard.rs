//! Supervises the storage threads. Without one of them the broker could not keep its durability guarantee.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::thread::{Builder, JoinHandle};

use super::message::{Inbox, Message};

/// Spawns a thread whose error or panic stops the broker.
pub(super) fn spawn(
    name: &'static str,
    node: &Inbox,
    work: impl FnOnce() -> io::Result<()> + Send + 'static,
) -> io::Result<JoinHandle<io::Result<()>>> {
    let node = node.clone();
    Builder::new().name(name.to_owned()).spawn(move || {
        // No state survives the panic: the next start reads the disk.
        let result = catch_unwind(AssertUnwindSafe(work))
            .unwrap_or_else(|_| Err(io::Error::other(format!("thread {name} panicked"))));
        result.inspect_err(|error| {
            _ = node.send(Message::Failed(io::Error::new(
                error.kind(),
                error.to_string(),
            )))
        })
    })
}
