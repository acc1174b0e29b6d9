//! The transition tour: the shortest path to each decision-table cell (request, state, response), generated from the model and
//! checked step by step over the wire.
//!
//! The paths are in `tour/tv1.txt` and `tour/tv2.txt`; `FENCEPOST_RECORD=1 cargo test tour` regenerates them. [`UNDRIVEN`] lists
//! the cells that no client can reach.

use crate::suite::steps::partition::FAR_EPOCH as FAR;
mod cell_id;
mod command;
mod drive;
#[cfg(test)]
mod generate;
mod paths;
mod undriven;

pub use command::Command;
pub(super) use command::Target;
pub(super) use drive::drive;
pub use paths::is_toured;
pub(super) use paths::{CELL_NOT_REACHED, cases};
pub use undriven::{UNDRIVEN, Undriven};

/// A path's cost: harmless, leaves state until a reload, or pauses a broker.
fn trouble(path: &[Command]) -> u8 {
    if path.contains(&Command::HoldLog) {
        2
    } else if path.iter().any(is_far_marker) {
        1
    } else {
        0
    }
}

/// A marker of a coordinator epoch that no coordinator reaches: the partition rejects the real one's markers from there on.
fn is_far_marker(command: &Command) -> bool {
    matches!(command, Command::Marker(_, _, _, epoch) if *epoch == FAR)
}
