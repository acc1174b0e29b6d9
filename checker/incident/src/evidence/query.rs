//! Translates incident evidence into a query condition for the model.

use super::incident::{ExpectedOutcome, Incident};
use crate::causes::Constraints;
use fencepost_model::exit::Failure;
use fencepost_spec::condition::Condition;

/// The model's scenarios have two transactional IDs and two partitions, so a query covers at most the first two of each.
const MOST: usize = 2;

/// The evidence from which a query is built.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Query {
    ids: Vec<Subject>,
    partitions: Vec<Subject>,
    /// A group with a pending offset, and that fact in query syntax.
    group: Option<(String, String)>,
    /// Error responses, in query syntax.
    answers: Vec<String>,
    /// The evidence about the producers.
    pub(super) seen: Constraints,
    /// Whether a partition has an open transaction that no coordinator knows.
    hangs: bool,
    /// Whether a transaction is still open after its timeout.
    is_overdue: bool,
}

/// A transactional id or a partition.
#[derive(Debug, PartialEq, Eq)]
struct Subject {
    name: String,
    /// Its facts, each as the query text that follows its name.
    facts: Vec<String>,
    worst: Severity,
}

/// The severity of a fact.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Severity {
    /// No transaction is undecided.
    Settled,
    /// A transaction is in progress.
    Open,
    /// An abnormal or stuck state, or a nearly exhausted epoch.
    Wrong,
}

/// The timeout that Kafka's tools print for a transaction with an external transaction manager.
pub(super) const TWO_PHASE_TIMEOUT_MS: i64 = i32::MAX as i64;

impl Query {
    /// Combines the evidence from all outputs in a file.
    pub(super) fn of(incident: &Incident) -> Self {
        let mut query = Self::default();
        for it in incident.transactions.values() {
            query.seen.two_phase |= it.timeout_ms == Some(TWO_PHASE_TIMEOUT_MS);
            query.state(&it.id, &it.state, it.is_overdue());
            if it.epoch >= Some(32_766) {
                query.id(&it.id, Severity::Wrong, "epoch >= 32766");
            }
        }
        for (partition, committed) in &incident.markers {
            let fact = match committed {
                true => "has a commit marker",
                false => "has an abort marker",
            };
            query.partition(partition, Severity::Settled, fact);
        }
        let hangs = |it| matches!(incident.expected_outcome(it), ExpectedOutcome::Hangs(_));
        let (hanging, open): (Vec<_>, Vec<_>) = incident.held.iter().partition(|it| hangs(it));
        for it in &hanging {
            query.hanging(&it.partition, OPEN);
        }
        let is_free = |name: &str| hanging.iter().all(|it| it.partition != name);
        for it in open.iter().filter(|it| is_free(&it.partition)) {
            match &it.group {
                Some(group) => query.group = Some((group.clone(), PENDING.to_owned())),
                None => query.partition(&it.partition, Severity::Open, OPEN),
            }
        }
        query
    }

    /// The conditions to search for, in order: all facts, then those of the first ID and partition, then those of the hanging
    /// partition alone. Few scenarios have the fault budget for two incidents at once.
    ///
    /// # Errors
    /// [`Failure::Internal`] for a fact that does not parse.
    pub fn conditions(&self) -> Result<Vec<Condition>, Failure> {
        let narrowest = self.facts_of(usize::from(!self.hangs), 1);
        let mut all = vec![self.facts(), self.facts_of(1, 1), narrowest];
        all.dedup();
        let parse = |text: String| {
            text.parse()
                .map_err(|error| Failure::Internal(format!("{text}: {error}")))
        };
        all.iter().map(|facts| parse(facts.join(" and "))).collect()
    }

    /// The file's evidence about the producers.
    pub fn seen(&self) -> &Constraints {
        &self.seen
    }

    /// Whether there are no facts to query.
    pub(super) fn is_empty(&self) -> bool {
        self.facts().is_empty()
    }

    /// Whether some fact must hold forever.
    pub fn lasts(&self) -> bool {
        self.facts().iter().any(|it| it.ends_with(FOREVER))
    }

    /// The mapping from the model's names to those in the file.
    pub fn names(&self) -> Vec<String> {
        let ids = self.chosen(&self.ids).into_iter().enumerate();
        let ids = ids.map(|(i, it)| format!("id {i} is {}", it.name));
        let partitions = self.chosen(&self.partitions).into_iter().enumerate();
        let partitions = partitions.map(|(i, it)| format!("p{i} is {}", it.name));
        let hangs = self.hangs.then(|| {
            format!("{HANGS}: assumed here, unless a coordinator still has that transaction")
        });
        let group = self
            .group
            .iter()
            .map(|(name, _)| format!("group is {name}"));
        ids.chain(partitions).chain(group).chain(hangs).collect()
    }

