//! Steps under a guard order other than Kafka's.

use super::exemptions::can_go_on;
use super::{Action, Part, State, World};
use crate::actors::partition::{Parked, ParkedRequest, Partition};
use crate::actors::producer::{ErrorClass, Producer, classify};
use crate::actors::{Context, Out, RequestContext, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{Message, RequestKind};
use crate::protocol::property_id::Id;
use crate::rules::precedence::Precedence;

impl World {
    /// Like [`take_into`](Self::take_into), with the guards in this order.
    ///
    /// The step violates S7 if it returns a fatal error to a live producer, and Kafka's order returns a recoverable one.
    pub fn take_in_order(
        &self,
        order: &Precedence,
        state: &State,
        action: &Action,
        next: &mut State,
    ) -> bool {
        next.clone_from(state);
        let ctx = RequestContext::new(*self.context(state.version), order);
        let mut out = Out::default();
        if self.apply(&ctx, next, action, &mut out) != Step::Handled
            || self.wastes_producer_id(state, next)
        {
            return false;
        }
        let first = |order| self.first_refusal(state, action, order);
        if let Some(kafkas) = first(&Precedence::KAFKA)
            && first(order) != Some(kafkas)
            && out
                .messages
                .iter()
                .any(|it| self.is_needlessly_fatal(state, it, kafkas))
        {
            next.ghost_broken |= Id::S7.bit();
        }
        self.finish_step(state, Some(action), next, &mut out);
        true
    }

    /// Whether `response` is fatal to a producer that could have continued after the `other` error.
    fn is_needlessly_fatal(&self, state: &State, response: &Message, other: ErrorCode) -> bool {
        let (correlation, request, error) = match response {
            Message::CoordinatorAnswer(m) => (m.correlation, Some(m.request), m.error),
            Message::ProduceAnswer {
                correlation, error, ..
            } => (*correlation, None, *error),
            Message::TxnOffsetCommitAnswer { correlation, error } => {
                (*correlation, Some(RequestKind::TxnOffsetCommit), *error)
            }
            _ => return false,
        };
        let is_fatal = |error| classify(request, error) == ErrorClass::Fatal;
        let sender = state.producers.get(usize::from(correlation.producer.0));
        let is_live =
            |sender: &Part<Producer>| sender.awaits(response) && can_go_on(self, state, sender);
        is_fatal(error) && !is_fatal(other) && sender.is_some_and(is_live)
    }

    /// Predicts the error of the first failing guard for the request that `action` delivers, without taking the step.
    /// Every order rejects the same requests.
    pub fn first_refusal(
        &self,
        state: &State,
        action: &Action,
        order: &Precedence,
    ) -> Option<ErrorCode> {
        // Responses to arbitrary clients are discarded.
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
                partition.append_rejection(&order.produce, &ctx, (&m, guard_stands))
            }
            (ParkedRequest::TxnOffsetCommit(m), Some(group)) => {
                group.staging_rejection(&order.staging, partition, &ctx, (&m, guard_stands))
            }
            (ParkedRequest::TxnOffsetCommit(_), None) => None,
        }
    }
}

/// The index of the partition that receives this message.
fn leader(state: &State, message: &Message) -> Option<usize> {
    match message {
        Message::Produce(m) => Some(usize::from(m.partition.0)),
        Message::VerifyAnswer { partition, .. } => Some(usize::from(partition.0)),
        Message::TxnOffsetCommit(_) => Some(state.partitions.len() - 1),
        _ => None,
    }
}

/// The request that reaches the append with this message, and whether its verification guard is still valid.
/// `None` if verification is outstanding or has failed.
fn at_append(
    ctx: &Context<'_>,
    partition: &Partition,
    message: &Message,
) -> Option<(ParkedRequest, bool)> {
    let needs_verification = |it: &ParkedRequest| match it {
        ParkedRequest::Produce(m) => {
            partition.must_verify(ctx, m.identity, m.transactional, m.version)
        }
        ParkedRequest::TxnOffsetCommit(m) => {
            partition.must_verify(ctx, m.identity, true, m.version)
        }
    };
    let direct = |it: ParkedRequest| (!needs_verification(&it)).then_some((it, true));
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::properties::violated;
    use crate::rules::precedence::Swap;
    use crate::scenario::{RuleSet, find};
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

    /// A world with a custom guard order.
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

    /// Whether any of the first states searched satisfies `broken`.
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

    /// Whether Kafka's order returns a fatal error where another order lets the producer continue.
    fn has_needless_fatal_error(world: &World, state: &State) -> bool {
        let mut actions = Vec::new();
        world.candidates(state, &mut actions);
        actions.iter().any(|action| {
            let first = |order| world.first_refusal(state, action, order);
            let kafkas = first(&Precedence::KAFKA);
            let others = SWAPS.iter().filter_map(|it| first(&it.precedence));
            others.filter(|it| kafkas != Some(*it)).any(|other| {
                let responses = world.sent(state, action);
                responses
                    .iter()
                    .any(|it| world.is_needlessly_fatal(state, it, other))
            })
        })
    }

    /// Whether a handler returns another error than `first_refusal` predicts, in any order.
    fn has_wrong_prediction(world: &World, state: &State) -> bool {
        let mut actions = Vec::new();
        world.candidates(state, &mut actions);
        actions.retain(|it| world.first_refusal(state, it, &Precedence::KAFKA).is_some());
        itertools::iproduct!(&actions, &*SWAPS).any(|(action, swap)| {
            let ctx = RequestContext::new(*world.context(state.version), &swap.precedence);
            let mut out = Out::default();
            world.apply(&ctx, &mut state.clone(), action, &mut out);
            let predicted = world.first_refusal(state, action, &swap.precedence);
            out.cell.is_some_and(|it| predicted != Some(it.answer))
        })
    }

    #[test]
    fn handlers_follow_the_guard_order() {
        for run in RUNS {
            assert!(
                !breaks(run, Precedence::KAFKA, has_wrong_prediction),
                "{run:?}"
            );
        }
    }

    #[test]
    fn kafkas_order_returns_no_needless_fatal_error() {
        for run in RUNS {
            assert!(!breaks(run, Precedence::KAFKA, has_needless_fatal_error));
        }
    }

    #[test]
    fn other_guard_orders_violate_s7() {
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
