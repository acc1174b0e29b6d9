//! Checkpoints and spilling: interrupting or killing a search does not change its result.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use fencepost_search::{
    Checks, Options, Outcome, Reason, Spill, Storage, StorageError, Verdict, run_bfs,
    run_bfs_stored, run_bfs_within,
};
use stateright::Model;

/// A triangle of two counters and a flag: diamonds, dead ends, violations of both kinds.
#[derive(Clone)]
struct Triangle {
    side: u16,
}

type State = (u16, u16, bool);

impl Model for Triangle {
    type State = State;
    type Action = u8;

    fn init_states(&self) -> Vec<State> {
        vec![(0, 0, false), (0, 0, false), (1, 0, true)]
    }

    fn actions(&self, _: &State, actions: &mut Vec<u8>) {
        actions.extend(0..4);
    }

    fn next_state(&self, state: &State, action: u8) -> Option<State> {
        let (x, y, flag) = *state;
        if x + y >= self.side {
            return None;
        }
        match action {
            0 => Some((x + 1, y, flag)),
            1 => Some((x, y + 1, flag)),
            2 => (x.is_multiple_of(7)).then_some((x + 1, y + 1, !flag)),
            _ => None,
        }
    }
}

fn without_witnesses() -> Checks<Triangle> {
    Checks::new(
        ["no flag far out", "no end on the edge"],
        |model: &Triangle, state: &State| u64::from(state.2 && state.0 > model.side / 2),
        |_, state| u64::from(state.1 == 0) << 1,
    )
    .unwrap()
    .ways(|_, action| u16::from(*action))
}

fn checks() -> Checks<Triangle> {
    let high = |model: &Triangle, state: &State| u64::from(state.1 + 2 > model.side);
    without_witnesses().witnesses(["high"], high).unwrap()
}

fn spill(keep: usize) -> Spill<State> {
    Spill::new(
        keep,
        |state: &State, bytes| {
            bytes.extend_from_slice(&state.0.to_le_bytes());
            bytes.extend_from_slice(&state.1.to_le_bytes());
            bytes.push(u8::from(state.2));
        },
        |bytes| {
            let [a, b, c, d, flag] = *bytes else {
                return None;
            };
            Some((
                u16::from_le_bytes([a, b]),
                u16::from_le_bytes([c, d]),
                flag == 1,
            ))
        },
    )
}

fn storage(directory: &Path, resume: bool, keep: Option<usize>) -> Storage<State> {
    Storage {
        directory: directory.to_owned(),
        label: "triangle".to_owned(),
        resume,
        spill: keep.map(spill),
    }
}

fn assert_same(found: &Outcome<State, u8>, expected: &Outcome<State, u8>) {
    let all = |outcome: &Outcome<State, u8>| {
        let traces = |hits: &[fencepost_search::Hit<State, u8>]| -> Vec<_> {
            hits.iter()
                .map(|hit| (hit.bit, hit.place, hit.trace.clone()))
                .collect()
        };
        (
            (outcome.distinct, outcome.generated, outcome.terminal),
            (outcome.levels.clone(), outcome.digest, outcome.incomplete),
            (traces(&outcome.violations), traces(&outcome.witnesses)),
            traces(&outcome.ways),
        )
    };
    assert_eq!(all(found), all(expected));
}

fn threads(threads: usize) -> Options {
    Options {
        threads,
        ..Options::default()
    }
}

#[test]
fn a_spilled_frontier_changes_nothing() {
    let model = Triangle { side: 400 };
    let plain = run_bfs(&model, &checks(), &threads(1));
    assert_eq!((plain.violations.len(), plain.witnesses.len()), (2, 1));
    assert!(plain.distinct > 100_000 && plain.verdict() == Verdict::Violated);
    let directory = tempfile::tempdir().unwrap();
    for (count, keep) in [(1, 0), (1, 300), (2, 0), (2, 700), (2, usize::MAX)] {
        let storage = storage(directory.path(), false, Some(keep));
        let stored = run_bfs_stored(&model, &checks(), &threads(count), &storage).unwrap();
        assert_same(&stored, &plain);
    }
    // Without witnesses, duplicates are spilled too.
    let plain = run_bfs(&model, &without_witnesses(), &threads(1));
    for (count, keep) in [(1, 300), (2, 0), (3, 700)] {
        let storage = storage(directory.path(), false, Some(keep));
        let stored = run_bfs_stored(&model, &without_witnesses(), &threads(count), &storage);
        assert_same(&stored.unwrap(), &plain);
    }
    // The spill files are removed, and the checkpoint remains.
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
}

