//! Drops, repeats, reorders or truncates the items of a list.

use fastrand::Rng;

use crate::evidence::history::Batch;

/// Applies one corruption.
pub(crate) fn corrupt<T: Clone>(rng: &mut Rng, items: &mut Vec<T>) {
    if items.is_empty() {
        return;
    }
    let at = rng.usize(..items.len());
    let near = (at + rng.usize(1..4)).min(items.len());
    match rng.u8(..6) {
        0..3 => drop(items.remove(at)),
        3 => items.insert(near, items[at].clone()),
        4 => {
            let item = items.remove(at);
            items.insert(near.min(items.len()), item);
        }
        _ => items.truncate(at),
    }
}

/// A corrupt copy of a log. If the broker itself wrote it so, its offsets are consecutive; if storage altered it, they are not.
pub(crate) fn corrupt_log(rng: &mut Rng, log: &[Batch]) -> Vec<Batch> {
    let mut corrupted = log.to_vec();
    corrupt(rng, &mut corrupted);
    if rng.u8(..3) > 0 {
        let mut next = log[0].offset;
        for batch in &mut corrupted {
            batch.offset = next;
            next = batch.end();
        }
    }
    corrupted
}
