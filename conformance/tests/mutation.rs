//! Runs `conform --profile mutation` up to the first divergence. The random walks come first, because they find most
//! defects within a second.

use fencepost_conformance::suite::{self, run_all_in_process};
use fencepost_lockstep::{MUTATION, Options, run_case, walk_large_scenarios};
use fencepost_spec::scenario::find;

#[test]
fn the_mutation_profile_agrees() {
    if let Err(differs) = walk_large_scenarios(2, 890, false) {
        panic!("{}", differs.differences.join("; "));
    }
    let outside = run_all_in_process(&suite::MUTATION).expect("a free port of 127.0.0.1");
    let bad: Vec<String> = outside.bad.iter().map(|case| case.story()).collect();
    assert!(bad.is_empty(), "{}", bad.join("\n"));
    for case in MUTATION {
        let entry = find(case.scenario).expect("the profile names scenarios of the catalogue");
        let run = run_case(entry, case.rules, Options::default());
        let differs = run.divergence.as_ref().map(|it| it.to_string());
        let hidden = &run.hidden_reasons;
        assert!(
            run.is_ok(),
            "{case:?}\n{}\n{hidden:?}\n{:?}",
            differs.unwrap_or_default(),
            run.properties
        );
    }
}