#[test]
fn witnesses_are_checked_once_per_state() {
    let directory = tempfile::tempdir().unwrap();
    for keep in [None, Some(0)] {
        let calls = Arc::new(AtomicU64::new(0));
        let counted = Arc::clone(&calls);
        let count = move |_: &Triangle, _: &State| {
            counted.fetch_add(1, Ordering::Relaxed);
            0
        };
        let checks = without_witnesses().witnesses(["never"], count).unwrap();
        let storage = storage(directory.path(), false, keep);
        let found = run_bfs_stored(&Triangle { side: 150 }, &checks, &threads(2), &storage);
        assert_eq!(calls.load(Ordering::Relaxed), found.unwrap().distinct);
    }
}

#[test]
fn a_spilled_visited_set_changes_nothing_even_across_a_resume() {
    let model = Triangle { side: 220 };
    let plain = run_bfs(&model, &checks(), &threads(1));
    let directory = tempfile::tempdir().unwrap();
    let run = |resume, threads, max_states| {
        let options = Options {
            threads,
            max_states,
            ..Options::default()
        };
        let storage = storage(directory.path(), resume, Some(100));
        let outcome = run_bfs_within(&model, &checks(), &options, &storage, Some(0)).unwrap();
        let bytes = outcome.bytes_per_state;
        assert!(bytes < plain.bytes_per_state / 2.0, "{bytes}");
        outcome
    };
    for threads in [1, 2] {
        let part = run(false, threads, Some(30_000));
        assert_eq!(part.incomplete, Some(Reason::MaxStates));
        assert_same(&run(true, threads, None), &plain);
    }
    assert_same(&run(true, 1, None), &plain);
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
}

/// A checkpoint of each format, oldest first. Each has a side of 12, and was stopped at depth 13. Never regenerate them.
const SAMPLES: [&[u8]; 4] = [
    include_bytes!("../checkpoints/format-2/search.checkpoint"),
    include_bytes!("../checkpoints/format-3/search.checkpoint"),
    include_bytes!("../checkpoints/format-4/search.checkpoint"),
    include_bytes!("../checkpoints/format-5/search.checkpoint"),
];

#[test]
fn checkpoints_of_every_released_format_resume() {
    let plain = run_bfs(&Triangle { side: 12 }, &checks(), &threads(1));
    for sample in SAMPLES {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("search.checkpoint");
        fs::write(&file, sample).unwrap();
        let storage = storage(directory.path(), true, None);
        let resume = |side, max_depth| {
            let options = Options {
                max_depth,
                ..Options::default()
            };
            run_bfs_stored(&Triangle { side }, &checks(), &options, &storage)
        };
        assert!(matches!(
            resume(9, None),
            Err(StorageError::OtherModel { .. })
        ));
        assert_eq!(fs::read(&file).unwrap(), sample);
        assert_eq!(resume(12, Some(1)).unwrap().depth, 13);
        assert_eq!(fs::read(&file).unwrap(), SAMPLES[3]);
        assert_same(&resume(12, None).unwrap(), &plain);
        // The file is now complete, so a depth limit no longer matters.
        assert_same(&resume(12, Some(1)).unwrap(), &plain);
    }
}

/// The same states with other digests, as after an upgrade.
fn rehashed() -> Checks<Triangle> {
    checks().symmetry(|_, &(x, y, flag)| (y, x, !flag))
}

#[test]
fn an_earlier_format_resumes_with_other_digests_only_if_its_counts_match() {
    let plain = run_bfs(&Triangle { side: 12 }, &rehashed(), &threads(1));
    for (sample, keep) in [
        (SAMPLES[0], None),
        (SAMPLES[1], Some(3)),
        (SAMPLES[2], None),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("search.checkpoint");
        fs::write(&file, sample).unwrap();
        let storage = storage(directory.path(), true, keep);
        let resume = |side, checks: Checks<Triangle>, max_states| {
            let options = Options {
                max_states,
                ..Options::default()
            };
            run_bfs_stored(&Triangle { side }, &checks, &options, &storage)
        };
        // The larger triangle has every saved step, and more.
        for side in [11, 13] {
            let other = resume(side, rehashed(), None);
            assert!(matches!(other, Err(StorageError::OtherModel { .. })));
            assert_eq!(fs::read(&file).unwrap(), sample);
        }
        assert!(resume(12, rehashed(), Some(1)).unwrap().depth >= 13);
        // The file now has the new digests, and they are verified.
        let earlier = resume(12, checks(), None);
        assert!(matches!(
            earlier,
            Err(StorageError::OtherModel { level: 1 })
        ));
        assert_same(&resume(12, rehashed(), None).unwrap(), &plain);
    }
}

