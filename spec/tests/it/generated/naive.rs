//! Paths through a model, and the meaning of a condition on a whole path. Shares no code with `query`.

use super::condition_text::Formula;
use super::scenario_text::{chance, pick};
use fencepost_search::Random;
use fencepost_spec::message::Message;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::{Action, State, System};
use fencepost_spec::types::ProducerIndex;

/// A producer and the number of one of its transactions.
pub(super) type Transaction = (ProducerIndex, u8);

#[derive(Clone)]
pub(super) struct Path {
    pub actions: Vec<Action>,
    /// One more than there are actions.
    pub states: Vec<State>,
    /// Whether no step is enabled at its end.
    pub is_complete: bool,
}

impl Path {
    fn new(world: &System) -> Self {
        Self {
            actions: Vec::new(),
            states: vec![world.initial()],
            is_complete: false,
        }
    }

    fn steps(&mut self, world: &System) -> Vec<(Action, State)> {
        let steps = world.enabled(&self.states[self.actions.len()]);
        self.is_complete = steps.is_empty();
        steps
    }

    fn push(&mut self, (action, state): (Action, State)) {
        self.actions.push(action);
        self.states.push(state);
    }
}

/// Faults are rare steps, or they would all be spent before the first transaction.
pub(super) fn random_path(world: &System, random: &mut Random) -> Path {
    const LONGEST: usize = 250;
    let mut path = Path::new(world);
    let fault_percent = *pick(random, &[3, 10, 30]);
    loop {
        let mut steps = path.steps(world);
        if path.is_complete || path.actions.len() == LONGEST {
            return path;
        }
        let budgets = *path.states[path.actions.len()].budgets;
        let is_fault = chance(random, fault_percent);
        let is_wanted = |(_, next): &(Action, State)| (next.budgets != budgets.into()) == is_fault;
        if steps.iter().any(is_wanted) {
            steps.retain(is_wanted);
        }
        path.push(pick(random, &steps).clone());
    }
}

/// Every complete path; `None` if they have more than `limit` steps in all.
pub(super) fn all_paths(world: &System, limit: usize) -> Option<Vec<Path>> {
    let (mut open, mut complete, mut steps) = (vec![Path::new(world)], Vec::new(), 0);
    while let Some(mut path) = open.pop() {
        for step in path.steps(world) {
            steps += 1;
            let mut longer = path.clone();
            longer.push(step);
            open.push(longer);
        }
        if steps > limit || path.actions.len() > 80 {
            return None;
        }
        complete.extend(Some(path).filter(|it| it.is_complete));
    }
    Some(complete)
}

/// A path with the messages that each step put on the network.
pub(super) struct Observed<'a> {
    pub world: &'a System,
    pub path: Path,
    pub sent: Vec<Vec<Message>>,
}

impl<'a> Observed<'a> {
    /// Repeats the path on a network that drops nothing, and compares that before and after each step.
    pub(super) fn of(world: &'a System, path: Path) -> Self {
        let scenario = Scenario {
            prune: false,
            ..world.scenario.clone()
        };
        let unpruned = System::new(scenario, world.rules.clone());
        let (mut state, mut sent) = (unpruned.initial(), Vec::new());
        for action in &path.actions {
            let next = unpruned.take(&state, action).expect("the step is enabled");
            let mut new = next.network.to_vec();
            for old in &state.network {
                if let Some(at) = new.iter().position(|it| it == old) {
                    new.remove(at);
                }
            }
            sent.push(new);
            state = next;
        }
        Self { world, path, sent }
    }

    /// Whether the condition holds after each number of steps, for one of the transactions that `it` may stand for.
    pub(super) fn satisfies(&self, formula: &Formula, candidates: &[Transaction]) -> Vec<bool> {
        let mut holds = vec![false; self.path.states.len()];
        let last = self.path.actions.len();
        for it in candidates {
            let mut values = self.values(formula, *it, false);
            if self.path.is_complete {
                values[last] = self.values(formula, *it, true)[last];
            }
            for (holds, value) in holds.iter_mut().zip(values) {
                *holds |= value == Truth::True;
            }
        }
        holds
    }

    /// The value in each state. What holds in the end is unknown until the path has ended.
    fn values(&self, formula: &Formula, it: Transaction, has_ended: bool) -> Vec<Truth> {
        let states = 0..self.path.states.len();
        let of = |part: &Formula| self.values(part, it, has_ended);
        let joined = |left: &Formula, right: &Formula, join: fn(Truth, Truth) -> Truth| {
            let pairs = of(left).into_iter().zip(of(right));
            pairs.map(|(left, right)| join(left, right)).collect()
        };
        let so_far = |part: &Formula, join: fn(Truth, Truth) -> Truth| {
            let values = of(part);
            let until = |at: usize| values[..at].iter().copied().fold(values[at], join);
            states.clone().map(until).collect()
        };
        let in_the_end = |value: Option<Truth>| {
            vec![value.filter(|_| has_ended).unwrap_or(Truth::Unknown); states.len()]
        };
        match formula {
            Formula::Fact(fact) => {
                let values = states.clone().map(|at| (fact.holds)(self, at, it));
                let truth = |holds| if holds { Truth::True } else { Truth::False };
                values.map(truth).collect()
            }
            Formula::And(left, right) => joined(left, right, Truth::min),
            Formula::Or(left, right) => joined(left, right, Truth::max),
            Formula::Not(part) => of(part).into_iter().map(Truth::not).collect(),
            Formula::Ever(part) => so_far(part, Truth::max),
            Formula::Always(part) => so_far(part, Truth::min),
            Formula::InTheEnd(part) => in_the_end(of(part).pop()),
            Formula::Never(part) => in_the_end(of(part).into_iter().max().map(Truth::not)),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Truth {
    False,
    Unknown,
    True,
}

impl Truth {
    fn not(self) -> Self {
        match self {
            Self::False => Self::True,
            Self::Unknown => Self::Unknown,
            Self::True => Self::False,
        }
    }
}
