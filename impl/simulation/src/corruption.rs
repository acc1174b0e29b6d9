//! Flips a bit in a stored file.

use bytes::Bytes;
use fencepost::batch::scan;
use fencepost_storage::{Disk, Random, SimDisk};
use itertools::Itertools;

use crate::reference::Reference;
use crate::swarm::pick;

/// The faults that [`corrupt`] injects: one for each kind of file, by the end of its name, and one for all other files.
pub(crate) const CORRUPTIONS: [&str; 8] = [
    "corrupt .log",
    "corrupt .index",
    "corrupt .timeindex",
    "corrupt .txnindex",
    "corrupt .snapshot",
    "corrupt /checkpoint",
    "corrupt journal",
    "corrupt other file",
];

fn fault_in(path: &str) -> &'static str {
    let [by_ending @ .., journal, other] = CORRUPTIONS;
    let rooted = format!("/{path}");
    let fault = by_ending
        .into_iter()
        .find(|it| rooted.ends_with(&it["corrupt ".len()..]));
    fault.unwrap_or(if path.ends_with(".wal") {
        journal
    } else {
        other
    })
}

/// Returns the fault and its location. Each kind of file is equally likely, however few bytes it has.
pub(crate) fn corrupt(
    disk: &SimDisk,
    reference: &Reference,
    random: &mut Random,
) -> (&'static str, String) {
    let mut files = disk.files();
    let segments = Vec::from_iter(
        files
            .iter()
            .filter(|it| it.0.ends_with(".log"))
            .map(|it| it.0.clone()),
    );
    // A log whose records are all deleted may still have segments, which recovery removes.
    let emptied = Vec::from_iter(reference.live().flat_map(|topic| {
        let bounds = topic.logs.iter().map(|it| it.bounds.latest());
        let empty = bounds.positions(|it| it.start == it.end);
        empty.map(|index| format!("topics/{}-{index}", topic.id))
    }));
    // The snapshot of an empty log cannot be rebuilt. Storage's tests show that the broker then does not start.
    let is_last_copy = |path: &str| {
        let dir = path
            .strip_suffix(".snapshot")
            .and_then(|it| it.rsplit_once('/'));
        dir.is_some_and(|(dir, _)| {
            emptied.iter().any(|it| it == dir)
                || !segments.iter().any(|it| it.starts_with(&format!("{dir}/")))
        })
    };
    files.retain(|(path, length)| *length > 0 && !is_last_copy(path));
    let faults = files.iter().map(|(path, _)| fault_in(path)).unique();
    // Segments hold most of the data.
    let faults = faults.flat_map(|it| vec![it; if it == CORRUPTIONS[0] { 3 } else { 1 }]);
    let fault = pick(random, &faults.collect_vec());
    files.retain(|(path, _)| fault_in(path) == fault);
    let (path, length) = pick(random, &files);
    let offset = match path.ends_with(".log") {
        true => in_segment(disk, &path, random),
        false => None,
    };
    // A journal file is mostly unused.
    let front = pick(random, &[length, length.min(3000)]);
    let offset = offset.unwrap_or_else(|| random.below(front));
    // A small change is the hardest to detect.
    let bits = pick(random, &[2, 8]);
    let bit = random.below(bits);
    disk.flip_bits(&path, offset, 1 << bit);
    (fault, format!("{path} at bit {bit} of byte {offset}"))
}

/// A byte of a batch, often one outside its checksum.
fn in_segment(disk: &SimDisk, path: &str, random: &mut Random) -> Option<u64> {
    const UNCHECKED: u64 = 17;
    let file = disk.open(path).ok()?;
    let bytes = file.read_vec(file.len().ok()? as usize, 0).ok()?;
    let batches = scan(Bytes::from(bytes)).batches;
    if batches.is_empty() {
        return None;
    }
    let number = random.below(batches.len() as u64) as usize;
    let start: usize = batches[..number].iter().map(|it| it.bytes().len()).sum();
    let whole = batches[number].bytes().len() as u64;
    // Byte 7 is the lowest of the base offset.
    let (low, high) = pick(random, &[(0, UNCHECKED), (7, 8), (0, whole)]);
    Some(start as u64 + low + random.below(high - low))
}
