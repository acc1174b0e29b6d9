//! The scenarios start at a few epochs. These walks start at each one, and pass InitProducerId, EndTxn and a timeout.

use fencepost_lockstep::Lockstep;
use fencepost_spec::scenario::{RuleSet, named};
use fencepost_spec::trace::Line;
use fencepost_spec::world::World;

const STEPS: [&str; 3] = ["init_producer_id", "end_txn", "timeout"];
const MAX_WALKS: u32 = 200;

fn agree_from(epoch: i16) {
    let text = format!(
        "P: id 0, 2 transactions, send p0;start: id 0 at 42/{epoch}, next producer id 73;faults: timer 1"
    );
    let entry = named(&text).expect("a scenario");
    for rules in [RuleSet::Tv1, RuleSet::Tv2] {
        let lockstep = Lockstep::new(World::new(entry.scenario(rules), entry.rules(rules)));
        let mut missing = STEPS.to_vec();
        for seed in 0..MAX_WALKS {
            let choices: Vec<_> = (1..200_u32)
                .map(|step| (step * MAX_WALKS + seed).wrapping_mul(0x9e37_79b9) >> 8)
                .collect();
            let walk = lockstep.walk(&choices);
            assert!(
                walk.mismatch.is_none(),
                "{text} under {rules:?}: {:?}",
                walk.mismatch
            );
            let lines: Vec<_> = walk
                .actions
                .iter()
                .map(|it| Line::from(it).to_string())
                .collect();
            missing.retain(|step| !lines.iter().any(|it| it.contains(step)));
            if missing.is_empty() {
                break;
            }
        }
        assert!(
            missing.is_empty(),
            "{text} under {rules:?} never reaches {missing:?}"
        );
    }
}

#[test]
fn both_sides_agree_at_the_first_and_last_epochs_and_around_powers_of_two() {
    let around_powers = (2..15).flat_map(|bits| (1 << bits) - 2..=1 << bits);
    (0..2)
        .chain(around_powers)
        .chain(i16::MAX - 5..=i16::MAX)
        .for_each(agree_from);
}

#[test]
#[ignore = "nightly"]
fn both_sides_agree_at_every_epoch() {
    (0..=i16::MAX).for_each(agree_from);
}
