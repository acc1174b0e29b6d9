//! Injects faults into a broker under transactional load, and checks for lost, duplicated and aborted records.

mod history;
mod load;
mod unmarked;

use std::io;
use std::net::SocketAddr;
use std::thread::sleep;
use std::time::Duration;

use crate::serve::Serve;
use crate::setup::Missing;

pub use history::History;
pub use load::{Load, Report};
pub use unmarked::Transaction;

/// A fault of a single broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// SIGKILL and a restart.
    Kill,
    /// SIGSTOP, and SIGCONT after this time.
    Pause(Duration),
    /// SIGKILL, and a restart with the clock offset by this many milliseconds.
    ClockStep(i64),
}

impl Trouble {
    /// Its name in a history.
    const fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Pause(_) => "pause",
            Self::ClockStep(_) => "clock-step",
        }
    }
}

/// A broker that keeps its address and its data through faults.
pub trait Troubled {
    /// The client address.
    fn address(&self) -> SocketAddr;

    /// Injects a fault, and brings the broker back.
    ///
    /// # Errors
    /// If the broker does not recover.
    fn meet(&mut self, trouble: Trouble) -> Result<(), String>;
}

impl Troubled for Serve {
    fn address(&self) -> SocketAddr {
        self.address()
    }

    fn meet(&mut self, trouble: Trouble) -> Result<(), String> {
        let mut inject = || -> io::Result<()> {
            match trouble {
                Trouble::Kill => {
                    self.kill()?;
                    self.restart()
                }
                Trouble::Pause(time) => {
                    self.pause()?;
                    sleep(time);
                    self.resume()
                }
                Trouble::ClockStep(millis) => {
                    self.kill()?;
                    self.restart_with(&["--set", &format!("clock.offset.ms={millis}")])
                }
            }
        };
        inject().map_err(|problem| problem.to_string())
    }
}

/// Injects each fault once every producer has ended `transactions` more, then checks the history.
///
/// # Errors
/// If the JDK or Maven is absent.
///
/// # Panics
/// If a client or the broker fails, or a producer stalls for a minute.
pub fn run(
    broker: &mut dyn Troubled,
    troubles: &[Trouble],
    transactions: usize,
) -> Result<Report, Missing> {
    let mut load = Load::start(&broker.address().to_string())?;
    for trouble in troubles {
        load.await_transactions(transactions);
        load.record_fault(trouble.name());
        broker.meet(*trouble).expect("the broker recovers");
    }
    load.await_transactions(transactions);
    load.finish(|| broker.address())
}
