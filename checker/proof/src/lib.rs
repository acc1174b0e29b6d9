//! An unbounded proof of S1 to S5, S8, S14 and exactly-once offsets under transaction versions 1 and 2. Not a stable API.
//!
//! | Module | Contents |
//! |---|---|
//! | `protocol` | The abstract protocol, its theorems and its inductive invariant. Start here |
//! | `logic` | The language in which they are written, and its two back ends: SMT-LIB and an evaluator |
//! | [`induction`] | z3 proves that every action preserves the invariant |
//! | [`refinement`] | Every transition of a scenario is a sequence of abstract actions, run by the evaluator |
//! | [`assumptions`] | What neither of them establishes |
//! | [`necessity`] | For each assumption, an execution that violates a theorem without it |

#![doc(hidden)]

pub mod assumptions;
pub mod induction;
mod logic;
pub mod necessity;
mod protocol;
pub mod refinement;

pub use logic::{Value, pair};
pub use protocol::{Protocol, Statement, Version};
