//! The production state machines, adapted to the model's messages.
//!
//! Each is wrapped with the minimal state that its driver would keep: tickets of in-flight appends, unsent markers, the disk
//! contents, or a client's script. The network, the fault budgets and the transaction-state log are the model's.

mod abstraction;
mod broker;
mod broker_faults;
mod broker_leadership;
mod broker_probes;
mod broker_timeline;
mod cleaner_pass;
mod client;
mod copies;
mod frame;
mod hidden_state;
mod limits;
mod offsets;
mod outbox;
mod production;
mod reads;
mod recovery;
mod replica;
mod request_shapes;
mod running_clock;

pub use broker::{Broker, Sending};
pub(crate) use broker_faults::FaultInput;
pub(crate) use cleaner_pass::clean;
pub use client::{Client, ClientInput, ClientOutput, Gap};
pub(crate) use frame::StepFrame;
pub(crate) use hidden_state::differing_parts;
pub use limits::TOO_MANY_COPIES;
pub(crate) use limits::{LAST_PRODUCER_ID, LOST_MEMBERSHIP, adaptation};
pub use offsets::Offsets;
pub use outbox::{Outbox, Write};
pub(crate) use production::Machine;
pub(crate) use production::has_own_clients;
pub use production::{Excluded, Production, StepOutput};

pub(crate) use reads::compare_read;
pub use recovery::{Moment, RecoveredPartition};
pub(crate) use recovery::{log_batch, records_of};
pub use replica::{Replica, Stopped, abstract_batch, abstract_leading_without_log};

use crate::map::Unmapped;
use thiserror::Error;

/// Why a production step cannot be compared with the model's. This counts as a divergence.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Difference {
    /// A value that the model cannot represent.
    #[error(transparent)]
    Unmapped(#[from] Unmapped),
    /// An unexpected effect.
    #[error("unexpected effect of {core}: {effect}")]
    Effect {
        /// The state machine that emitted it.
        core: &'static str,
        /// The effect, as its debug text.
        effect: String,
    },
    /// An appended record does not round-trip to the same bytes.
    #[error("an appended record does not round-trip: {0}")]
    Record(String),
    /// More identical copies of a request than the harness's tokens distinguish.
    #[error("too many copies of a request are outstanding")]
    TooManyCopies,
    /// Production lacks something that the model's step requires.
    #[error("production has no {0}")]
    Missing(String),
}

impl Difference {
    fn effect(core: &'static str, effect: impl std::fmt::Debug) -> Self {
        Self::Effect {
            core,
            effect: format!("{effect:?}"),
        }
    }
}

/// Fails unless `apply`, which feeds `input` to a copy of the state machine, has no effect and changes nothing.
fn expect_ignored<M: Clone + PartialEq, E: std::fmt::Debug>(
    input: &'static str,
    machine: &M,
    apply: impl FnOnce(&mut M) -> Vec<E>,
) -> Result<(), Difference> {
    let mut copy = machine.clone();
    let effects = apply(&mut copy);
    if !effects.is_empty() {
        Err(Difference::effect(input, effects))
    } else if copy != *machine {
        Err(Difference::effect(input, format_args!("the state changed")))
    } else {
        Ok(())
    }
}
