//! The messages of a step, and their comparison.

use crate::Mismatch;
use crate::map::without_ghost;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Action, Actors};

/// Takes the message that an action delivers out of the network.
pub(crate) fn consume(state: &mut Actors, action: &Action) {
    if let Some(message) = action.carried()
        && let Some(position) = state.network.iter().position(|sent| *sent == message)
    {
        state.network.remove(position);
    }
}

/// The messages that a single step sent: those that are new in the network, allowing for the one that it consumed.
pub(crate) fn new_messages(before: &Actors, action: &Action, after: &Actors) -> Vec<Message> {
    let mut old: Vec<Message> = before.network.to_vec();
    if let Some(message) = action.carried()
        && let Some(at) = old.iter().position(|known| *known == message)
    {
        old.swap_remove(at);
    }
    surplus(&after.network, old)
}

/// The messages that remain when each of `known` cancels one equal message.
fn surplus(messages: &[Message], mut known: Vec<Message>) -> Vec<Message> {
    let mut surplus = Vec::new();
    for message in messages {
        match known.iter().position(|other| other == message) {
            Some(at) => {
                known.swap_remove(at);
            }
            None => surplus.push(*message),
        }
    }
    surplus
}

/// Compares the two sides' messages, ignoring order and ghost variables.
pub(crate) fn same_messages(model: Vec<Message>, production: Vec<Message>) -> Result<(), Mismatch> {
    let sorted = |messages: Vec<Message>| {
        let mut messages: Vec<Message> = messages.into_iter().map(without_ghost).collect();
        for message in &mut messages {
            // A client ignores the offset beside an error.
            if let Message::OffsetFetchResponse {
                error: ErrorCode::UnstableOffsetCommit,
                offset,
                ..
            } = message
            {
                offset.0 = 0;
            }
        }
        messages.sort_unstable();
        messages
    };
    let model = sorted(model);
    let production = sorted(production);
    if model == production {
        return Ok(());
    }
    Err(Mismatch::Sent {
        model: surplus(&model, production.clone()),
        production: surplus(&production, model),
    })
}