    /// Whether a transaction is still open after its timeout. No scenario remains in that state.
    pub fn is_overdue(&self) -> bool {
        self.is_overdue
    }

    /// The number of the file's IDs and partitions that the query omits.
    pub fn left_out(&self) -> usize {
        let among = [&self.ids, &self.partitions];
        among
            .iter()
            .map(|it| it.len() - self.chosen(it).len())
            .sum()
    }

    /// Selects the subjects of the query. A sole ID or partition is always included. Of several, only the most severe are,
    /// because a listing also includes a cluster's unrelated activity.
    fn chosen<'a>(&self, among: &'a [Subject]) -> Vec<&'a Subject> {
        let all = self.ids.iter().chain(&self.partitions);
        let worst = all.map(|it| it.worst).max();
        let most = match worst {
            None | Some(Severity::Settled) => 1,
            Some(Severity::Open | Severity::Wrong) => MOST,
        };
        let is_chosen = |it: &&Subject| among.len() == 1 || Some(it.worst) == worst;
        among.iter().filter(is_chosen).take(most).collect()
    }

    /// The facts in query syntax.
    pub(super) fn facts(&self) -> Vec<String> {
        self.facts_of(MOST, MOST)
    }

    fn facts_of(&self, ids: usize, partitions: usize) -> Vec<String> {
        let mut facts = Vec::new();
        for (kind, among, most) in [("id ", &self.ids, ids), ("p", &self.partitions, partitions)] {
            for (i, subject) in self.chosen(among).into_iter().take(most).enumerate() {
                facts.extend(subject.facts.iter().map(|it| format!("{kind}{i} {it}")));
            }
        }
        // In the narrower conditions, the group counts as a second partition.
        if partitions == MOST || self.partitions.is_empty() {
            facts.extend(self.group.iter().map(|(_, fact)| fact.clone()));
        }
        facts.extend(self.hangs.then(|| HANGS.to_owned()));
        facts.extend(self.answers.iter().cloned());
        facts
    }

    /// Records a rejected request.
    pub(super) fn add_rejection(&mut self, fact: String) {
        if !self.answers.contains(&fact) {
            self.answers.push(fact);
        }
    }

    /// Records a fact about a partition.
    pub(super) fn partition(&mut self, name: &str, severity: Severity, fact: &str) {
        add(&mut self.partitions, name, severity, fact);
    }

    /// Records a fact about a transactional ID.
    fn id(&mut self, name: &str, severity: Severity, fact: &str) {
        add(&mut self.ids, name, severity, fact);
    }

    /// Records a hanging transaction: one that is open on a partition but unknown to any coordinator.
    pub(super) fn hanging(&mut self, partition: &str, fact: &str) {
        self.hangs = true;
        self.partition(partition, Severity::Wrong, &format!("{fact}{FOREVER}"));
    }

    /// Records a hanging transaction whose pending offset blocks a group.
    pub(super) fn hanging_offset(&mut self, group: &str) {
        self.hangs = true;
        self.group = Some((group.to_owned(), format!("{PENDING}{FOREVER}")));
    }

    /// Records the state of a transactional ID, given by its Kafka name.
    fn state(&mut self, id: &str, state: &str, forever: bool) {
        let state = match state {
            "PrepareEpochFence" => "PrepareAbort",
            "Empty" | "Ongoing" | "PrepareCommit" | "PrepareAbort" | "CompleteCommit"
            | "CompleteAbort" => state,
            // The ID has expired, or a newer broker has a state that the model lacks.
            _ => return,
        };
        let is_settled = state == "Empty" || state.starts_with("Complete");
        match (forever, is_settled) {
            (true, _) if state == "Ongoing" => {
                self.is_overdue = true;
                self.id(id, Severity::Wrong, state);
            }
            (true, _) => self.id(id, Severity::Wrong, &format!("{state}{FOREVER}")),
            (false, true) => self.id(id, Severity::Settled, state),
            (false, false) => self.id(id, Severity::Open, state),
        }
    }
}

/// The suffix of a fact that holds forever.
const FOREVER: &str = " forever";
/// The model property violation that corresponds to a `find-hanging` result.
const HANGS: &str = "L1 broken";
/// A fact about a partition.
const OPEN: &str = "has an open transaction";
/// The fact about a group.
const PENDING: &str = "count(group pending offsets) > 0";

fn add(known: &mut Vec<Subject>, name: &str, severity: Severity, fact: &str) {
    let at = known.iter().position(|it| it.name == name);
    let at = at.unwrap_or_else(|| {
        known.push(Subject {
            name: name.to_owned(),
            facts: Vec::new(),
            worst: Severity::Settled,
        });
        known.len() - 1
    });
    let subject = &mut known[at];
    subject.worst = subject.worst.max(severity);
    if !subject.facts.iter().any(|it| it == fact) {
        subject.facts.push(fact.to_owned());
    }
}
