//! Tests an unmodified Kafka application for exactly-once processing. This is the library behind `fencepost chaos`.
//!
//! Runs without faults establish the application's requests and its expected output. Each further run starts a new broker,
//! injects one fault at one request, and compares the committed output.
//!
//! ```no_run
//! use fencepost_chaos::{Config, Verdict};
//!
//! let config = Config::new(["python3", "app.py"], "orders", ["invoices"], "billing");
//! let report = fencepost_chaos::test(&config, &|_progress| {})?;
//! assert_eq!(report.verdict, Verdict::ExactlyOnce);
//! # Ok::<(), fencepost_chaos::Error>(())
//! ```

mod baseline;
mod campaign;
mod cluster;
mod compare;
mod config;
mod error;
mod fault;
mod inject;
mod instances;
mod process;
mod report;
mod run;
mod session;
mod trace;
mod traffic;
mod violation;

pub use campaign::{Progress, test};
pub use config::{Comparison, Config, InputRecord};
pub use error::Error;
pub use fault::Selector;
pub use report::{Report, Run, Status, Verdict};
pub use trace::Event;
pub use violation::{Violation, ViolationKind};
