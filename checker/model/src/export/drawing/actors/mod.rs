//! The scene of a model with the protocol's actors, read from its [typed view](fencepost_spec::view).
//!
//! The view has no record values, and does not say what a fetch would return. Those come from the same state's actors.

mod clients;
mod coordinators;
mod partitions;

use super::scene::{Log, Scene};
use super::storage::{Follower, Storage};
use crate::export::palette::Label;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::types::TransactionResult;
use fencepost_spec::view::{Object, Value};

pub(super) fn scene(world: &System, storage: &Storage<'_>) -> Scene {
    let view = Reader {
        world,
        state: storage.actors,
    };
    let (mut logs, mut others) = (Vec::new(), Vec::new());
    for partition in &view.state.partitions {
        logs.extend(partitions::logs(view, storage, partition));
    }
    for id in view.list(Object::State, "ids") {
        logs.extend(coordinators::logs(view, storage, id));
    }
    for coordinator in &view.state.coordinators {
        others.push(coordinators::status(view, coordinator.broker));
    }
    others.extend(coordinators::group(view));
    others.extend(clients::consumers(view));
    let producers = view.state.producers.iter();
    let clients = producers.map(|it| clients::producer(view, it.index, &logs));
    Scene {
        clients: clients.collect(),
        logs,
        others,
    }
}

/// Reads the fields of one state by their names.
#[derive(Clone, Copy)]
struct Reader<'a> {
    world: &'a System,
    state: &'a Actors,
}

impl Reader<'_> {
    fn get(self, object: Object, name: &str) -> Value {
        let field = object.kind().field(name).expect("a field of the view");
        self.world.read(self.state, object, field)
    }

    fn is(self, object: Object, flag: &str) -> bool {
        self.get(object, flag) == Value::Flag(true)
    }

    fn number(self, object: Object, name: &str) -> Option<i64> {
        match self.get(object, name) {
            Value::Number(number) => Some(number),
            _ => None,
        }
    }

    fn list(self, object: Object, name: &str) -> Vec<Object> {
        self.get(object, name).into_elements()
    }

    /// An object's producer ID and epoch, as in `1/0`.
    fn identity(self, object: Object) -> Option<String> {
        let id = self.number(object, "ProducerId")?;
        Some(format!("{id}/{}", self.number(object, "epoch")?))
    }

    /// The label of a transaction, on a cell that may decide it.
    fn label(self, transaction: &Value, decision: Option<TransactionResult>) -> Option<Label> {
        let Value::Object(Object::Transaction(producer, number)) = *transaction else {
            return None;
        };
        Label::of(self.world, self.state, (producer, number), decision)
    }
}

/// The empty row of a follower, below the leader's row with this key.
fn follower_log(follower: &Follower, key: &str) -> Log {
    let notes = match follower.in_isr {
        Some(true) => vec!["in the ISR".to_owned()],
        Some(false) => vec!["outside the ISR".to_owned()],
        None => Vec::new(),
    };
    Log {
        key: format!("{key} {}", follower.name),
        title: follower.name.clone(),
        is_follower: true,
        notes,
        ..Log::default()
    }
}
