//! The controller, which elects the leader of the transaction log and finalizes `transaction.version`.

use super::{Address, Input, Outbox, Step};
use crate::protocol::action::Action::{Elect, Upgrade, Varied};
use crate::protocol::types::TransactionVersion;
use crate::protocol::variation::Variation::*;

/// Takes one step of the controller, whose state is the finalized version.
pub(crate) fn step(version: &mut TransactionVersion, input: &Input, outbox: &mut Outbox) -> Step {
    match *input {
        Input::Action(Elect(broker) | Varied(ElectInPlace(broker))) => {
            outbox.signal(Address::Log, Input::Elect(broker))
        }
        Input::Action(Varied(ElectWithTail(broker, records))) => {
            outbox.signal(Address::Log, Input::ElectWithTail(broker, records))
        }
        Input::Action(Upgrade) => {
            *version = TransactionVersion::Tv2;
            Step::Handled
        }
        _ => Step::NotEnabled,
    }
}
