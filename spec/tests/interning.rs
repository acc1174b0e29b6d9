//! A process of its own, because the test uses up the process-wide keys for EndTxn tables.

use fencepost_spec::rules::Rules;
use fencepost_spec::scenario::{RuleSet, named};
use fencepost_spec::types::TransactionVersion::Tv2;
use itertools::iproduct;

#[test]
fn too_many_tables_are_a_parse_error() {
    let rule = Rules::all().find(|it| it.key == "end_txn.cell").unwrap();
    let cells: Vec<_> = rule.others(&Rules::kafka(Tv2)).collect();
    let parse = |a, b| named(&format!("like: smoke;rule: {a};rule: {b}"));
    let first = || parse(&cells[0], &cells[9]).unwrap().rules(RuleSet::Tv2);
    let before = rule.value(&first());
    let error = iproduct!(&cells, &cells).find_map(|(a, b)| parse(a, b).err());
    assert!(error.unwrap().what.contains("too many"));
    assert_eq!(rule.value(&first()), before);
}
