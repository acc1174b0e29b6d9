//! The released methods of [`ActorSystem`].

use super::extended::{ExtendedWorld, State};
use super::world::World;
use crate::actor_model::{ActorSystem, Counterexample, Report, SystemState};
use crate::protocol::property_id::{Id, Kind};
use crate::system::Actors;
use std::sync::OnceLock;

/// What [`ActorSystem::model`] lends. It is converted on first use.
pub(crate) type ReleasedModel = OnceLock<Box<ExtendedWorld>>;

/// A property that stateright cannot check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{} ({}) is a liveness property, and the actor model checks only safety properties", .0.name(), .0.row().name)]
#[non_exhaustive]
pub struct UnsupportedProperty(pub Id);

impl ActorSystem {
    /// The actors of `world`, with every safety property that has an [`Id`], and no reduction.
    pub fn new(world: &World) -> Self {
        Self::from_system(&world.into()).checking(Id::in_mask(u32::MAX).map(Id::bit).sum())
    }

    /// The released form of [`Self::from_system`].
    pub fn of(model: &ExtendedWorld) -> Self {
        Self::from_system(&model.into())
    }

    /// Checks only these properties.
    ///
    /// # Errors
    /// If one of them is a liveness property.
    pub fn with_properties(self, ids: &[Id]) -> Result<Self, UnsupportedProperty> {
        if let Some(id) = ids.iter().find(|it| it.row().kind == Kind::Liveness) {
            return Err(UnsupportedProperty(*id));
        }
        let checked = ids.iter().fold(0, |mask, id| mask | id.bit());
        Ok(self.checking(checked))
    }

    /// The released form of [`Self::system`].
    pub fn model(&self) -> &ExtendedWorld {
        self.released.get_or_init(|| Box::new(self.system().into()))
    }

    /// The inner layer of [`model`](Self::model).
    pub fn world(&self) -> &World {
        &self.model().world
    }

    /// The released form of [`Self::system_state`].
    pub fn model_state(&self, state: &SystemState) -> Option<State> {
        self.system_state(state).map(State::from)
    }

    /// `state` as a state of [`world`](Self::world); `None` while a synchronous message is in flight.
    pub fn snapshot(&self, state: &SystemState) -> Option<Actors> {
        Some(self.model_state(state)?.world)
    }

    /// Whether `state` violates the safety property `id`.
    pub fn violates(&self, state: &SystemState, id: Id) -> bool {
        self.violates_any(state, id.bit())
    }

    /// [`search`](Self::search) in the terms of [`world`](Self::world), for a system built by [`new`](Self::new).
    #[inline]
    pub fn check(&self, threads: usize, max_generated: Option<usize>) -> Report {
        let report = self.search(threads, max_generated);
        let released = report.counterexamples.into_iter().filter_map(|found| {
            Some(Counterexample {
                property: found.property.released()?,
                steps: found.steps,
                actions: found
                    .actions
                    .iter()
                    .filter_map(|action| action.base().copied())
                    .collect(),
                explorer_fragment: found.explorer_fragment,
            })
        });
        Report {
            distinct: report.distinct,
            generated: report.generated,
            depth: report.depth,
            is_complete: report.is_complete,
            counterexamples: released.collect(),
        }
    }
}
