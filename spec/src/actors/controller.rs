//! The controller, which elects the leader of the transaction log and finalizes `transaction.version`.

use super::{Actor, Address, Input, Out, Step};
use crate::protocol::action::Action::{self, Elect, Upgrade, Varied};
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::types::{BrokerId, TransactionVersion};
use crate::protocol::variation::Variation::*;

/// The controller's whole state is the finalized version.
impl Actor for TransactionVersion {
    /// The number of brokers.
    type Context<'a> = u8;
    type Host<'a> = ();

    fn timers(&self, brokers: &u8, budgets: &Budgets, mut arm: impl FnMut(Action)) {
        if budgets.has(Fault::Election) {
            (0..*brokers).map(BrokerId).map(Elect).for_each(&mut arm);
        }
        if budgets.has(Fault::Upgrade) {
            arm(Upgrade);
        }
    }

    fn step(&mut self, _: &u8, (): (), input: &Input, out: &mut Out) -> Step {
        match *input {
            Input::Action(Elect(broker) | Varied(ElectInPlace(broker))) => {
                out.signal(Address::Log, Input::Elect(broker))
            }
            Input::Action(Varied(ElectWithTail(broker, records))) => {
                out.signal(Address::Log, Input::ElectWithTail(broker, records))
            }
            Input::Action(Upgrade) => {
                *self = Self::Tv2;
                Step::Handled
            }
            _ => Step::NotEnabled,
        }
    }
}
