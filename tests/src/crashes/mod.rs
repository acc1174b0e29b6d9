//! Injects faults into a broker under transactional load, and checks for lost, duplicated and aborted records.

mod history;
mod load;
mod unmarked;

use std::net::SocketAddr;
use std::time::Duration;

use crate::setup::Missing;

pub use history::History;
pub use load::{Load, Report};
pub use unmarked::Transaction;

/// A fault of a single broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// SIGKILL and a restart.
    Kill,
    /// SIGSTOP, and SIGCONT after this time.
    Pause(Duration),
    /// SIGKILL, and a restart with the clock offset by this many milliseconds.
    ClockStep(i64),
}

impl Fault {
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
pub trait FaultTarget {
    /// The client address.
    fn address(&self) -> SocketAddr;

    /// Injects a fault, and brings the broker back.
    ///
    /// # Errors
    /// If the broker does not recover.
    fn inject(&mut self, fault: Fault) -> Result<(), String>;
}

/// Injects each fault once every producer has ended `transactions` more, then checks the history.
///
/// # Errors
/// If the JDK or Maven is absent.
///
/// # Panics
/// If a client or the broker fails, or a producer stalls for a minute.
pub fn run(
    broker: &mut dyn FaultTarget,
    faults: &[Fault],
    transactions: usize,
) -> Result<Report, Missing> {
    let mut load = Load::start(&broker.address().to_string())?;
    for fault in faults {
        load.await_transactions(transactions);
        load.record_fault(fault.name());
        broker.inject(*fault).expect("the broker recovers");
    }
    load.await_transactions(transactions);
    load.finish(|| broker.address())
}
