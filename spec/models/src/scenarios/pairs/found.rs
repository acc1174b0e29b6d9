//! The search results for each fault pair, as stored in `found.txt`: one line per pair, with its runs grouped by cast.
//!
//! ```text
//! timer election | alone tv1 tv2 | two tv1:S7 tv2 | group (tv1) (tv2)
//! ```
//!
//! In this example, with one producer the faults interact under both rule sets without a violation; with two instances
//! S7 is violated under `tv1`; in a group they never interact. The searches generate the file
//! (`cargo run --release -p fencepost-runs --example pairs`), and `check --profile pairs` compares each run with it.

use super::{ClientSet, FaultCombination, Faults};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::types::ShortList;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::LazyLock;

/// What a search of one run found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// Whether a state was reached that neither fault leads to alone.
    pub meet: bool,
    /// The violated properties.
    pub breaks: Vec<Id>,
}

/// What was found, by faults and rules.
pub type Table = BTreeMap<(FaultCombination, RuleSet), Found>;

static TABLE: LazyLock<Table> = LazyLock::new(|| {
    parse(include_str!("found.txt")).expect("found.txt is valid, as a test checks")
});

/// The recorded result of a run; `None` for more than two faults.
pub fn recorded(combination: FaultCombination, rules: RuleSet) -> Option<&'static Found> {
    TABLE.get(&(combination, rules))
}

/// A run's known violations. For more than two faults, the union of those of its pairs.
pub(super) fn known_violations(combination: FaultCombination, rules: RuleSet) -> Vec<Id> {
    if let Some(known) = recorded(combination, rules) {
        return known.breaks.clone();
    }
    let FaultCombination { cast, faults } = combination;
    // If one fault is an upgrade, a pair of the others may occur before or after it.
    let is_under = |set: RuleSet| set == rules || rules == RuleSet::Upgrade;
    // A pair lacks the clients that only a third fault needs.
    let is_of_cast = |pair: &FaultCombination| {
        pair.cast == cast || !cast.is_affected_by(pair.faults) && pair.faults.has_variation()
    };
    let of_two = TABLE.iter().filter(|((pair, set), _)| {
        is_of_cast(pair) && is_under(*set) && faults.include(pair.faults)
    });
    let mut ids = Vec::new();
    for (_, found) in of_two {
        ids.extend(&found.breaks);
    }
    ids.sort_short();
    ids.dedup();
    ids
}

/// Parses a table; `None` if the text is invalid.
pub fn parse(text: &str) -> Option<Table> {
    let mut table = Table::new();
    for line in text.lines().filter(|line| !line.is_empty()) {
        let mut parts = line.split('|').map(str::trim);
        let faults = Faults::parse(parts.next()?)?;
        for part in parts {
            let mut words = part.split_whitespace();
            let name = words.next()?;
            let cast = ClientSet::ALL
                .into_iter()
                .find(|cast| cast.name() == name)?;
            for word in words {
                let (rules, found) = run(word)?;
                table.insert((FaultCombination { cast, faults }, rules), found);
            }
        }
    }
    Some(table)
}

/// `tv1`, `tv1:S2,S7` or `(tv1)`.
fn run(word: &str) -> Option<(RuleSet, Found)> {
    let apart = word.strip_prefix('(').and_then(|it| it.strip_suffix(')'));
    let word = apart.unwrap_or(word);
    let (rules, ids) = word.split_once(':').unwrap_or((word, ""));
    let ids = ids.split(',').filter(|id| !id.is_empty());
    let found = Found {
        meet: apart.is_none(),
        breaks: ids.map(Id::parse).collect::<Option<_>>()?,
    };
    Some((RuleSet::parse(rules)?, found))
}

/// The table as a text that [`parse`] takes.
pub fn print(table: &Table) -> String {
    let mut text = String::new();
    // By faults first: a pair has one line.
    let mut rows: Vec<_> = table.iter().collect();
    rows.sort_short_by_key(|((combination, rules), _)| {
        (combination.faults, combination.cast, *rules)
    });
    let (mut faults, mut cast) = (None, None);
    for ((combination, rules), found) in rows {
        if faults != Some(combination.faults) {
            let end = if faults.is_some() { "\n" } else { "" };
            let names = combination.faults.to_string().replace('.', " ");
            // Writing to a `String` cannot fail.
            let _ = write!(text, "{end}{names}");
            (faults, cast) = (Some(combination.faults), None);
        }
        if cast != Some(combination.cast) {
            let _ = write!(text, " | {}", combination.cast.name());
            cast = Some(combination.cast);
        }
        let ids: Vec<_> = found.breaks.iter().map(|id| id.name()).collect();
        let colon = if ids.is_empty() { "" } else { ":" };
        let word = format!("{}{colon}{}", rules.name(), ids.join(","));
        let _ = match found.meet {
            true => write!(text, " {word}"),
            false => write!(text, " ({word})"),
        };
    }
    text + "\n"
}
