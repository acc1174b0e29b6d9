//! The evaluating back end: terms and actions on finite states.

use super::action::{Action, Assignment, Formula};
use super::term::{Operator, Sort, Symbol, Term, Variable};

/// A value of any sort. 0 is false, epoch 0, and the unused element of an uninterpreted sort.
pub type Value = i32;

/// A producer ID and epoch as one value.
pub fn pair(producer_id: u8, epoch: i16) -> Value {
    (Value::from(producer_id) << 16) | Value::from(epoch as u16)
}

fn producer_id_of(pair: Value) -> Value {
    pair >> 16
}

/// The value of a symbol at some arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Fact {
    pub(crate) symbol: u8,
    /// Padded with zeros.
    pub(crate) arguments: [Value; 4],
    pub(crate) value: Value,
}

impl Fact {
    #[inline]
    pub(crate) fn new(symbol: &Symbol, arguments: &[Value], value: Value) -> Self {
        debug_assert_eq!(arguments.len(), symbol.arguments.len(), "{}", symbol.name);
        Self {
            symbol: symbol.index,
            arguments: std::array::from_fn(|at| arguments.get(at).copied().unwrap_or(0)),
            value,
        }
    }
}

/// Why an action was not taken.
#[derive(Debug)]
pub(crate) enum Rejected<'a> {
    Guard(&'a Term),
    Assertion(&'a Formula),
}

/// A state in which every symbol is 0 at all but finitely many arguments.
#[derive(Clone, Debug)]
pub(crate) struct Structure {
    symbols: &'static [&'static Symbol],
    /// Sorted, without the value 0.
    facts: Vec<Fact>,
}

type Bindings = Vec<(Variable, Value)>;

impl Structure {
    pub(crate) fn new(symbols: &'static [&'static Symbol]) -> Self {
        Self {
            symbols,
            facts: Vec::new(),
        }
    }

    pub(crate) fn facts(&self) -> &[Fact] {
        &self.facts
    }

    fn position(&self, fact: &Fact) -> Result<usize, usize> {
        let key = |it: &Fact| (it.symbol, it.arguments);
        self.facts.binary_search_by_key(&key(fact), key)
    }

    pub(crate) fn get(&self, symbol: &Symbol, arguments: &[Value]) -> Value {
        let found = self.position(&Fact::new(symbol, arguments, 0));
        found.map_or(0, |at| self.facts[at].value)
    }

    pub(crate) fn set(&mut self, fact: Fact) {
        match (self.position(&fact), fact.value) {
            (Ok(at), 0) => drop(self.facts.remove(at)),
            (Ok(at), _) => self.facts[at] = fact,
            (Err(_), 0) => {}
            (Err(at), _) => self.facts.insert(at, fact),
        }
    }

    /// The first of `formulas` that is false.
    pub(crate) fn first_false<'a>(&self, formulas: &'a [Formula]) -> Option<&'a Formula> {
        let scope = Scope::new(self, &Vec::new());
        let mut formulas = formulas.iter();
        formulas.find(|it| !scope.holds(&it.body, &mut Vec::new()))
    }

    /// Takes `action`, or leaves the state unchanged.
    pub(crate) fn take<'a>(
        &mut self,
        action: &'a Action,
        arguments: &[Value],
    ) -> Result<(), Rejected<'a>> {
        assert_eq!(arguments.len(), action.parameters.len(), "{}", action.name);
        let parameters = action.parameters.iter().copied();
        let mut bindings = Vec::from_iter(parameters.zip(arguments.iter().copied()));
        let scope = Scope::new(self, &bindings);
        let mut is_false = |formula: &Term| !scope.holds(formula, &mut bindings);
        if let Some(guard) = action.guards.iter().find(|it| is_false(it)) {
            return Err(Rejected::Guard(guard));
        }
        if let Some(theorem) = action.assertions.iter().find(|it| is_false(&it.body)) {
            return Err(Rejected::Assertion(theorem));
        }
        let mut changes = Vec::new();
        for assignment in &action.assignments {
            scope.assign(assignment, &mut bindings, &mut changes);
        }
        changes.into_iter().for_each(|fact| self.set(fact));
        Ok(())
    }
}

/// A state with the range of each quantifier: the elements that occur in the state or in an action's arguments. Guards
/// and theorems are trivially true of all others, which belong to no relation.
struct Scope<'a> {
    state: &'a Structure,
    /// By sort. Bool follows the uninterpreted ones.
    domains: [Vec<Value>; Sort::UNINTERPRETED.len() + 1],
}

