//! Checks single steps of the production state machines, for all producer IDs and epochs. Not a stable API.
//!
//! [`check`] compares the coordinator and the partition with the protocol that `fencepost prove` proves. Whatever they append or
//! acknowledge must be an enabled action of that protocol, with the same result. A rejection is always allowed.
//! [`equivalence`] compares the transaction coordinator, the partition and the group coordinator with the model's, rejections included.
//!
//! `domain` explains why the values tried represent all others.

#![doc(hidden)]

pub mod equivalence;

mod coordinator;
mod domain;
mod partition;

use fencepost_proof::refinement::{Mismatch, Production, StepFailure};
use fencepost_proof::{Protocol, Version, assumptions};
use std::fmt::Debug;

/// Checks each component up to its first mismatch.
pub fn check() -> Vec<Production> {
    let components: [(_, _, Check); 3] = [
        ("coordinator", Version::Tv2, coordinator::check),
        ("partition", Version::Tv2, partition::check),
        ("coordinator under TV1", Version::Tv1, coordinator::check),
    ];
    let run = |(component, version, check): (_, _, Check)| {
        let protocol = Protocol::new(&assumptions::rules(version, None)).without_history();
        let mut result = Production {
            component,
            ..Production::default()
        };
        result.failure = check(&protocol, &mut result).err().map(|failure| *failure);
        result
    };
    components.map(run).into()
}

type Check = fn(&Protocol, &mut Production) -> Result<(), Box<StepFailure>>;

fn failure(start: &impl Debug, input: &impl Debug, mismatch: Mismatch) -> Box<StepFailure> {
    let (start, input) = (format!("{start:?}"), format!("{input:?}"));
    Box::new(StepFailure {
        start,
        input,
        mismatch,
    })
}

/// Compares something that the abstract state does not hold.
fn equal<T: Debug + PartialEq>(term: &str, actual: T, expected: T) -> Result<(), Mismatch> {
    if actual == expected {
        return Ok(());
    }
    Err(Mismatch::State {
        term: term.to_owned(),
        model: format!("{actual:?}"),
        expected: format!("{expected:?}"),
    })
}
