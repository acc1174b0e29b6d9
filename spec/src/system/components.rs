//! A state as a list of components and a network, so that a search can store each component once.
//!
//! The first component is [`Shared`], and the second is the fault budgets. One follows for each producer, each coordinator, the transaction log, each partition, the
//! group and each consumer.

use super::ghost_history::GhostHistory;
use super::{Actors, Part, PauseOrder, State};
use crate::actors::consumer::Consumer;
use crate::actors::coordinator::{Coordinator, TransactionLog};
use crate::actors::group::Group;
use crate::actors::manager::Manager;
use crate::actors::partition::Partition;
use crate::actors::producer::Producer;
use crate::protocol::fault::Budgets;
use crate::protocol::types::{ProducerIndex, TransactionVersion};

/// One actor's state, the fault budgets, or what all of them share.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[expect(missing_docs, reason = "each variant is named after its type")]
pub enum Component {
    Shared(Shared),
    Budgets(Budgets),
    Producer(Part<Producer>),
    Coordinator(Part<Coordinator>),
    Log(Part<TransactionLog>),
    Partition(Part<Partition>),
    Group(Part<Group>),
    Consumer(Part<Consumer>),
}

/// The fields of a state whose accesses are not tracked. Every result is taken to depend on them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Shared {
    pub(super) manager: Manager,
    pub(super) version: TransactionVersion,
    pub(super) ghost_newest: [Option<ProducerIndex>; 2],
    pub(super) ghost_violated: u32,
    pub(super) ghost_history: GhostHistory,
    pub(super) pause_order: PauseOrder,
}

/// The parts of a state that were accessed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Accesses {
    /// A bit for the position of each component. That of [`Shared`] is never set.
    pub components: u64,
    /// Whether anything but sending a message or taking a given one was done with the network.
    pub network: bool,
}

/// Runs `$body` for each actor's part, with its position among the components, and the conversions to and from a [`Component`].
macro_rules! for_each_part {
    ($world:expr, |$position:ident, $part:ident, $wrap:pat_param, $unwrap:pat_param| $body:expr) => {
        for_each_part!(@ $position, $part, $wrap, $unwrap, $body;
            Producer in $world.producers.iter_mut(),
            Coordinator in $world.coordinators.iter_mut(),
            Log in std::iter::once(&mut $world.log),
            Partition in $world.partitions.iter_mut(),
            Group in $world.group.iter_mut(),
            Consumer in $world.consumers.iter_mut())
    };
    (@ $position:ident, $part:ident, $wrap:pat_param, $unwrap:pat_param, $body:expr; $($name:ident in $parts:expr),*) => {{
        let mut $position = 1;
        $(for $part in $parts {
            let $wrap = Component::$name;
            let $unwrap: fn(&Component) -> &_ = |component| match component {
                Component::$name(part) => part,
                _ => unreachable!("the states of a scenario have the same actors"),
            };
            $position += 1;
            $body;
        })*
    }};
}

impl State {
    /// The shared component, and the others whose position is wanted, each with its position.
    pub fn components(&mut self, is_wanted: impl Fn(usize) -> bool) -> Vec<(usize, Component)> {
        // A new field belongs in `Shared`, or must be tracked.
        let Actors {
            producers: _,
            coordinators: _,
            log: _,
            partitions: _,
            group: _,
            consumers: _,
            network: _,
            budgets: _,
            manager,
            version,
            ghost_newest,
            ghost_violated,
            ghost_history,
        } = self.world;
        let shared = Shared {
            manager,
            version,
            ghost_newest,
            ghost_violated,
            ghost_history,
            pause_order: self.pause_order.clone(),
        };
        let mut components = vec![(0, Component::Shared(shared))];
        if is_wanted(1) {
            components.push((1, Component::Budgets(*self.budgets)));
        }
        for_each_part!(self.world, |position, part, wrap, _| {
            if is_wanted(position) {
                components.push((position, wrap(part.clone())));
            }
        });
        components
    }

    /// Overwrites every component with the one that `at` gives for its position.
    pub fn set_components<'a>(&mut self, at: impl Fn(usize) -> &'a Component) {
        let (Component::Shared(shared), Component::Budgets(budgets)) = (at(0), at(1)) else {
            unreachable!("these components come first");
        };
        let world = &mut self.world;
        (world.manager, world.version) = (shared.manager, shared.version);
        (*world.budgets, world.ghost_newest) = (*budgets, shared.ghost_newest);
        (world.ghost_violated, world.ghost_history) = (shared.ghost_violated, shared.ghost_history);
        self.pause_order.clone_from(&shared.pause_order);
        for_each_part!(world, |position, part, _, unwrap| {
            let source = unwrap(at(position));
            if part.may_differ(source) {
                part.clone_from(source);
            }
        });
    }

    /// What was accessed since the last call.
    pub fn take_accesses(&mut self) -> Accesses {
        let mut components = u64::from(self.world.budgets.take_access()) << 1;
        for_each_part!(self.world, |position, part, _, _| {
            components |= u64::from(part.take_access()) << position;
        });
        Accesses {
            components,
            network: self.world.network.take_access(),
        }
    }
}
