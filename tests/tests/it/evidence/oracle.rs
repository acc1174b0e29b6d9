//! What a log means, from KIP-98's definitions. It shares no code with the tools.

use crate::evidence::history::Batch;

/// The marker that decides the batch at this index.
pub(crate) fn marker_of(log: &[Batch], index: usize) -> Option<&Batch> {
    let producer = log[index].producer.0;
    let mut later = log[index..].iter();
    later.find(|it| it.producer.0 == producer && it.marker.is_some())
}

/// The number of batches below the last stable offset.
pub(crate) fn stable(log: &[Batch]) -> usize {
    let is_open = |at: &usize| log[*at].is_transactional() && marker_of(log, *at).is_none();
    (0..log.len()).find(is_open).unwrap_or(log.len())
}

/// The batches that a `read_committed` consumer receives, per producer: Kafka promises no order between producers.
pub(crate) fn committed(log: &[Batch]) -> Vec<usize> {
    let is_committed = |at: &usize| marker_of(log, *at).is_none_or(|it| it.marker == Some(true));
    let visible = (0..stable(log)).filter(is_committed).map(|at| log[at]);
    by_producer(visible.filter(|it| it.marker.is_none()).collect())
}

/// The names of the transactional batches. Others have no guarantee, since they may have been sent with `acks=1`.
pub(crate) fn by_producer(mut batches: Vec<Batch>) -> Vec<usize> {
    batches.retain(Batch::is_transactional);
    batches.sort_by_key(|it| it.producer.0);
    batches.iter().map(|it| it.name).collect()
}

/// Whether some other history of a correct broker has this log, with every transaction ended. No tool can then suspect it.
pub(crate) fn is_plausible(log: &[Batch]) -> bool {
    let is_consecutive = log.windows(2).all(|it| it[0].end() == it[1].offset);
    is_consecutive
        && stable(log) == log.len()
        && (0..log.len()).all(|at| may_follow(&log[..at], &log[at]))
}

fn may_follow(before: &[Batch], batch: &Batch) -> bool {
    let own = || before.iter().filter(|it| it.producer.0 == batch.producer.0);
    let Some(previous) = own().next_back().filter(|_| batch.is_transactional()) else {
        return true;
    };
    let epoch = own().map(|it| it.producer.1).max().unwrap_or(0);
    let (bump, is_open) = (batch.producer.1 - epoch, previous.marker.is_none());
    if batch.marker.is_some() {
        return !is_open || (0..=1).contains(&bump);
    }
    let expected = match own().rfind(|it| it.marker.is_none() && it.producer == batch.producer) {
        Some(last) => last.sequence + last.count,
        // The epoch may have begun before the log start offset.
        None if own().all(|it| it.producer == batch.producer) => batch.sequence,
        None => 0,
    };
    match is_open {
        true => bump == 0 && batch.sequence == expected,
        // A producer whose state has expired may start again at 0.
        false => bump >= 0 && [0, expected].contains(&batch.sequence),
    }
}
