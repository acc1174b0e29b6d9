//! The producer IDs and epochs in the transaction log, record by record, as KIP-939 tabulates them for epoch overflow.

use super::execution::Execution;

/// The headings of a row of [`history`].
pub(crate) const COLUMNS: [&str; 5] = [
    "Entry",
    "State",
    "ID/epoch",
    "PrevProducerId",
    "NextProducerId",
];

/// Each version of an entry, with the number of the step that replicated it, which is 0 for the initial state.
/// Empty unless the run involves a second producer ID for some entry.
pub(crate) fn history(run: &Execution) -> Vec<(usize, [String; 5])> {
    let (mut rows, mut has_several) = (Vec::<(usize, [String; 5])>::new(), false);
    for (number, state) in run.actors.iter().enumerate() {
        for (id, entry) in state.log.committed.iter().enumerate() {
            let Some(entry) = entry else { continue };
            has_several |= entry.next.is_some() || entry.prev_producer_id != entry.producer_id;
            let cells = [
                format!("id {id}"),
                format!("{:?}", entry.state),
                entry.identity().to_string(),
                entry.prev_producer_id.0.to_string(),
                entry.next.map_or("-".to_owned(), |next| next.to_string()),
            ];
            let previous = rows.iter().rfind(|(_, known)| known[0] == cells[0]);
            if previous.is_none_or(|(_, known)| *known != cells) {
                rows.push((number, cells));
            }
        }
    }
    if has_several { rows } else { Vec::new() }
}
