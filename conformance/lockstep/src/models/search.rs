//! The search that the models other than the protocol's share.

use crate::report::run::{Properties, crash_rows, rows};
use crate::{Counters, Deviation, Divergence, Mismatch, PropertyVerdicts, ReplayError, Run};
use fencepost_search::Fingerprint;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use stateright::Model;
use std::collections::{HashMap, HashSet, VecDeque};
use std::fmt::Display;
use std::hash::Hash;
use std::iter::successors;
use std::time::Instant;

/// The production side of a model's state.
pub(super) trait Production<M: Model>: Clone {
    fn new(model: &M, initial: &M::State, tally: &mut Tally) -> Result<Self, Mismatch>;

    /// Paths that reach a model state with the same fingerprint are continued only once.
    fn fingerprint(&self) -> Fingerprint;

    /// Takes the model's step, and compares the response.
    fn take(
        &mut self,
        model: &M,
        step: (&M::State, M::Action, &M::State),
        tally: &mut Tally,
    ) -> Result<(), Mismatch>;

    /// Compares the states, unless [`Self::take`] has.
    fn compare(&self, _: &M, _: &M::State) -> Result<(), Mismatch> {
        Ok(())
    }

    /// The properties that a model state violates.
    fn violated(model: &M, state: &M::State) -> u32;

    /// The properties that the model and production violate in a new pair of states.
    fn check(&mut self, model: &M, state: &M::State, _: &mut Tally) -> Result<[u32; 2], Mismatch> {
        // The responses and offsets that the properties read were found equal on both sides.
        Ok([Self::violated(model, state); 2])
    }

    /// The part of a model state that [`Self::probe`] reads, if there is a probe.
    fn probe_key(_: &M::State) -> Option<Fingerprint> {
        None
    }

    /// Compares the responses to requests that the model's clients do not send.
    fn probe(&self, _: &M, _: &M::State) -> Result<(), Mismatch> {
        Ok(())
    }
}

/// What a search counts besides its states and steps.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) counters: Counters,
    /// Requests that the model leaves waiting, and to which production responded as predicted.
    pub(super) refused: u64,
}

/// What a run is of.
#[derive(Clone, Copy)]
pub(super) struct Plan<'a> {
    pub(super) scenario: &'a str,
    pub(super) rules: RuleSet,
    /// The known violations under each rule set.
    pub(super) known: &'a [(RuleSet, &'a [Id])],
    /// Whether one of Fencepost's rules may prevent a known violation.
    pub(super) may_repair: bool,
}

