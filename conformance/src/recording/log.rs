//! One partition's log, reconstructed from Produce and Fetch responses.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use super::attempts::Attempts;
use super::event::{Fetched, Pair, Sent, Stored};
use super::floors::{Floor, Floors};
use super::outcomes::Outcomes;

/// The number of batches retained on each side of `known_to`.
const REMEMBERED: usize = 5_000;
/// Markers are written after the EndTxn response, so a Fetch or two may find a consumer blocked on a correct broker.
const STALLED_FETCHES: u64 = 3;

/// What is known of a log.
#[derive(Debug, Default)]
pub(super) struct Log {
    batches: BTreeMap<i64, Stored>,
    /// Everything from the first known batch to here is known.
    known_to: Option<i64>,
    /// First offset of each open transaction below `known_to`.
    open: HashMap<i64, i64>,
    /// Decided transactions below `known_to`.
    decided: VecDeque<Decided>,
    /// The offset of each sequence.
    sequences: HashMap<(Pair, i32), i64>,
    floors: Floors,
    first_acknowledged: Option<i64>,
    /// A high watermark below an acknowledged batch, and that batch's end, until a later Fetch reaches it.
    shortfall: Option<(i64, i64)>,
    /// A high watermark below an earlier one, and that one, until a later Fetch reaches it.
    regression: Option<(i64, i64)>,
    /// The number of batches that were acknowledged without an offset.
    pub(super) without_offset: u64,
    /// The last stable offset of the latest Fetch, if it was below the high watermark.
    blocked_at: Option<i64>,
    /// The offset at which the latest Fetch responses left a consumer without cause, and their number.
    stall: Option<(i64, u64)>,
    /// The first offset that a Fetch skipped, if compaction may have removed it.
    skipped: Option<i64>,
    /// The offsets of the latest fetched batches, whose acknowledgements may come later.
    fetched: BTreeSet<i64>,
    /// The offsets of the acknowledged transactional batches that no Fetch has returned.
    unfetched: BTreeSet<i64>,
    /// The offset of the last acknowledged transactional batch.
    last_transactional: Option<i64>,
    pub(super) attempts: Attempts,
    pub(super) outcomes: Outcomes,
}

/// One partition of a Fetch request.
#[derive(Clone, Copy, Debug)]
pub(super) struct FetchRequest {
    pub committed: bool,
    /// The fetch offset, or an upper bound for it.
    pub from: Option<i64>,
    /// The numbers of the events of the request and its response.
    pub events: (u64, u64),
}

#[derive(Clone, Copy, Debug)]
struct Decided {
    producer: i64,
    first: i64,
    marker: i64,
}

impl Log {
    pub(super) fn sent(&mut self, batch: &Sent) {
        self.attempts.sent(batch, self.floors.latest().acknowledged);
    }

    /// The Produce response with this event number has acknowledged the batch.
    pub(super) fn acknowledged(&mut self, event: u64, batch: &Stored) {
        self.first_acknowledged.get_or_insert(batch.offset);
        if batch.transactional {
            self.last_transactional = self.last_transactional.max(Some(batch.offset));
            if !self.fetched.contains(&batch.offset) {
                self.unfetched.insert(batch.offset);
            }
        }
        if batch.producer.0 >= 0 {
            let floor = Floor {
                acknowledged: batch.last + 1,
                ..Floor::default()
            };
            self.floors.raise(event, floor);
        }
    }

    /// An upper bound for the fetch offset of an incremental request (KIP-227), which omits an unchanged one. A session that is
    /// older than the recording cannot be past the first batch written since.
    pub(super) fn session_offset(&self, highest_requested: i64) -> Option<i64> {
        Some(self.first_acknowledged?.max(highest_requested))
    }

    /// Describes acknowledged batches that were still beyond the high watermark at the last Fetch. A new leader's high watermark
    /// lags for a moment, so this does not prove that they are lost.
    pub(super) fn shortfall(&self) -> Option<String> {
        let (high_watermark, end) = self.shortfall?;
        Some(format!(
            "offsets up to {} were acknowledged, but a later Fetch has high watermark {high_watermark}, and none reaches them: \
             the records are lost (S1), or the leader had just changed",
            end - 1
        ))
    }

