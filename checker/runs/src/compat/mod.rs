//! The released names of renamed items.

pub use crate::fault_interaction::FaultInteraction as Met;
pub use crate::fault_sampling::FaultCoverage as Together;
pub use crate::find::{Path as Way, QueryResult as Answer};

/// The released name of [`combined`](crate::combined).
pub mod judged {
    pub use crate::combined::{Combined as Judged, bench_actors, checks};
}

/// The released name of [`instrumented`](crate::instrumented).
pub mod watched {
    pub use crate::instrumented::{Instrumented as Watched, Observations as Seen, checks};
}
