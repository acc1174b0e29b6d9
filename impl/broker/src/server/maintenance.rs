//! The thread that runs the maintenance scheduler.

use std::io;
use std::sync::mpsc::{self, RecvTimeoutError, TryRecvError};
use std::time::Instant;

use fencepost_storage::Background;

use super::message::Message;
use crate::clock::Clock;
use crate::maintenance::{Host, Report, Schedule, Scheduler};

pub(super) struct MaintenanceThread {
    pub(super) started: Instant,
    pub(super) clock_offset_ms: i64,
    pub(super) node: mpsc::Sender<Message>,
    /// Disconnected when the node has stopped.
    pub(super) stop: mpsc::Receiver<()>,
}

impl MaintenanceThread {
    pub(super) fn run(mut self, mut storage: Background, schedule: Schedule) -> io::Result<()> {
        let mut scheduler = Scheduler::new(schedule, self.started.elapsed());
        while self.stop.recv_timeout(schedule.tick) == Err(RecvTimeoutError::Timeout) {
            scheduler.tick(&mut storage, &mut self)?;
        }
        scheduler.shut_down(&mut storage, &mut self)
    }
}

impl Host for MaintenanceThread {
    fn clock(&self) -> Clock {
        let clock = Clock::system(self.started);
        Clock {
            now: clock.now.plus_millis(self.clock_offset_ms),
            ..clock
        }
    }

    fn report(&mut self, report: Report) {
        // A node that has stopped needs no reports.
        let _ = self.node.send(Message::Maintained(report));
    }

    fn is_stopping(&self) -> bool {
        self.stop.try_recv() != Err(TryRecvError::Empty)
    }
}
