//! An execution of the abstract protocol that follows the model. Only the evaluator changes its state.

use super::values::text;
use super::witness::Step;
use crate::logic::{Fact, Formula, Kind, Rejected, Sort, Structure, Symbol, Value};
use crate::protocol::state::*;
use crate::protocol::{Protocol, Statement, loss_name};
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

pub(super) struct Execution<'a> {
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
    state
}

fn of<'a>(facts: &'a [Fact], symbol: &'a Symbol) -> impl Iterator<Item = &'a Fact> {
    facts.iter().filter(|it| it.symbol == symbol.index)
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

impl Execution<'_> {
    /// Takes `appends`, and then whatever else leads to `target`.
    pub(super) fn follow(&mut self, appends: &[Step], target: &[Fact]) -> Result<(), Mismatch> {
        appends.iter().try_for_each(|step| self.take(step))?;
        for fact in self.missing(target, DELETED) {
            self.take(&Step::new("delete_topic", arguments_of(&fact)))?;
        }
        for fact in self.missing(target, TAKEN) {
            self.take(&Step::new("allocate_elsewhere", arguments_of(&fact)))?;
        }
        for fact in self.missing(target, END_RESPONSE) {
            self.retry_end_txn(fact.arguments[0], fact.arguments[1]);
        }
        for fact in self.missing(target, BEGUN) {
            self.begin(fact.arguments[0], target)?;
        }
        for fact in self.surplus(target) {
            if symbol_of(&fact).kind == Kind::Lossy {
                self.take(&Step::new(loss_name(symbol_of(&fact)), arguments_of(&fact)))?;
            }
        }
        for fact in [self.surplus(target), self.missing(target, MIN_EPOCH)].concat() {
            let [p, id, _] = fact.arguments;
            let epoch = value_in(target, MIN_EPOCH, &[p, id]);
            if symbol_of(&fact) == MIN_EPOCH && self.state.get(MIN_EPOCH, &[p, id]) != epoch {
                self.take(&Step::new("reset_producer_state", &[p, id, epoch]))?;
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

    /// Produces the response from some cached record. If none allows it, the caller finds it missing.
    fn retry_end_txn(&mut self, txn: Value, response: Value) {
        let records = Vec::from_iter(of(self.state.facts(), CACHED_COMPLETE).copied());
        for record in records {
            let step = Step::new("retry_end_txn", &[txn, response, record.arguments[1]]);
            if self.state.get(END_RESPONSE, &[txn, response]) != 0 || self.take(&step).is_ok() {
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
        self.retry_end_txn(txn - 1, held);
        self.take(&Step::new("begin_next", &[txn - 1, txn, held]))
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
        Err(Mismatch::State {
            term: call(symbol.name, symbol.arguments.iter().copied(), arguments),
            model: text(symbol.sort, value_in(target, symbol, arguments)),
            expected: text(symbol.sort, self.state.get(symbol, arguments)),
        })
    }
}
