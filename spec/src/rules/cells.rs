//! Overrides of single cells of EndTxn's decision table.

use super::EndTxnRules;
use super::compat::{self, Changed};
use crate::end_txn_table::{EndTxnCell, EndTxnRow};

impl EndTxnRules {
    /// Adds an override.
    pub(crate) fn change_cell(&mut self, (cell, row): Changed) {
        let mut cells = compat::of(self.cell);
        cells.insert(cell, row);
        self.cell = compat::rule(cells);
    }

    /// The override of a cell; `None` where Kafka's row applies.
    pub(crate) fn changed_row(&self, cell: EndTxnCell) -> Option<EndTxnRow> {
        compat::row(self.cell, cell)
    }
}

#[cfg(test)]
mod tests {
    use crate::end_txn_table::{EndTxnCell, EndTxnRow};
    use crate::rules::{Rules, Setting};
    use crate::scenario::{RuleSet, named};
    use crate::types::TransactionVersion::Tv2;

    fn settings(texts: &[&str]) -> Vec<Setting> {
        let read = |text: &&str| Setting::read(text).unwrap_or_else(|error| panic!("{error}"));
        texts.iter().map(read).collect()
    }

    fn changed(texts: &[&str]) -> Rules {
        let mut rules = Rules::kafka(Tv2);
        settings(texts).iter().for_each(|it| it.apply(&mut rules));
        rules
    }

    const LATE: &str = "later.late_commit_is_fenced=on";
    const ONE: &str = "end_txn.cell=tv2:complete_commit:abort:current:already_done";
    const TWO: &str = "end_txn.cell=tv2:empty:abort:current:already_done";

    #[test]
    fn cells_are_changed_beside_each_other() {
        let all = [ONE, LATE, TWO];
        let rules = changed(&all);
        let differs = |cell: &EndTxnCell| rules.end_txn.changed_row(*cell).is_some();
        assert_eq!(EndTxnCell::all().filter(differs).count(), 3);
        // In any order, and as one text, they are the same rules.
        assert_eq!(changed(&[TWO, ONE, LATE]), rules);
        let [written] = &Setting::between(&Rules::kafka(Tv2), &rules)[..] else {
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
            let mut rules = Rules::kafka(Tv2);
            rules.end_txn.change_cell((cell, EndTxnRow::AlreadyDone));
            format!(
                "rule: {}\n",
                Setting::between(&Rules::kafka(Tv2), &rules)[0]
            )
        });
        let entry =
            named(&format!("like: smoke\n{}", lines.collect::<String>())).expect("a scenario");
        let rules = entry.rules(RuleSet::Tv2).end_txn;
        assert!(
            EndTxnCell::all().all(|cell| rules.changed_row(cell) == Some(EndTxnRow::AlreadyDone))
        );
    }

    #[test]
    fn a_rule_that_takes_back_another_is_refused() {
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
