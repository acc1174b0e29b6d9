//! Liveness checking under weak and strong fairness.
//!
//! A run may stutter: stay in a state for ever. That, too, must be fair. The search builds the graph, takes the
//! part on which the property could be violated, and looks for a strongly connected part of it on which a fair run can
//! stay: one in which every weakly fair class is disabled somewhere or taken somewhere, and every strongly fair class
//! is disabled everywhere or taken somewhere. (Where a strongly fair class is enabled but never taken, the states that
//! enable it are removed and the rest is looked at again.) A violation is a lasso, checked independently of the search:
//! [`Lasso::check`].
//!
//! The search checks for cycles each time the graph has doubled, so it can terminate long before a large graph is complete. It
//! reports the first lasso that it finds for each property. Early termination therefore does not change the counterexample.
//!
//! As in TLA+, a step that does not change the state is no step: it neither enables nor takes a class. Symmetry is not
//! used here: a class of one member would be confused with the same class of another.

mod check;
mod explore;
mod fair;
mod graph;
mod lasso;
mod scc;

pub use check::LassoError;
pub use lasso::Lasso;

use stateright::{Expectation, Model};

use crate::checks::Step;
use crate::fingerprint::Digest;
use crate::limits::Limits;
use crate::model::SearchModel;
use crate::options::Options;
use crate::outcome::{Reason, Verdict, collision_probability};
use crate::trace::Trace;
use explore::Exploration;
use fair::{Fairness, Operator};
use graph::Label;

type Predicate<M> = Box<dyn Fn(&M, &<M as Model>::State) -> bool + Send + Sync>;
/// Tells which of some fairness classes contain an action, by bit.
type Classifier<M> =
    Box<dyn Fn(&M, &<M as Model>::State, &<M as Model>::Action) -> u64 + Send + Sync>;

/// Fairness classes a run can have: one bit each.
const MAX_CLASSES: usize = 64;
/// The number of expanded states at which the search first looks for cycles. In a smaller graph, each lasso starts with a shortest path.
const FIRST_SIZE: usize = 1 << 17;

/// A temporal property.
pub enum Goal<M: Model> {
    /// The predicate holds at some time on every fair run from an initial state.
    Eventually(Predicate<M>),
    /// The predicate holds infinitely often.
    AlwaysEventually(Predicate<M>),
    /// The predicate holds for ever from some time on.
    EventuallyAlways(Predicate<M>),
    /// Whenever the first holds, the second holds then or later.
    LeadsTo(Predicate<M>, Predicate<M>),
}

impl<M: Model> Goal<M> {
    fn operator(&self) -> Operator {
        match self {
            Self::Eventually(_) => Operator::Eventually,
            Self::AlwaysEventually(_) => Operator::AlwaysEventually,
            Self::EventuallyAlways(_) => Operator::EventuallyAlways,
            Self::LeadsTo(..) => Operator::LeadsTo,
        }
    }

    fn label(&self, model: &M, state: &M::State) -> Label {
        let (Self::Eventually(good)
        | Self::AlwaysEventually(good)
        | Self::EventuallyAlways(good)
        | Self::LeadsTo(_, good)) = self;
        if good(model, state) {
            return Label::Good;
        }
        match self {
            Self::LeadsTo(trigger, _) if trigger(model, state) => Label::Triggered,
            _ => Label::Bad,
        }
    }
}

/// The fairness of a class of actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strength {
    /// A continuously enabled class is taken infinitely often.
    Weak,
    /// A class that is enabled infinitely often is taken infinitely often.
    Strong,
}

/// The liveness properties to check, and the fairness to check them under. The more fairness, the fewer runs can violate a
/// property; with none at all, every run may stop anywhere.
pub struct Liveness<M: Model> {
    properties: Vec<(String, Goal<M>)>,
    classes: Vec<FairClass>,
    classifiers: Vec<Classifier<M>>,
    step: Option<Step<M>>,
}

struct FairClass {
    name: String,
    strength: Strength,
}

impl<M: Model> Liveness<M> {
    /// No property and no fairness.
    pub fn new() -> Self {
        Self {
            properties: Vec::new(),
            classes: Vec::new(),
            classifiers: Vec::new(),
            step: None,
        }
    }

    /// Also checks this property.
    #[must_use]
    pub fn property(mut self, name: impl Into<String>, goal: Goal<M>) -> Self {
        self.properties.push((name.into(), goal));
        self
    }

    /// Assumes fairness for the actions that `contains` selects. More than 64 classes give [`Reason::TooManyClasses`].
    #[must_use]
    pub fn fair(
        self,
        name: impl Into<String>,
        strength: Strength,
        contains: impl Fn(&M, &M::State, &M::Action) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.fair_each([(name.into(), strength)], move |model, state, action| {
            if contains(model, state, action) {
                return Some(0);
            }
            None
        })
    }

    /// Assumes fairness for each of several disjoint classes. `class_of` gives the position of an action's class among them.
    #[must_use]
    pub fn fair_each(
        mut self,
        classes: impl IntoIterator<Item = (String, Strength)>,
        class_of: impl Fn(&M, &M::State, &M::Action) -> Option<usize> + Send + Sync + 'static,
    ) -> Self {
        let first = self.classes.len();
        for (name, strength) in classes {
            self.classes.push(FairClass { name, strength });
        }
        self.classifiers.push(Box::new(move |model, state, action| {
            class_of(model, state, action).map_or(0, |at| 1 << (first + at))
        }));
        self
    }

    /// Replaces `next_state` in the search, as [`Checks::stepping`](crate::Checks::stepping) does.
    #[must_use]
    pub fn stepping(
        mut self,
        step: impl Fn(&M, &M::State, M::Action, &mut M::State) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.step = Some(Box::new(step));
        self
    }

