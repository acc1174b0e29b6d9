//! Thread pools for the node's jobs. Disk reads have their own, so that they delay nothing else.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{Builder, JoinHandle};

use fencepost_storage::ReadAhead;

use super::message::{Inbox, Message};
use crate::cluster::NodeTag;
use crate::node::Job;

/// The number of concurrent segment reads.
const READERS: usize = 4;

type Thread = JoinHandle<io::Result<()>>;

/// The job queues.
#[derive(Debug)]
pub(super) struct Workers {
    /// `None` without a data directory.
    disk: Option<Sender<(NodeTag, Job)>>,
    others: Sender<(NodeTag, Job)>,
}

impl Workers {
    /// Starts the threads, which end when this value is dropped.
    pub(super) fn start(has_disk: bool, node: &Inbox) -> io::Result<(Self, Vec<Thread>)> {
        let mut threads = Vec::new();
        let mut start = |name: &str, count: usize| {
            let (sender, jobs) = mpsc::channel();
            let jobs = Arc::new(Mutex::new(jobs));
            for _ in 0..count {
                let (jobs, node) = (Arc::clone(&jobs), node.clone());
                let thread = Builder::new().name(name.to_owned());
                let work = move |(tag, job): (NodeTag, Job)| {
                    let (done, ahead) = job.run_and_plan();
                    let is_running = node.send(Message::Done(tag, done)).is_ok();
                    ahead.into_iter().for_each(ReadAhead::run);
                    is_running
                };
                threads.push(thread.spawn(move || {
                    run(&jobs, work);
                    Ok(())
                })?);
            }
            io::Result::Ok(sender)
        };
        let workers = Self {
            disk: match has_disk {
                true => Some(start("fencepost-reader", READERS)?),
                false => None,
            },
            others: start("fencepost-checks", 1)?,
        };
        Ok((workers, threads))
    }

    pub(super) fn submit(&self, tag: NodeTag, job: Job) {
        let disk = self.disk.as_ref().filter(|_| job.takes_disk());
        // The threads outlive the sender.
        let _ = disk.unwrap_or(&self.others).send((tag, job));
    }
}

/// Runs jobs until the queue is closed or `work` returns false.
fn run<T>(jobs: &Mutex<Receiver<T>>, work: impl Fn(T) -> bool) {
    loop {
        let next = jobs.lock().unwrap_or_else(PoisonError::into_inner).recv();
        let Ok(job) = next else { return };
        // A job that panics must not shrink the pool.
        if let Ok(false) = catch_unwind(AssertUnwindSafe(|| work(job))) {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_worker_survives_a_panicking_job() {
        let (queue, jobs) = mpsc::channel();
        let (results, done) = mpsc::channel();
        for job in [1, 0, 2] {
            queue.send(job).expect("the queue is open");
        }
        drop(queue);
        run(&Mutex::new(jobs), |job: i32| {
            assert_ne!(job, 0, "injected panic");
            results.send(job).is_ok()
        });
        drop(results);
        assert_eq!(done.iter().collect::<Vec<_>>(), [1, 2]);
    }
}
