//! Group loading: after the group's broker stops, the next leader of the offsets partition replays its log.
//!
//! SOURCE: KIP-98; Redpanda #10669 (nothing is served before the whole log is read). Members and
//! generation are in the log too: a restart does not change them.

use super::{Group, Staged};
use crate::actors::Out;
use crate::actors::partition::{Partition, Record, RecordKind, marker_response};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{Message, WriteTxnMarkers};
use crate::protocol::short_list::ShortList;
use crate::protocol::types::*;
use crate::rules::groups::GroupRules;

impl Group {
    /// Drops all in-memory state and fails unacknowledged markers, so that they are resent.
    pub fn unload(&mut self, out: &mut Out) {
        self.retain_tombstone();
        self.committed = Payload(0);
        self.staged.retain(|it| it.is_tombstone());
        for marker in std::mem::take(&mut self.unapplied) {
            out.send(not_leader_response(&marker));
        }
    }

    /// Hands the tombstone of an expired offset to the next leader, unless a queued commit follows it in the log. The model's
    /// log has only transactional records, so the tombstone is pending until [`Self::load`] applies it.
    pub(crate) fn retain_tombstone(&mut self) {
        let has_expired = self.committed == Payload(0) && !self.ghost_published.is_empty();
        let mut queued = self.unapplied.iter();
        let is_overwritten = self.staged.iter().any(|it| it.decided)
            && queued.any(|it| it.result == TransactionResult::Commit);
        if has_expired && !is_overwritten {
            self.staged.push(Staged::TOMBSTONE);
            self.staged.sort_short();
        }
    }

    /// Replays the offsets partition: transactional offset commits and their markers.
    pub fn load_offsets(&mut self, rules: &GroupRules, partition: &Partition) {
        self.ghost_published.clear();
        for (at, record) in partition.log.iter().enumerate() {
            self.replay(rules, record, &partition.log[..at]);
        }
        if let Some(at) = self.staged.iter().position(Staged::is_tombstone) {
            self.staged.remove(at);
            self.committed = Payload(0);
        }
        self.staged.sort_short();
    }

    fn replay(&mut self, rules: &GroupRules, record: &Record, applied: &[Record]) {
        match record.kind {
            RecordKind::Emptied => {}
            RecordKind::Data => {
                let id = record.identity.producer_id;
                self.staged.retain(|s| s.identity.producer_id != id);
                self.staged.push(Staged {
                    identity: record.identity,
                    offset: record.payload,
                    decided: false,
                    ghost: record.ghost,
                });
            }
            RecordKind::Marker(result) => {
                let is_decided = |staged: &Staged| staged.is_decided_by(rules, record.identity);
                let Some(at) = self.staged.iter().position(is_decided) else {
                    return;
                };
                let staged = self.staged.remove(at);
                if result == TransactionResult::Commit {
                    self.commit(rules, &staged, applied);
                }
            }
        }
    }
}

fn not_leader_response(marker: &WriteTxnMarkers) -> Message {
    marker_response(marker, ErrorCode::NotLeaderOrFollower)
}
