//! The threads that run the connections' tasks and the node's.

use std::io;
use std::thread;

use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

use super::threads::NodeTask;

/// On a machine with more cores, the node has its own thread even beside a single network thread.
const MAX_CORES_TO_SHARE: usize = 4;

/// Where the tasks run.
#[derive(Debug)]
pub(super) struct Runtimes {
    pub(super) network: Runtime,
    /// Writes large responses.
    pub(super) bulk: Runtime,
    /// `None` if the node shares the network thread, which saves two thread switches per request but uses only one core.
    node: Option<Runtime>,
}

impl Runtimes {
    pub(super) fn start(threads: usize) -> io::Result<Self> {
        const NODE: &str = "fencepost-node";
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let bulk = Runtime::start("fencepost-bulk", threads)?;
        Ok(match threads <= 1 && cores <= MAX_CORES_TO_SHARE {
            true => Self {
                network: Runtime::start(NODE, 1)?,
                bulk,
                node: None,
            },
            false => Self {
                network: Runtime::start("fencepost-io", threads)?,
                bulk,
                node: Some(Runtime::start(NODE, 1)?),
            },
        })
    }

    pub(super) fn spawn_node(&self, task: NodeTask) -> oneshot::Receiver<io::Result<()>> {
        let (sender, ended) = oneshot::channel();
        let runtime = self.node.as_ref().unwrap_or(&self.network);
        runtime
            .handle()
            .spawn(async { _ = sender.send(task.await) });
        ended
    }
}

/// A tokio runtime in the background. Dropping it cancels its tasks, without waiting for them.
#[derive(Debug)]
pub(super) struct Runtime {
    handle: Handle,
    _stop: oneshot::Sender<()>,
}

impl Runtime {
    /// With one thread, tasks run in the order in which they became ready. The node thus sees the requests of all ready
    /// connections together, and commits them as one group.
    pub(super) fn start(name: &str, threads: usize) -> io::Result<Self> {
        let mut builder = match threads {
            0 | 1 => Builder::new_current_thread(),
            _ => Builder::new_multi_thread(),
        };
        let runtime = builder
            .worker_threads(threads.max(1))
            .thread_name("fencepost-io")
            .enable_all()
            .build()?;
        let (handle, (stop, stopped)) = (runtime.handle().clone(), oneshot::channel());
        thread::Builder::new().name(name.to_owned()).spawn(|| {
            let _ = runtime.block_on(stopped);
            runtime.shutdown_background();
        })?;
        Ok(Self {
            handle,
            _stop: stop,
        })
    }

    pub(super) fn handle(&self) -> &Handle {
        &self.handle
    }
}
