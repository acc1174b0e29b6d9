//! The producer IDs and epochs in the transaction log, record by record, as KIP-939 tabulates them for epoch overflow.

use super::execution::Execution;
use fencepost_spec::actors::coordinator::TransactionMetadata;

/// The transaction log's entry for a transactional ID.
pub struct ProducerIds {
    transactional_id: usize,
    entry: TransactionMetadata,
}

impl ProducerIds {
    /// The headings of [`Self::cells`].
    pub const COLUMNS: [&'static str; 5] = [
        "Entry",
        "State",
        "ID/epoch",
        "PrevProducerId",
        "NextProducerId",
    ];

    /// Each version of an entry, with the number of the step that replicated it, which is 0 for the initial state.
    /// Empty unless the run involves a second producer ID for some entry.
    pub fn history(run: &Execution) -> Vec<(usize, Self)> {
        let mut rows: Vec<(usize, Self)> = Vec::new();
        for (number, state) in run.actors.iter().enumerate() {
            for (transactional_id, entry) in state.log.committed.iter().enumerate() {
                let Some(entry) = *entry else { continue };
                let row = Self {
                    transactional_id,
                    entry,
                };
                let previous = rows
                    .iter()
                    .rfind(|(_, known)| known.transactional_id == transactional_id);
                if previous.is_none_or(|(_, known)| known.cells() != row.cells()) {
                    rows.push((number, row));
                }
            }
        }
        if !rows.iter().any(|(_, row)| row.has_several()) {
            rows.clear();
        }
        rows
    }

    fn has_several(&self) -> bool {
        self.entry.next.is_some() || self.entry.prev_producer_id != self.entry.producer_id
    }

    pub fn cells(&self) -> [String; 5] {
        [
            format!("id {}", self.transactional_id),
            format!("{:?}", self.entry.state),
            self.entry.identity().to_string(),
            self.entry.prev_producer_id.0.to_string(),
            self.entry
                .next
                .map_or("-".to_owned(), |next| next.to_string()),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traces::{Trace, replay};

    fn history(name: &str) -> Vec<String> {
        let trace = Trace::read(name.as_ref()).expect("a built-in trace");
        let run = replay(&trace).expect("it replays").execution;
        let rows = ProducerIds::history(&run).into_iter();
        rows.map(|(_, it)| it.cells()[1..].join(" ")).collect()
    }

    #[test]
    fn the_tour_shows_the_overflow_example_of_kip_939() {
        assert_eq!(
            history("9_two_phase_takeover.trace")[2..],
            [
                "Ongoing 42/32766 42 -",
                "Ongoing 42/32766 42 73/0",
                "Ongoing 42/32766 42 73/1",
            ]
        );
        assert_eq!(
            history("10_two_phase_overflow.trace"),
            [
                "Ongoing 42/32766 42 73/32765",
                "Ongoing 42/32766 42 73/32766",
                "PrepareCommit 42/32767 73 85/0",
                "CompleteCommit 85/0 73 -",
            ]
        );
    }

    #[test]
    fn a_run_with_one_producer_id_has_no_history() {
        assert!(history("1_commit.trace").is_empty());
    }
}
