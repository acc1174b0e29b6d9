use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use crate::copy::Repository;
use crate::instrument::instrumented;
use crate::process::{Check, Run};
use crate::report::wilson_interval;
use crate::sample::{AREAS, Mutant, draw, mutants};
use crate::search::Search;
use crate::switch::VARIABLE;

const PROGRAM: &str = r#"
extern crate self as fencepost;
pub mod mutant;
const fn skipped(a: u32) -> u32 { a + 1 }
fn main() {
    let (a, b, mut log) = (skipped(1), 2_u32, Vec::new());
    if a <= b && b != 0 { log.push((a + 3).min(b * 5)); }
    if let Some(it) = a.checked_sub(1) { log.push(it - 1); }
    println!("{log:?}");
}"#;

#[test]
fn each_switch_changes_the_program_as_its_operator_says() {
    let all = mutants("", "main.rs", PROGRAM).unwrap();
    let sites = Vec::from_iter(all.iter().map(|it| &it.site).enumerate());
    let directory = tempfile::tempdir().unwrap();
    let path = |name| directory.path().join(name);
    fs::write(path("main.rs"), instrumented(PROGRAM, &sites)).unwrap();
    fs::write(path("mutant.rs"), include_str!("switch.rs")).unwrap();
    let compiled = Command::new("rustc")
        .args(["--edition", "2024", "-Awarnings", "-o"])
        .args([path("main"), path("main.rs")])
        .status();
    assert!(compiled.unwrap().success());
    let output = |enabled: &str| {
        let output = Command::new(path("main")).env(VARIABLE, enabled).output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    };
    assert_eq!(output(""), "[5, 0]\n");
    let line = |(number, it): (usize, &Mutant)| {
        let output = output(&number.to_string());
        format!("{} `{}`: {output}", it.site.operator.name(), it.text)
    };
    assert_eq!(
        String::from_iter(all.iter().enumerate().map(line)),
        "true `a <= b && b != 0`: [5, 0]
false `a <= b && b != 0`: [0]
and-or `a <= b && b != 0`: [5, 0]
boundary `a <= b`: [0]
negate `b != 0`: [0]
delete `log.push((a + 3).min(b * 5));`: [0]
min-max `(a + 3).min(b * 5)`: [10, 0]
off-by-one `a + 3`: [4, 0]
false `let Some(it) = a.checked_sub(1)`: [5]
delete `log.push(it - 1);`: [5]
off-by-one `it - 1`: [5, 1]
"
    );
    // With `||`, the true operand suffices.
    assert_eq!(output("2 3"), "[5, 0]\n");
}

#[test]
fn samples_are_reproducible_disjoint_and_cover_every_area() {
    let population = Repository::open().unwrap().population().unwrap();
    let ids = |sample: &[Mutant]| BTreeSet::from_iter(sample.iter().map(|it| it.id));
    assert_eq!(ids(&population).len(), population.len());
    let none = BTreeSet::new();
    let first = draw(population.clone(), 1, 1000, &none);
    let reversed = population.iter().rev().cloned().collect();
    assert_eq!(ids(&draw(reversed, 1, 1000, &none)), ids(&first));
    let other = ids(&draw(population.clone(), 2, 1000, &none));
    assert!((1..300).contains(&other.intersection(&ids(&first)).count()));
    let second = ids(&draw(population, 2, 1000, &ids(&first)));
    assert!(second.len() == 1000 && second.is_disjoint(&ids(&first)));
    for (area, prefixes) in AREAS {
        for prefix in prefixes {
            let is_inside = |it: &Mutant| it.area == area && it.file.starts_with(prefix);
            assert!(first.iter().any(is_inside), "{prefix}");
        }
    }
}

/// Random checks fail for some single mutants, for some pairs, or always.
#[test]
fn group_testing_kills_exactly_the_mutants_that_fail_a_check_alone() {
    for seed in 0..200 {
        let mut random = fastrand::Rng::with_seed(seed);
        let all = Vec::from_iter(0..40);
        let mut checks = Vec::new();
        for _ in 0..8 {
            let mut some = |count| Vec::from_iter((0..count).map(|_| random.usize(0..40)));
            let mut causes = vec![some(1), some(1), some(2), some(3)];
            if random.u8(0..8) == 0 {
                causes.push(Vec::new());
            }
            checks.push(causes);
        }
        let runner = |check: &Check, enabled: &[usize]| {
            let causes = &checks[check.name.parse::<usize>()?];
            let is_present = |cause: &Vec<usize>| cause.iter().all(|it| enabled.contains(it));
            Ok(Run {
                failure: causes.iter().any(is_present).then(String::new),
                differed: causes.concat().into_iter().chain(0..5).collect(),
                ..Run::default()
            })
        };
        let mut search = Search::new(&runner, &all, 1 + seed as usize % 40);
        for index in 0..checks.len() {
            let check = Check {
                name: index.to_string(),
                ..Check::default()
            };
            search.apply(&check).unwrap();
        }
        let valid = checks.iter().filter(|it| !it.contains(&Vec::new()));
        let alone = valid.flatten().filter(|it| it.iter().all(|n| *n == it[0]));
        let expected = BTreeSet::from_iter(alone.map(|it| it[0]));
        let killed = BTreeSet::from_iter(search.kills.into_keys());
        assert_eq!(killed, expected, "seed {seed}");
    }
}

#[test]
fn the_interval_is_wilsons() {
    let (low, high) = wilson_interval(80, 100);
    assert_eq!(format!("{low:.1} {high:.1}"), "71.1 86.7");
}
