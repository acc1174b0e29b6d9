//! A run of any model, described as facts and changes. All text and charts are rendered from it.

use crate::model::Model;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::extended::Id;
use fencepost_spec::trace::{Change, Fact, Line, changes};

pub struct Execution {
    pub steps: Vec<Step>,
    /// The initial state, then the state after each step.
    pub states: Vec<Vec<Fact>>,
    /// The properties that the last state violates.
    pub violated: Vec<Id>,
    /// The records for which those properties fail: property, partition name, offset.
    pub blamed: Vec<(Id, String, u8)>,
}

pub struct Step {
    pub line: Line,
    pub sentence: String,
    /// The sentence without the minor fields.
    pub summary: String,
    pub changes: Vec<Change>,
    /// The result of the request that it handles, if it handles one.
    pub result: Option<ErrorCode>,
    pub responses: Vec<Line>,
    pub is_fault: bool,
    /// The properties that hold before it and not after it.
    pub violates: Vec<Id>,
    /// What happens instead without the mutant or rule change, if that differs.
    pub divergence: Option<String>,
    /// The parts of a `find` condition that it makes true.
    pub satisfies: Vec<String>,
    /// The indexes of the earlier steps that determine its outcome, latest first. Only a replay computes them.
    pub(super) depends_on: Vec<usize>,
    /// Whether its message was overtaken: had it arrived earlier, the outcome would have differed.
    pub(super) is_overtaken: bool,
    /// The index of the step that violates an invariant, if this is the last to determine that step's outcome.
    pub(super) decides: Option<usize>,
    /// Whether it is the first or last step that a repair of the scenario's known violations would prevent or change.
    pub(super) needs_defect: bool,
}

impl Execution {
    /// `states` is one longer than `actions`.
    pub fn of<M: Model>(model: &M, actions: &[M::Action], states: &[M::State]) -> Self {
        let facts: Vec<_> = states.iter().map(M::facts).collect();
        let last = &states[actions.len()];
        let mut masks: Vec<_> = states.iter().map(|it| model.violations(it)).collect();
        masks[actions.len()] = model.final_violations(last);
        let step = |(at, action): (usize, _)| Step {
            line: M::line(action),
            sentence: M::sentence(action, false),
            summary: M::sentence(action, true),
            changes: notable_changes(&facts[at], &facts[at + 1]),
            result: model.result(&states[at], action),
            responses: model.responses(&states[at], action),
            is_fault: M::faults_left(&states[at + 1]) < M::faults_left(&states[at]),
            violates: Id::in_mask(masks[at + 1] & !masks[at]).collect(),
            divergence: None,
            satisfies: Vec::new(),
            depends_on: Vec::new(),
            is_overtaken: false,
            decides: None,
            needs_defect: false,
        };
        let violated: Vec<_> = Id::in_mask(masks[actions.len()]).collect();
        let blamed = violated.iter().flat_map(|id| {
            let records = model.blamed(last, *id).into_iter();
            records.map(|(partition, offset)| (*id, format!("p{}", partition.0), offset.0))
        });
        Self {
            steps: actions.iter().enumerate().map(step).collect(),
            blamed: blamed.collect(),
            states: facts,
            violated,
        }
    }

    /// Whether the mutant or rule change affects any step.
    pub fn diverges(&self) -> bool {
        self.steps.iter().any(|step| step.divergence.is_some())
    }

    pub fn last_state(&self) -> &[Fact] {
        &self.states[self.steps.len()]
    }

    /// The value of a fact in the last state.
    pub fn final_value(&self, actor: &str, field: &str) -> Option<&str> {
        let fact = self
            .last_state()
            .iter()
            .find(|it| it.actor == actor && it.field == field);
        fact.map(|it| it.value.as_str())
    }

