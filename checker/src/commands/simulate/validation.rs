//! Validates the node's events against the model during a simulation.

use std::collections::{BTreeSet, VecDeque};
use std::ops::{AddAssign, Range};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fencepost::types::TransactionVersion;
use fencepost_broker::node::{Position, Watch};
use fencepost_conformance::recording::{Event, Events, Rejection, Validator, watch};
use fencepost_simulation::Observer;
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::TransactionVersion as ModelVersion;
use serde::Serialize;

/// The limit on candidate states per transactional ID. Few seeds exceed it, and they would take longer than all others combined.
const MOST_STATES: usize = 10_000;

/// Statistics of the validation against the model.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct ValidationStats {
    /// The number of seeds validated.
    pub seeds: u64,
    /// The number of events from their nodes.
    pub events: u64,
    /// The number of those events that the model covers: responses, markers and records.
    pub judged: u64,
    /// The number of transactional IDs abandoned because of too much concurrency.
    pub given_up: u64,
}

impl AddAssign for ValidationStats {
    fn add_assign(&mut self, other: Self) {
        self.seeds += other.seeds;
        self.events += other.events;
        self.judged += other.judged;
        self.given_up += other.given_up;
    }
}

/// Events emitted by a node whose journal position is not yet known.
#[derive(Clone, Debug, Default)]
struct Shown(Arc<Mutex<Vec<Event>>>);

impl Shown {
    fn events(&self) -> MutexGuard<'_, Vec<Event>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Events for Shown {
    fn take(&mut self, event: Event) {
        self.events().push(event);
    }
}

/// Validates successive node incarnations as one broker. Events lost in a crash are treated as never having happened.
#[derive(Debug)]
pub(crate) struct ModelValidation {
    validator: Validator,
    rejection: Option<Rejection>,
    shown: Shown,
    /// The journal's end before and after some steps, with their events. These survive a crash once the latter is durable.
    waiting: VecDeque<(Range<Position>, Vec<Event>)>,
    appended: Position,
    /// Whether a crash has kept only some entries of a step. Events have no positions, so validation ends there.
    is_torn: bool,
    written: Position,
    /// Requests passed to the model that have no response yet.
    open: BTreeSet<u64>,
    /// Each process numbers its exchanges from 1. These are the totals before the current process and including it.
    exchanges: (u64, u64),
    has_begun: bool,
    /// All validated events, if they are being retained.
    kept: Option<Vec<Event>>,
}

impl ModelValidation {
    /// Like `new`, but retains the validated events.
    pub(crate) fn keeping(version: TransactionVersion) -> Self {
        Self {
            kept: Some(Vec::new()),
            ..Self::new(version)
        }
    }

    /// The validated events, as a recording.
    pub(crate) fn recording(&self) -> String {
        let lines = self.kept.iter().flatten().filter_map(|event| {
            let line = serde_json::to_string(event).ok()?;
            Some(line + "\n")
        });
        lines.collect()
    }

    /// For a cluster at this `transaction.version`.
    pub(super) fn new(version: TransactionVersion) -> Self {
        let version = match version.supports_epoch_bump() {
            true => ModelVersion::Tv2,
            false => ModelVersion::Tv1,
        };
        Self {
            validator: Validator::with_rules(ProtocolRules::kafka(version))
                .with_most_states(MOST_STATES),
            rejection: None,
            shown: Shown::default(),
            waiting: VecDeque::new(),
            appended: Position::default(),
            is_torn: false,
            written: Position::default(),
            open: BTreeSet::new(),
            exchanges: (0, 0),
            has_begun: false,
            kept: None,
        }
    }

    /// The statistics so far.
    pub(crate) fn stats(&self) -> ValidationStats {
        let summary = self.validator.summary();
        ValidationStats {
            seeds: 1,
            events: summary.events,
            judged: summary.judged,
            given_up: summary.given_up,
        }
    }

    fn validate_event(&mut self, event: &Event) {
        if self.is_torn {
            return;
        }
        match event {
            // Only the first incarnation starts empty, so ignore later reports of the initial state.
            Event::Shows { .. } if std::mem::replace(&mut self.has_begun, true) => return,
            Event::Asked { exchange, .. } => {
                self.open.insert(*exchange);
            }
            // The request never reached the log.
            Event::Answered { exchange, .. } | Event::Lost { exchange }
                if !self.open.remove(exchange) =>
            {
                return;
            }
            Event::Answered { .. }
            | Event::Lost { .. }
            | Event::Shows { .. }
            | Event::Logged { .. }
            | Event::Appended { .. } => {}
        }
        if let Some(kept) = &mut self.kept {
            kept.push(event.clone());
        }
        if self.rejection.is_none() {
            self.rejection = self.validator.event(event).err();
        }
    }

