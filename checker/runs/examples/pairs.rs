//! Searches every pair of faults, or those that are named, and writes what it finds into the table of pairs:
//!
//! ```sh
//! cargo run --release -p fencepost-runs --example pairs -- spec/models/src/scenarios/pairs/found.txt
//! ```
//!
//! Further arguments filter by cast, fault or pair (`two`, `timer`, `timer.election`); a number sets the state limit
//! per run. The result of an incomplete search is not written.

use fencepost_runs::protocol::{self, Instrumented, Search};
use fencepost_search::Options;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec::system::System;
use fencepost_spec_models::scenarios::pairs::found::{self, Found};
use fencepost_spec_models::scenarios::pairs::{self, FaultCombination};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;

type Run<'a> = (&'a Entry, FaultCombination, RuleSet);

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut words = std::env::args().skip(1);
    let file = words.next().ok_or("expected the path of found.txt")?;
    let words: Vec<_> = words.collect();
    let most = words.iter().find_map(|word| word.parse().ok());
    let wanted = |pair: FaultCombination| {
        let name = pair.to_string();
        let has = |word: &String| format!(".{name}.").contains(&format!(".{word}."));
        words
            .iter()
            .filter(|word| word.parse::<u64>().is_err())
            .all(has)
    };
    let entries = Vec::from_iter(pairs::scenarios());
    let of_entry = |entry| FaultCombination::of(entry).map(|pair| (entry, pair));
    let pairs = entries
        .iter()
        .filter_map(of_entry)
        .filter(|(_, pair)| wanted(*pair));
    let runs: Vec<Run> = pairs
        .flat_map(|(entry, pair)| {
            entry
                .runs
                .iter()
                .map(move |(rules, _)| (entry, pair, *rules))
        })
        .collect();
    let table = Mutex::new(
        found::parse(&std::fs::read_to_string(&file)?)
            .ok_or("cannot parse the fault-pair table")?,
    );
    let next = AtomicUsize::new(0);
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while let Some(run) = runs.get(next.fetch_add(1, Ordering::Relaxed)) {
                    if let Some(found) = search(*run, most) {
                        let mut table = table.lock().unwrap_or_else(PoisonError::into_inner);
                        table.insert((run.1, run.2), found);
                    }
                }
            });
        }
    });
    let table = table.into_inner().unwrap_or_else(PoisonError::into_inner);
    std::fs::write(&file, found::print(&table))?;
    Ok(())
}

/// Searches a run; `None` if the search was incomplete.
fn search((entry, pair, rules): Run, max_states: Option<u64>) -> Option<Found> {
    let watched = Instrumented::new(System::of(entry, rules));
    let options = Options {
        max_states,
        ..Options::default()
    };
    let checks = protocol::checks().ok()?;
    let search = Search {
        model: &watched,
        checks: &checks,
        has_symmetry: false,
        options: &options,
    };
    let (found, met) = search.interaction(pair.faults, false).ok()?;
    let ids = found
        .violations
        .iter()
        .filter_map(|hit| Id::parse(&hit.name));
    let mut breaks: Vec<_> = ids.collect();
    breaks.sort_unstable();
    let ids: Vec<_> = breaks.iter().map(|id| id.name()).collect();
    println!(
        "{pair}\t{}\t{}\t{}\t{}\t{}\t{:.2}\t{}",
        rules.name(),
        found.distinct,
        met.struck,
        met.mattered,
        ids.join(" "),
        found.seconds,
        found.incomplete.map_or(String::new(), |it| it.to_string()),
    );
    found.incomplete.is_none().then_some(Found {
        meet: met.mattered > 0,
        breaks,
    })
}