    /// Describes a high watermark that went back and stayed there, unless [`Self::shortfall`] does.
    pub(super) fn regression(&self) -> Option<String> {
        let (now, earlier) = self.regression.filter(|_| self.shortfall.is_none())?;
        Some(format!(
            "the high watermark went back from {earlier} to {now}: replicated records are lost, or the leader had just changed"
        ))
    }

    /// Describes acknowledged batches that cannot be looked for in the log.
    pub(super) fn unknown_offsets(&self) -> Option<String> {
        let count = Some(self.without_offset).filter(|it| *it > 0)?;
        Some(format!(
            "Produce succeeded without an offset for {count} of the batches, so their loss would go unnoticed"
        ))
    }

    /// Describes an ended transaction that still blocked consumers at the last Fetch.
    pub(super) fn awaited_marker(&self, is_superseded: impl Fn(Pair) -> bool) -> Option<String> {
        let batch = self.batches.get(&self.blocked_at?)?;
        self.outcomes.awaits_marker(batch, is_superseded(batch.producer)).then(|| {
            format!(
                "the transaction of producer {} from offset {} has ended, but no Fetch shows a marker for it: the marker is late or lost, or the batch came after it",
                batch.producer.0, batch.offset
            )
        })
    }

    /// Counts a checked response that gives its consumer less than it is due. `starved_at` is the fetch offset if the whole
    /// response has no batch: a size limit cannot cause that (KIP-74).
    pub(super) fn note_stall(
        &mut self,
        committed: bool,
        starved_at: Option<i64>,
        response: &Fetched,
        is_superseded: impl Fn(Pair) -> bool,
    ) {
        let (stable, end) = (response.last_stable_offset, response.high_watermark);
        let starved = starved_at.filter(|from| *from < if committed { stable } else { end });
        let blocked = self.blocked_at.filter(|offset| {
            self.batches.get(offset).is_some_and(|batch| {
                self.outcomes
                    .awaits_marker(batch, is_superseded(batch.producer))
                    || !self.outcomes.is_open_below(batch, end)
            })
        });
        self.stall = starved.or(blocked).map(|offset| match self.stall {
            Some((earlier, count)) if earlier == offset => (offset, count + 1),
            Some(_) | None => (offset, 1),
        });
    }

    /// Describes a consumer that made no progress up to the end of the recording.
    pub(super) fn stalled_consumer(&self) -> Option<String> {
        let (offset, count) = self.stall.filter(|(_, count)| *count >= STALLED_FETCHES)?;
        Some(format!(
            "the last {count} Fetch responses block consumers at offset {offset}, where no transaction should be open"
        ))
    }

    /// Describes a batch that blocked consumers at the last Fetch, and that the recording does not show.
    pub(super) fn unexplained_block(&self) -> Option<String> {
        let offset = self.blocked_at?;
        (!self.batches.contains_key(&offset)).then(|| {
            format!(
                "a transaction that the recording does not show blocks consumers at offset {offset}; it is another client's, or it hangs"
            )
        })
    }

    /// Describes the transactional batches, or else the last marker, that no Fetch has returned.
    pub(super) fn unfetched(&self) -> Option<String> {
        if let Some((first, last)) = self.unfetched.first().zip(self.unfetched.last()) {
            let batches = match self.unfetched.len() {
                1 => format!("the transactional batch at offset {first}"),
                count => format!("{count} transactional batches from offset {first} to {last}"),
            };
            return Some(format!(
                "no Fetch returns {batches}, so a loss would go unnoticed"
            ));
        }
        let last = self.batches.get(&self.last_transactional?)?;
        self.outcomes.awaits_marker(last, false).then(|| {
            format!(
                "no Fetch returns the marker of the batch at offset {}",
                last.offset
            )
        })
    }

    /// Describes the gaps that were attributed to compaction.
    pub(super) fn assumed_compaction(&self) -> Option<String> {
        let offset = self.skipped?;
        Some(format!(
            "Fetch responses skip offsets, first {offset}; a recording cannot show whether they were compacted or lost"
        ))
    }