    fn numbered(&mut self, mut event: Event) -> Event {
        if let Event::Asked { exchange, .. }
        | Event::Answered { exchange, .. }
        | Event::Lost { exchange } = &mut event
        {
            *exchange += self.exchanges.0;
            self.exchanges.1 = self.exchanges.1.max(*exchange);
        }
        event
    }
}

impl Observer for ModelValidation {
    fn begins(&mut self, found: Position) -> Box<dyn Watch> {
        self.written(found);
        self.is_torn |= self
            .waiting
            .front()
            .is_some_and(|(step, _)| step.start < found);
        self.appended = found;
        self.waiting.clear();
        self.shown.events().clear();
        for exchange in self.open.clone() {
            self.validate_event(&Event::Lost { exchange });
        }
        self.exchanges.0 = self.exchanges.1;
        watch(Box::new(self.shown.clone()))
    }

    fn appended(&mut self, last: Position) {
        let step = std::mem::replace(&mut self.appended, last)..last;
        let shown = std::mem::take(&mut *self.shown.events());
        if !shown.is_empty() {
            let shown = shown.into_iter().map(|it| self.numbered(it)).collect();
            self.waiting.push_back((step, shown));
            // A response that depends on no new journal entry.
            self.written(self.written);
        }
    }

    fn written(&mut self, up_to: Position) {
        self.written = up_to;
        while let Some((_, events)) = self.waiting.pop_front_if(|(step, _)| step.end <= up_to) {
            events.iter().for_each(|it| self.validate_event(it));
        }
    }

    fn refused(&self) -> Option<String> {
        self.rejection.as_ref().map(ToString::to_string)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::rc::Rc;

    use fencepost::coordinator::{Effect, LogRecord};
    use fencepost::records::transaction_log::{TransactionLogValue, TransactionLogValueVersion};
    use fencepost_broker::node::Tamper;
    use fencepost_simulation::history::Property;
    use fencepost_simulation::{Outcome, Plan, simulate_watched};

    use super::*;

    fn watched(plan: &Plan) -> (Outcome, ValidationStats) {
        let model = Rc::new(RefCell::new(ModelValidation::new(plan.transaction_version)));
        let outcome = simulate_watched(plan, model.clone());
        let stats = model.borrow().stats();
        (outcome, stats)
    }

    /// Drops an open transaction's partitions from the transaction log. No client can observe this until a restart loads the log.
    fn forgets_partitions(effect: Effect) -> Effect {
        let without = |record: LogRecord| {
            let bytes = record.value.as_ref()?;
            let mut value = TransactionLogValue::decode(bytes).ok()?;
            if value.transaction_status == 1 {
                value.transaction_partitions = Some(Vec::new());
            }
            let version = TransactionLogValueVersion::of(TransactionVersion::V2);
            let value = Some(value.encode(version).ok()?);
            Some(LogRecord { value, ..record })
        };
        match effect {
            Effect::Append {
                ticket,
                timestamp,
                records,
            } => Effect::Append {
                ticket,
                timestamp,
                records: records.into_iter().filter_map(without).collect(),
            },
            other => other,
        }
    }

    #[test]
    fn validation_detects_partitions_missing_from_the_transaction_log() {
        let of_version_2 = |it: &Plan| it.transaction_version == TransactionVersion::V2;
        let mut plans = (0..).map(Plan::new).filter(of_version_2);
        let mut plan = plans.next().expect("the iterator is infinite");
        plan.faults.clear();
        let (outcome, stats) = watched(&plan);
        assert_eq!(outcome.violations, []);
        assert!(stats.judged > 20, "{stats:?}");

        plan.tamper = Tamper {
            coordinator_asks: forgets_partitions,
            ..Tamper::NONE
        };
        let (outcome, _) = watched(&plan);
        let seen: Vec<_> = outcome.violations.iter().map(|it| it.property).collect();
        assert_eq!(seen, [Property::NotInModel], "{:?}", outcome.violations);
        assert!(
            outcome.violations[0]
                .description
                .contains("logged as Ongoing")
        );
    }
}
