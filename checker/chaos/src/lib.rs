//! Tests an unmodified Kafka application for exactly-once processing. This is the library behind `fencepost chaos`.
//!
//! Runs without faults establish the application's requests and its expected results. Each further run starts a new broker,
//! injects one fault or a schedule of several, and compares the committed output and the result of the user's verification command.
//!
//! ```no_run
//! use fencepost_chaos::{Experiment, Verdict};
//!
//! let mut experiment = Experiment::new(["python3", "app.py"]);
//! experiment.inputs = vec!["orders".to_owned(), "payments".to_owned()];
//! experiment.outputs = vec!["invoices".to_owned()];
//! let report = fencepost_chaos::run(&experiment, &|_progress| {})?;
//! assert_eq!(report.verdict, Verdict::ExactlyOnce);
//! # Ok::<(), fencepost_chaos::Error>(())
//! ```

mod attempt;
mod backlog;
mod baseline;
mod campaign;
mod cluster;
mod compare;
mod conduct;
mod context;
mod diagnosis;
mod discovery;
mod error;
mod experiment;
mod explore;
mod failure;
mod fault;
mod files;
mod frame;
mod history;
mod hook;
mod inject;
mod input;
mod instances;
mod judge;
mod listener;
mod moved;
mod outcome;
mod plan;
mod process;
mod producers;
mod progress;
mod rate;
mod report;
mod schedule;
mod selector;
mod session;
mod situation;
mod step;
mod trace;
mod traffic;
mod trial;
mod upstream;
mod violation;
mod warnings;

pub use campaign::{Progress, run};
pub use error::Error;
pub use experiment::{Comparison, Experiment};
pub use history::Event;
pub use input::InputRecord;
pub use rate::Rate;
pub use report::{Report, Run, Status, Trail, Verdict};
pub use selector::Selector;
pub use violation::{Violation, ViolationKind};
