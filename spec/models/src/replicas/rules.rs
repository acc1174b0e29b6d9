//! The rules of replication. A [mutant](super::Mutant) is an edit of them.

use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::TransactionVersion;

#[derive(Clone, Debug)]
pub(super) struct Rules {
    pub protocol: ProtocolRules,
    /// The high watermark advances only past records that every member of the ISR has.
    pub high_watermark_waits_for_isr: bool,
    /// A follower joins the ISR only once it has reached the high watermark.
    pub join_at_high_watermark: bool,
    /// After an election, followers truncate the records that the new leader lacks (KIP-101).
    pub followers_truncate: bool,
    /// A follower adds aborted transactions to its own index.
    pub followers_index_aborts: bool,
    /// The cleaner reads only below the last stable offset.
    pub clean_below_last_stable_offset: bool,
    /// Under `storage.compact_after_replicas`, the cleaner also waits for replicas outside the ISR.
    pub cleaner_waits_outside_isr: bool,
    /// Under `storage.compact_after_replicas`, the cleaners of followers wait too.
    pub follower_cleaners_wait: bool,
    /// Under `storage.compact_after_replicas`, tombstones are retained like markers.
    pub tombstones_wait: bool,
}

impl Rules {
    pub(super) fn kafka(version: TransactionVersion) -> Self {
        Self {
            protocol: ProtocolRules::kafka(version),
            high_watermark_waits_for_isr: true,
            join_at_high_watermark: true,
            followers_truncate: true,
            followers_index_aborts: true,
            clean_below_last_stable_offset: true,
            cleaner_waits_outside_isr: true,
            follower_cleaners_wait: true,
            tombstones_wait: true,
        }
    }
}
