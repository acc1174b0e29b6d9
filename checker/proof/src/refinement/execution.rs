//! An execution of the abstract protocol that follows the model or production code. After its start, only the evaluator
//! changes its state.

use super::values::text;
use super::witness::Step;
use crate::logic::{Fact, Formula, Kind, Rejected, Sort, Structure, Symbol, Value};
use crate::protocol::state::*;
use crate::protocol::{Protocol, Statement, Version, loss_name};
use serde::Serialize;

/// Why the abstract protocol cannot follow a transition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Mismatch {
    /// The corresponding action is disabled.
    Guard {
        /// The action with its arguments.
        step: String,
        /// The guard that is false.
        guard: String,
    },
    /// No action accounts for a change.
    State {
        /// The symbol with its arguments.
        term: String,
        /// Its value in the model.
        model: String,
        /// Its value in the abstract protocol.
        expected: String,
    },
    /// The abstract protocol follows, and violates a theorem or lemma.
    Violation {
        /// That theorem or lemma.
        violated: Statement,
    },
    /// The abstract protocol follows without a violation, but the model finds one.
    Property {
        /// The property's ID.
        property: &'static str,
    },
}

impl From<&Formula> for Mismatch {
    fn from(formula: &Formula) -> Self {
        let violated = formula.into();
        Self::Violation { violated }
    }
}

/// The current state of an execution.
#[derive(Clone, Debug)]
pub struct Execution<'a> {
    pub(super) protocol: &'a Protocol,
    pub(super) state: Structure,
    /// The indices of the actions taken.
    pub(super) taken: Vec<usize>,
}

/// The state of a scenario that may start with a record in the log, and a history that explains it.
pub(super) fn initial(facts: &[Fact]) -> Structure {
    let mut state = Structure::new(SYMBOLS);
    facts.iter().for_each(|fact| state.set(*fact));
    let owners = [STARTED, KEEPS].map(|it| of(facts, it).next().map_or(0, |it| it.arguments[0]));
    for (time, (symbol, owner)) in (1..).zip([STORED, NEXT].into_iter().zip(owners)) {
        let issued = state.get(symbol, &[]);
        if issued != 0 {
            state.set(Fact::new(CLOCK, &[], time));
            state.set(Fact::new(ISSUED_AT, &[issued], time));
            state.set(Fact::new(ORIGIN, &[issued], time));
            state.set(Fact::new(OWNER, &[issued], owner));
            state.set(Fact::new(
                STARTED_AT,
                &[owner],
                time * state.get(STARTED, &[owner]),
            ));
        }
    }
    let [next, txn] = [NEXT, TXN].map(|it| state.get(it, &[]));
    state.set(Fact::new(KEPT, &[next, txn], state.get(HAS_NEXT, &[])));
    state
}

fn of<'a>(facts: &'a [Fact], symbol: &'a Symbol) -> impl Iterator<Item = &'a Fact> {
    facts.iter().filter(|it| it.symbol == symbol.index)
}

fn symbol_named(name: &str) -> &'static Symbol {
    let found = SYMBOLS.iter().find(|it| it.name == name);
    found.expect("callers name symbols of the protocol")
}

fn symbol_of(fact: &Fact) -> &'static Symbol {
    SYMBOLS[usize::from(fact.symbol)]
}

fn arguments_of(fact: &Fact) -> &[Value] {
    &fact.arguments[..symbol_of(fact).arguments.len()]
}

fn value_in(facts: &[Fact], symbol: &Symbol, arguments: &[Value]) -> Value {
    let found = of(facts, symbol).find(|it| arguments_of(it) == arguments);
    found.map_or(0, |it| it.value)
}

fn call(name: &str, sorts: impl Iterator<Item = Sort>, arguments: &[Value]) -> String {
    let arguments = Vec::from_iter(sorts.zip(arguments).map(|(sort, it)| text(sort, *it)));
    if arguments.is_empty() {
        return name.to_owned();
    }
    format!("{name}({})", arguments.join(", "))
}

impl<'a> Execution<'a> {
    /// Starts in the initial state.
    pub fn new(protocol: &'a Protocol) -> Self {
        Self {
            protocol,
            state: Structure::new(SYMBOLS),
            taken: Vec::new(),
        }
    }

    /// The value of a symbol of the state.
    pub fn get(&self, symbol: &str, arguments: &[Value]) -> Value {
        self.state.get(symbol_named(symbol), arguments)
    }

