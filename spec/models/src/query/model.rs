//! The model searched for a query: the underlying model, plus the history that the query needs in each state.

use super::observable::Observable;
use fencepost_spec::condition::{Compiled, Condition, Context, Fact, Reason, Truth};
use fencepost_spec::properties::Id;
use fencepost_spec::properties::fair::{ON_CYCLES, is_settled};
use fencepost_spec::system;
use fencepost_spec::system::System;
use stateright::Model;

/// A state with the history of the path to it.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct QueryState<S> {
    /// The state.
    pub state: S,
    /// One bit for each event on the path that the query refers to.
    seen: u64,
}

impl<S: Clone> Clone for QueryState<S> {
    fn clone(&self) -> Self {
        Self {
            state: self.state.clone(),
            seen: self.seen,
        }
    }

    fn clone_from(&mut self, source: &Self) {
        self.state.clone_from(&source.state);
        self.seen = source.seen;
    }
}

/// A model combined with a query.
#[derive(Clone, Debug)]
pub struct QueryModel<M> {
    world: M,
    condition: Compiled,
}

impl<M: Observable> QueryModel<M> {
    /// Compiles the query for a model; `None` if it refers to something that the model lacks, or needs too many history
    /// bits.
    pub fn new(world: M, query: &Condition) -> Option<Self> {
        if unobserved(&world, query).is_some() {
            return None;
        }
        let condition = about_one(query, &world);
        // `it` has no transaction to stand for.
        if condition == Condition::Any(Vec::new()) && *query != condition {
            return None;
        }
        let condition = Compiled::for_states(&condition, &|fact| world.is_event(fact))?;
        Some(Self { world, condition })
    }

    /// The world.
    pub fn world(&self) -> &M {
        &self.world
    }

    /// Whether the condition holds in a non-terminal state.
    pub fn holds(&self, moment: &QueryState<M::State>) -> bool {
        self.is_true(&self.condition.before_end, moment)
    }

    /// Whether the condition holds in a terminal state.
    pub fn holds_at_end(&self, moment: &QueryState<M::State>) -> bool {
        self.is_true(&self.condition.at_end, moment)
    }

    fn is_true(
        &self,
        condition: &Condition,
        QueryState { state, seen }: &QueryState<M::State>,
    ) -> bool {
        in_context(&self.world, [state, state], *seen, |it| it.truth(condition)) == Truth::True
    }

    /// Overwrites `to` with the successor. Returns false if the action is not enabled.
    pub fn step(
        &self,
        from: &QueryState<M::State>,
        action: &M::Action,
        to: &mut QueryState<M::State>,
    ) -> bool {
        let taken = self
            .world
            .step_into(&from.state, action, &mut to.state, &mut None);
        if taken {
            let happens = |fact| {
                matches!(fact, Fact::Happened(word) if M::WORDS.contains(&word) && M::has_word(action, word))
                    || self.world.happens(fact, &from.state, action)
            };
            to.seen = in_context(
                &self.world,
                [&from.state, &to.state],
                from.seen,
                |context| self.condition.history(context, Some(&happens)),
            );
        }
        taken
    }
}

impl QueryModel<System> {
    /// Whether the condition holds in a state of a cycle that the run never leaves. Liveness is evaluated as at the end of a run.
    #[doc(hidden)]
    pub fn holds_on_cycle(&self, moment: &QueryState<system::State>) -> bool {
        let in_state = |fact| self.world.holds_in(fact, &moment.state);
        let is = |atom| match atom {
            Fact::Violated(id) if ON_CYCLES.contains(&id) => {
                !is_settled(&self.world, &moment.state.world, id)
            }
            Fact::Violated(Id::S1) => {
                in_state(atom) || !is_settled(&self.world, &moment.state.world, Id::S1)
            }
            _ => in_state(atom),
        };
        let now = |object, field: &_| self.world.read(&moment.state, object, field);
        let seen = self
            .condition
            .history(Context::new(&now, &is, moment.seen), None);
        Context::new(&now, &is, seen).truth(&self.condition.at_end) == Truth::True
    }
}

impl<M: Observable> Model for QueryModel<M> {
    type State = QueryState<M::State>;
    type Action = M::Action;

    fn init_states(&self) -> Vec<QueryState<M::State>> {
        let moment = |state| {
            let seen = in_context(&self.world, [&state, &state], 0, |context| {
                self.condition.history(context, Some(&|_| false))
            });
            QueryState { state, seen }
        };
        self.world.init_states().into_iter().map(moment).collect()
    }

    fn actions(&self, moment: &QueryState<M::State>, actions: &mut Vec<M::Action>) {
        self.world.actions(&moment.state, actions);
    }

    fn next_state(
        &self,
        moment: &QueryState<M::State>,
        action: M::Action,
    ) -> Option<QueryState<M::State>> {
        let mut next = moment.clone();
        self.step(moment, &action, &mut next).then_some(next)
    }
}

/// Evaluates something after a step.
fn in_context<M: Observable, T>(
    world: &M,
    [before, after]: [&M::State; 2],
    seen: u64,
    evaluate: impl FnOnce(Context<'_>) -> T,
) -> T {
    let earlier = |object, field: &_| world.read(before, object, field);
    let now = |object, field: &_| world.read(after, object, field);
    let is = |fact| world.holds_in(fact, after);
    evaluate(Context::new(&now, &is, seen).after(&earlier))
}

/// The values that decide a condition after a step, unless it states them itself.
pub(super) fn values<M: Observable>(
    world: &M,
    condition: &Condition,
    states: [&M::State; 2],
) -> Vec<Reason> {
    let mut reasons = in_context(world, states, 0, |context| context.reasons(condition));
    reasons.retain(|reason| matches!(reason, Reason::Value(..)));
    reasons
}

/// Instantiates `it`, if the condition uses it, with each transaction in turn.
pub(super) fn about_one(condition: &Condition, world: &impl Observable) -> Condition {
    let instances = condition.instances(&world.transactions());
    instances.map_or_else(|| condition.clone(), Condition::Any)
}

/// The first fact or test that refers to something which the model lacks.
fn unobserved<'a, M: Observable>(world: &M, condition: &'a Condition) -> Option<&'a Condition> {
    condition.descendants().into_iter().find(|part| match part {
        Condition::Is(Fact::Happened(word)) if M::WORDS.contains(word) => false,
        Condition::Is(fact) => !world.observes(*fact),
        Condition::Test(test) => !world.observes_test(test),
        _ => false,
    })
}

/// Why [`QueryModel::new`] rejects a condition, as the predicate of a sentence about the scenario; `None` if it does not. With the
/// scenario's `actors`, the missing one is named.
#[doc(hidden)]
pub fn obstacle<M: Observable>(
    condition: &Condition,
    world: &M,
    actors: Option<&System>,
) -> Option<String> {
    if QueryModel::new(world.clone(), condition).is_some() {
        return None;
    }
    if let Some((name, part)) = actors.and_then(|actors| actors.scenario.missing_object(condition))
    {
        return Some(format!("has no {name}, which `{part}` refers to"));
    }
    Some(match unobserved(world, condition) {
        Some(part @ Condition::Is(Fact::Violated(id))) if id.is_invariant() => {
            format!("has no invariant {}, which `{part}` refers to", id.name())
        }
        Some(part) => format!("belongs to a model that lacks what `{part}` refers to"),
        None => "cannot be searched for a condition that needs more than 64 facts about the past"
            .to_owned(),
    })
}
