//! Short labels for steps, in Kafka's terms.

use super::Line;

impl Line {
    /// The label in stateright's Explorer, such as `EndTxn commit 42/7`.
    #[doc(hidden)]
    pub fn label(&self) -> String {
        self.label_with(&["error", "result", "state", "identity", "partition"])
    }

    /// Kafka's name for the request, and the values of these fields.
    #[doc(hidden)]
    pub fn label_with(&self, fields: &[&str]) -> String {
        let verb = self
            .field("request")
            .unwrap_or(self.verb.trim_end_matches("_answer"));
        let name = match verb {
            "init_producer_id" => "InitProducerId",
            "add_partitions_to_txn" | "add_partition_by_broker" | "verify" => "AddPartitionsToTxn",
            "verify_partition" => "AddPartitionsToTxn (verify only)",
            "add_offsets_to_txn" => "AddOffsetsToTxn",
            "end_txn" => "EndTxn",
            "produce" => "Produce",
            "fetch" => "Fetch",
            "heartbeat" => "ConsumerGroupHeartbeat",
            "write_txn_markers" => "WriteTxnMarkers",
            "txn_offset_commit" => "TxnOffsetCommit",
            "offset_commit" => "OffsetCommit",
            "offset_fetch" => "OffsetFetch",
            "append_txn_record" => "log append",
            "compact" => "log compaction",
            "promote" => "leader change",
            "commit_record" => "record replicated",
            other => other,
        };
        let mut label = name.replace('_', " ");
        if self.verb.ends_with("_answer") {
            label += " response";
        }
        label.extend(
            fields
                .iter()
                .filter_map(|key| self.field(key))
                .map(|it| format!(" {it}")),
        );
        label.extend(
            self.field("sequence")
                .filter(|_| self.verb == "produce")
                .map(|it| format!(" sequence {it}")),
        );
        if self.field("keep_prepared_txn").is_some() {
            label += " keepPreparedTxn";
        }
        label.extend(self.field("txn").map(|it| format!(" ({it})")));
        // These tell the variations of an extended fault apart.
        for (key, value) in &self.fields {
            if ["fails", "pause", "keeps", "in_place", "group", "rejected"].contains(&&**key)
                || value == "deposed"
            {
                label += &format!(", {key}={value}");
            }
        }
        label
    }
}
