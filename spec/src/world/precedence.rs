//! Steps in which other guards answer first.

use super::exemptions::can_go_on;
use super::{Action, Part, State, World};
use crate::client::{ErrorClass, Producer, classify};
use crate::error_code::ErrorCode;
use crate::message::{Message, RequestKind};
use crate::partition::{Parked, ParkedRequest, Partition};
use crate::precedence::Precedence;
use crate::property_id::Id;
use crate::scenario::Scenario;
use crate::step::{Context, Out, Step};

impl World {
    /// Takes a step as [`take_into`](Self::take_into) does, with the guards in this order.
    ///
    /// Guards only refuse: where the first to refuse is another one, its error takes the place of the answer, and nothing else
    /// is different.
    pub fn take_in_order(
        &self,
        order: &Precedence,
        state: &State,
        action: &Action,
        next: &mut State,
    ) -> bool {
        let first = |order| self.first_refusal(state, action, order);
        let (kafkas, error) = match (first(&Precedence::KAFKA), first(order)) {
            (Some(kafkas), Some(error)) if kafkas != error => (kafkas, error),
            (_, _) => return self.take_into(state, action, next, |_| ()),
        };
        if self.scenario.blocking && error.is_retriable() {
            return false;
        }
        let Some(mut out) = self.answered(state, action, next) else {
            return false;
        };
        out.messages.iter_mut().for_each(|it| tell(it, error));
        let stops = |answer: &Message| self.stops_in_vain(state, answer, kafkas);
        if out.messages.iter().any(stops) {
            next.ghost_broken |= Id::S7.bit();
        }
        next.network.append(&mut out.messages);
        self.settle(next);
        self.monitor(state, action, next);
        next.seal();
        true
    }

    /// Takes a step that refuses a request, with its answer, also one that the scenario or the partition would keep back.
    fn answered(&self, state: &State, action: &Action, next: &mut State) -> Option<Out> {
        let answering = World {
            scenario: Scenario {
                blocking: false,
                ..self.scenario.clone()
            },
            rules: self.rules.clone(),
        };
        next.clone_from(state);
        let mut out = Out::default();
        if answering.apply(next, action, &mut out) != Step::Handled {
            return None;
        }
        let waiting = answer_taken_back(next, action, &out);
        out.messages.extend(waiting);
        Some(out)
    }

    /// S7 where two guards refuse: whether this answer stops a producer that can go on, and would at the other error.
    fn stops_in_vain(&self, state: &State, answer: &Message, other: ErrorCode) -> bool {
        let (correlation, request, error) = match answer {
            Message::CoordinatorAnswer(m) => (m.correlation, Some(m.request), m.error),
            Message::ProduceAnswer {
                correlation, error, ..
            } => (*correlation, None, *error),
            Message::TxnOffsetCommitAnswer { correlation, error } => {
                (*correlation, Some(RequestKind::TxnOffsetCommit), *error)
            }
            _ => return false,
        };
        let stops = |error| classify(request, error) == ErrorClass::Fatal;
        let sender = state.producers.get(usize::from(correlation.producer.0));
        let hears =
            |sender: &Part<Producer>| sender.awaits(answer) && can_go_on(self, state, sender);
        stops(error) && !stops(other) && sender.is_some_and(hears)
    }

    /// What the guards answer to the request that `action` delivers, in this order. In any order they refuse the same requests.
    pub fn first_refusal(
        &self,
        state: &State,
        action: &Action,
        order: &Precedence,
    ) -> Option<ErrorCode> {
        // Nobody hears what a stranger is told.
        let Action::Deliver { message, broker } = action else {
            return None;
        };
        let ctx = self.context(state.version);
        if let Some(broker) = *broker {
            let coordinator = state.coordinators.get(usize::from(broker.0))?;
            return coordinator.first_refusal(&ctx, message, order);
        }
        let partition = &state.partitions[leader(state, message)?];
        let (request, guard_stands) = at_append(&ctx, partition, message)?;
        match (request, &state.group) {
            (ParkedRequest::Produce(m), _) => {
                partition.append_refusal(&order.produce, &ctx, (&m, guard_stands))
            }
            (ParkedRequest::TxnOffsetCommit(m), Some(group)) => {
                group.staging_refusal(&order.staging, partition, &ctx, (&m, guard_stands))
            }
            (ParkedRequest::TxnOffsetCommit(_), None) => None,
        }
    }
}

/// The partition whose leader takes this message, by its place.
fn leader(state: &State, message: &Message) -> Option<usize> {
    match message {
        Message::Produce(m) => Some(usize::from(m.partition.0)),
        Message::VerifyAnswer { partition, .. } => Some(usize::from(partition.0)),
        Message::TxnOffsetCommit(_) => Some(state.partitions.len() - 1),
        _ => None,
    }
}

