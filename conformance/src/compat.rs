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

#[cfg(feature = "broker")]
impl crate::recording::Validator {
    /// The released form of [`Self::with_rules`].
    #[must_use]
    pub fn new(rules: fencepost_spec::rules::Rules) -> Self {
        Self::with_rules((&rules).into())
    }
}
