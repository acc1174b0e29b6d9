//! `killed.txt` caches the run that kills each value of `end_txn.cell` and each order of a request's guards, so that the
//! violation can be reproduced quickly. Values of other rules may also have a line.
//!
//! Regenerate it after changing rules or scenarios:
//!
//! ```sh
//! fencepost mutants --values end_txn.cell end_txn.guards init.guards add.guards produce.guards group.guards --json |
//!   jq -r '.values[] | select(.killed) | [.rule, (.killed | .property, .scenario, .rules)] | join(" ")' > killed.txt
//! ```

use super::value::Value;
use super::values::{self, Trial};
use crate::args::Limits;
use crate::select::Run;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec_models::scenarios::built_in;

const KILLED: &str = include_str!("killed.txt");

/// The values in the table, each with the run in which it causes a violation.
fn rows() -> impl Iterator<Item = (&'static str, Run)> {
    KILLED.lines().filter_map(|line| {
        let mut words = line.split(' ');
        let (value, _property) = (words.next()?, words.next()?);
        let run = (built_in(words.next()?)?, RuleSet::parse(words.next()?)?);
        Some((value, run))
    })
}

/// Retests a value in the run that killed it before. Returns `None` if it now survives there, or was never killed.
pub(crate) fn again(value: &Value, limits: &Limits) -> Option<Trial> {
    let text = value.to_string();
    let (_, run) = rows().find(|(known, _)| *known == text)?;
    values::try_at(&run, value, limits)
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec_models::mutants::SURVIVORS;

    fn values_of(keys: &[&str]) -> Vec<Value> {
        let keys: Vec<_> = keys.iter().map(|key| (*key).to_owned()).collect();
        values::all(&keys).expect("the prefixes match some rules")
    }

    fn lines_of(value: &Value) -> usize {
        let text = value.to_string();
        rows().filter(|(known, _)| *known == text).count()
    }

    #[test]
    fn every_end_txn_rule_value_is_killed_or_a_listed_survivor() {
        for value in values_of(&["end_txn.cell", "end_txn.guards"]) {
            let has_reason = SURVIVORS.iter().any(|it| it.covers(&value));
            assert_eq!(lines_of(&value), usize::from(!has_reason), "{value}");
        }
    }

    #[test]
    fn every_line_of_killed_txt_names_a_distinct_non_surviving_value() {
        let killed = values_of(&[]);
        let killed = killed.iter().filter(|value| lines_of(value) == 1);
        let killed: Vec<_> = killed.collect();
        assert_eq!(KILLED.lines().count(), killed.len());
        for value in killed {
            assert!(!SURVIVORS.iter().any(|it| it.covers(value)), "{value}");
        }
    }

    #[test]
    fn recorded_kills_are_reproducible() {
        let limits = Limits::default();
        let guards = [
            "end_txn.guards",
            "add.guards",
            "produce.guards",
            "group.guards",
        ];
        let cells = values_of(&["end_txn.cell"]).into_iter();
        let cells = cells.filter(|it| lines_of(it) > 0).step_by(20);
        let orders = values_of(&guards).into_iter();
        for value in cells.chain(orders.filter(|it| lines_of(it) > 0)) {
            let tried = again(&value, &limits);
            assert!(tried.is_some_and(|it| it.killed.is_some()), "{value}");
        }
    }
}
