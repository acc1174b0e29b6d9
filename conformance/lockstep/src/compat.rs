//! The released items that take the released `World`, `Rules` and `Context`, as adapters.

use crate::actors::{
    Client, ClientInput, ClientOutput, Difference, Excluded, Moment, Production, Read, StepFrame,
    StepOutput, compare_read,
};
use crate::search::walk::SystemWalk;
use crate::step::Comparison;
use crate::{
    After, Counters, Divergence, Edge, Exclusion, Mismatch, Tamper, Walk, deviations, map,
};
use fencepost::coordinator::LogRecord;
use fencepost_spec::client::Producer;
use fencepost_spec::coordinator::Coordinator;
use fencepost_spec::group::Group;
use fencepost_spec::message::{Message, Produce};
use fencepost_spec::partition::Partition;
use fencepost_spec::rules::{ProtocolRules, Rules};
use fencepost_spec::scenario::{Entry, RuleSet, Scenario};
use fencepost_spec::step::{Context, Out, Step};
use fencepost_spec::system::{self, System};
use fencepost_spec::types::{BrokerId, CoordinatorEpoch, ProducerIndex, TransactionVersion};
use fencepost_spec::world::{Action, State, World};

const KEEP_PREPARED: Excluded = Excluded {
    what: "keepPreparedTxn with TV1",
    reason: "KIP-939 does not specify it, and production deliberately rejects the request",
};

const SNAPSHOT: Excluded = Excluded {
    what: "producer state that Kafka's snapshot omits",
    reason: "production deliberately recovers it",
};

/// Runs a scenario on the model and on production side by side.
#[derive(Clone, Debug)]
pub struct Lockstep {
    /// The model.
    pub world: World,
    /// `world` with Fencepost's rules for keepPreparedTxn and snapshots.
    comparison: Comparison,
}

impl Lockstep {
    /// Pairs the model `world` with production. A step in which production [deviates](crate::deviations()) from its rules is
    /// excluded.
    pub fn new(world: World) -> Self {
        let mut system = System::from(&world);
        for setting in deviations::of_walks() {
            system.rules.set(&setting);
        }
        Self {
            world,
            comparison: Comparison::new(system),
        }
    }

    /// Injects a fault into the production side.
    #[must_use]
    pub fn tampered(mut self, tamper: Tamper) -> Self {
        self.comparison.tamper = Some(tamper);
        self
    }

    /// Disables comparison: production takes the model's steps and is checked only against the properties.
    #[must_use]
    pub fn only_properties(mut self) -> Self {
        self.comparison.compares = false;
        self
    }

    /// The initial states of both sides.
    ///
    /// # Errors
    /// [`Mismatch`] if they differ.
    pub fn start(&self, tally: &mut Counters) -> Result<(State, After), Mismatch> {
        self.comparison.start(tally)
    }

    /// Applies to production the action that took the model from `before` to `after`, and compares the results.
    /// `production` must be the result of [`Self::start`] or of the step that led to `before`.
    ///
    /// # Errors
    /// [`Mismatch`] if the sides differ.
    pub fn step(
        &self,
        before: &State,
        action: &Action,
        after: &State,
        production: &Production,
        tally: &mut Counters,
    ) -> Result<Edge, Mismatch> {
        if let Some(exclusion) = self.deviation(before, action, after) {
            tally.exclusions.meet(exclusion);
            return Ok(Edge::Excluded);
        }
        self.comparison
            .base_step(before, action, after, production, tally)
    }

    /// The exclusion for a step of `world` that Fencepost's rules for keepPreparedTxn or snapshots would have changed.
    fn deviation(&self, before: &State, action: &Action, after: &State) -> Option<Exclusion> {
        let ours = &self.comparison.model;
        let exclusion = match action {
            Action::Recover(_) => Exclusion::Action(SNAPSHOT),
            Action::Deliver { message, .. } | Action::Stranger { message, .. } => match message {
                Message::InitProducerId(request) if request.keep_prepared_txn => {
                    Exclusion::Action(KEEP_PREPARED)
                }
                Message::EndTxn(request) if request.version == TransactionVersion::Tv1 => {
                    Exclusion::KeptTv1
                }
                Message::Produce(request)
                    if repeats_omitted_batch(&ours.rules, before, request) =>
                {
                    return Some(Exclusion::Action(SNAPSHOT));
                }
                _ => return None,
            },
            _ => return None,
        };
        let expected = ours.take_base(before, action);
        let is_changed =
            expected.as_ref() != Some(after) && expected != self.world.take(before, action);
        is_changed.then_some(exclusion)
    }

    /// Checks every request that is in the network but not enabled, because its response would be a retriable error. Returns
    /// how many there are.
    ///
    /// # Errors
    /// The action and the [`Mismatch`], if production responds differently or changes state.
    pub fn refusals(
        &self,
        state: &State,
        production: &Production,
        tally: &mut Counters,
    ) -> Result<u64, (Action, Mismatch)> {
        self.comparison.compare_rejections(state, production, tally)
    }

    /// Runs a walk in which each number selects among the actions enabled at its step. It ends when the numbers run out, no
    /// action is enabled, or the sides diverge.
    pub fn walk(&self, choices: &[u32]) -> Walk {
        released(self.comparison.walk(choices))
    }

    /// Takes these actions in order, skipping any that is not enabled at its step.
    pub fn follow(&self, actions: &[Action]) -> Walk {
        let actions = Vec::from_iter(actions.iter().copied().map(system::Action::Step));
        released(self.comparison.follow(&actions).0)
    }