    /// Changes the state without an action, to describe the start of a step or its request.
    pub fn set(&mut self, symbol: &str, arguments: &[Value], value: Value) {
        self.state
            .set(Fact::new(symbol_named(symbol), arguments, value));
    }

    /// Takes an action.
    pub fn step(&mut self, action: &'static str, arguments: &[Value]) -> Result<(), Mismatch> {
        self.take(&Step::new(action, arguments))
    }

    /// Whether `protocol` has this action, and its guards hold in the current state.
    pub(crate) fn is_allowed_by(
        &self,
        protocol: &Protocol,
        action: &str,
        arguments: &[Value],
    ) -> bool {
        let action = protocol.actions.iter().find(|it| it.name == action);
        action.is_some_and(|it| {
            !matches!(
                self.state.clone().take(it, arguments),
                Err(Rejected::Guard(_))
            )
        })
    }

    /// Succeeds if the state satisfies the theorems about states.
    pub(crate) fn check_theorems(&self) -> Result<(), Mismatch> {
        self.state
            .first_false(&self.protocol.theorems)
            .map_or(Ok(()), |it| Err(it.into()))
    }

    /// Whether the state satisfies the lemmas.
    pub fn satisfies_lemmas(&self) -> bool {
        self.state.first_false(&self.protocol.lemmas).is_none()
    }

    /// Succeeds if a symbol of the state has this value.
    pub fn expect(&self, symbol: &str, arguments: &[Value], value: Value) -> Result<(), Mismatch> {
        let (symbol, expected) = (symbol_named(symbol), self.get(symbol, arguments));
        if value == expected {
            return Ok(());
        }
        Err(Mismatch::State {
            term: call(symbol.name, symbol.arguments.iter().copied(), arguments),
            model: text(symbol.sort, value),
            expected: text(symbol.sort, expected),
        })
    }

    /// Takes `appends`, and then whatever else leads to `target`.
    pub(super) fn follow(&mut self, appends: &[Step], target: &[Fact]) -> Result<(), Mismatch> {
        appends.iter().try_for_each(|step| self.take(step))?;
        for (symbol, action) in [
            (DELETED, "delete_topic"),
            (TAKEN, "allocate_elsewhere"),
            (DURABLE, "replicate_record"),
            (CONSUMED, "consume"),
            (OTHER_POSITION, "other_fetch"),
            (OTHER_PENDING, "other_append"),
        ] {
            for fact in self.missing(target, symbol) {
                self.step(action, arguments_of(&fact))?;
            }
        }
        let offset = value_in(target, GROUP_OFFSET, &[]);
        if self.state.get(GROUP_OFFSET, &[]) != offset {
            self.step("other_commit", &[offset])?;
        }
        for fact in self.missing(target, END_RESPONSE) {
            self.retry(fact.arguments[0], fact.arguments[1], fact.arguments[2]);
        }
        self.applications(target)?;
        for fact in self.surplus(target) {
            if symbol_of(&fact).kind == Kind::Lossy {
                self.take(&Step::new(loss_name(symbol_of(&fact)), arguments_of(&fact)))?;
            }
        }
        let surplus = self.surplus(target);
        for (symbol, action) in [
            (MIN_EPOCH, "reset_producer_state"),
            (MIN_COORDINATOR_EPOCH, "reset_coordinator_epoch"),
        ] {
            for fact in of(&surplus, symbol).chain(of(target, symbol)) {
                let [p, id, ..] = fact.arguments;
                let epoch = value_in(target, symbol, &[p, id]);
                if self.state.get(symbol, &[p, id]) != epoch {
                    self.step(action, &[p, id, epoch])?;
                }
            }
        }
        self.compare(target)
    }

    fn take(&mut self, step: &Step) -> Result<(), Mismatch> {
        let actions = &self.protocol.actions;
        let index = actions.iter().position(|it| it.name == step.action);
        let index = index.expect("steps name actions of the protocol");
        match self.state.take(&actions[index], &step.arguments) {
            Ok(()) => {
                self.taken.push(index);
                Ok(())
            }
            Err(Rejected::Assertion(theorem)) => Err(theorem.into()),
            Err(Rejected::Guard(guard)) => {
                let parameters = actions[index].parameters.iter().zip(&step.arguments);
                let bindings = parameters
                    .map(|(it, value)| format!("{} = {}", it.name, text(it.sort, *value)));
                Err(Mismatch::Guard {
                    step: format!("{}({})", step.action, Vec::from_iter(bindings).join(", ")),
                    guard: guard.to_string(),
                })
            }
        }
    }