impl<'a> Plan<'a> {
    pub(super) fn new(scenario: &'a str, rules: RuleSet, known: &'a [(RuleSet, &'a [Id])]) -> Self {
        Self {
            scenario,
            rules,
            known,
            may_repair: false,
        }
    }
}

/// Runs a model in lockstep with `P`. The trace of a divergence lists the model's actions.
pub(super) fn run<M, P>(model: &M, plan: Plan<'_>) -> Run
where
    M: Model<State: Hash, Action: Copy + Display>,
    P: Production<M>,
{
    let began = Instant::now();
    let mut search = Search::<M, P>::new(model);
    let divergence = search.explore().err().map(|it| *it);
    let complete = divergence.is_none();
    let known = plan.known.iter().find(|(rules, _)| *rules == plan.rules);
    let known = known.map_or(&[][..], |(_, known)| known);
    let productions: HashSet<_> = search.seen.values().flatten().collect();
    Run {
        scenario: plan.scenario.to_owned(),
        rules: plan.rules.name().to_owned(),
        model_states: search.seen.len() as u64,
        edges: search.verdicts.steps,
        refused_actions: search.tally.refused,
        impl_states: productions.len() as u64,
        hidden_states: search.seen.values().filter(|it| it.len() > 1).count() as u64,
        hidden_reasons: Vec::new(),
        complete,
        properties: Properties::new(&search.verdicts, known, complete && !plan.may_repair),
        invariants: Vec::new(),
        crash_points: crash_rows(&search.tally.counters),
        exclusions: rows(&search.tally.counters),
        seconds: began.elapsed().as_secs_f64(),
        divergence,
    }
}

/// Replays a trace up to the step at which Fencepost deliberately differs. Each choice is the index of an enabled action of
/// `kafka`. `fixed` has the same model with each of Fencepost's rules, and production is compared with `compared`.
pub(super) fn replay<M, P>(
    kafka: &M,
    fixed: &[(M, Deviation)],
    compared: &M,
    choices: &[usize],
) -> Result<usize, ReplayError>
where
    M: Model<State: Hash + PartialEq, Action: Copy + Display + PartialEq>,
    P: Production<M>,
{
    let mut state = kafka.init_states().remove(0);
    let mut path = Vec::new();
    let mut outcome = Ok(choices.len());
    for choice in choices {
        let step = kafka.next_steps(&state).swap_remove(*choice);
        let differs = |(fixed, _): &&(M, Deviation)| !fixed.next_steps(&state).contains(&step);
        if let Some((_, deviation)) = fixed.iter().find(differs) {
            outcome = Err(ReplayError::Excluded {
                step: path.len() + 1,
                what: deviation.rule,
                reason: deviation.reason,
            });
            break;
        }
        path.push(step.0);
        state = step.1;
    }
    match follow::<M, P>(compared, &path) {
        Some(divergence) => Err(ReplayError::Differs(Box::new(divergence))),
        None => outcome,
    }
}

/// Compares the steps of one path. It omits the probes, which would show a deliberate difference before the path does.
pub(super) fn follow<M, P>(model: &M, path: &[M::Action]) -> Option<Divergence>
where
    M: Model<State: Hash, Action: Copy + Display>,
    P: Production<M>,
{
    let mut search = Search::<M, P>::new(model);
    search.probed = None;
    search.follow(path).err().map(|it| *it)
}

/// The index of the pair that a step starts from, and its action. The initial pair has none.
type Link<A> = Option<(usize, A)>;

struct Search<'a, M: Model, P> {
    model: &'a M,
    /// The production states reached with each model state, by fingerprint.
    seen: HashMap<u128, HashSet<u128>>,
    /// `None` if the probes are omitted.
    probed: Option<HashSet<(u128, u128)>>,
    /// How each pair was reached.
    links: Vec<Link<M::Action>>,
    /// The pairs to expand, each with its index.
    queue: VecDeque<(usize, M::State, P)>,
    verdicts: PropertyVerdicts,
    tally: Tally,
}

impl<'a, M, P> Search<'a, M, P>
where
    M: Model<State: Hash, Action: Copy + Display>,
    P: Production<M>,
{
    fn new(model: &'a M) -> Self {
        Self {
            model,
            seen: HashMap::new(),
            probed: Some(HashSet::new()),
            links: Vec::new(),
            queue: VecDeque::new(),
            verdicts: PropertyVerdicts::default(),
            tally: Tally::default(),
        }
    }

    /// Breadth first, so that a divergence has a shortest trace.
    fn explore(&mut self) -> Result<(), Box<Divergence>> {
        self.start()?;
        while let Some(pair) = self.queue.pop_front() {
            let steps = self.model.next_steps(&pair.1);
            self.verdicts.terminal_states += u64::from(steps.is_empty());
            for (action, next) in steps {
                self.take(&pair, action, next)?;
            }
        }
        Ok(())
    }

    fn follow(&mut self, path: &[M::Action]) -> Result<(), Box<Divergence>> {
        self.start()?;
        for action in path {
            // A path may return to a state.
            self.seen.clear();
            let pair = self.queue.pop_front().expect("the previous step's pair");
            let next = self.model.next_state(&pair.1, *action);
            self.take(&pair, *action, next.expect("an enabled action"))?;
        }
        Ok(())
    }

    fn start(&mut self) -> Result<(), Box<Divergence>> {
        let state = self.model.init_states().remove(0);
        P::new(self.model, &state, &mut self.tally)
            .and_then(|production| self.visit(state, production, None))
            .map_err(|mismatch| self.divergence(None, &mismatch))
    }

    fn take(
        &mut self,
        (index, state, production): &(usize, M::State, P),
        action: M::Action,
        next: M::State,
    ) -> Result<(), Box<Divergence>> {
        self.verdicts.steps += 1;
        let link = Some((*index, action));
        let mut production = production.clone();
        production
            .take(self.model, (state, action, &next), &mut self.tally)
            .and_then(|()| self.visit(next, production, link))
            .map_err(|mismatch| self.divergence(link, &mismatch))
    }

    /// Compares a pair. If it is new, checks and queues it.
    fn visit(
        &mut self,
        state: M::State,
        mut production: P,
        link: Link<M::Action>,
    ) -> Result<(), Mismatch> {
        // Every edge is compared, also one that leads to a known state.
        production.compare(self.model, &state)?;
        let fingerprint = production.fingerprint().bits();
        let seen = self.seen.entry(Fingerprint::of(&state).bits()).or_default();
        if !seen.insert(fingerprint) {
            return Ok(());
        }
        if let (Some(probed), Some(key)) = (&mut self.probed, P::probe_key(&state))
            && probed.insert((key.bits(), fingerprint))
        {
            production.probe(self.model, &state)?;
        }
        let [by_model, by_production] = production.check(self.model, &state, &mut self.tally)?;
        self.verdicts.states += 1;
        self.verdicts.agree(by_model, by_production)?;
        self.queue.push_back((self.links.len(), state, production));
        self.links.push(link);
        Ok(())
    }

    fn divergence(&self, last: Link<M::Action>, mismatch: &Mismatch) -> Box<Divergence> {
        let links = Vec::from_iter(successors(last, |(parent, _)| self.links[*parent]));
        let steps = Vec::from_iter(links.iter().rev().map(|(_, action)| action));
        Box::new(Divergence::after(&steps, mismatch))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// The actions that a divergence lists.
    pub(crate) fn path_of<M: Model<Action: ToString>>(
        model: &M,
        divergence: &Divergence,
    ) -> Vec<M::Action> {
        let mut state = model.init_states().remove(0);
        let take = |line| {
            let mut steps = model.next_steps(&state).into_iter();
            let (action, next) = steps
                .find(|(action, _)| action.to_string() == line)
                .expect(line);
            state = next;
            action
        };
        divergence.trace.lines().map(take).collect()
    }
}
