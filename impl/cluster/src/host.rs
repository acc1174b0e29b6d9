//! How the engine's tasks reach the outside: its outputs, the maintenance thread and the operator.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use fencepost_storage::replica::ReplicaStore;
use openraft_rt::Instant as _;
use tokio::sync::oneshot;

use crate::api::{Config, Event, Output, Task};
use crate::identity::Identity;
use crate::runtime::Instant;

/// A warning is not repeated within this time, and at most [`MAX_WARNINGS`] are logged in it.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);
const MAX_WARNINGS: usize = 32;

pub(crate) struct Host {
    pub(crate) config: Config,
    pub(crate) identity: Identity,
    outputs: RefCell<Vec<Output>>,
    failure: RefCell<Option<io::Error>>,
    warnings: RefCell<BTreeMap<String, Instant>>,
}

impl Host {
    pub(crate) fn new(config: Config, identity: Identity) -> Self {
        Self {
            config,
            identity,
            outputs: RefCell::default(),
            failure: RefCell::default(),
            warnings: RefCell::default(),
        }
    }

    pub(crate) fn output(&self, output: Output) {
        self.outputs.borrow_mut().push(output);
    }

    pub(crate) fn emit(&self, event: Event) {
        self.output(Output::Event(event));
    }

    /// Stops the node.
    pub(crate) fn fail(&self, error: io::Error) {
        self.failure.borrow_mut().get_or_insert(error);
    }

    pub(crate) fn take_outputs(&self) -> io::Result<Vec<Output>> {
        self.failure
            .take()
            .map_or_else(|| Ok(self.outputs.take()), Err)
    }

    /// Runs `work` on the maintenance thread.
    pub(crate) async fn with_store<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut ReplicaStore) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let (sender, result) = oneshot::channel();
        self.output(Output::Task(Task(Box::new(|store| {
            _ = sender.send(work(store))
        }))));
        result
            .await
            .map_err(|_| io::Error::other("the maintenance thread has stopped"))?
    }

    /// Logs a condition that recurs until an operator acts.
    pub(crate) fn warn(&self, warning: String) {
        let mut recent = self.warnings.borrow_mut();
        recent.retain(|_, at| at.elapsed() < WARNING_INTERVAL);
        if recent.len() < MAX_WARNINGS && !recent.contains_key(&warning) {
            tracing::warn!(node = self.identity.id.node, "{warning}");
            recent.insert(warning, Instant::now());
        }
    }
}
