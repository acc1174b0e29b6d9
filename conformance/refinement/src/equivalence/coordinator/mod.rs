//! Shows by induction that the model's coordinator and production's are bisimilar, for one transactional ID.
//!
//! 1. Both load a record that satisfies the invariant in `records`, or none. That is a *start state*.
//! 2. Both get every input in `inputs`, and must produce the same response, appended record and markers. Each appended record
//!    must satisfy the invariant.
//! 3. Step 2 is repeated in every pair of states that follows: during an append, after its failure, and between the markers.
//! 4. A path ends only in a pair that was compared before, or that equals a start state in every field.
//!
//! No execution can therefore leave the compared pairs, however long it is. The states themselves are never translated.
//!
//! `domain` explains why a few producer IDs and epochs represent all others. A special case for one epoch would defeat that
//! argument, so a sweep also takes the first steps from a few records at each of the 32,768 epochs.

mod append_errors;
mod inputs;
mod model;
mod pair;
mod production;
mod records;
mod search;
mod several_partitions;
mod text;

use super::setting::Setting;
use super::summary::Summary;
use fencepost::error_code::ErrorCode;
use search::Search;

#[derive(Clone, Copy, Debug)]
pub(super) enum Method {
    Induction,
    Sweep,
    SeveralPartitions,
}

impl Method {
    pub(super) const ALL: [Self; 3] = [Self::Induction, Self::Sweep, Self::SeveralPartitions];
}

pub(super) fn bounds() -> String {
    format!(
        "Executions of any length, by induction: one transactional ID, every log record and request, all {} error codes for \
         an append or a marker, and up to {} partitions in a request, in any order.",
        ErrorCode::ALL.len() - 1,
        several_partitions::PARTITIONS
    )
}

pub(super) fn check(setting: &Setting, method: Method) -> Summary {
    let mut search = Search::new(setting);
    let level = setting.level;
    let result = match method {
        Method::Induction => {
            let records = records::representatives(level).into_iter().map(Some);
            let mut starts = [None].into_iter().chain(records);
            starts.try_for_each(|record| search.induct(record))
        }
        Method::Sweep => records::at_every_epoch(level).try_for_each(|it| search.sweep(it)),
        Method::SeveralPartitions => several_partitions::check(setting, &mut search.counts),
    };
    Summary {
        difference: result.err().map(|difference| *difference),
        ..search.counts
    }
}
