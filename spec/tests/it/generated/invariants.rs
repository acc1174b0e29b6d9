//! A scenario's own invariants: every search gives the verdict of a naive one, which has no reduction and reads the actors directly.

use super::condition_text::Formula;
use super::facts::FactGenerator;
use super::naive::{Observed, random_path};
use super::scenario_text::{for_all, for_all_small, nightly, pick};
use fencepost_runs::instrumented::{Instrumented, checks};
use fencepost_search::{Fingerprint, Options, Random};
use fencepost_spec::actor_model::ActorSystem;
use fencepost_spec::actors::coordinator::{Stage, TransactionState};
use fencepost_spec::actors::partition::RecordKind;
use fencepost_spec::actors::producer::{Outcome, Phase};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::properties::Id;
use fencepost_spec::system::{State, System};
use fencepost_spec::types::*;
use fencepost_spec_models::scenarios::named;
use std::collections::HashSet;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// Whether the step from the first state to the second violates an invariant.
type Violates = fn(&State, &State) -> bool;

/// Each is violated in some scenarios and holds in others, or is violated only in a state that a reduction omits.
const INVARIANTS: [(&str, Violates); 16] = [
    ("id 0 epoch <= 1", |_, now| epoch(now) > Some(1)),
    (
        "id 0 epoch changed and id 0 epoch before is set and id 0 epoch is set implies id 0 epoch = epoch before + 1 and id 0 in {PrepareCommit, PrepareAbort}",
        |before, now| {
            let is_prepared = logged_state(now).is_some_and(|it| it.prepared().is_some());
            let epochs = epoch(before).zip(epoch(now));
            epochs.is_some_and(|(old, new)| old != new && !(new == old + 1 && is_prepared))
        },
    ),
    ("every x in producers: x epoch >= id 0 epoch", |_, now| {
        let epochs = now.producers.iter().filter_map(|it| it.identity);
        let lowest = epochs.map(|it| i32::from(it.producer_epoch.0)).min();
        lowest
            .zip(epoch(now))
            .is_some_and(|(own, logged)| own < logged)
    }),
    (
        "p0 has data implies p0 in id 0 partitions or not id 0 Empty",
        |_, now| {
            let has_data = now.partitions[0]
                .log
                .iter()
                .any(|it| it.kind == RecordKind::Data);
            let entry = now.log.committed[0];
            has_data
                && entry.is_some_and(|it| {
                    it.state == TransactionState::Empty
                        && !it.partitions.contains(PartitionIndex(0))
                })
        },
    ),
    (
        "sum(p in partitions: p log end) - p0 high watermark < 1",
        |_, now| {
            let ends = now.partitions.iter().map(|it| it.log_end.0);
            ends.sum::<u8>() > now.partitions[0].high_watermark.0
        },
    ),
    ("count(r in p0 records: r marker) <= 1", |_, now| {
        let records = now.partitions[0].log.iter();
        records
            .filter(|it| matches!(it.kind, RecordKind::Marker(_)))
            .count()
            > 1
    }),
    (
        "no a, b in p0 records: a offset < b offset and a epoch < b epoch",
        |_, now| {
            let epochs = now.partitions[0]
                .log
                .iter()
                .map(|it| it.identity.producer_epoch);
            !epochs.rev().is_sorted()
        },
    ),
    (
        "p0 log end >= log end before and p0 LSO <= LSO before + 2",
        |before, now| {
            let (old, new) = (&before.partitions[0], &now.partitions[0]);
            let jumps = !old.recovering
                && !new.recovering
                && new.last_stable_offset().0 > old.last_stable_offset().0 + 2;
            new.log_end < old.log_end || jumps
        },
    ),
    (
        "p0 recovering or p0 producer P epoch <= P epoch",
        |_, now| {
            let partition = &now.partitions[0];
            let is_behind = |own: Identity| {
                let entry = partition.producer(own.producer_id);
                entry.is_some_and(|it| it.epoch > own.producer_epoch)
            };
            !partition.recovering && now.producers[0].identity.is_some_and(is_behind)
        },
    ),
    ("count(messages) <= 2", |_, now| now.network.len() > 2),
    (
        "no m in messages: m error = CONCURRENT_TRANSACTIONS",
        |_, now| {
            now.network.iter().any(|message| match message {
                Message::CoordinatorResponse(it) => it.error == ErrorCode::ConcurrentTransactions,
                Message::VerifyResponse { error, .. }
                | Message::ProduceResponse { error, .. }
                | Message::TxnOffsetCommitResponse { error, .. } => {
                    *error == ErrorCode::ConcurrentTransactions
                }
                _ => false,
            })
        },
    ),
    (
        "every m in messages: m ProduceResponse implies not m client in {Done, Fatal, Crashed}",
        |_, now| {
            now.network.iter().any(|message| {
                let Message::ProduceResponse { correlation, .. } = message else {
                    return false;
                };
                let client = now.producers.get(usize::from(correlation.producer.0));
                client.is_some_and(|it| {
                    matches!(it.phase, Phase::Done | Phase::Fatal | Phase::Crashed)
                })
            })
        },
    ),
    (
        "count(messages) <= 1 or count(messages) <= count(messages before)",
        |before, now| now.network.len() > before.network.len().max(1),
    ),
    (
        "id 0 CompleteCommit implies not P0's commit is requested",
        |_, now| {
            logged_state(now) == Some(TransactionState::CompleteCommit)
                && now.producers[0].outcome[0] == Outcome::CommitRequested
        },
    ),
    ("P Ending implies not id 0 CompleteAbort", |_, now| {
        matches!(now.producers[0].phase, Phase::Ending(_))
            && logged_state(now) == Some(TransactionState::CompleteAbort)
    }),
    (
        "p0 in coordinator/0 id 0 pending markers implies p0 has an open transaction or p0 recovering",
        |_, now| {
            let stage = now.coordinators[0].slots[0].pending.map(|it| it.stage);
            let (p0, partition) = (PartitionIndex(0), &now.partitions[0]);
            matches!(stage, Some(Stage::WritingMarkers { queued, awaiting }) if queued.contains(p0) || awaiting.contains(p0))
                && partition.producers.iter().all(|it| it.open.is_none())
                && !partition.recovering
        },
    ),
];

