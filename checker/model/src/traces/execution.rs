//! A run of any model, described as events, facts and changes. All text and charts are rendered from it.

use crate::harm::{Harm, History};
use crate::model::Model;
use crate::notation::{Event, Meaning, Row};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::properties::{Id, Place, evidence};
use fencepost_spec::scenario::Invariant;
use fencepost_spec::system::Actors;
use fencepost_spec::trace::{Change, Fact, Line, changes};

/// The steps of an ordinary round trip. A message that arrives sooner is not late.
const ROUND_TRIP: usize = 5;

pub struct Execution {
    /// [`Model::setting`].
    pub setting: Option<String>,
    /// [`Model::invariants`].
    pub invariants: Vec<Invariant>,
    pub steps: Vec<Step>,
    /// The initial state, then the state after each step.
    pub states: Vec<Vec<Fact>>,
    /// The same states of the protocol's actors. Empty if the model has none.
    pub actors: Vec<Actors>,
    /// The properties that the last state violates.
    pub violated: Vec<Id>,
    /// The records for which those properties fail.
    pub blamed: Vec<(Id, Place)>,
    /// The harm of each violation, including that of a cycle. Only a replay computes them.
    pub(super) harms: Vec<(Id, Harm)>,
}

pub struct Step {
    pub line: Line,
    pub sentence: String,
    pub event: Event,
    pub changes: Vec<Change>,
    /// The result of the request that it handles, if it handles one.
    pub result: Option<ErrorCode>,
    pub is_fault: bool,
    /// The properties that hold before it and not after it.
    pub violates: Vec<Id>,
    /// What happens instead without the mutant or rule change, if that differs.
    pub divergence: Option<String>,
    /// The parts of a `find` condition that it makes true.
    pub satisfies: Vec<String>,
    /// Whether its message was overtaken: had it arrived earlier, the outcome would have differed.
    pub(super) is_overtaken: bool,
    /// What a repair of the scenario's known violations would change, in the first and the last step that it affects. Or the
    /// step that a mutant keeps from following this one.
    pub(super) defect: Option<String>,
}

impl Execution {
    /// `states` is one longer than `actions`.
    pub fn of<M: Model>(model: &M, actions: &[M::Action], states: &[M::State]) -> Self {
        let facts = Vec::from_iter(states.iter().map(M::facts));
        let last = &states[actions.len()];
        let mut masks: Vec<_> = states.iter().map(|it| model.violations(it)).collect();
        masks[actions.len()] = model.final_violations(last);
        let step = |(at, action): (usize, _)| Step {
            line: M::line(action),
            sentence: M::sentence(action),
            event: model.event(action, [&states[at], &states[at + 1]]),
            changes: notable_changes(&facts[at], &facts[at + 1]),
            result: model.result(&states[at], action),
            is_fault: M::faults_left(&states[at + 1]) < M::faults_left(&states[at]),
            violates: Id::in_mask(masks[at + 1] & !masks[at]).collect(),
            divergence: None,
            satisfies: Vec::new(),
            is_overtaken: false,
            defect: None,
        };
        let violated: Vec<_> = Id::in_mask(masks[actions.len()]).collect();
        let mut blamed = Vec::new();
        if let Some((system, actors)) = model.system().zip(M::actors(last)) {
            for &id in &violated {
                blamed.extend(evidence(system, actors, id).into_iter().map(|at| (id, at)));
            }
        }
        let mut steps: Vec<_> = actions.iter().enumerate().map(step).collect();
        draw_responses_once(&mut steps);
        let actors = Vec::from_iter(states.iter().filter_map(M::actors).cloned());
        mark_undelivered_responses(&mut steps, &actors);
        Self {
            steps,
            actors,
            harms: Vec::new(),
            setting: model.setting(),
            invariants: model.invariants().to_vec(),
            blamed,
            states: facts,
            violated,
        }
    }

    /// Whether the mutant or rule change affects any step.
    pub fn diverges(&self) -> bool {
        self.steps.iter().any(|step| step.divergence.is_some())
    }

    /// The run without its comparison to the unchanged rules.
    pub fn without_remarks(mut self) -> Self {
        for step in &mut self.steps {
            (step.divergence, step.defect) = (None, None);
        }
        self
    }

    /// The result of step `at` where that is noteworthy, then every change.
    pub fn effects(&self, at: usize) -> Vec<String> {
        let step = &self.steps[at];
        // No later step shows the response to a client outside the scenario.
        let is_external = step.line.field("stranger").is_some();
        let result = if is_external {
            step.result
        } else {
            step.rejection()
        };
        let mut effects = Vec::from_iter(result.map(result_text));
        effects.extend(step.changes.iter().map(ToString::to_string));
        effects
    }

    /// What an application would observe after the violation of this property.
    pub fn harm(&self, property: Id) -> Option<&Harm> {
        let (_, harm) = self.harms.iter().find(|(id, _)| *id == property)?;
        Some(harm)
    }