    /// The step that sent the message which step `at` receives.
    pub fn sending_step(&self, at: usize) -> Option<usize> {
        let line = &self.steps[at].line;
        let text = line.to_string();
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

    /// Its result where that is noteworthy, then every change.
    pub fn effects(&self) -> Vec<String> {
        // No later step shows the response to a client outside the scenario.
        let is_external = self.line.field("stranger").is_some();
        let result = self.result.filter(|_| is_external).or(self.rejection());
        let changes = self.changes.iter().map(readable);
        result.map(result_text).into_iter().chain(changes).collect()
    }

    /// Which step it decides, and by which change if none of its changes is major.
    pub fn causal_note(&self) -> Option<String> {
        let note = format!("determines the outcome of step {}", self.decides? + 1);
        let of_actor = |it: &&Change| it.actor == self.line.actor;
        let change = self.changes.iter().find(of_actor);
        Some(
            match change.filter(|_| self.major_changes().next().is_none()) {
                Some(change) => format!("{}; this {note}", readable(change)),
                None => note,
            },
        )
    }

    /// Whether a client can see it: in a partition's log, as an error, or as the outcome of a transaction.
    pub(super) fn is_observable(&self) -> bool {
        let mut errors = self.responses.iter().filter_map(|it| it.field("error"));
        let is_visible = |it: &Change| {
            let is_outcome = it.field.starts_with("transaction ")
                && it.after.as_ref().is_some_and(|it| it.ends_with("Told"));
            is_outcome || is_setback(it) || it.field.starts_with("offset ") || is_consumption(it)
        };
        self.rejection().is_some()
            || errors.any(|error| error != "NONE")
            || self.line.field("keep_prepared_txn").is_some()
            || self.changes.iter().any(is_visible)
    }

    /// Its changes to logs, transaction states, and what applications know.
    pub fn major_changes(&self) -> impl Iterator<Item = &Change> {
        const FIELDS: [&str; 6] = [
            "offset ",
            "records",
            "last_stable_offset",
            "transaction ",
            "state",
            "position",
        ];
        self.changes.iter().filter(|change| {
            let rolls_back_log =
                self.is_fault && change.actor == "log" && change.field.starts_with("id ");
            let is_major = rolls_back_log || FIELDS.iter().any(|it| change.field.contains(it));
            // An elected follower keeps its records, as the partition's log.
            let is_elected = change.field == "records"
                && change.actor.contains("-replica/")
                && change.after.is_none();
            is_major && !change.is_message() && !is_elected || is_setback(change)
        })
    }
}

/// Whether a member of a consumer group processes a record, or must revoke a partition.
fn is_consumption(change: &Change) -> bool {
    let becomes = |word| change.after.as_ref().is_some_and(|it| it.contains(word));
    change.before.is_none() && becomes("has processed record") || becomes(", revoking {")
}

/// Whether a producer fails, or a batch loses its verification guard.
fn is_setback(change: &Change) -> bool {
    matches!(change.after.as_deref(), Some("Fatal" | "guard is gone"))
}

/// JSON and ITF exports keep the names and values of facts stable, so only text for people uses these replacements.
const TERMS: [(&str, &str); 19] = [
    ("next identity", "NextProducerId/NextProducerEpoch"),
    ("id 0 identity", "id 0 ProducerId/ProducerEpoch"),
    ("id 1 identity", "id 1 ProducerId/ProducerEpoch"),
    ("CommitAsked", "commit requested"),
    ("AbortAsked", "abort requested"),
    ("CommitTold", "commit acknowledged"),
    ("AbortTold", "abort acknowledged"),
    ("ErrorTold", "definite error"),
    ("waits for the coordinator:", "awaiting verification:"),
    ("guard stands", "verification guard valid"),
    ("guard is gone", "verification guard cleared"),
    ("decided, staged by", "decided offset of"),
    ("staged by", "pending offset of"),
    ("has processed record", "open with record"),
    ("parked", "delayed"),
    ("has the bound", "bounded at offset"),
    ("has the data below", "read up to offset"),
    ("plain data", "non-transactional data"),
    ("broken by a step", "violated by a step"),
];

/// A fact, a part of one, or a change, in Kafka's terms.
pub fn readable<T: ToString>(item: &T) -> String {
    TERMS.iter().fold(item.to_string(), |text, (key, term)| {
        text.replace(key, term)
    })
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
        !consumed && !change.field.starts_with("faults left")
    });
    list
}