    fn applications(&mut self, target: &[Fact]) -> Result<(), Mismatch> {
        for fact in self.missing(target, BEGUN) {
            self.begin(fact.arguments[0], target)?;
        }
        for fact in self.missing(target, POSITION) {
            self.step("fetch_offset", &fact.arguments[..1])?;
        }
        for fact in self.missing(target, SENT) {
            let [txn, p] =
                [TXN_OF, PARTITION_OF].map(|it| value_in(target, it, arguments_of(&fact)));
            self.step("send", &[fact.arguments[0], txn, p])?;
        }
        for (symbol, action) in [
            (TXN_FLUSHED, "flush"),
            (ENDING, "request_end"),
            (TXN_COMMIT_REQUESTED, "request_commit"),
        ] {
            for fact in self.missing(target, symbol) {
                self.step(action, arguments_of(&fact))?;
            }
        }
        for (symbol, action) in [(FLUSHED, "flush"), (COMMIT_REQUESTED, "request_commit")] {
            for fact in self.missing(target, symbol) {
                let holder = of(target, HELD).find(|it| it.value == fact.arguments[0]);
                self.step(action, &[holder.map_or(0, |it| it.arguments[0])])?;
            }
        }
        Ok(())
    }

    /// Produces the response from some cached record. If none allows it, the caller finds it missing.
    fn retry(&mut self, txn: Value, response: Value, commits: Value) {
        let records = of(self.state.facts(), CACHED_COMPLETE);
        let retries = records
            .map(|it| Step::new("retry_end_txn", &[txn, response, it.arguments[1], commits]));
        // The model's TV2 client never bumps its epoch.
        let bump = (self.protocol.version == Version::Tv1)
            .then(|| Step::new("retry_bump", &[txn, self.state.get(PREV_PID, &[]), 0]));
        for step in Vec::from_iter(retries.chain(bump)) {
            if self.state.get(END_RESPONSE, &[txn, response, commits]) != 0
                || self.take(&step).is_ok()
            {
                return;
            }
        }
    }

    fn begin(&mut self, txn: Value, target: &[Fact]) -> Result<(), Mismatch> {
        let [instance, held] = [INSTANCE, HELD].map(|it| value_in(target, it, &[txn]));
        if self.state.get(STARTED, &[instance]) == 0 {
            return self.take(&Step::new("start", &[instance, txn, held]));
        }
        // Some scenarios deliver a response in the step that sends it.
        let commits = value_in(target, ACKNOWLEDGED, &[txn - 1]);
        self.retry(txn - 1, held, commits);
        let arguments = [txn - 1, txn, held, commits];
        // No OffsetFetch is handled in the step that begins its transaction, so a position was carried over.
        let position = |facts, txn| of(facts, POSITION).find(|it| it.arguments[0] == txn);
        if position(target, txn).is_none() {
            return self.step("begin_next", &arguments);
        }
        let start = position(self.state.facts(), txn - 1).map_or(0, |it| it.arguments[1]);
        let records = of(target, TXN_OF).filter(|it| it.value == txn - 1);
        let offset_commit = records.map(|it| it.arguments[0]).find(|record| {
            value_in(target, PARTITION_OF, &[*record]) == value_in(target, OFFSETS, &[])
        });
        let carried = [offset_commit.unwrap_or(0), start];
        self.step("continue_reading", &[&arguments[..], &carried].concat())
    }

    fn missing(&self, target: &[Fact], symbol: &Symbol) -> Vec<Fact> {
        let facts = of(target, symbol).copied();
        facts
            .filter(|it| self.state.facts().binary_search(it).is_err())
            .collect()
    }

    fn surplus(&self, target: &[Fact]) -> Vec<Fact> {
        let facts = self.state.facts().iter().copied();
        let visible = facts.filter(|it| symbol_of(it).kind != Kind::History);
        visible
            .filter(|it| target.binary_search(it).is_err())
            .collect()
    }

    /// Succeeds only if the state, without its history, is exactly `target`.
    fn compare(&self, target: &[Fact]) -> Result<(), Mismatch> {
        let missing = target
            .iter()
            .find(|it| self.state.facts().binary_search(it).is_err());
        let Some(fact) = missing.copied().or_else(|| self.surplus(target).pop()) else {
            return Ok(());
        };
        let (symbol, arguments) = (symbol_of(&fact), arguments_of(&fact));
        self.expect(symbol.name, arguments, value_in(target, symbol, arguments))
    }
}