/// The request that comes to its append with this message, and whether the coordinator's answer is about the transaction that
/// is written now; `None` where the coordinator has to be asked first, or has refused.
fn at_append(
    ctx: &Context<'_>,
    partition: &Partition,
    message: &Message,
) -> Option<(ParkedRequest, bool)> {
    let asks = |it: &ParkedRequest| match it {
        ParkedRequest::Produce(m) => {
            partition.must_ask(ctx, m.identity, m.transactional, m.version)
        }
        ParkedRequest::TxnOffsetCommit(m) => partition.must_ask(ctx, m.identity, true, m.version),
    };
    let direct = |it: ParkedRequest| (!asks(&it)).then_some((it, true));
    if partition.recovering || partition.deleted {
        return None;
    }
    match message {
        Message::Produce(m) => direct(ParkedRequest::Produce(*m)),
        Message::TxnOffsetCommit(m) => direct(ParkedRequest::TxnOffsetCommit(*m)),
        Message::VerifyAnswer {
            identity,
            sequence,
            error: ErrorCode::None,
            ..
        } => {
            let is_it = |it: &&Parked| {
                it.request.identity() == *identity && it.request.sequence() == *sequence
            };
            let parked = partition.parked.iter().find(is_it)?;
            Some((parked.request, parked.guard_stands))
        }
        _ => None,
    }
}

/// The answer to a batch that was written before, if it waits for replication.
fn answer_taken_back(next: &mut State, action: &Action, out: &Out) -> Option<Message> {
    let Action::Deliver { message, .. } = action else {
        return None;
    };
    let at = leader(next, message).filter(|_| out.messages.is_empty())?;
    next.partitions[at].waiting.pop().map(|it| it.answer)
}

/// Puts an error into an answer.
fn tell(answer: &mut Message, told: ErrorCode) {
    match answer {
        Message::CoordinatorAnswer(m) => (m.error, m.identity, m.ongoing) = (told, None, None),
        Message::ProduceAnswer { error, .. }
        | Message::TxnOffsetCommitAnswer { error, .. }
        | Message::VerifyAnswer { error, .. } => *error = told,
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::precedence::Swap;
    use crate::properties::violated;
    use crate::scenario::{RuleSet, find};
    use crate::types::List;
    use fencepost_search::{Checks, Options, run_bfs};
    use stateright::Model;
    use std::sync::LazyLock;

    static SWAPS: LazyLock<Vec<Swap>> = LazyLock::new(Precedence::swaps);

    const RUNS: [(&str, RuleSet); 4] = [
        ("rotation-deleted-topic", RuleSet::Tv2),
        ("bump-retry", RuleSet::Tv1),
        ("storage", RuleSet::Tv1),
        ("group.timer.rebalance", RuleSet::Tv2),
    ];

    /// A world in which the guards refuse in an order of their own.
    struct Ordered(World, Precedence);

    impl Model for Ordered {
        type State = State;
        type Action = Action;

        fn init_states(&self) -> Vec<State> {
            self.0.init_states()
        }

        fn actions(&self, state: &State, actions: &mut Vec<Action>) {
            self.0.actions(state, actions);
        }

        fn next_state(&self, state: &State, action: Action) -> Option<State> {
            let mut next = state.clone();
            let taken = self.0.take_in_order(&self.1, state, &action, &mut next);
            taken.then_some(next)
        }
    }

    /// Whether the first states of a run have one that is `broken`.
    fn breaks(
        (name, rules): (&str, RuleSet),
        order: Precedence,
        broken: fn(&World, &State) -> bool,
    ) -> bool {
        let entry = find(name).expect("a scenario");
        let world = World::new(entry.scenario(rules), entry.rules(rules));
        let broken = move |it: &Ordered, state: &State| u64::from(broken(&it.0, state));
        let checks = Checks::new(["broken"], broken, |_, _| 0).expect("one property");
        let options = Options {
            max_states: Some(5_000),
            ..Options::default()
        };
        let found = run_bfs(&Ordered(world, order), &checks, &options);
        !found.violations.is_empty()
    }

    /// Whether somebody is stopped by Kafka's answer who would go on at another guard's.
    fn stops_somebody_in_vain(world: &World, state: &State) -> bool {
        let mut actions = Vec::new();
        world.candidates(state, &mut actions);
        let first = |action, order| world.first_refusal(state, action, order);
        actions.iter().any(|action| {
            let kafkas = first(action, &Precedence::KAFKA);
            let others = SWAPS.iter().map(|it| first(action, &it.precedence));
            let others: Vec<_> = others.flatten().filter(|it| kafkas != Some(*it)).collect();
            let told = (!others.is_empty()).then(|| {
                let answered = world.answered(state, action, &mut state.clone());
                answered.map_or(List::new(), |out| out.messages)
            });
            told.into_iter().flatten().any(|answer| {
                let in_vain = |other: &ErrorCode| world.stops_in_vain(state, &answer, *other);
                others.iter().any(in_vain)
            })
        })
    }

    #[test]
    fn kafkas_order_stops_nobody_in_vain() {
        for run in RUNS {
            assert!(!breaks(run, Precedence::KAFKA, stops_somebody_in_vain));
        }
    }

    #[test]
    fn another_order_does() {
        let s7 = |world: &World, state: &State| violated(world, state) & Id::S7.bit() != 0;
        for (run, text) in [
            (RUNS[0], "add.guards=same_producer_id,"),
            (RUNS[2], "produce.guards=not_plain,"),
            (RUNS[3], "group.guards=same_transaction,"),
        ] {
            let swap = SWAPS.iter().find(|it| it.to_string().starts_with(text));
            assert!(breaks(run, swap.expect("a swap").precedence, s7), "{text}");
        }
    }
}
