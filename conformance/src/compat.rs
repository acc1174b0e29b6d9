//! Module paths of earlier releases. Code in this workspace uses the current ones.

#[cfg(feature = "broker")]
pub use fencepost_admin::audit;
pub use fencepost_lockstep as lockstep;
pub use fencepost_lockstep::{actors, map};

#[cfg(feature = "broker")]
pub use crate::recording as observed;
#[cfg(feature = "broker")]
pub use crate::suite as cases;
#[cfg(feature = "broker")]
pub use crate::suite::{kafka_server, loopback, wire};
