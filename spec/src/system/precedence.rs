//! Steps under a guard order other than Kafka's.

use super::exemptions::can_go_on;
use super::{Part, System, World};
use crate::actors::Context;
use crate::actors::partition::{Parked, ParkedRequest, Partition};
use crate::actors::producer::{ErrorClass, Producer, classify};
use crate::protocol::action::Action;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{Message, RequestKind};
use crate::protocol::property_id::Id;
use crate::rules::precedence::Precedence;

impl System {
    /// S7, as a bit mask: the step returns a fatal error to a live producer, where Kafka's order returns a recoverable one.
    #[inline]
    pub(super) fn violated_by_precedence(
        &self,
        state: &impl World,
        action: &Action,
        sent: &[Message],
    ) -> u32 {
        let order = &self.rules.precedence;
        // Only a response can be needlessly fatal, and this test is cheaper than comparing the orders.
        if sent.iter().any(Message::is_response_to_producer)
            && *order != Precedence::KAFKA
            && let Some(kafkas) = self.first_rejection(state, action, &Precedence::KAFKA)
            && self.first_rejection(state, action, order) != Some(kafkas)
            && sent
                .iter()
                .any(|response| self.is_needlessly_fatal(state, response, kafkas))
        {
            return Id::S7.bit();
        }
        0
    }

    /// Whether `response` is fatal to a producer that could have continued after the `other` error.
    fn is_needlessly_fatal(
        &self,
        state: &impl World,
        response: &Message,
        other: ErrorCode,
    ) -> bool {
        let (correlation, request, error) = match response {
            Message::CoordinatorResponse(m) => (m.correlation, Some(m.request), m.error),
            Message::ProduceResponse {
                correlation, error, ..
            } => (*correlation, None, *error),
            Message::TxnOffsetCommitResponse { correlation, error } => {
                (*correlation, Some(RequestKind::TxnOffsetCommit), *error)
            }
            _ => return false,
        };
        let is_fatal = |error| classify(request, error) == ErrorClass::Fatal;
        let sender = state.find_producer(correlation.producer);
        let is_live =
            |sender: &Part<Producer>| sender.awaits(response) && can_go_on(self, state, sender);
        is_fatal(error) && !is_fatal(other) && sender.is_some_and(is_live)
    }

    /// Predicts the error of the first failing guard for the request that `action` delivers, without taking the step.
    /// Every order rejects the same requests.
    pub fn first_rejection(
        &self,
        state: &impl World,
        action: &Action,
        order: &Precedence,
    ) -> Option<ErrorCode> {
        // Responses to arbitrary clients are discarded.
        let Action::Deliver { message, broker } = action else {
            return None;
        };
        let ctx = self.context(state.version());
        if let Some(broker) = *broker {
            let coordinator = state.find_coordinator(broker)?;
            return coordinator.first_rejection(&ctx, message, order);
        }
        let partition = leader(state, message)?;
        let (request, guard_stands) = at_append(&ctx, partition, message)?;
        match (request, state.group()) {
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

/// The partition that receives this message.
fn leader<'a>(state: &'a impl World, message: &Message) -> Option<&'a Partition> {
    match *message {
        Message::Produce(batch) => Some(state.partition(batch.partition)),
        Message::VerifyResponse { partition, .. } => Some(state.partition(partition)),
        Message::TxnOffsetCommit(_) => state.offsets_partition(),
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
        Message::VerifyResponse {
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
    use crate::rules::precedence::Swap;
    use crate::scenario::{RuleSet, named};
    use crate::system::State;
    use fencepost_search::{Checks, Options, run_bfs};
    use std::sync::LazyLock;

    static SWAPS: LazyLock<Vec<Swap>> = LazyLock::new(Precedence::swaps);

    const TIMER_AND_REBALANCE: &str = "P: id 0, fetch offset, send p0, commit offset, 1 input;\
        Q: id 1, fetch offset, send p0, commit offset, 1 input;faults: timer 1, rebalance 1;answers: at once";

    const RUNS: [(&str, RuleSet); 4] = [
        ("rotation-deleted-topic", RuleSet::Tv2),
        ("bump-retry", RuleSet::Tv1),
        ("storage", RuleSet::Tv1),
        (TIMER_AND_REBALANCE, RuleSet::Tv2),
    ];

    /// Whether any of the first states searched satisfies `broken`.
    fn breaks(
        (name, rules): (&str, RuleSet),
        order: Precedence,
        broken: fn(&System, &State) -> bool,
    ) -> bool {
        let entry = named(name).expect("a scenario");
        let mut system = System::of(&entry, rules);
        system.rules.precedence = order;
        let broken = move |system: &System, state: &State| u64::from(broken(system, state));
        let checks = Checks::new(["broken"], broken, |_, _| 0).expect("one property");
        let options = Options {
            max_states: Some(5_000),
            ..Options::default()
        };
        let found = run_bfs(&system, &checks, &options);
        !found.violations.is_empty()
    }

    /// Whether Kafka's order returns a fatal error where another order lets the producer continue.
    fn has_needless_fatal_error(world: &System, state: &State) -> bool {
        let mut actions = Vec::new();
        world.candidates(state, &mut actions);
        actions.iter().any(|action| {
            let first = |order| world.first_rejection(&state.world, action, order);
            let kafkas = first(&Precedence::KAFKA);
            let others = SWAPS.iter().filter_map(|it| first(&it.precedence));
            others.filter(|it| kafkas != Some(*it)).any(|other| {
                let responses = world.output(state, action).messages;
                responses
                    .iter()
                    .any(|it| world.is_needlessly_fatal(&state.world, it, other))
            })
        })
    }

    /// Whether a handler returns another error than `first_rejection` predicts, in any order.
    fn has_wrong_prediction(world: &System, state: &State) -> bool {
        let mut actions = Vec::new();
        world.candidates(state, &mut actions);
        actions.retain(|it| {
            world
                .first_rejection(&state.world, it, &Precedence::KAFKA)
                .is_some()
        });
        itertools::iproduct!(&actions, &*SWAPS).any(|(action, swap)| {
            let mut swapped = world.clone();
            swapped.rules.precedence = swap.precedence;
            let cell = swapped.output(state, action).cell;
            let predicted = world.first_rejection(&state.world, action, &swap.precedence);
            cell.is_some_and(|it| predicted != Some(it.answer))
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
        let s7 = |world: &System, state: &State| world.violated(state) & Id::S7.bit() != 0;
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
