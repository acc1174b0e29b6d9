//! Checks Kafka brokers against the model, over the wire.
//!
//! | Module | Purpose |
//! |---|---|
//! | `suite` | sends test cases to a broker and compares each response with those that the model allows |
//! | `recording` | records client traffic through a proxy, and validates it against the model |
//! | [`answers`] | responses recorded from Apache Kafka 4.4.0 |
//!
//! The first two need the `broker` feature. [`fencepost_lockstep`] compares the model with the state machines in process.
//!
//! # Example
//!
//! This runs two cases against Fencepost's own broker. Pass another address to test yours.
//!
//! ```
//! # #[cfg(feature = "broker")] {
//! use fencepost_broker::testing::TestBroker;
//! use fencepost_conformance::suite::{self, Format, Options};
//!
//! let broker = TestBroker::start()?;
//! let options = Options { globs: vec!["visible/01".into(), "visible/02".into()], ..Options::default() };
//! let report = suite::run(broker.address(), &options, |case| println!("{}", case.line()))?;
//! assert_eq!(report.passed, 2, "{}", report.render(Format::Text));
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod answers;

#[cfg(feature = "broker")]
mod oracle;
#[cfg(feature = "broker")]
pub mod suite;

#[cfg(feature = "broker")]
pub mod journal_replay;
#[cfg(feature = "broker")]
pub mod recording;
