//! The result of each mutant as tab-separated values, and the score.

use std::collections::BTreeSet;
use std::fmt::Write;

use crate::Result;
use crate::sample::{AREAS, Mutant};
use crate::search::{Kill, Search};

const HEADER: &str = "id\toutcome\tarea\tlocation\tfunction\toperator\tsource\tcheck\tfailure\n";
/// The longest source text or failure in a row.
const MAX_CHARS: usize = 110;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Killed(Kill),
    /// It computed a different result, which no check noticed.
    Undetected,
    /// Its site was reached, but never with values on which it differs.
    NeverDiffered,
    Unreached,
    /// It does not compile, and does not count.
    Unviable,
}

impl Outcome {
    pub(crate) fn of(number: usize, search: &Search<'_>) -> Self {
        match search.kills.get(&number) {
            Some(kill) => Self::Killed(kill.clone()),
            None if search.differed.contains(&number) => Self::Undetected,
            None if search.reached.contains(&number) => Self::NeverDiffered,
            None => Self::Unreached,
        }
    }

    fn name(&self) -> &'static str {
        match self {
            Self::Killed(_) => "killed",
            Self::Undetected => "undetected",
            Self::NeverDiffered => "never-differed",
            Self::Unreached => "unreached",
            Self::Unviable => "unviable",
        }
    }
}

pub(crate) struct Report<'a>(pub Vec<(&'a Mutant, Outcome)>);

impl Report<'_> {
    pub(crate) fn table(&self) -> String {
        let short = |text: &str| {
            String::from_iter(text.chars().take(MAX_CHARS))
                .trim_end()
                .to_owned()
        };
        let mut table = HEADER.to_owned();
        for (mutant, outcome) in &self.0 {
            let (check, failure) = match outcome {
                Outcome::Killed(kill) => (kill.check.as_str(), kill.failure.as_str()),
                _ => ("-", "-"),
            };
            let row = [
                &format!("{:016x}", mutant.id),
                outcome.name(),
                mutant.area,
                &format!("{}:{}", mutant.file, mutant.site.lines.start),
                &mutant.site.function,
                mutant.site.operator.name(),
                &short(&mutant.text),
                check,
                &short(failure),
            ];
            table += &(row.join("\t") + "\n");
        }
        table
    }

    /// The numbers of killed and viable mutants, in one area or all.
    pub(crate) fn score(&self, area: Option<&str>) -> (usize, usize) {
        let viable = self.0.iter().filter(|(mutant, outcome)| {
            *outcome != Outcome::Unviable && area.is_none_or(|it| it == mutant.area)
        });
        let killed = viable
            .clone()
            .filter(|(_, it)| matches!(it, Outcome::Killed(_)));
        (killed.count(), viable.count())
    }

    pub(crate) fn summary(&self) -> String {
        let mut text = String::new();
        for (area, _) in AREAS {
            let (killed, viable) = self.score(Some(area));
            let _ = writeln!(text, "{area:>15}: {killed} of {viable}");
        }
        for outcome in [
            Outcome::Undetected,
            Outcome::NeverDiffered,
            Outcome::Unreached,
            Outcome::Unviable,
        ] {
            let count = self.0.iter().filter(|(_, it)| *it == outcome).count();
            let _ = writeln!(text, "{:>15}: {count}", outcome.name());
        }
        let (killed, viable) = self.score(None);
        let (low, high) = wilson_interval(killed, viable);
        let percent = 100.0 * killed as f64 / viable as f64;
        let _ = writeln!(
            text,
            "killed {killed} of {viable}: {percent:.0}% (95% confidence interval: {low:.0}% to {high:.0}%)"
        );
        text
    }
}

/// In percent.
pub(crate) fn wilson_interval(successes: usize, trials: usize) -> (f64, f64) {
    const Z: f64 = 1.96;
    let (k, n) = (successes as f64, trials as f64);
    let radius = Z * (k * (n - k) / n + Z * Z / 4.0).sqrt();
    let bound = |offset: f64| 100.0 * (k + Z * Z / 2.0 + offset) / (n + Z * Z);
    (bound(-radius), bound(radius))
}

/// The IDs of a table's mutants whose outcome passes the filter.
pub(crate) fn ids(table: &str, filter: fn(&str) -> bool) -> Result<BTreeSet<u64>> {
    let rows = table.strip_prefix(HEADER).ok_or("not a mutation report")?;
    let mut ids = BTreeSet::new();
    for row in rows.lines() {
        let mut cells = row.split('\t');
        let id = u64::from_str_radix(cells.next().unwrap_or_default(), 16)?;
        if cells.next().is_some_and(filter) {
            ids.insert(id);
        }
    }
    Ok(ids)
}
