//! Symmetry: a permutation that preserves a scenario also preserves its state graph and every verdict.

use super::search::{broken, checks, search};
use fencepost_search::{Observer, Options, run_bfs, run_bfs_observed};
use fencepost_spec::scenario::{CATALOGUE, Entry, Profile, RuleSet, find};
use fencepost_spec::system::symmetry::Renaming;
use fencepost_spec::system::{State, System};
use fencepost_spec_models::mutants::MUTANTS;
use std::collections::HashSet;

fn world(entry: &Entry, set: RuleSet) -> System {
    System::of(entry, set)
}

/// Checks that permutations commute with steps and properties, and collects the orbits.
#[derive(Clone)]
struct Equivariant {
    symmetries: Vec<Renaming>,
    orbits: HashSet<State>,
    stood_for: u64,
}

impl Observer<System> for Equivariant {
    fn fork(&self) -> Self {
        Self {
            orbits: HashSet::new(),
            stood_for: 0,
            ..self.clone()
        }
    }

    fn join(&mut self, other: Self) {
        self.orbits.extend(other.orbits);
    }

    fn state(&mut self, world: &System, state: &State) {
        let after = |state: &State| world.enabled(state).into_iter().map(|(_, next)| next);
        for renaming in &self.symmetries {
            let renamed = state.renamed(renaming);
            let (next, other): (HashSet<_>, HashSet<_>) = (
                after(state).map(|next| next.renamed(renaming)).collect(),
                after(&renamed).collect(),
            );
            assert!(next == other, "{} from {state:?}", renaming.description());
            assert_eq!(world.violated(&renamed), world.violated(state));
            let terminal = |state| world.violated_terminally(state);
            assert_eq!(terminal(&renamed), terminal(state));
        }
        let (representative, size) = state.canonical(&self.symmetries);
        if self.orbits.insert(representative) {
            self.stood_for += size as u64;
        }
    }
}

/// Symmetric scenarios that are small enough to check every state.
const SMALL: [(&str, RuleSet); 5] = [
    ("failed-append", RuleSet::Tv1),
    ("failed-append", RuleSet::Tv2),
    ("failed-fence", RuleSet::Tv2),
    ("answers", RuleSet::Tv1),
    ("zombie", RuleSet::Tv2),
];

#[test]
fn renamed_states_have_renamed_successors_and_the_same_verdicts() {
    for (name, set) in SMALL {
        let world = world(find(name).expect("a scenario of the catalogue"), set);
        let observer = Equivariant {
            symmetries: world.symmetries(),
            orbits: HashSet::new(),
            stood_for: 0,
        };
        assert_eq!(observer.symmetries.len(), 1, "{name}");
        let (whole, seen) = run_bfs_observed(&world, &checks(), &Options::default(), observer);
        // The orbits of the whole graph are exactly what a search with symmetry visits.
        let symmetries = world.symmetries();
        let reduced = checks().symmetry(move |_, state| state.canonical(&symmetries).0);
        let reduced = run_bfs(&world, &reduced, &Options::default());
        assert_eq!(reduced.distinct, seen.orbits.len() as u64, "{name}");
        assert_eq!(seen.stood_for, whole.distinct, "{name}");
        assert!(reduced.distinct < whole.distinct && reduced.depth == whole.depth);
        assert_eq!(broken(&reduced), broken(&whole), "{name}");
    }
}

#[test]
fn scripts_that_differ_have_no_symmetry() {
    for name in ["smoke", "two-phase", "rebalance", "markers"] {
        let entry = find(name).expect("a scenario of the catalogue");
        let (set, _) = entry.runs[entry.runs.len() - 1];
        assert!(world(entry, set).symmetries().is_empty(), "{name}");
    }
}

/// The violations found with symmetry reduction. The search stops once all of `wanted` are violated.
fn with_symmetry(world: &System, wanted: u32) -> (u64, Vec<(String, usize)>) {
    let symmetries = world.symmetries();
    let mut checks = checks();
    if !symmetries.is_empty() {
        checks = checks.symmetry(move |_, state| state.canonical(&symmetries).0);
    }
    check_world(world, &checks, wanted)
}

fn check_world(
    world: &System,
    checks: &fencepost_search::Checks<System>,
    wanted: u32,
) -> (u64, Vec<(String, usize)>) {
    let options = Options {
        threads: 2,
        stop_when: u64::from(wanted),
        ..Options::default()
    };
    let outcome = run_bfs(world, checks, &options);
    let hits = outcome.violations.iter();
    let hits = hits.map(|hit| (hit.name.clone(), hit.trace.len()));
    (outcome.distinct, hits.collect())
}

#[test]
fn every_mutant_has_the_same_verdict_with_symmetry() {
    use fencepost_spec_models::mutants::Expect;
    let mut reduced = 0;
    for mutant in MUTANTS {
        for plan in mutant.plans {
            let mut world = world(
                find(plan.scenario).expect("a scenario of the catalogue"),
                plan.rules,
            );
            mutant.apply(&mut world.rules);
            if world.symmetries().is_empty() {
                // Without symmetries the two searches are identical.
                continue;
            }
            let wanted = match &plan.expect {
                Expect::Killed(id) => id.bit(),
                Expect::Expected { breaks, .. } => breaks.bit(),
                Expect::Equivalent { .. } | Expect::Pending { .. } => 0,
            };
            let (states, hits) = with_symmetry(&world, wanted);
            let whole = check_world(&world, &checks(), wanted);
            assert_eq!(hits, whole.1, "{} in {}", mutant.id, plan.scenario);
            assert!(states <= whole.0);
            reduced += u32::from(states < whole.0);
        }
    }
    assert!(reduced > 10, "{reduced}");
}

/// Scenarios that take longer than the rest together.
const LARGE: [&str; 2] = ["election", "mix"];

#[test]
fn every_default_scenario_has_the_same_verdict_with_symmetry() {
    let mut reduced = 0;
    for entry in CATALOGUE.iter().filter(|e| e.profile == Profile::Default) {
        if LARGE.contains(&entry.name.as_str()) {
            continue;
        }
        for (set, _) in &entry.runs {
            let world = world(entry, *set);
            if world.symmetries().is_empty() {
                continue;
            }
            let (states, hits) = with_symmetry(&world, 0);
            let whole = search(&world);
            let names: Vec<_> = hits.into_iter().map(|(name, _)| name).collect();
            assert_eq!(names, broken(&whole), "{} under {}", entry.name, set.name());
            assert!(states < whole.distinct);
            reduced += 1;
        }
    }
    assert!(reduced >= 8, "{reduced}");
}
