//! The replicas model: pinned state counts and verdicts. `fencepost mutants` checks its mutants.

use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::properties::{self, Id};
use fencepost_spec::replicas::{CATALOGUE, Replicas};

/// This includes the `-fixed` scenarios, which the default profile leaves out.
#[test]
fn counts_and_verdicts_are_pinned() {
    let checks = Checks::new(
        properties::NAMES.iter().copied(),
        |it: &Replicas, state| u64::from(it.violated(state)),
        |it: &Replicas, state| u64::from(it.violated_terminally(state)),
    )
    .expect("there are fewer than 64 properties")
    .stepping(|it, from, action, to| it.take_into(from, &action, to, |_| ()));
    let mut table = String::new();
    for entry in CATALOGUE {
        for (rules, known) in entry.runs {
            let model = Replicas::new(entry, *rules, None);
            let found = run_bfs(&model, &checks, &Options::default());
            assert!(found.incomplete.is_none());
            let run = format!("{:<27}{}", entry.name, rules.name());
            let violated = found.violations.iter().filter_map(|it| Id::parse(&it.name));
            assert_eq!(Vec::from_iter(violated), *known, "{run}");
            table += &format!(
                "{run}{:>7} distinct {:>5} terminal\n",
                found.distinct, found.terminal
            );
        }
    }
    insta::assert_snapshot!(table);
}
