//! The Rust programs that the documentation of the last release, `910de5e2`, shows. They must build and pass unchanged.
//!
//! Never edit one to follow an API change: users have copied it. See "Stability" in CONTRIBUTING.md.

mod check_scenario;
mod commit_transaction;
mod fence_zombie;
mod init_producer_id;
mod lost_response;
mod not_coordinator;
mod own_property;