    /// The evidence for the harm of a property that the last of these states violates. They are the first that the run was built from.
    pub(crate) fn history<'a, S>(&'a self, states: &'a [S], property: Id) -> History<'a, S> {
        let steps = &self.steps[..states.len() - 1];
        let violates = |step: &Step| step.violates.contains(&property);
        let since = match steps.iter().rposition(violates) {
            Some(at) => at + 1,
            // No step violates an invariant that is false from the start.
            None if property.is_invariant() => 0,
            None => steps.len(),
        };
        History {
            states,
            events: steps.iter().map(|step| &step.event).collect(),
            since,
        }
    }

    /// Whether step `at` receives a message whose delay has changed its effect.
    pub(crate) fn is_late(&self, at: usize) -> bool {
        let step = &self.steps[at];
        let is_slow = |sent| at - sent > ROUND_TRIP;
        step.is_overtaken && step.is_visible() && self.sending_step(at).is_some_and(is_slow)
    }

    /// The step that sent the message which step `at` receives.
    pub fn sending_step(&self, at: usize) -> Option<usize> {
        let line = &self.steps[at].line;
        let text = line.as_message();
        // A request to the coordinator is in flight to no particular broker.
        let role = line.actor.split('/').next().unwrap_or_default();
        let to_role = text.replacen(&line.actor, role, 1);
        let sends = |it: &Change| it.is_message() && (it.field == text || it.field == to_role);
        self.steps[..at]
            .iter()
            .rposition(|step| step.changes.iter().any(sends))
    }
}

impl Step {
    /// The error with which it rejects a request.
    pub fn rejection(&self) -> Option<ErrorCode> {
        self.result.filter(|error| *error != ErrorCode::None)
    }

    /// Whether a chart of the requests, responses and logs includes it.
    pub fn is_visible(&self) -> bool {
        self.is_fault || self.event.rows().any(|row| !row.is_internal())
    }

    /// What a chart shows of it. Bookkeeping appears only if the step has nothing else, or if that is where it goes wrong.
    pub fn rows(&self) -> Vec<&Row> {
        let Event { headline, effects } = &self.event;
        let mut rows = Vec::from_iter(effects.iter().filter(|row| !row.is_internal()));
        if rows.is_empty() && (self.shows_defect() || !self.violates.is_empty()) {
            rows.extend(effects.iter().filter(|it| it.meaning == Meaning::Internal));
        }
        if rows.iter().all(|row| row.is_internal()) || self.is_fault || !headline.is_internal() {
            rows.insert(0, headline);
        }
        rows
    }

    /// Whether a defect, a mutant or a rule change takes effect in it.
    pub(crate) fn shows_defect(&self) -> bool {
        self.divergence.is_some() || self.defect.is_some()
    }

    /// Why the step matters, if its rows do not show that.
    pub fn remarks(&self) -> Vec<String> {
        let mut remarks = Vec::from_iter(self.divergence.clone());
        remarks.extend(self.defect.clone());
        for part in &self.satisfies {
            remarks.push(format!("from here on: {part}"));
        }
        remarks
    }
}

/// A response is drawn where it arrives, if that is a step of its own, and otherwise where it is sent.
fn draw_responses_once(steps: &mut [Step]) {
    for at in 0..steps.len() {
        let arrival = steps[at].event.headline.clone();
        let is_same = |sent: &Row| match (&sent.meaning, &arrival.meaning) {
            (Meaning::Response(sent), Meaning::Response(arrived)) => {
                sent.message == arrived.message
            }
            (Meaning::OtherResponse { .. }, _) => {
                sent.actor == arrival.actor && sent.text == arrival.text
            }
            _ => false,
        };
        for earlier in (0..at).rev() {
            let effects = &mut steps[earlier].event.effects;
            if let Some(position) = effects.iter().position(is_same) {
                // The message does not name the coordinator that sent it.
                steps[at].event.headline.sender = effects.remove(position).sender;
                break;
            }
        }
    }
}

/// Otherwise a producer would seem to ignore a response that has not reached it.
fn mark_undelivered_responses(steps: &mut [Step], states: &[Actors]) {
    let faults = Vec::from_iter(steps.iter().map(|step| step.is_fault));
    for (at, step) in steps.iter_mut().enumerate() {
        for row in &mut step.event.effects {
            let Meaning::Response(response) = row.meaning else {
                continue;
            };
            let is_gone_after = |step: &usize| {
                let state = states.get(step + 1);
                state.is_none_or(|it| !it.network.contains(&response.message))
            };
            match (at..faults.len()).find(is_gone_after) {
                _ if !response.is_awaited => {}
                None => row.text += " (still in flight)",
                // A fault has discarded it.
                Some(end) if end > at && faults[end] => row.text += " (not received)",
                Some(_) => {}
            }
        }
    }
}

pub(super) fn result_text(result: ErrorCode) -> String {
    match result {
        ErrorCode::None => "accepted".to_owned(),
        error => format!("rejected with {}", error.name()),
    }
}

/// Leaves out the message that a step consumes and the fault budget that it spends: the action implies both.
pub(super) fn notable_changes(before: &[Fact], after: &[Fact]) -> Vec<Change> {
    let mut list = changes(before, after);
    list.retain(|change| {
        let copies = |it: &Option<String>| it.as_ref().map(|it| it.parse::<usize>().ok());
        let consumed = change.is_message() && copies(&change.after) < copies(&change.before);
        !consumed && !change.is_fault_budget()
    });
    list
}
