//! The producer IDs and epochs that are tried, and why they represent all others.
//!
//! A step behaves alike on two inputs if every comparison that it makes has the same result on both.
//!
//! - **Producer IDs** are only copied and tested for equality. A coordinator's step involves at most five: the record's three,
//!   the request's and a fresh one. Every pattern of equalities among the first four is tried.
//! - **The coordinator** reads at most three epochs: the request's, the record's, and either its next or its last one. It
//!   compares them with each other and with 0 and 32767, after adding at most one. Sort the three between those ends. Shrinking every gap above 2 to 2, except the
//!   largest, changes no comparison, and leaves each epoch within 6 of an end.
//! - **The partition** only orders epochs. A case has at most four, so four values between the two ends give every order.
//!
//! The numbers inside `ProducerId` and `ProducerEpoch` are private, so any other operation needs one of their methods. The test
//! below pins each use of those, and a new one has to be checked against this argument.

use fencepost::types::{ProducerEpoch, ProducerId};
use fencepost_proof::{Value, pair};

/// Includes both ends of the range, and two IDs with equal low halves. The last is the one that the coordinator allocates.
pub(crate) const PRODUCER_IDS: [ProducerId; 5] = [
    ProducerId::new(0),
    ProducerId::MAX,
    ProducerId::new(1 << 32),
    ProducerId::new(1),
    ProducerId::new(1000),
];

pub(crate) const PARTITION_EPOCHS: [i16; 6] = [0, 1, 2, 32765, 32766, 32767];

pub(crate) fn coordinator_epochs() -> impl Iterator<Item = ProducerEpoch> + Clone {
    (0..=6)
        .chain(i16::MAX - 6..=i16::MAX)
        .map(ProducerEpoch::new)
}

/// Numbers [`PRODUCER_IDS`] from 1. Any other ID, or none, follows them.
pub(crate) fn of_id(id: Option<ProducerId>) -> u8 {
    1 + PRODUCER_IDS
        .iter()
        .take_while(|it| Some(**it) != id)
        .count() as u8
}

pub(crate) fn of_pair(
    id: impl Into<Option<ProducerId>>,
    epoch: impl Into<Option<ProducerEpoch>>,
) -> Value {
    pair(of_id(id.into()), ProducerEpoch::to_wire(epoch.into()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::Path;

    /// Ways to reach the number in a producer ID or an epoch, or to compute another one.
    const OPERATIONS: [&str; 12] = [
        ".get()",
        "::get",
        "_wire",
        "Id::new",
        "Epoch::new",
        ".next()",
        "::next",
        "raised(",
        "to_string",
        "format!",
        ".hash(",
        "is_next_epoch(",
    ];
    const ORDERINGS: [&str; 8] = [
        " < ", " > ", " <= ", " >= ", ".min(", ".max(", "cmp(", "sort",
    ];

    #[test]
    fn production_code_has_only_the_operations_that_the_argument_covers() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../impl/src");
        let coordinator = fs::read_dir(root.join("coordinator")).expect("the directory exists");
        let coordinator = coordinator.map(|entry| entry.expect("an entry").path());
        let partition = [
            "append",
            "produce",
            "producer_state",
            "verification",
            "write_txn_markers",
        ];
        let partition = partition.map(|name| root.join(format!("partition/{name}.rs")));
        let mut found = BTreeSet::new();
        // The allocator of producer IDs only supplies the fresh one.
        for path in coordinator
            .chain(partition)
            .filter(|it| it.is_file() && !it.ends_with("producer_ids.rs"))
        {
            let source = fs::read_to_string(&path).expect("a source file");
            let code = source
                .split("#[cfg(test)]\nmod tests {")
                .next()
                .unwrap_or_default();
            for line in code
                .lines()
                .map(str::trim)
                .filter(|line| !line.starts_with("//"))
            {
                let has = |words: &[&str]| words.iter().any(|word| line.contains(word));
                if has(&OPERATIONS) || (has(&ORDERINGS) && has(&["producer_id", "(id", " id "])) {
                    found.insert(format!(
                        "{}: {line}",
                        path.strip_prefix(&root).expect("a source").display()
                    ));
                }
            }
        }
        // A further method or constant would be an operation that is not searched for.
        let types = fs::read_to_string(root.join("types.rs")).expect("a source file");
        for block in types.split("\nimpl ").filter(|it| {
            it.lines()
                .next()
                .is_some_and(|head| head.contains("Producer"))
        }) {
            let lines = block.lines().take_while(|line| *line != "}").map(str::trim);
            let code = lines.filter(|line| line.len() > 1 && !line.starts_with(['/', '#']));
            found.extend(code.map(|line| format!("types.rs: {line}")));
        }
        let found = Vec::from_iter(found).join("\n") + "\n";
        assert!(
            found == include_str!("../operations.txt"),
            "check this against the argument, then save it as operations.txt:\n{found}"
        );
    }
}
