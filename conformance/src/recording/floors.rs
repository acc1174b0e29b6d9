//! The offsets that a partition's Fetch responses must reach. A request is bound only by the responses before it, and an
//! incremental one (KIP-227) does not list its partitions, so the floor is looked up when the response names one.

use std::collections::VecDeque;

/// The number of changes that are retained. An older request has no floor.
const RETAINED: usize = 1_000;

/// What a Fetch must reach, given the responses before its request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Floor {
    pub last_stable_offset: i64,
    pub high_watermark: i64,
    /// The end of the last acknowledged batch with a producer ID. Other batches may have been sent with `acks=1`.
    pub acknowledged: i64,
}

/// A partition's floor over time: the number of each event that raised it, and its value from then on.
#[derive(Debug, Default)]
pub(super) struct Floors(VecDeque<(u64, Floor)>);

impl Floors {
    pub(super) fn latest(&self) -> Floor {
        self.before(u64::MAX)
    }

    pub(super) fn before(&self, event: u64) -> Floor {
        let earlier = self.0.partition_point(|(at, _)| *at < event);
        earlier
            .checked_sub(1)
            .map_or_else(Floor::default, |last| self.0[last].1)
    }

    /// Raises each offset that is below that of `to`.
    pub(super) fn raise(&mut self, event: u64, to: Floor) {
        let latest = self.latest();
        let raised = Floor {
            last_stable_offset: latest.last_stable_offset.max(to.last_stable_offset),
            high_watermark: latest.high_watermark.max(to.high_watermark),
            acknowledged: latest.acknowledged.max(to.acknowledged),
        };
        if raised != latest {
            self.0.push_back((event, raised));
        }
        if self.0.len() > RETAINED {
            self.0.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(high_watermark: i64) -> Floor {
        Floor {
            high_watermark,
            ..Floor::default()
        }
    }

    #[test]
    fn a_request_is_bound_by_the_highest_response_before_it() {
        let mut floors = Floors::default();
        for (event, high_watermark) in [(2, 5), (4, 3), (6, 8)] {
            floors.raise(event, at(high_watermark));
        }
        assert_eq!(
            [1, 3, 5, 7].map(|it| floors.before(it)),
            [0, 5, 5, 8].map(at)
        );
    }
}
