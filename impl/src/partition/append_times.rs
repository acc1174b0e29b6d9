//! When a log's records were appended, on the broker's clock.
//!
//! A client chooses its records' timestamps, and a backfill's are already older than any retention period. So nothing expires
//! before its period has also passed since the append.

use std::fmt;
use std::ops::Range;

use super::ProducerState;
use crate::types::{Offset, Timestamp};

/// The recent past has this many spans, so a producer may outlive its expiration time by the inverse fraction.
const RECENT_SPANS: i64 = 16;

/// Upper bounds of the append times, for ranges of offsets. Records outside them age by their timestamps alone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct AppendTimes {
    /// Disjoint, and in the order of their offsets.
    spans: Vec<Span>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Span {
    offsets: Range<Offset>,
    latest: Timestamp,
}

impl AppendTimes {
    /// The time of an append that recovery has repeated without a clock. Such records do not age until [`Self::date`].
    pub const UNDATED: Timestamp = Timestamp::from_millis(i64::MAX);

    /// Records an append at the end of the log. Any records that had these or later offsets were truncated.
    pub fn record(&mut self, offsets: Range<Offset>, time: Timestamp) {
        if offsets.is_empty() {
            return;
        }
        let kept = self
            .spans
            .partition_point(|span| span.offsets.start < offsets.start);
        self.spans.truncate(kept);
        if let Some(last) = self.spans.last_mut() {
            last.offsets.end = last.offsets.end.min(offsets.start);
        }
        self.spans.push(Span {
            offsets,
            latest: time,
        });
    }

    /// Whether the last append is [`Self::UNDATED`].
    #[must_use]
    pub fn is_undated(&self) -> bool {
        let last = self.spans.last();
        last.is_some_and(|span| span.latest == Self::UNDATED)
    }

    /// Lets the undated records age from `now`.
    pub fn date(&mut self, now: Timestamp) {
        for span in &mut self.spans {
            if span.latest == Self::UNDATED {
                span.latest = now;
            }
        }
    }

    /// Bounds the size by merging neighbouring spans: those older than `period_ms`, and those within a small fraction of it.
    /// A span that begins at an offset for which `is_boundary` holds stays apart from its predecessor.
    pub fn merge(&mut self, now: Timestamp, period_ms: i64, is_boundary: impl Fn(Offset) -> bool) {
        let slot = |span: &Span| {
            let is_recent = now.millis_since(span.latest) < period_ms;
            is_recent.then(|| span.latest.as_millis() / (period_ms / RECENT_SPANS).max(1))
        };
        self.spans.dedup_by(|next, span| {
            if slot(span) != slot(next) || is_boundary(next.offsets.start) {
                return false;
            }
            span.offsets.end = next.offsets.end;
            span.latest = span.latest.max(next.latest);
            true
        });
    }

    /// A time by which all of these offsets had been appended, if any of them is known.
    #[must_use]
    pub fn latest(&self, offsets: Range<Offset>) -> Option<Timestamp> {
        let first = self
            .spans
            .partition_point(|span| span.offsets.end <= offsets.start);
        self.spans[first..]
            .iter()
            .take_while(|span| span.offsets.start < offsets.end)
            .map(|span| span.latest)
            .max()
    }

    /// The time from which a producer counts as idle. Its markers have the broker's time anyway.
    #[must_use]
    pub fn idle_since(&self, producer: &ProducerState) -> Timestamp {
        let last = producer.batches.last();
        let appended =
            last.and_then(|batch| self.latest(batch.last_offset..batch.last_offset.plus(1)?));
        appended.map_or(producer.last_timestamp, |time| {
            time.max(producer.last_timestamp)
        })
    }

    /// Reads what [`fmt::Display`] writes: `START..END@MILLIS` for each span, separated by commas.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let offset = |text: &str| Offset::from_wire(text.parse().ok()?);
        let mut times = Self::default();
        for span in text.split_terminator(',') {
            let (offsets, millis) = span.split_once('@')?;
            let (start, end) = offsets.split_once("..")?;
            let time = Timestamp::from_millis(millis.parse().ok()?);
            times.record(offset(start)?..offset(end)?, time);
        }
        Some(times)
    }
}

impl fmt::Display for AppendTimes {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, Span { offsets, latest }) in self.spans.iter().enumerate() {
            let separator = if index == 0 { "" } else { "," };
            let (start, end) = (offsets.start.get(), offsets.end.get());
            write!(out, "{separator}{start}..{end}@{}", latest.as_millis())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const PERIOD_MS: i64 = 160;

    proptest! {
        /// Against the exact time of every offset.
        #[test]
        fn a_record_expires_after_its_period_and_at_most_one_span_later(
            appends in prop::collection::vec((1..4_i64, 0..25_i64), 1..80),
        ) {
            let (mut times, mut exact) = (AppendTimes::default(), Vec::new());
            let mut now = Timestamp::from_millis(0);
            for (records, pause_ms) in appends {
                now = now.plus_millis(pause_ms);
                let start = exact.len() as i64;
                exact.extend((0..records).map(|_| now));
                times.record(Offset::new(start)..Offset::new(start + records), now);
                times.merge(now, PERIOD_MS, |_| false);
                prop_assert!(times.spans.len() as i64 <= RECENT_SPANS + 2);
                for (offset, appended) in (0..).zip(&exact) {
                    let bound = times.latest(Offset::new(offset)..Offset::new(offset + 1)).unwrap();
                    prop_assert!(bound >= *appended);
                    let is_close = bound.millis_since(*appended) < PERIOD_MS / RECENT_SPANS;
                    prop_assert!(is_close || now.millis_since(bound) >= PERIOD_MS);
                }
            }
            prop_assert_eq!(AppendTimes::parse(&times.to_string()), Some(times));
        }
    }

    #[test]
    fn an_append_replaces_the_times_of_truncated_records() {
        let mut times = AppendTimes::parse("0..5@1,5..9@2").unwrap();
        times.record(Offset::new(3)..Offset::new(4), Timestamp::from_millis(7));
        assert_eq!(times.to_string(), "0..3@1,3..4@7");
    }
}
