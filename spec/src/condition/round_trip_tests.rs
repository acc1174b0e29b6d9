//! Every condition prints as text that parses back to it, and no text makes the parser panic.

use super::parse::{phrases, tokens};
use super::*;
use crate::error_code::ErrorCode;
use crate::properties::PROPERTIES;
use crate::trace::vocabulary::VERBS;
use crate::types::*;
use crate::view::{self, Object, Type, Value};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

/// The variables up to three fields away from a root.
fn reachable(root: Root) -> Vec<Path> {
    let mut paths = vec![Path::of(root)];
    for at in 0.. {
        let Some(path) = paths.get(at).cloned() else {
            break;
        };
        let (Type::Object(kind), 0..3) = (path.of_type(), path.steps.len()) else {
            continue;
        };
        for field in kind.fields() {
            paths.push(path.clone().then(field));
            if let Type::List(element) = field.of_type
                && let Some((_, key)) = element.selector()
            {
                let id = Path::of(Root::Object(Object::Id(TransactionalId(0))));
                let key = match key.of_type {
                    Type::Number => Term::Constant(Value::Number(1)),
                    _ => Term::Variable(id),
                };
                let mut path = path.clone();
                path.steps.push(Step::Element(field, element, key.into()));
                paths.push(path);
            }
        }
    }
    paths.retain(|path| !path.steps.is_empty());
    paths
}

fn variables() -> Vec<Path> {
    let objects = [
        Object::State,
        Object::Producer(ProducerIndex(1)),
        Object::Transaction(ProducerIndex(0), 2),
        Object::Id(TransactionalId(1)),
        Object::Coordinator(BrokerId(1)),
        Object::Partition(PartitionIndex(2)),
        Object::Consumer(0),
        Object::Group,
        Object::Manager,
    ];
    let roots = objects.into_iter().map(Root::Object);
    roots.flat_map(reachable).collect()
}

/// Each kind of test that applies to a variable.
fn tests_of(path: &Path) -> Vec<Test> {
    let before = Path {
        is_before: true,
        ..path.clone()
    };
    let [now, then] = [path, &before].map(|it| Term::Variable(it.clone()));
    let mut tests = vec![
        Test::IsSet(before.clone()),
        Test::Compare(now.clone(), Order::Unequal, then.clone()),
        Test::Compare(then.clone(), Order::Equal, now.clone()),
    ];
    let number = |number| Term::Constant(Value::Number(number));
    match path.of_type() {
        Type::Number => {
            let sum = vec![(Sign::Plus, then), (Sign::Minus, number(-1))];
            tests.push(Test::Compare(now, Order::AtMost, Term::Sum(sum)));
        }
        Type::Flag => tests.extend([path, &before].map(|it| Test::Flag(it.clone()))),
        Type::Enum(names) => {
            for name in (names.values)() {
                let equals = |it: &Term| {
                    Test::Compare(it.clone(), Order::Equal, Term::Constant(Value::Name(name)))
                };
                tests.extend([&now, &then].map(equals));
            }
        }
        Type::List(_) => tests.push(Test::Compare(number(0), Order::Less, Term::Length(before))),
        Type::Object(_) => {}
    }
    tests
}

/// Each test of each element of a list.
fn tests_of_elements(list: &Path) -> Vec<Test> {
    let Type::List(kind) = list.of_type() else {
        return Vec::new();
    };
    let binder = Binder {
        name: "x".to_owned(),
        list: list.clone(),
    };
    let element = Root::Bound(binder.name.clone(), kind);
    let member = Test::Member(Path::of(element.clone()), list.clone());
    let fields = Vec::from_iter(kind.fields().map(|it| Path::of(element.clone()).then(it)));
    let mut tests = Vec::new();
    let inner = fields.iter().flat_map(tests_of).chain([member]);
    for (test, quantifier) in inner.zip(Quantifier::ALL.iter().cycle()) {
        let condition = Box::new(Condition::Test(test));
        let count = Term::Count(binder.clone(), condition.clone());
        tests.push(Test::Quantified(*quantifier, binder.clone(), condition));
        tests.push(Test::Compare(
            count,
            Order::Equal,
            Term::Length(list.clone()),
        ));
    }
    let numbers = fields.into_iter().filter(|it| it.of_type() == Type::Number);
    for (number, fold) in numbers.zip(Fold::ALL.iter().cycle()) {
        let folded = Term::Folded(*fold, binder.clone(), Term::Variable(number).into());
        tests.push(Test::Compare(folded.clone(), Order::AtLeast, folded));
    }
    tests
}

fn tests() -> Vec<Test> {
    let variables = variables();
    let mut tests = Vec::from_iter(variables.iter().flat_map(tests_of));
    let near = variables.iter().filter(|it| it.steps.len() == 1);
    tests.extend(near.flat_map(tests_of_elements));
    tests
}