    /// Minimizes a diverging walk until no single action can be removed without losing the divergence.
    pub fn shorten(&self, walk: Walk) -> Walk {
        released(self.comparison.shorten(self.current(walk)))
    }

    /// The divergence at a walk's end, if there is one, as a trace of this scenario.
    pub fn divergence(
        &self,
        walk: &Walk,
        entry: &'static Entry,
        rules: RuleSet,
    ) -> Option<Divergence> {
        self.comparison
            .divergence(&self.current(walk.clone()), entry, rules)
    }

    fn current(&self, walk: Walk) -> SystemWalk {
        let state = |world| self.comparison.model.state_of(world);
        walk.map(|action| Some(system::Action::Step(action)), state)
    }
}

fn released(walk: SystemWalk) -> Walk {
    walk.map(|action| action.base().copied(), |state| state.world)
}

impl<A, S> Walk<A, S> {
    fn map<B, T>(self, action: impl Fn(A) -> Option<B>, state: impl FnOnce(S) -> T) -> Walk<B, T> {
        Walk {
            actions: self.actions.into_iter().filter_map(action).collect(),
            refused: self.refused,
            excluded: self.excluded,
            crashes: self.crashes,
            exclusions: self.exclusions,
            last: state(self.last),
            mismatch: self.mismatch,
            waiting: self.waiting,
            sides: self.sides,
        }
    }
}

/// Whether the request repeats one of its producer's last batches, which the partition has forgotten because its snapshot omits it.
fn repeats_omitted_batch(rules: &ProtocolRules, state: &State, request: &Produce) -> bool {
    let Some(partition) = state.partitions.get(usize::from(request.partition.0)) else {
        return false;
    };
    let has_batch = |partition: &Partition| {
        let entry = partition.producer(request.identity.producer_id);
        let entry = entry.filter(|entry| {
            entry.epoch == request.identity.producer_epoch && !entry.batches.is_empty()
        })?;
        Some(
            entry
                .batches
                .iter()
                .any(|batch| batch.sequence == request.sequence),
        )
    };
    partition.snapshot.is_some()
        && has_batch(partition) == Some(false)
        && has_batch(&Partition::from_log(rules, partition)) == Some(true)
}

/// The context of a step: the scenario, its rules, and the model's state before the step.
#[derive(Clone, Copy, Debug)]
pub struct Frame<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// The rules.
    pub rules: &'a Rules,
    /// The model's state before the step.
    pub before: &'a State,
    /// Whether a request that would get a retriable error is treated as not yet enabled.
    pub blocking: bool,
}

impl Frame<'_> {
    fn with<T>(&self, call: impl FnOnce(&StepFrame<'_>) -> T) -> T {
        call(&StepFrame {
            scenario: self.scenario,
            rules: &self.rules.into(),
            before: self.before,
            blocking: self.blocking,
        })
    }
}

impl Production {
    /// The state machines for a scenario's initial state.
    ///
    /// # Errors
    /// [`Difference`] for an initial state that production cannot represent.
    pub fn new(scenario: &Scenario, rules: &Rules, initial: &State) -> Result<Self, Difference> {
        Self::start(scenario, &rules.into(), initial)
    }

    /// Takes one of the model's actions.
    ///
    /// # Errors
    /// [`Difference`] if production cannot take it.
    pub fn take(&mut self, frame: &Frame<'_>, action: &Action) -> Result<StepOutput, Difference> {
        frame.with(|frame| self.step(frame, action))
    }

    /// The coordinators that load the log after a crash during the append of this record.
    ///
    /// # Errors
    /// [`Difference`] if one fails to recover.
    pub fn brokers_after_crash(
        &self,
        frame: &Frame<'_>,
        append: (BrokerId, &LogRecord),
        epoch: CoordinatorEpoch,
        moment: Moment,
    ) -> Result<Vec<Coordinator>, Difference> {
        frame.with(|frame| self.recovered_brokers(frame, append, epoch, moment))
    }
}

impl Client {
    /// Gives the production client one input.
    ///
    /// # Errors
    /// [`Difference`] if it does something that the model cannot represent.
    pub fn take(
        &mut self,
        frame: &Frame<'_>,
        index: ProducerIndex,
        input: &ClientInput,
    ) -> Result<ClientOutput, Difference> {
        frame.with(|frame| self.step(frame, index, input))
    }

    /// The model's producer that corresponds to this client.
    ///
    /// # Errors
    /// [`Difference`] for a client state that the model cannot represent.
    pub fn abstract_producer(
        &self,
        frame: &Frame<'_>,
        version: TransactionVersion,
        model: &Producer,
    ) -> Result<Producer, Difference> {
        frame.with(|frame| self.abstracted(frame, version, model))
    }
}

/// What both sides return in a step of a consumer's fetch; `None` for any other action.
///
/// # Errors
/// [`Difference`] if production cannot take the step.
pub fn read_step(
    production: &Production,
    frame: &Frame<'_>,
    action: &Action,
) -> Result<Option<Read>, Difference> {
    frame.with(|frame| compare_read(production, frame, action))
}

/// A group with every marker applied.
pub fn materialised(group: &Group, ctx: &Context<'_>) -> Group {
    let mut group = group.clone();
    while group.materialise(ctx, &mut Out::default()) == Step::Handled {}
    group
}

/// A group with every marker applied, and without ghost variables.
pub fn normal_group(group: &Group, ctx: &Context<'_>) -> Group {
    map::without_ghosts(materialised(group, ctx))
}

impl crate::Exclusions {
    /// Counts one occurrence.
    pub fn meet(&mut self, exclusion: crate::Exclusion) {
        self.record(exclusion);
    }
}
