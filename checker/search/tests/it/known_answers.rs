//! Counts that TLC and other model checkers agree on, and digests that must never change.

use std::collections::{HashSet, VecDeque};

use fencepost_search::models::{InitPid, TwoPhase};
use fencepost_search::{Checks, Options, Outcome, SearchModel, Verdict, run_bfs};
use stateright::Model;

/// Counts as TLC prints them: distinct, generated, levels.
type Counts = (u64, u64, u32);

fn known<M: SearchModel + 'static>(
    model: &M,
    counts: Counts,
    digest: &str,
) -> Outcome<M::State, M::Action> {
    let checks = Checks::of_model(model).unwrap();
    let run = |threads| {
        let options = Options {
            threads,
            ..Options::default()
        };
        let outcome = run_bfs(model, &checks, &options);
        assert_eq!(
            (outcome.distinct, outcome.generated, outcome.depth),
            counts,
            "{threads} threads"
        );
        assert_eq!(outcome.digest.to_string(), digest, "{threads} threads");
        assert_eq!(outcome.verdict(), Verdict::Holds);
        assert_eq!(outcome.witnesses.len(), checks.witness_names().len());
        outcome
    };
    run(2);
    run(1)
}

#[test]
fn two_phase_commit() {
    known(
        &TwoPhase::new(5),
        (8_832, 58_146, 17),
        "96d738c1ffbbf442b4d516fc0b9fe27d",
    );
    known(
        &TwoPhase::new(7),
        (296_448, 2_744_706, 23),
        "4c24719c7856b694e8116ca38aac79ad",
    );
}

/// Each client adds ten levels: 8, 18, 28, 38. (21 levels have also been reported for two clients, but the naive oracle
/// below finds 18 too.)
#[test]
fn init_pid_with_one_transactional_id() {
    known(
        &InitPid::new(2, 1, 1),
        (484, 861, 18),
        "0870a8970414aad43c862cb4b99da4b0",
    );
    known(
        &InitPid::new(3, 1, 1),
        (24_362, 63_721, 28),
        "d240b7dd798d6ad6b7263506e88fc46f",
    );
}

#[test]
fn init_pid_with_two_transactional_ids_and_partitions() {
    known(
        &InitPid::new(2, 2, 2),
        (1_473, 2_657, 18),
        "82a704f50cfdf3cebfadd66be9846fdf",
    );
    known(
        &InitPid::new(3, 2, 2),
        (139_599, 353_869, 28),
        "e4e201c91756f3e202900187e34aee10",
    );
}

/// In-place stepping gives the same successors and counts as `next_state`.
#[test]
fn in_place_stepping_gives_the_same_counts() {
    let model = InitPid::new(3, 2, 2);
    let checks = Checks::of_model(&model)
        .unwrap()
        .stepping(InitPid::step_into);
    for threads in [1, 2] {
        let options = Options {
            threads,
            ..Options::default()
        };
        let outcome = run_bfs(&model, &checks, &options);
        assert_eq!(
            (outcome.distinct, outcome.generated, outcome.depth),
            (139_599, 353_869, 28)
        );
        assert_eq!(
            outcome.digest.to_string(),
            "e4e201c91756f3e202900187e34aee10"
        );
    }
}

#[test]
fn a_naive_bfs_confirms_the_pinned_counts() {
    for (model, counts) in [
        (InitPid::new(1, 1, 1), (14, 15, 8)),
        (InitPid::new(2, 1, 1), (484, 861, 18)),
        (InitPid::new(2, 2, 2), (1_473, 2_657, 18)),
    ] {
        let mut seen = HashSet::new();
        let mut queue =
            VecDeque::from_iter(model.init_states().into_iter().map(|state| (state, 1)));
        let (mut generated, mut levels) = (queue.len() as u64, 0);
        while let Some((state, level)) = queue.pop_front() {
            if seen.insert(state.clone()) {
                levels = levels.max(level);
                let next = model.next_states(&state);
                generated += next.len() as u64;
                queue.extend(next.into_iter().map(|next| (next, level + 1)));
            }
        }
        assert_eq!((seen.len() as u64, generated, levels), counts);
    }
}