#[test]
fn a_search_stopped_by_a_limit_resumes_from_its_checkpoint() {
    let model = Triangle { side: 120 };
    let plain = run_bfs(&model, &checks(), &threads(1));
    let directory = tempfile::tempdir().unwrap();
    let mut bound = Options {
        max_states: Some(1),
        ..Options::default()
    };
    let first = storage(directory.path(), false, None);
    let mut outcome = run_bfs_stored(&model, &checks(), &bound, &first).unwrap();
    let mut times = 0;
    while outcome.incomplete.is_some() {
        assert_eq!(outcome.incomplete, Some(Reason::MaxStates));
        bound.max_states = Some(outcome.distinct + 1000);
        bound.threads = times % 3;
        let again = storage(directory.path(), true, (times % 2 == 0).then_some(50));
        outcome = run_bfs_stored(&model, &checks(), &bound, &again).unwrap();
        times += 1;
    }
    assert!(times > 5, "{times}");
    assert_same(&outcome, &plain);
    // Resuming a finished search gives the same result.
    let again = storage(directory.path(), true, None);
    assert_same(
        &run_bfs_stored(&model, &checks(), &threads(1), &again).unwrap(),
        &plain,
    );
}

#[test]
fn a_truncated_or_corrupt_checkpoint_resumes_to_the_same_result() {
    let model = Triangle { side: 5 };
    let plain = run_bfs(&model, &checks(), &threads(1));
    let directory = tempfile::tempdir().unwrap();
    let fresh = storage(directory.path(), false, None);
    run_bfs_stored(&model, &checks(), &threads(1), &fresh).unwrap();
    let file = directory.path().join("search.checkpoint");
    let whole = fs::read(&file).unwrap();
    let header = 8 + 8 + "triangle".len() + 16;
    let again = storage(directory.path(), true, None);
    let resumes = |bytes: &[u8], position: usize| {
        fs::write(&file, bytes).unwrap();
        match run_bfs_stored(&model, &checks(), &threads(1), &again) {
            Ok(outcome) => {
                assert!(position >= header);
                assert_same(&outcome, &plain);
                // Resuming also repairs the file.
                assert_eq!(fs::read(&file).unwrap(), whole);
            }
            Err(StorageError::NotACheckpoint { .. }) => assert!(position < header),
            Err(other) => panic!("at {position}: {other}"),
        }
    };
    for position in (0..whole.len()).step_by(3) {
        resumes(&whole[..position], position);
        let mut spoilt = whole.clone();
        spoilt[position] ^= 0x41;
        resumes(&spoilt, position);
    }
}

#[test]
fn a_checkpoint_of_another_search_is_rejected() {
    let model = Triangle { side: 30 };
    let directory = tempfile::tempdir().unwrap();
    let mut storage = storage(directory.path(), true, None);
    let run = |model: &Triangle, storage: &Storage<State>| {
        run_bfs_stored(model, &checks(), &threads(1), storage).map(|outcome| outcome.distinct)
    };
    assert!(matches!(
        run(&model, &storage),
        Err(StorageError::Io { .. })
    ));
    storage.resume = false;
    run(&model, &storage).unwrap();
    storage.resume = true;
    let smaller = run(&Triangle { side: 20 }, &storage);
    assert!(
        matches!(smaller, Err(StorageError::OtherModel { level: 2.. })),
        "{smaller:?}"
    );
    storage.label = "square".to_owned();
    assert!(matches!(
        run(&model, &storage),
        Err(StorageError::OtherLabel { .. })
    ));
}

/// The environment variable that passes the directory to the child process.
const VICTIM: &str = "FENCEPOST_SEARCH_TEST_VICTIM";
const SIDE: u16 = 60;

/// The slow search that the test below runs in a child process and kills. Otherwise a no-op.
#[test]
fn victim() {
    let Some(directory) = std::env::var_os(VICTIM) else {
        return;
    };
    let slow = Options {
        progress: Some(Arc::new(|_| {
            std::thread::sleep(Duration::from_millis(10));
        })),
        ..Options::default()
    };
    let storage = storage(Path::new(&directory), true, Some(10));
    run_bfs_stored(&Triangle { side: SIDE }, &checks(), &slow, &storage).unwrap();
}

#[test]
fn kill_9_then_resume_gives_the_identical_digest() {
    let model = Triangle { side: SIDE };
    let plain = run_bfs(&model, &checks(), &threads(1));
    let directory = tempfile::tempdir().unwrap();
    let fresh = storage(directory.path(), false, None);
    let bound = Options {
        max_depth: Some(1),
        ..Options::default()
    };
    run_bfs_stored(&model, &checks(), &bound, &fresh).unwrap();
    let file = directory.path().join("search.checkpoint");
    let size = || fs::metadata(&file).unwrap().len();
    for _ in 0..6 {
        let before = size();
        let mut victim = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "storage::victim"])
            .env(VICTIM, directory.path())
            .stdout(std::process::Stdio::null())
            .spawn()
            .unwrap();
        for _ in 0..1000 {
            if size() > before + 800 {
                break;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        // SIGKILL.
        victim.kill().unwrap();
        assert!(
            !victim.wait().unwrap().success(),
            "the child finished before it was killed"
        );
        assert!(size() > before);
    }
    let last = storage(directory.path(), true, None);
    let resumed = run_bfs_stored(&model, &checks(), &threads(2), &last).unwrap();
    assert_same(&resumed, &plain);
}
