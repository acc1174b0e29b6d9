//! The controller, which elects the leader of the transaction log and finalizes `transaction.version`.

use super::{Address, Input, Outbox, Step};
use crate::protocol::action::Variation::{InPlace, KeepsTail};
use crate::protocol::base_action::BaseAction::{Elect, Upgrade};
use crate::protocol::types::TransactionVersion;

/// Takes one step of the controller, whose state is the finalized version.
pub(crate) fn step(version: &mut TransactionVersion, input: &Input, outbox: &mut Outbox) -> Step {
    match *input {
        Input::Base(Elect(broker)) | Input::Varied(Elect(broker), InPlace) => {
            outbox.signal(Address::Log, Input::Elect(broker))
        }
        Input::Varied(Elect(broker), KeepsTail(records)) => {
            outbox.signal(Address::Log, Input::ElectWithTail(broker, records))
        }
        Input::Base(Upgrade) => {
            *version = TransactionVersion::Tv2;
            Step::Handled
        }
        _ => Step::NotEnabled,
    }
}
