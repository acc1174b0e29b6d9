//! The threads that run the connections' tasks and the node's.

use std::io;
use std::thread;

use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

use super::placement::Placement;
use super::threads::NodeTask;

/// Where the tasks run.
#[derive(Debug)]
pub(super) struct Runtimes {
    pub(super) network: Runtime,
    /// Writes large responses.
    pub(super) bulk: Runtime,
    node: Runtime,
    /// Whether the node runs on the network thread unless it is busy.
    may_share: bool,
}

impl Runtimes {
    pub(super) fn start(threads: usize) -> io::Result<Self> {
        const NODE: &str = "fencepost-node";
        let may_share = threads <= 1;
        Ok(Self {
            network: Runtime::start(if may_share { NODE } else { "fencepost-io" }, threads)?,
            bulk: Runtime::start("fencepost-bulk", threads)?,
            node: Runtime::start(NODE, 1)?,
            may_share,
        })
    }

    pub(super) fn spawn_node(
        &self,
        task: NodeTask,
        placement: Placement,
    ) -> oneshot::Receiver<io::Result<()>> {
        let (sender, ended) = oneshot::channel();
        let has_one_core = thread::available_parallelism().is_ok_and(|cores| cores.get() == 1);
        let quiet = if self.may_share {
            &self.network
        } else {
            &self.node
        };
        let busy = if has_one_core { quiet } else { &self.node };
        let node = placement.run(task, busy.handle().clone());
        quiet.handle().spawn(async {
            if let Some(result) = node.await {
                let _ = sender.send(result);
            }
        });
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
