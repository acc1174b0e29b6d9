//! Appends to the leader's log, and responds once the record is replicated.

use super::deviations::{bug, repair};
use super::{Partition, Record, RecordKind, Waiting};
use crate::actors::Out;
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::rules::ProtocolRules;

impl Partition {
    /// Appends a record and updates the producer state.
    pub(crate) fn append(&mut self, rules: &ProtocolRules, record: Record) -> Offset {
        let offset = self.log_end;
        let record = Record { offset, ..record };
        self.log_end = Offset(offset.0 + 1);
        self.log.push(record);
        if !self.pace.replica_behind {
            self.high_watermark = self.log_end;
        }
        if !self.pace.apply_lag || repair::append_applies_record(rules) {
            self.applied = self.log_end;
        }
        self.remember(rules, &record);
        if record.transactional || matches!(record.kind, RecordKind::Marker(_)) {
            self.wipe_guards(rules, &record);
        }
        offset
    }

    /// Sends a response once `offset` is replicated.
    pub(crate) fn respond_when_replicated(
        &mut self,
        rules: &ProtocolRules,
        offset: Offset,
        response: Message,
        out: &mut Out,
    ) {
        if offset < self.high_watermark || bug::acknowledges_before_replication(rules) {
            out.send(response);
        } else {
            self.waiting.push(Waiting {
                offset,
                answer: response,
            });
        }
    }
}