    /// Adds a batch. Returns the newly known deciding markers, in order.
    pub(super) fn insert(&mut self, batch: &Stored) -> Result<Vec<Stored>, String> {
        check_header(batch)?;
        if let Some(known) = self.batches.get(&batch.offset) {
            return if known == batch {
                Ok(Vec::new())
            } else {
                Err(format!(
                    "offset {} holds {}, but earlier held {}",
                    batch.offset,
                    text(batch),
                    text(known)
                ))
            };
        }
        let before = self.batches.range(..batch.offset).next_back();
        if let Some((_, before)) = before.filter(|(_, before)| before.last >= batch.offset) {
            return Err(format!(
                "offset {} is inside {}",
                batch.offset,
                text(before)
            ));
        }
        if batch.sequence >= 0 && batch.producer.0 >= 0 {
            let key = (batch.producer, batch.sequence);
            if let Some(first) = self.sequences.insert(key, batch.offset) {
                return Err(format!(
                    "{} is written twice, at {first} and {} (S6)",
                    text(batch),
                    batch.offset
                ));
            }
        }
        // The first response in a recording need not be for the lowest offset.
        if before.is_none() && self.decided.is_empty() {
            self.known_to = Some(batch.offset);
            self.open.clear();
        }
        self.batches.insert(batch.offset, batch.clone());
        self.outcomes.insert(batch);
        Ok(self.advance())
    }

    fn advance(&mut self) -> Vec<Stored> {
        let mut markers = Vec::new();
        while let Some(batch) = self.known_to.and_then(|at| self.batches.get(&at)).cloned() {
            self.known_to = Some(batch.last + 1);
            match batch.marker {
                Some(_) => {
                    if let Some(first) = self.open.remove(&batch.producer.0) {
                        self.decided.push_back(Decided {
                            producer: batch.producer.0,
                            first,
                            marker: batch.offset,
                        });
                        markers.push(batch);
                    }
                }
                None if batch.transactional && batch.producer.0 >= 0 => {
                    self.open.entry(batch.producer.0).or_insert(batch.offset);
                }
                None => {}
            }
        }
        self.forget();
        markers
    }

    fn forget(&mut self) {
        while self.batches.len() > REMEMBERED {
            let known_to = self.known_to.unwrap_or(0);
            match self.batches.first_key_value() {
                Some((offset, _)) if *offset < known_to => {
                    if let Some((_, old)) = self.batches.pop_first() {
                        self.sequences.remove(&(old.producer, old.sequence));
                        self.outcomes.evict(&old);
                    }
                }
                Some(_) | None => break,
            }
        }
        while self.decided.len() > REMEMBERED {
            self.decided.pop_front();
        }
    }

    /// Checks one partition of a Fetch response, and returns the newly known deciding markers.
    pub(super) fn fetched(
        &mut self,
        request: FetchRequest,
        may_be_compacted: bool,
        response: &Fetched,
    ) -> Result<Vec<Stored>, String> {
        let (committed, floor) = (request.committed, self.floors.before(request.events.0));
        let stable = response.last_stable_offset;
        let mut markers = Vec::new();
        for batch in &response.batches {
            markers.extend(self.insert(batch)?);
            self.attempts.fetched(batch)?;
            self.unfetched.remove(&batch.offset);
            self.fetched.insert(batch.offset);
            if self.fetched.len() > REMEMBERED {
                self.fetched.pop_first();
            }
        }
        self.check_offsets(request.from, may_be_compacted, response)?;
        let bound = if committed {
            stable
        } else {
            response.high_watermark
        };
        if let Some(past) = response.batches.iter().find(|it| it.last >= bound) {
            return Err(format!("{} is returned past the bound {bound}", text(past)));
        }
        if stable > response.high_watermark {
            return Err(format!(
                "the last stable offset {stable} is past the high watermark {} (S11)",
                response.high_watermark
            ));
        }
        if stable >= 0 && stable < floor.last_stable_offset {
            return Err(format!(
                "the last stable offset went back from {} to {stable} (S10)",
                floor.last_stable_offset
            ));
        }
        self.stable(stable, response.high_watermark)?;
        self.outcomes.fetched(committed, response)?;
        let reached = Floor {
            last_stable_offset: stable,
            high_watermark: response.high_watermark,
            ..Floor::default()
        };
        self.floors.raise(request.events.1, reached);
        self.note_watermarks(floor, response);
        Ok(markers)
    }