fn epoch(state: &State) -> Option<i32> {
    Some(state.log.committed[0]?.producer_epoch.0.into())
}

fn logged_state(state: &State) -> Option<TransactionState> {
    Some(state.log.committed[0]?.state)
}

/// Which of the invariants are violated; `None` if the system has more than `limit` states.
fn naive_verdicts(system: &System, limit: usize) -> Option<Vec<bool>> {
    let initial = system.initial();
    let mut violated = Vec::from_iter(INVARIANTS.map(|(_, violates)| violates(&initial, &initial)));
    let (mut seen, mut open) = (HashSet::from([Fingerprint::of(&initial)]), vec![initial]);
    while let Some(state) = open.pop() {
        for (_, next) in system.enabled(&state) {
            for (is_violated, (_, violates)) in violated.iter_mut().zip(INVARIANTS) {
                *is_violated |= violates(&state, &next);
            }
            if seen.insert(Fingerprint::of(&next)) {
                open.push(next);
            }
        }
        if seen.len() > limit {
            return None;
        }
    }
    Some(violated)
}

/// The verdicts of the cached search, of the plain one and of stateright's.
fn verdicts(system: &System) -> [bool; 3] {
    let options = Options {
        threads: 1,
        stop_when: Id::I1.bit().into(),
        ..Options::default()
    };
    let model = Instrumented::new(system.clone());
    let searches = [
        model.check(&options),
        model.search(&checks().expect("few properties"), &options),
    ];
    let [cached, plain] = searches.map(|found| found.violations.iter().any(|it| it.name == "I1"));
    let actors = ActorSystem::from_system(system).checking(Id::I1.bit());
    [cached, plain, actors.search(1, None).violated() == [Id::I1]]
}

/// Compares the verdicts on one in `share` of the invariants, unless the scenario has more than `limit` states. Returns the position
/// of each of those with whether it is violated.
fn compare(text: &str, limit: usize, share: usize) -> Result<Vec<(usize, bool)>, String> {
    let with = |lines: &str| named(&format!("{text};{lines}"));
    let unreduced = with("answers: in steps;retriable: sent;unawaited: kept").expect("a scenario");
    let turn = Fingerprint::of(&text).bits() as usize;
    let mut compared = Vec::new();
    for (rules, _) in &unreduced.runs {
        let system = System::of(&unreduced, *rules);
        // The predicates read ID 0, and P's own knowledge of its transaction.
        let is_readable = system.scenario.ids > 0 && !system.scenario.has_takeover();
        let expected = is_readable
            .then(|| naive_verdicts(&system, limit))
            .flatten();
        for (at, expected) in expected
            .into_iter()
            .flatten()
            .enumerate()
            .skip(turn % share)
            .step_by(share)
        {
            let (condition, _) = INVARIANTS[at];
            let entry = match with(&format!("answers: at once;invariant: own: {condition}")) {
                Ok(entry) => entry,
                // P is idempotent.
                Err(error) if error.what.contains("no transaction P0") => continue,
                Err(error) => return Err(error.to_string()),
            };
            let found = verdicts(&System::of(&entry, *rules));
            if found != [expected; 3] {
                return Err(format!(
                    "`{condition}` under {rules:?}: violated is {expected}, not {found:?}"
                ));
            }
            compared.push((at, expected));
        }
    }
    Ok(compared)
}