fn facts() -> impl Strategy<Value = Fact> {
    let p = || proptest::option::of((0..4u8).prop_map(PartitionIndex));
    let who = || (0..4u8).prop_map(ProducerIndex);
    let txn = || {
        prop_oneof![
            Just(Txn::It),
            (who(), 0..3u8).prop_map(|(who, n)| Txn::Of(who, n))
        ]
    };
    let consumer = || proptest::option::of(0..3u8);
    let kind = select(vec![Kind::Data, Kind::CommitMarker, Kind::AbortMarker]);
    let requested = (
        proptest::option::of(who()),
        proptest::option::of(select(phrases::REQUESTS.to_vec())),
    );
    prop_oneof![
        (txn(), select(Fate::ALL.to_vec())).prop_map(|(txn, (_, fate))| Fact::Outcome(txn, fate)),
        (p(), kind, proptest::option::of(txn()))
            .prop_map(|(p, kind, txn)| Fact::Holds(p, kind, txn)),
        (consumer(), txn()).prop_map(|(consumer, txn)| Fact::Skipped(consumer, txn)),
        (consumer(), txn()).prop_map(|(consumer, txn)| Fact::Received(consumer, txn)),
        select(PROPERTIES.to_vec()).prop_map(|row| Fact::Violated(row.id)),
        (requested, select(ErrorCode::ALL.to_vec()))
            .prop_map(|((who, what), error)| Fact::Response(who, what, error)),
        select(VERBS.to_vec()).prop_map(|verb| Fact::Happened(verb.word)),
    ]
}

fn conditions() -> impl Strategy<Value = Condition> {
    let tests = Vec::from_iter(tests().into_iter().filter(|it| !is_phrase(it)));
    let atoms = prop_oneof![
        facts().prop_map(Condition::Is),
        select(tests).prop_map(Condition::Test)
    ];
    atoms.prop_recursive(4, 24, 3, |inner| {
        let one = || inner.clone().prop_map(Box::new);
        let some = || proptest::collection::vec(inner.clone(), 2..4);
        prop_oneof![
            some().prop_map(Condition::All),
            some().prop_map(Condition::Any),
            (one(), one()).prop_map(|(premise, rest)| Condition::Implies(premise, rest)),
            one().prop_map(Condition::Not),
            one().prop_map(Condition::Ever),
            one().prop_map(Condition::Always),
            one().prop_map(Condition::End),
        ]
    })
}

/// Whether it has the text of a fact, which means the same.
fn is_phrase(test: &Test) -> bool {
    test.to_string() == "P2 Unknown"
}

fn for_all<S: Strategy>(
    cases: u32,
    strategy: &S,
    test: impl Fn(S::Value) -> Result<(), TestCaseError>,
) {
    let config = Config {
        cases,
        failure_persistence: None,
        ..Config::default()
    };
    let mut runner =
        TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    if let Err(error) = runner.run(strategy, test) {
        panic!("{error}");
    }
}

#[test]
fn every_variable_can_be_named() {
    let tests = tests();
    for kind in view::Kind::ALL {
        for field in kind.fields() {
            let mut paths = tests.iter().flat_map(|test| {
                let within = test.conditions().into_iter().flat_map(Condition::tests);
                within.chain([test]).flat_map(Test::paths)
            });
            let is_tested = paths.any(|path| path.steps.contains(&Step::Field(field)));
            assert!(is_tested, "nothing leads to {kind:?} {field:?}");
        }
    }
    for test in tests.into_iter().filter(|it| !is_phrase(it)) {
        let text = test.to_string();
        assert_eq!(text.parse(), Ok(Condition::Test(test)), "{text}");
    }
}

#[test]
fn conditions_round_trip_through_text() {
    for_all(2_000, &conditions(), |condition| {
        let text = condition.to_string();
        prop_assert_eq!(text.parse(), Ok(condition), "{}", text);
        Ok(())
    });
}

#[test]
fn a_damaged_condition_is_rejected_or_keeps_its_meaning_when_printed() {
    let mut words = [tokens::KEYWORDS, tokens::FILLERS].concat();
    words.extend(
        "( ) { } , : + - -1 = < x P p0 id producer partition epoch epoh Ongoing é".split(' '),
    );
    let edits = proptest::collection::vec((any::<usize>(), select(words), 0..3usize), 1..3);
    for_all(300, &(conditions(), edits), |(condition, edits)| {
        let text = condition.to_string();
        let mut words = Vec::from_iter(text.split(' '));
        for (at, word, removed) in edits {
            let at = at % (words.len() + 1);
            words.splice(at..words.len().min(at + removed), [word]);
        }
        if let Ok(parsed) = words.join(" ").parse::<Condition>() {
            let text = parsed.to_string();
            let again = text.parse().map(|it: Condition| it.to_string());
            prop_assert_eq!(again, Ok(text));
        }
        Ok(())
    });
}
