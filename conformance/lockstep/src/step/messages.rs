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
    let mut sent = Vec::new();
    for message in &after.network {
        match old.iter().position(|known| known == message) {
            Some(at) => {
                old.swap_remove(at);
            }
            None => sent.push(*message),
        }
    }
    sent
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
    let (mut only_model, mut only_production) = (Vec::new(), production);
    for message in model {
        match only_production.iter().position(|it| *it == message) {
            Some(at) => {
                only_production.remove(at);
            }
            None => only_model.push(message),
        }
    }
    Err(Mismatch::Sent {
        model: only_model,
        production: only_production,
    })
}