fn agree_on_generated_scenarios(seed: u64, cases: u64, limit: usize, share: usize) {
    let compared = AtomicUsize::new(0);
    for_all_small(seed, cases, |text| {
        compared.fetch_add(compare(&text.to_string(), limit, share)?.len(), Relaxed);
        Ok(())
    });
    assert!(compared.into_inner() > 50);
}

/// A generated condition about the past, without a number that may be unset, is denied as an invariant.
fn agree_on_random_paths(seed: u64, scenarios: u64) {
    let (checked, violated) = (AtomicUsize::new(0), AtomicUsize::new(0));
    for_all(seed, scenarios, |text| {
        // The naive evaluator sees only responses that travel over the network.
        // The first invariant takes a bit of the history, so the second's bits have an offset.
        let first = "answers: in steps;invariant: first: ever P Unstarted or P0 Open";
        let Some(entry) = text.with(first) else {
            return Ok(());
        };
        let mut random = Random::new(seed, Fingerprint::of(&text.to_string()).bits() as u64);
        let (rules, _) = *pick(&mut random, &entry.runs);
        let world = System::of(&entry, rules);
        let run = Observed::of(&world, random_path(&world, &mut random));
        let workloads = (0..).map(ProducerIndex).zip(&world.scenario.workloads);
        let transactional = workloads.filter(|(_, it)| it.transactional_id.is_some());
        let transactions = Vec::from_iter(
            transactional.flat_map(|(who, it)| (0..it.transactions).map(move |n| (who, n))),
        );
        for depth in [0, 0, 1, 1, 2, 2, 3] {
            let mut facts = FactGenerator {
                random: &mut random,
                scenario: &world.scenario,
                transactions: &transactions,
                sample: &run,
            };
            let formula = Formula::generate(&mut facts, depth);
            let denied = formula.text(&mut random);
            let lines = format!("{first};invariant: own: not ({denied})");
            let Some(own) = text
                .with(&lines)
                .filter(|_| !denied.contains(['<', '=', '>']))
            else {
                continue;
            };
            let expected = run.satisfies(&formula, &transactions);
            let system = System::of(&own, rules);
            // An invariant that names a retriable error has those errors sent, so its model has other paths.
            if system.scenario.blocking != world.scenario.blocking {
                continue;
            }
            let mut state = system.initial();
            for (at, expected) in expected.iter().enumerate() {
                if (system.violated(&state) & Id::I2.bit() != 0) != *expected {
                    return Err(format!("`{denied}` is not {expected} after step {at}"));
                }
                if let Some(action) = run.path.actions.get(at) {
                    let disabled = || format!("`{denied}` disables step {at}, {action:?}");
                    state = system.take(&state, action).ok_or_else(disabled)?;
                }
            }
            checked.fetch_add(1, Relaxed);
            violated.fetch_add(
                usize::from(!expected[0] && expected.contains(&true)),
                Relaxed,
            );
        }
        Ok(())
    });
    let (checked, violated) = (checked.into_inner() as u64, violated.into_inner() as u64);
    assert!(
        checked > scenarios && violated > scenarios / 4,
        "{checked} {violated}"
    );
}

#[test]
fn every_search_gives_the_naive_verdict_both_ways() {
    let scenarios = [
        "P: commit offset;rules: tv1",
        "P: send p0;partitions: 2;rules: tv1",
        "P: 2 transactions, send p0, send p0;rules: tv2",
        "P: send p0, send p1;faults: producer-crash 1",
        "P: send p0;Q: send p0, after crash of P;faults: producer-crash 1;rules: tv1",
        "P: send p0;faults: timer 1",
        "P: send p0;faults: resent-request 1;rules: tv1",
    ];
    let compared = scenarios
        .map(|text| compare(text, 5_000, 1).expect(text))
        .concat();
    for (at, (condition, _)) in INVARIANTS.iter().enumerate() {
        assert!(
            compared.contains(&(at, true)),
            "`{condition}` is never violated"
        );
    }
    let holding = (0..INVARIANTS.len()).filter(|at| compared.contains(&(*at, false)));
    assert!(holding.count() >= 12);
}

#[test]
fn every_search_gives_the_naive_verdict_in_generated_scenarios() {
    agree_on_generated_scenarios(125, 10, 400, 8);
}

#[test]
fn an_invariant_about_the_past_has_the_naive_value_after_every_step() {
    agree_on_random_paths(125, 300);
}

#[test]
#[ignore = "takes minutes"]
fn many_invariants() {
    let (seed, cases) = nightly(200);
    agree_on_generated_scenarios(seed, cases, 20_000, 1);
    agree_on_random_paths(seed, cases * 50);
}
