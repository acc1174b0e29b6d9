//! The replicas model: pinned state counts and verdicts. `fencepost mutants` checks its mutants.

use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::properties::{self, Id};
use fencepost_spec_models::replicas::{CATALOGUE, Replicas};

/// This includes the `-fixed` scenarios, which the default profile leaves out.
#[test]
fn counts_and_verdicts_are_pinned() {
    let checks = Checks::new(
        properties::NAMES.iter().copied(),
        |it: &Replicas, state| u64::from(it.violated(state)),
        |it: &Replicas, state| u64::from(it.violated_terminally(state)),
    )
    .expect("there are fewer than 64 properties")
    .stepping(|it, from, action, to| it.take_into(from, &action, to, &mut None));
    let mut table = String::new();
    for entry in CATALOGUE {
        for (rules, known) in entry.runs {
            let model = Replicas::new(entry, *rules, None);
            let found = run_bfs(&model, &checks, &Options::default());
            assert!(found.incomplete.is_none());
            let run = format!("{:<27}{}", entry.name, rules.name());
            let violated = found.violations.iter().filter_map(|it| Id::parse(&it.name));
            assert_eq!(Vec::from_iter(violated), *known, "{run}");
            if let Some(hit) = found.violation("S7") {
                let [.., before, after] = &hit.trace.states[..] else {
                    panic!("{run}: S7 is violated initially");
                };
                let (before, after) = (&before.world, &after.world);
                assert!(
                    before.producers != after.producers || before.partitions != after.partitions,
                    "{run}: S7 is violated by a step that no client can observe"
                );
                let is_exempt = |it: &Message| matches!(it, Message::VerifyResponse { error, .. } if *error == ErrorCode::InvalidProducerIdMapping);
                assert!(
                    entry.name != "replicas-tombstone" || !before.network.iter().any(is_exempt),
                    "{run}: S7 is violated by the error that an expired ID must get"
                );
            }
            table += &format!(
                "{run}{:>7} distinct {:>5} terminal\n",
                found.distinct, found.terminal
            );
        }
    }
    insta::assert_snapshot!(table);
}
