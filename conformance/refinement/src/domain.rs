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
//! below pins each use of those, and each use of the numbers in the model's coordinator. A new one has to be checked against this
//! argument.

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

/// Whether these epochs are the shrunk form of their class: sorted between 0 and 32767, they leave only one gap above 2.
pub(crate) fn is_representative(mut epochs: [i16; 3]) -> bool {
    epochs.sort_unstable();
    let [low, middle, high] = epochs;
    let gaps = [low, middle - low, high - middle, i16::MAX - high];
    gaps.iter().filter(|gap| **gap > 2).count() == 1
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
    use std::path::{Path, PathBuf};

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

    /// The model's numbers are public fields.
    const MODEL_OPERATIONS: [&str; 6] = [
        "epoch.0",
        "producer_id.0",
        "ProducerEpoch(",
        " ProducerId(",
        ".next()",
        "::next",
    ];

    fn files_in(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
        let entries = fs::read_dir(directory).expect("the directory exists");
        let paths = entries.map(|entry| entry.expect("an entry").path());
        paths.filter(|path| path.is_file())
    }

    /// The lines outside comments and tests that have one of these operations, or that order producer IDs.
    fn uses(path: &Path, operations: &[&str]) -> Vec<String> {
        let source = fs::read_to_string(path).expect("a source file");
        let code = source.split("#[cfg(test)]\nmod tests {").next();
        let mut found = Vec::new();
        for line in code.unwrap_or_default().lines().map(str::trim) {
            let has = |words: &[&str]| words.iter().any(|word| line.contains(word));
            let orders_ids = has(&ORDERINGS) && has(&["producer_id", "(id", " id "]);
            if !line.starts_with("//") && (has(operations) || orders_ids) {
                found.push(line.to_owned());
            }
        }
        found
    }

    #[test]
    fn the_code_has_only_the_operations_that_the_argument_covers() {
        let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let root = repository.join("impl/src");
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
        let coordinator = files_in(&root.join("coordinator"));
        let coordinator = coordinator.filter(|it| !it.ends_with("producer_ids.rs"));
        for path in coordinator.chain(partition) {
            let name = path.strip_prefix(&root).expect("a source").display();
            let lines = uses(&path, &OPERATIONS);
            found.extend(lines.iter().map(|line| format!("{name}: {line}")));
        }
        let model = files_in(&repository.join("spec/src/actors/coordinator"));
        for path in model.chain([repository.join("spec/src/protocol/transaction_metadata.rs")]) {
            let lines = uses(&path, &MODEL_OPERATIONS);
            found.extend(lines.iter().map(|line| format!("model: {line}")));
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
