//! The SMT-LIB back end. A symbol `f` is `|f|` before a step and `|f'|` after it.

use super::action::{Action, Assignment};
use super::term::{Operator, PHASES, Sort, Symbol, Term, Variable};

/// Which state a term reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum When {
    Before,
    After,
}

fn sort(sort: Sort) -> String {
    match sort {
        Sort::Epoch => "(_ BitVec 16)".to_owned(),
        Sort::Time => "Int".to_owned(),
        _ => format!("{sort:?}"),
    }
}

fn list<T>(items: impl IntoIterator<Item = T>, item: impl FnMut(T) -> String) -> String {
    Vec::from_iter(items.into_iter().map(item)).join(" ")
}

fn call(function: &str, arguments: &str) -> String {
    if arguments.is_empty() {
        function.to_owned()
    } else {
        format!("({function} {arguments})")
    }
}

fn binding(variable: &Variable) -> String {
    format!("({} {})", variable.name, sort(variable.sort))
}

/// Declares the sorts and the state before a step.
pub(crate) fn signature(symbols: &[&Symbol]) -> String {
    let mut lines = Vec::new();
    for it in Sort::UNINTERPRETED {
        lines.push(format!("(declare-sort {it:?} 0)"));
        lines.push(format!("(declare-const unused{it:?} {it:?})"));
    }
    let phases = list(PHASES, |phase| format!("({phase})"));
    lines.push(format!("(declare-datatypes ((Phase 0)) (({phases})))"));
    lines.extend(
        [
            "(declare-fun pid (IdAndEpoch) ProducerId)",
            "(declare-fun epoch (IdAndEpoch) (_ BitVec 16))",
            // The only axiom. The set of all pairs satisfies it.
            "(assert (forall ((X IdAndEpoch) (Y IdAndEpoch)) \
             (=> (and (= (pid X) (pid Y)) (= (epoch X) (epoch Y))) (= X Y))))",
        ]
        .map(str::to_owned),
    );
    for symbol in symbols {
        let arguments = list(symbol.arguments, |it| sort(*it));
        let (name, result) = (symbol.name, sort(symbol.sort));
        lines.push(format!("(declare-fun |{name}| ({arguments}) {result})"));
    }
    lines.join("\n")
}

pub(crate) fn term(it: &Term, when: When) -> String {
    let (function, operands) = match it {
        Term::Variable(variable) => return variable.name.to_owned(),
        Term::Literal(Sort::Epoch, value) => return format!("#x{:04x}", *value as u16),
        Term::Literal(Sort::Bool | Sort::Phase | Sort::Time, _) => return it.to_string(),
        Term::Literal(sort, _) => return format!("unused{sort:?}"),
        Term::Read(symbol, arguments) => {
            let prime = if when == When::After { "'" } else { "" };
            (format!("|{}{prime}|", symbol.name), arguments)
        }
        Term::Apply(it, operands) => (operator(*it, operands[0].sort()).to_owned(), operands),
    };
    call(&function, &list(operands, |it| term(it, when)))
}

fn operator(operator: Operator, of: Sort) -> &'static str {
    match operator {
        Operator::Not => "not",
        Operator::And => "and",
        Operator::Or => "or",
        Operator::Implies => "=>",
        Operator::IfThenElse => "ite",
        Operator::Equal => "=",
        Operator::Less if of == Sort::Epoch => "bvslt",
        Operator::Less => "<",
        Operator::PlusOne if of == Sort::Epoch => "bvadd #x0001",
        Operator::PlusOne => "+ 1",
        Operator::ProducerIdOf => "pid",
        Operator::EpochOf => "epoch",
    }
}

fn constants(variables: &[Variable]) -> String {
    list(variables, |it| {
        format!("(declare-const {} {})", it.name, sort(it.sort))
    })
}

/// Asserts `formula` of the state before the step, for all values of its variables other than `parameters`.
pub(crate) fn assume(formula: &Term, parameters: &[Variable]) -> String {
    let (free, body) = (
        formula.free_variables(parameters),
        term(formula, When::Before),
    );
    if free.is_empty() {
        format!("(assert {body})")
    } else {
        format!("(assert (forall ({}) {body}))", list(&free, binding))
    }
}

/// Asserts that `formula` is false. Its variables become constants of the same names, which a model assigns.
pub(crate) fn refute(formula: &Term, parameters: &[Variable], when: When) -> String {
    let witnesses = constants(&formula.free_variables(parameters));
    format!("{witnesses} (assert (not {}))", term(formula, when))
}

/// Declares an action's parameters, assumes its guards and defines the state after it.
pub(crate) fn step(action: &Action, symbols: &[&'static Symbol]) -> String {
    let mut lines = vec![constants(&action.parameters)];
    lines.extend(
        action
            .guards
            .iter()
            .map(|it| assume(it, &action.parameters)),
    );
    for symbol in symbols {
        let assignment = action.assignments.iter().find(|it| it.symbol == *symbol);
        lines.push(definition(symbol, assignment, &action.parameters));
    }
    lines.join("\n")
}

fn definition(
    symbol: &'static Symbol,
    assignment: Option<&Assignment>,
    parameters: &[Variable],
) -> String {
    let names = ["x!0", "x!1", "x!2", "x!3"];
    let formals = names.into_iter().zip(symbol.arguments);
    let mut formals = Vec::from_iter(formals.map(|(name, &sort)| Variable { name, sort }));
    let mut conditions = vec!["true".to_owned()];
    for (formal, argument) in formals
        .iter_mut()
        .zip(assignment.map_or(&[][..], |it| &it.arguments))
    {
        match argument {
            Term::Variable(it) if !parameters.contains(it) => *formal = *it,
            _ => conditions.push(format!(
                "(= {} {})",
                formal.name,
                term(argument, When::Before)
            )),
        }
    }
    let old = Term::read(
        symbol,
        formals.iter().copied().map(Term::Variable).collect(),
    );
    let mut body = term(&old, When::Before);
    if let Some(assignment) = assignment {
        let value = term(&assignment.value, When::Before);
        body = format!("(ite (and {}) {value} {body})", conditions.join(" "));
    }
    let (formals, result) = (list(&formals, binding), sort(symbol.sort));
    format!(
        "(define-fun |{}'| ({formals}) {result} {body})",
        symbol.name
    )
}