impl<'a> Scope<'a> {
    fn new(state: &'a Structure, bindings: &Bindings) -> Self {
        let mut scope = Self {
            state,
            domains: std::array::from_fn(|_| vec![0]),
        };
        scope.include(Sort::Bool, 1);
        for fact in &state.facts {
            let symbol = state.symbols[usize::from(fact.symbol)];
            scope.include(symbol.sort, fact.value);
            for (sort, argument) in symbol.arguments.iter().zip(fact.arguments) {
                scope.include(*sort, argument);
            }
        }
        for (variable, value) in bindings {
            scope.include(variable.sort, *value);
        }
        scope
    }

    fn include(&mut self, sort: Sort, value: Value) {
        let domain = self.domains.get_mut(sort as usize);
        if let Some(domain) = domain.filter(|it| !it.contains(&value)) {
            domain.push(value);
            if sort == Sort::IdAndEpoch {
                self.include(Sort::ProducerId, producer_id_of(value));
            }
        }
    }

    /// Calls `visit` with each value of `variable` bound, until it returns false.
    fn for_all(
        &self,
        variable: Variable,
        bindings: &mut Bindings,
        mut visit: impl FnMut(&mut Bindings) -> bool,
    ) -> bool {
        self.domains[variable.sort as usize].iter().all(|value| {
            bindings.push((variable, *value));
            let holds = visit(bindings);
            bindings.pop();
            holds
        })
    }

    /// Quantifies a variable only when evaluation reaches it, so that a false premise skips the rest.
    fn holds(&self, formula: &Term, bindings: &mut Bindings) -> bool {
        match self.value(formula, bindings) {
            Ok(value) => value != 0,
            Err(unbound) => self.for_all(unbound, bindings, |it| self.holds(formula, it)),
        }
    }

    fn assign(&self, assignment: &Assignment, bindings: &mut Bindings, changes: &mut Vec<Fact>) {
        let fact = self
            .arguments(&assignment.arguments, bindings)
            .and_then(|arguments| {
                Ok(Fact {
                    symbol: assignment.symbol.index,
                    arguments,
                    value: self.value(&assignment.value, bindings)?,
                })
            });
        match fact {
            Ok(fact) => changes.push(fact),
            Err(unbound) => {
                self.for_all(unbound, bindings, |it| {
                    self.assign(assignment, it, changes);
                    true
                });
            }
        }
    }

    fn arguments(&self, terms: &[Term], bindings: &Bindings) -> Result<[Value; 4], Variable> {
        let mut values = [0; 4];
        for (value, term) in values.iter_mut().zip(terms) {
            *value = self.value(term, bindings)?;
        }
        Ok(values)
    }

    /// The value of `term`, or the first unbound variable that it depends on.
    fn value(&self, term: &Term, bindings: &Bindings) -> Result<Value, Variable> {
        let (operator, operands) = match term {
            Term::Variable(variable) => {
                let bound = bindings.iter().find(|(it, _)| it == variable);
                return bound.map(|(_, value)| *value).ok_or(*variable);
            }
            Term::Literal(_, value) => return Ok(*value),
            Term::Read(symbol, terms) => {
                let arguments = self.arguments(terms, bindings)?;
                return Ok(self.state.get(symbol, &arguments[..terms.len()]));
            }
            Term::Apply(operator, operands) => (*operator, operands),
        };
        let operand = |at: usize| self.value(&operands[at], bindings);
        let has = |wanted: Value| {
            let mut values = (0..operands.len()).map(operand);
            values
                .find(|it| *it != Ok(1 - wanted))
                .transpose()
                .map(|it| it.is_some())
        };
        Ok(match operator {
            Operator::Not => 1 - operand(0)?,
            Operator::And => (!has(0)?).into(),
            Operator::Or => has(1)?.into(),
            Operator::Implies => (operand(0)? == 0 || operand(1)? != 0).into(),
            Operator::IfThenElse => operand(if operand(0)? != 0 { 1 } else { 2 })?,
            Operator::Equal => (operand(0)? == operand(1)?).into(),
            Operator::Less => (operand(0)? < operand(1)?).into(),
            Operator::PlusOne if term.sort() == Sort::Epoch => {
                (operand(0)? as i16).wrapping_add(1).into()
            }
            Operator::PlusOne => operand(0)? + 1,
            Operator::ProducerIdOf => producer_id_of(operand(0)?),
            Operator::EpochOf => (operand(0)? as i16).into(),
        })
    }
}
