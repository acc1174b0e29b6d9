//! Where a fetch can differ from Kafka 4.4.0. Under Kafka's rules, each function returns false or `None`, and changes nothing.

use crate::actors::partition::{Bound, Partition};
use crate::protocol::types::Offset;
use crate::rules::groups::FetchRules;

/// Injected bugs. Each mutant turns on one of them; a KAFKA number means that Kafka once had it.
pub(super) mod bug {
    use super::*;

    /// KAFKA-9807: a bound that was the high watermark is read again with the data.
    pub(crate) fn read_bound_again(
        rules: &FetchRules,
        partition: &Partition,
        bound: Bound,
        upper: &mut Offset,
    ) {
        if !rules.single_bound && bound.at_high_watermark {
            *upper = partition.high_watermark;
        }
    }

    /// KAFKA-5376: a delayed fetch returns no aborted transactions.
    pub(crate) fn delayed_fetch_lists_no_aborts(rules: &FetchRules) -> bool {
        !rules.aborted_list_when_delayed
    }

    /// A fetch lists only the aborted transactions that began before its first offset.
    pub(crate) fn lists_only_earlier_aborts(rules: &FetchRules) -> bool {
        !rules.aborted_list_full_range
    }
}