    /// The classes that contain an action, by bit.
    fn classes_of(&self, model: &M, state: &M::State, action: &M::Action) -> u64 {
        let classifiers = self.classifiers.iter();
        classifiers.fold(0, |bits, classify| bits | classify(model, state, action))
    }

    /// The classes of this strength, by bit.
    fn of_strength(&self, strength: Strength) -> u64 {
        self.classes
            .iter()
            .enumerate()
            .filter(|(_, class)| class.strength == strength)
            .fold(0, |bits, (bit, _)| bits | 1 << bit)
    }
}

impl<M: Model> Default for Liveness<M> {
    fn default() -> Self {
        Self::new()
    }
}

impl<M: Model + 'static> Liveness<M> {
    /// The model's own `eventually` properties, assuming progress: weak fairness for the set of all actions.
    pub fn of_model(model: &M) -> Self {
        let mut liveness = Self::new().fair("any step", Strength::Weak, |_, _, _| true);
        for property in model.properties() {
            if property.expectation == Expectation::Eventually {
                let goal = Goal::Eventually(Box::new(property.condition));
                liveness = liveness.property(property.name, goal);
            }
        }
        liveness
    }
}

/// The result of a liveness check.
#[derive(Clone, Debug)]
pub struct LivenessOutcome<S, A> {
    /// States visited.
    pub distinct: u64,
    /// Steps between them, self-loops included.
    pub edges: u64,
    /// Levels visited; the initial states are level 1.
    pub depth: u32,
    /// The sum of the fingerprints of the visited states.
    pub digest: Digest,
    /// An upper bound on the probability that a fingerprint collision hid a state.
    pub collision_probability: f64,
    /// Wall time.
    pub seconds: f64,
    /// Why the search was incomplete, if it was.
    pub incomplete: Option<Reason>,
    /// A lasso for each violated property, in the order of the properties.
    pub violations: Vec<Lasso<S, A>>,
}

impl<S, A> LivenessOutcome<S, A> {
    /// Violated when any property is; else incomplete when the run did not see everything; else holds.
    pub fn verdict(&self) -> Verdict {
        match (self.violations.is_empty(), self.incomplete) {
            (false, _) => Verdict::Violated,
            (true, Some(reason)) => Verdict::Incomplete(reason),
            (true, None) => Verdict::Holds,
        }
    }

    /// The lasso of a property, if it is violated.
    pub fn violation(&self, name: &str) -> Option<&Lasso<S, A>> {
        self.violations.iter().find(|lasso| lasso.property == name)
    }

    /// Converts the trace of each lasso to other state and action types, and keeps the statistics.
    pub fn map_traces<T, B>(
        self,
        convert: impl Fn(Trace<S, A>) -> Trace<T, B>,
    ) -> LivenessOutcome<T, B> {
        let violations = self.violations.into_iter().map(|lasso| Lasso {
            property: lasso.property,
            trace: convert(lasso.trace),
            loop_start: lasso.loop_start,
        });
        LivenessOutcome {
            distinct: self.distinct,
            edges: self.edges,
            depth: self.depth,
            digest: self.digest,
            collision_probability: self.collision_probability,
            seconds: self.seconds,
            incomplete: self.incomplete,
            violations: violations.collect(),
        }
    }
}

/// Looks for a fair run that violates each property.
///
/// Uses the state, memory, time and depth limits and the progress callback of `options`. After a limit, any violation found is
/// real, but others may be missed. The bits of [`Options::stop_when`] are the properties, in the order given.
pub fn run_liveness<M: SearchModel>(
    model: &M,
    liveness: &Liveness<M>,
    options: &Options,
) -> LivenessOutcome<M::State, M::Action> {
    if liveness.classes.len() > MAX_CLASSES {
        return LivenessOutcome {
            distinct: 0,
            edges: 0,
            depth: 0,
            digest: Digest::default(),
            collision_probability: 0.0,
            seconds: 0.0,
            incomplete: Some(Reason::TooManyClasses),
            violations: Vec::new(),
        };
    }
    let mut limits = Limits::start(options);
    let fairness = Fairness {
        weak: liveness.of_strength(Strength::Weak),
        strong: liveness.of_strength(Strength::Strong),
    };
    let mut exploration = Exploration::start(model, liveness);
    let mut lassos = vec![None; liveness.properties.len()];
    let mut size = FIRST_SIZE;
    let incomplete = loop {
        let can_grow = exploration.grow_to(size, options, &mut limits);
        let graph = &exploration.graph;
        let (mut violated, mut is_reproducible) = (0, true);
        for (at, (name, goal)) in liveness.properties.iter().enumerate() {
            if lassos[at].is_none()
                && let Some(found) =
                    fair::search(fairness, graph, goal.operator(), &exploration.labels[at])
            {
                let lasso = lasso::build(model, graph, name, found);
                lassos[at] = lasso.filter(|it| it.check(model, liveness).is_ok());
                is_reproducible &= lassos[at].is_some();
            }
            violated |= u64::from(lassos[at].is_some()).unbounded_shl(at as u32);
        }
        if !is_reproducible {
            break Some(Reason::NotReproducible);
        }
        if !can_grow {
            break exploration.incomplete;
        }
        if options.stops_at(violated) {
            break Some(Reason::Stopped);
        }
        size *= 2;
    };
    let graph = &exploration.graph;
    LivenessOutcome {
        distinct: graph.len() as u64,
        edges: graph.edge_count() as u64,
        depth: exploration.depth,
        digest: exploration.digest,
        collision_probability: collision_probability(graph.len() as u64),
        seconds: limits.elapsed().as_secs_f64(),
        incomplete,
        violations: lassos.into_iter().flatten().collect(),
    }
}
