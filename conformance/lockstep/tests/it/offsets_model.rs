//! The offsets model and the group coordinator agree.

use fencepost_lockstep::run_offsets_case;
use fencepost_spec::offsets::catalogue::CATALOGUE;

#[test]
fn every_scenario_of_the_offsets_model_agrees() {
    for entry in CATALOGUE {
        for (rules, _) in entry.runs {
            let run = run_offsets_case(entry, *rules);
            println!("{} {}: {} steps", run.scenario, run.rules, run.edges);
            assert!(run.is_ok() && run.edges > 50, "{run:#?}");
        }
    }
}
