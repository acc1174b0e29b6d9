//! The time between a backup and its restore, in which records and group offsets do not age. Retention would otherwise empty an old backup at once.

use std::fmt;
use std::ops::Range;

use fencepost::types::Timestamp;

/// One range of Unix milliseconds for each restore, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Downtime(pub Vec<Range<i64>>);

impl Downtime {
    /// The config of the metadata topic that holds it, as `FROM..TO,...`.
    pub const KEY: &str = "restore.downtime";

    /// Reads the value of [`Self::KEY`].
    pub fn parse(text: Option<&String>) -> Self {
        let ranges = text
            .into_iter()
            .flat_map(|text| text.split(','))
            .filter_map(|range| {
                let (from, to) = range.split_once("..")?;
                Some(from.parse().ok()?..to.parse().ok()?)
            });
        Self(ranges.collect())
    }

    /// The milliseconds of it that follow `time`.
    pub fn since(&self, time: Timestamp) -> i64 {
        let overlap = |range: &Range<i64>| (range.end - range.start.max(time.as_millis())).max(0);
        self.0.iter().map(overlap).sum()
    }
}

impl fmt::Display for Downtime {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ranges = self
            .0
            .iter()
            .map(|range| format!("{}..{}", range.start, range.end));
        out.write_str(&Vec::from_iter(ranges).join(","))
    }
}
