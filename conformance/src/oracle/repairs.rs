//! A broker may fence an EndTxn v5 that Kafka 4.4.0 mistakes for a retry (`zombie_abort` in docs/results/kafka-violations.md).

use fencepost_spec::message::Message;
use fencepost_spec::rules::Setting;
use fencepost_spec::world::{State, World};

/// The model under the repaired rule, if that changes the response to `request`.
pub(crate) fn repaired(world: &World, state: &State, request: &Message) -> Option<World> {
    let Message::EndTxn(request) = request else {
        return None;
    };
    let is_mistaken = state.coordinators[0].mistakes_for_retry(&world.rules, request);
    is_mistaken.then(|| {
        let mut world = world.clone();
        let repair = Setting::read("repair.retry_needs_tv2=on").expect("a rule of the model");
        repair.apply(&mut world.rules);
        world
    })
}
