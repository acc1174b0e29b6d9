//! Overrides of single cells of EndTxn's decision table.

use super::value::Value;
use crate::protocol::end_txn_cell::{EndTxnCell, EndTxnRow};
use crate::protocol::error_code::ErrorCode;
use std::collections::BTreeMap;

/// A cell, and the row that replaces Kafka's.
pub(super) type Override = (EndTxnCell, EndTxnRow);

/// The rows that replace Kafka's.
pub(super) type Overrides = BTreeMap<EndTxnCell, EndTxnRow>;

impl Value for Overrides {
    fn choices() -> Vec<String> {
        vec![
            "none".to_owned(),
            "VERSION:STATE:RESULT:FRESHNESS:ANSWER, as in tv2:complete_commit:commit:retry:INVALID_TXN_STATE \
             (freshness: current or retry; answer: begin, begin_empty, already_done or an error), \
             or several with commas between them"
                .to_owned(),
        ]
    }

    fn text(&self) -> String {
        let cells: Vec<_> = self
            .iter()
            .map(|(cell, row)| cell_text((*cell, *row)))
            .collect();
        match cells.is_empty() {
            true => "none".to_owned(),
            false => cells.join(","),
        }
    }

    fn parse(text: &str) -> Option<Self> {
        let mut overrides = Self::new();
        if !text.eq_ignore_ascii_case("none") {
            for text in text.split(',') {
                let (cell, row) = parse_cell(text)?;
                overrides.insert(cell, row);
            }
        }
        Some(overrides)
    }

    /// Overrides of different cells accumulate; `none` removes them all.
    fn assign(&mut self, value: Self) {
        if value.is_empty() {
            self.clear();
        }
        self.extend(value);
    }

    /// Every cell with every common row, which may be Kafka's own.
    fn mutations(&self) -> Vec<Self> {
        let rows = [
            EndTxnRow::Begin,
            EndTxnRow::AlreadyDone,
            EndTxnRow::Refuse(ErrorCode::InvalidTxnState),
            EndTxnRow::Refuse(ErrorCode::ProducerFenced),
            EndTxnRow::Refuse(ErrorCode::ConcurrentTransactions),
        ];
        let mut mutations = Vec::new();
        for cell in EndTxnCell::all() {
            for row in rows {
                let mut overrides = Self::new();
                overrides.insert(cell, row);
                mutations.push(overrides);
            }
        }
        mutations
    }
}

fn cell_text((cell, row): Override) -> String {
    let row = match row {
        EndTxnRow::Begin => "begin",
        EndTxnRow::BeginEmpty => "begin_empty",
        EndTxnRow::AlreadyDone => "already_done",
        EndTxnRow::Refuse(error) => error.name(),
    };
    let EndTxnCell {
        version,
        state,
        result,
        freshness,
    } = cell;
    let words = [
        version.text(),
        state.text(),
        result.text(),
        freshness.text(),
    ];
    format!("{}:{row}", words.join(":"))
}

fn parse_cell(text: &str) -> Option<Override> {
    let words: Vec<_> = text.split(':').map(str::trim).collect();
    let [version, state, result, freshness, row] = words.as_slice() else {
        return None;
    };
    let row = match row.to_ascii_lowercase().as_str() {
        "begin" => EndTxnRow::Begin,
        "begin_empty" => EndTxnRow::BeginEmpty,
        "already_done" => EndTxnRow::AlreadyDone,
        error => {
            let is_it = |it: &&ErrorCode| it.name().eq_ignore_ascii_case(error);
            EndTxnRow::Refuse(*ErrorCode::ALL.iter().find(is_it)?)
        }
    };
    let cell = EndTxnCell {
        version: Value::parse(version)?,
        state: Value::parse(state)?,
        result: Value::parse(result)?,
        freshness: Value::parse(freshness)?,
    };
    Some((cell, row))
}

#[cfg(test)]
mod tests {
    use crate::protocol::end_txn_cell::{EndTxnCell, EndTxnRow};
    use crate::protocol::types::TransactionVersion::Tv2;
    use crate::rules::{ProtocolRules, Setting};
    use crate::scenario::{RuleSet, named};

    fn settings(texts: &[&str]) -> Vec<Setting> {
        let read = |text: &&str| Setting::read(text).unwrap_or_else(|error| panic!("{error}"));
        texts.iter().map(read).collect()
    }

    fn changed(texts: &[&str]) -> ProtocolRules {
        let mut rules = ProtocolRules::kafka(Tv2);
        settings(texts).iter().for_each(|it| rules.set(it));
        rules
    }

    const LATE: &str = "later.late_commit_is_fenced=on";
    const ONE: &str = "end_txn.cell=tv2:complete_commit:abort:current:already_done";
    const TWO: &str = "end_txn.cell=tv2:empty:abort:current:already_done";

    #[test]
    fn overrides_of_different_cells_accumulate() {
        let all = [ONE, LATE, TWO];
        let rules = changed(&all);
        assert_eq!(rules.end_txn.cell.len(), 3);
        // Neither their order nor joining them into one setting changes the result.
        assert_eq!(changed(&[TWO, ONE, LATE]), rules);
        let [written] = &ProtocolRules::kafka(Tv2).settings_to(&rules)[..] else {
            panic!("one rule is changed");
        };
        assert_eq!(changed(&[&written.to_string()]), rules);
        assert_eq!(
            changed(&[ONE, LATE, "later.late_commit_is_fenced=off"]),
            changed(&[ONE])
        );
        assert!(Setting::agree(&settings(&all)).is_ok());
    }

    #[test]
    fn a_scenario_file_can_override_every_cell() {
        let lines = EndTxnCell::all().map(|cell| {
            let mut rules = ProtocolRules::kafka(Tv2);
            rules.end_txn.cell.insert(cell, EndTxnRow::AlreadyDone);
            format!(
                "rule: {}\n",
                ProtocolRules::kafka(Tv2).settings_to(&rules)[0]
            )
        });
        let entry =
            named(&format!("like: smoke\n{}", lines.collect::<String>())).expect("a scenario");
        let rules = entry.protocol_rules(RuleSet::Tv2).end_txn;
        assert!(
            EndTxnCell::all().all(|cell| rules.cell.get(&cell) == Some(&EndTxnRow::AlreadyDone))
        );
    }

    #[test]
    fn a_process_can_have_any_number_of_distinct_tables() {
        let text = |cell| super::cell_text((cell, EndTxnRow::Begin));
        let cells: Vec<_> = EndTxnCell::all().map(text).collect();
        for (one, other) in itertools::iproduct!(&cells, &cells) {
            let entry = named(&format!("like: smoke;rule: end_txn.cell={one},{other}"));
            let overrides = entry
                .expect("a scenario")
                .protocol_rules(RuleSet::Tv2)
                .end_txn
                .cell;
            assert_eq!(overrides.len(), if one == other { 1 } else { 2 });
        }
    }

    #[test]
    fn contradictory_settings_are_rejected() {
        let late = "end_txn.cell=tv2:complete_abort:commit:retry:already_done";
        for (texts, agree) in [
            (["verification=off", "verification=on"], false),
            (["verification=off", "verification=off"], true),
            ([late, LATE], false),
            ([ONE, "end_txn.cell=none"], false),
            (
                [ONE, "end_txn.cell=tv2:complete_commit:abort:current:begin"],
                false,
            ),
            ([ONE, TWO], true),
        ] {
            assert_eq!(
                Setting::agree(&settings(&texts)).is_ok(),
                agree,
                "{texts:?}"
            );
        }
    }
}