    fn note_watermarks(&mut self, floor: Floor, response: &Fetched) {
        let (stable, high_watermark) = (response.last_stable_offset, response.high_watermark);
        if (0..floor.acknowledged).contains(&high_watermark) {
            self.shortfall = Some((high_watermark, floor.acknowledged));
        }
        self.shortfall.take_if(|(_, end)| high_watermark >= *end);
        if (0..floor.high_watermark).contains(&high_watermark) {
            self.regression = Some((high_watermark, floor.high_watermark));
        }
        self.regression
            .take_if(|(_, earlier)| high_watermark >= *earlier);
        self.blocked_at = (stable < high_watermark).then_some(stable);
    }

    /// The batches ascend from the fetch offset, without gaps. Size limits may end a response anywhere, and a fetch offset that
    /// retention has passed gets an error.
    fn check_offsets(
        &mut self,
        from: Option<i64>,
        may_be_compacted: bool,
        response: &Fetched,
    ) -> Result<(), String> {
        let mut next = from;
        for (index, batch) in response.batches.iter().enumerate() {
            let expected = next.unwrap_or(batch.offset);
            // Consumers skip what precedes the fetch offset.
            if index > 0 && batch.offset < expected {
                return Err(format!(
                    "offset {} is returned after offset {}",
                    batch.offset,
                    expected - 1
                ));
            }
            if batch.offset > expected {
                if !may_be_compacted {
                    let mut lost = self.batches.range(expected..batch.offset);
                    let lost = lost.find(|(_, it)| it.marker.is_none());
                    let lost = lost.map(|(_, it)| format!(", which held {} (S1)", text(it)));
                    return Err(format!(
                        "offsets {expected} to {} are missing{}",
                        batch.offset - 1,
                        lost.unwrap_or_default()
                    ));
                }
                self.skipped.get_or_insert(expected);
            }
            next = Some(batch.last + 1);
        }
        Ok(())
    }

    /// The last stable offset passes no undecided transaction, nor one whose marker is not replicated.
    fn stable(&self, stable: i64, high_watermark: i64) -> Result<(), String> {
        let passes = |first: i64| first < stable;
        let open = self.open.iter().find(|(_, first)| passes(**first));
        // Its marker may lie anywhere below the high watermark.
        if let Some((producer, first)) = open
            && self.known_to.is_some_and(|at| at >= high_watermark)
        {
            return Err(format!(
                "the last stable offset {stable} is past the open transaction of producer \
                 {producer} from {first} (S11)"
            ));
        }
        let early = self
            .decided
            .iter()
            .rev()
            .take_while(|it| it.marker >= high_watermark)
            .find(|it| passes(it.first));
        match early {
            Some(it) => Err(format!(
                "the last stable offset {stable} is past the transaction of producer {} from {}, \
                 whose marker is at {} (S11)",
                it.producer, it.first, it.marker
            )),
            None => Ok(()),
        }
    }
}

/// Rejects a batch that no log can hold.
fn check_header(batch: &Stored) -> Result<(), String> {
    let (first, last, is_marker) = (batch.offset, batch.last, batch.marker.is_some());
    if first < 0 || !(first..i64::MAX).contains(&last) || is_marker && last != first {
        return Err(format!("{} has offsets {first} to {last}", text(batch)));
    }
    if is_marker && !batch.transactional {
        return Err(format!("{} is not transactional", text(batch)));
    }
    Ok(())
}

fn text(batch: &Stored) -> String {
    let (producer, epoch) = batch.producer;
    match batch.marker {
        Some(true) => format!("a commit marker of ({producer},{epoch})"),
        Some(false) => format!("an abort marker of ({producer},{epoch})"),
        None => format!("data of ({producer},{epoch}) sequence {}", batch.sequence),
    }
}
