//! The models of a group and the group coordinator agree.

use fencepost_lockstep::GroupCase;

#[test]
fn every_scenario_of_the_offsets_and_consumer_group_models_agrees() {
    for case in GroupCase::all() {
        for (rules, _) in case.runs {
            let run = case.run(*rules);
            println!(
                "{} {}: {} steps in {:.1} s",
                run.scenario, run.rules, run.edges, run.seconds
            );
            assert!(run.is_ok() && run.edges > 50, "{run:#?}");
            assert_eq!(run.model_states, case.reachable_states(*rules));
        }
    }
}
