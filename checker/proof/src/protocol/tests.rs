//! The syntactic conditions on which decidability and the refinement check rest.

use super::*;
use crate::assumptions;
use std::collections::BTreeSet;

fn protocols() -> [Protocol; 2] {
    [Version::Tv1, Version::Tv2].map(|version| Protocol::new(&assumptions::rules(version, None)))
}

fn reads_history(term: &Term) -> bool {
    let mut found = false;
    term.walk(&mut |it| found |= matches!(it, Term::Read(it, _) if it.kind == Kind::History));
    found
}

#[test]
fn history_influences_only_history() {
    for action in protocols().into_iter().flat_map(|it| it.actions) {
        assert!(!action.guards.iter().any(reads_history), "{}", action.name);
        for it in &action.assignments {
            let depends = it.arguments.iter().chain([&it.value]).any(reads_history);
            assert!(!depends || it.symbol.kind == Kind::History, "{it:?}");
            assert_ne!(it.symbol.kind, Kind::Constant, "{it:?}");
        }
    }
}

#[test]
fn only_bool_and_uninterpreted_sorts_are_quantified() {
    let protocols = protocols();
    let invariant = protocols.iter().flat_map(Protocol::invariant);
    let invariant = invariant.map(|it| it.body.free_variables(&[]));
    let guards = protocols
        .iter()
        .flat_map(|it| &it.actions)
        .flat_map(|action| {
            let guards = action.guards.iter();
            guards.map(|it| it.free_variables(&action.parameters))
        });
    for variable in invariant.chain(guards).flatten() {
        let is_uninterpreted = Sort::UNINTERPRETED.contains(&variable.sort);
        assert!(
            is_uninterpreted || variable.sort == Sort::Bool,
            "{variable:?}"
        );
        // A parameter of another action would be quantified by accident.
        assert_eq!(variable.name, variable.name.to_uppercase());
    }
}

#[test]
fn functions_are_stratified() {
    let mut edges = BTreeSet::from([(Sort::IdAndEpoch, Sort::ProducerId)]);
    // Bool has two elements, so a relation creates no new ones.
    for symbol in SYMBOLS.iter().filter(|it| it.sort != Sort::Bool) {
        edges.extend(symbol.arguments.iter().map(|it| (*it, symbol.sort)));
    }
    while !edges.is_empty() {
        let sources = BTreeSet::from_iter(edges.iter().map(|(from, _)| *from));
        let before = edges.len();
        edges.retain(|(_, to)| sources.contains(to));
        assert!(edges.len() < before, "a cycle among {edges:?}");
    }
}

#[test]
fn no_symbol_has_two_arguments_of_one_sort() {
    for symbol in SYMBOLS {
        let sorts = BTreeSet::from_iter(symbol.arguments);
        assert_eq!(sorts.len(), symbol.arguments.len(), "{}", symbol.name);
    }
}

#[test]
fn the_theorems_are_the_properties_and_exactly_once_offsets() {
    for protocol in protocols() {
        let mut names = Vec::from_iter(protocol.theorems().iter().map(|it| it.name));
        names.dedup();
        assert_eq!(names.pop(), Some("EO"));
        assert_eq!(names, crate::refinement::PROPERTIES.map(|it| it.name()));
    }
}

/// The solver is asked only about the formulas that an action affects.
#[test]
fn the_initial_state_has_an_obligation_for_every_formula() {
    for formula in protocols().iter().flat_map(Protocol::invariant) {
        assert!(initialization().affects(&formula.body), "{}", formula.name);
    }
}

#[test]
fn every_assumption_that_the_protocol_names_is_listed() {
    let mut named = BTreeSet::from_iter(faults::actions().into_iter().map(|(name, _)| name));
    for protocol in protocols() {
        for (name, _) in protocol.actions.iter().flat_map(|it| &it.assumed) {
            let only = assumptions::only_version(name);
            assert!(only.is_none_or(|it| it == protocol.version), "{name}");
            named.insert(*name);
        }
    }
    assert_eq!(named, BTreeSet::from(assumptions::NAMES));
}
