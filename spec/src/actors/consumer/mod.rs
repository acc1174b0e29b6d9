//! A consumer whose fetch takes three steps: the upper bound, the data, then the aborted transactions.
//!
//! SOURCE: KIP-98; `CompletedFetch` (the consumer tracks aborted transactions by producer ID); KAFKA-5376 and
//! KAFKA-9807 for races between the steps.

mod actor;
mod deviations;

use crate::actors::Step;
use crate::actors::partition::{Bound, Partition, Record, read_committed_view};
use crate::protocol::types::*;
use crate::rules::groups::FetchRules;
pub(crate) use actor::ConsumerContext;
use deviations::bug;
use serde::{Deserialize, Serialize};

/// The phase of a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum FetchStage {
    /// Between fetches.
    Idle,
    /// No data was available: the fetch is delayed until the bound advances.
    Parked,
    /// The bound is computed.
    Bounded {
        /// The bound.
        bound: Bound,
        /// Whether the fetch was delayed.
        delayed: bool,
    },
    /// The data below `upper` has been read.
    HasData {
        /// The end of the data.
        upper: Offset,
        /// Whether the fetch was delayed.
        delayed: bool,
    },
}

/// A consumer of one partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Consumer {
    /// The partition that it reads.
    pub partition: PartitionIndex,
    /// Its isolation level.
    pub isolation: IsolationLevel,
    /// Everything below was delivered or filtered.
    pub position: Offset,
    /// The phase of its fetch.
    pub stage: FetchStage,
}

impl Consumer {
    /// A consumer at the start of a partition.
    pub fn new(partition: PartitionIndex, isolation: IsolationLevel) -> Self {
        Self {
            partition,
            isolation,
            position: Offset(0),
            stage: FetchStage::Idle,
        }
    }

    /// The leader computes the bound of the fetch; a fetch with nothing to return is delayed.
    pub fn read_bound(&mut self, partition: &Partition, rules: &FetchRules) -> Step {
        let parked = match self.stage {
            FetchStage::Idle => false,
            FetchStage::Parked => true,
            FetchStage::Bounded { .. } | FetchStage::HasData { .. } => return Step::NotEnabled,
        };
        let Some(bound) = partition.upper_bound(rules, self.isolation) else {
            return Step::NotEnabled;
        };
        if bound.upper > self.position {
            self.stage = FetchStage::Bounded {
                bound,
                delayed: parked,
            };
            Step::Handled
        } else if parked {
            Step::NotEnabled
        } else {
            self.stage = FetchStage::Parked;
            Step::Handled
        }
    }

    /// The leader reads the data below the bound.
    pub fn read_data(&mut self, partition: &Partition, rules: &FetchRules) -> Step {
        let FetchStage::Bounded { bound, delayed } = self.stage else {
            return Step::NotEnabled;
        };
        if !partition.serves_fetches(rules) {
            return Step::NotEnabled;
        }
        let mut upper = bound.upper.min(partition.log_end);
        bug::read_bound_again(rules, partition, bound, &mut upper);
        self.stage = FetchStage::HasData { upper, delayed };
        Step::Handled
    }

    /// The leader adds the aborted list; the consumer filters and delivers.
    pub fn read_aborted(
        &mut self,
        partition: &Partition,
        rules: &FetchRules,
    ) -> Option<List<Record, 6>> {
        let FetchStage::HasData { upper, delayed } = self.stage else {
            return None;
        };
        if !partition.serves_fetches(rules) {
            return None;
        }
        let from = self.position;
        let listed = match self.isolation {
            IsolationLevel::ReadUncommitted => List::new(),
            IsolationLevel::ReadCommitted
                if delayed && bug::delayed_fetch_lists_no_aborts(rules) =>
            {
                List::new()
            }
            IsolationLevel::ReadCommitted if bug::lists_only_earlier_aborts(rules) => {
                partition.aborted_in(from, from)
            }
            IsolationLevel::ReadCommitted => partition.aborted_in(from, upper),
        };
        let data = partition
            .log
            .iter()
            .filter(|r| r.offset >= from && r.offset < upper);
        let delivered = read_committed_view(data, &listed);
        self.position = upper.max(from);
        self.stage = FetchStage::Idle;
        Some(delivered)
    }
}
