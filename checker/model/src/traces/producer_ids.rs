//! The producer IDs and epochs in the transaction log, record by record, as KIP-939 tabulates them for epoch overflow.

use super::execution::Execution;
use fencepost_spec::trace::Fact;

/// The transaction log's entry for a transactional ID.
#[derive(PartialEq, Eq)]
pub struct ProducerIds<'a> {
    transactional_id: &'a str,
    state: &'a str,
    /// ProducerId and ProducerEpoch.
    current: (&'a str, &'a str),
    previous: &'a str,
    next: Option<(&'a str, &'a str)>,
}

impl<'a> ProducerIds<'a> {
    /// The headings of [`Self::cells`].
    pub const COLUMNS: [&'static str; 7] = [
        "Entry",
        "State",
        "ProducerId",
        "ProducerEpoch",
        "PrevProducerId",
        "NextProducerId",
        "NextProducerEpoch",
    ];

    /// Each version of an entry, with the number of the step that replicated it, which is 0 for the initial state.
    /// Empty unless the run involves a second producer ID for some entry.
    pub fn history(run: &'a Execution) -> Vec<(usize, Self)> {
        let numbers = 0..run.states.len();
        let rows =
            numbers.flat_map(|at| Self::changed(run, at).into_iter().map(move |it| (at, it)));
        let rows = Vec::from_iter(rows);
        match rows.iter().any(|(_, it)| it.has_several()) {
            true => rows,
            false => Vec::new(),
        }
    }

    fn changed(run: &'a Execution, number: usize) -> Vec<Self> {
        let before = run.states[..number].last().map(|it| Self::all(it));
        let mut entries = Self::all(&run.states[number]);
        entries.retain(|it| before.as_ref().is_none_or(|before| !before.contains(it)));
        entries
    }

    fn all(facts: &'a [Fact]) -> Vec<Self> {
        let log = || facts.iter().filter(|it| it.actor == "log");
        let entry = |state: &'a Fact| {
            let id = state.field.strip_suffix(" state")?;
            let pair = |name: &str| {
                let field = format!("{id} {name}");
                log().find(|it| it.field == field)?.value.split_once('/')
            };
            let current = pair("identity")?;
            Some(Self {
                transactional_id: id,
                state: &state.value,
                current,
                // The fact is absent while it equals ProducerId.
                previous: pair("PrevProducerId/LastProducerEpoch")
                    .unwrap_or(current)
                    .0,
                next: pair("next identity"),
            })
        };
        log().filter_map(entry).collect()
    }

    fn has_several(&self) -> bool {
        self.next.is_some() || self.previous != self.current.0
    }

    pub fn cells(&self) -> [&'a str; 7] {
        let ((id, epoch), (next_id, next_epoch)) = (self.current, self.next.unwrap_or(("-", "-")));
        [
            self.transactional_id,
            self.state,
            id,
            epoch,
            self.previous,
            next_id,
            next_epoch,
        ]
    }

    /// The entry on one line, for a chart.
    pub fn summary(&self) -> String {
        let (id, epoch) = self.current;
        let next = self
            .next
            .map(|(id, epoch)| format!(", NextProducerId {id}/{epoch}"));
        format!(
            "{} ProducerId {id}/{epoch}, PrevProducerId {}{}",
            self.transactional_id,
            self.previous,
            next.unwrap_or_default()
        )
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
                "Ongoing 42 32766 42 - -",
                "Ongoing 42 32766 42 73 0",
                "Ongoing 42 32766 42 73 1",
            ]
        );
        assert_eq!(
            history("10_two_phase_overflow.trace"),
            [
                "Ongoing 42 32766 42 73 32765",
                "Ongoing 42 32766 42 73 32766",
                "PrepareCommit 42 32767 73 85 0",
                "CompleteCommit 85 0 73 - -",
            ]
        );
    }

    #[test]
    fn a_run_with_one_producer_id_has_no_history() {
        assert!(history("1_commit.trace").is_empty());
    }
}
