//! Extracts evidence from the tables of `kafka-transactions.sh`.

use super::incident::{Incident, OpenTransaction, Transaction};
use super::rows::Row;

/// Reads a table: list, describe, describe-producers or find-hanging. The partition of describe-producers is named by its
/// command line alone.
pub(super) fn read(rows: &[Row], queried: &str, incident: &mut Incident) {
    for row in rows {
        let number = |name| row.number(name);
        if let (Some(id), Some(state)) = (row.text("TransactionalId"), row.text("TransactionState"))
        {
            // In wrapped output, unrelated text may follow the partitions.
            let is_partition = |it: &&str| {
                let number = it.rsplit_once('-').map(|(_, number)| number);
                number.is_some_and(|it| it.parse::<u32>().is_ok())
            };
            let partitions = |it: &str| {
                let names = it.split(',').map(str::trim).filter(is_partition);
                names.map(str::to_owned).collect()
            };
            let last = row
                .text("TopicPartitions")
                .and_then(|list| list.rsplit(',').next());
            incident.is(Transaction {
                id: id.to_owned(),
                state: state.to_owned(),
                producer: number("ProducerId"),
                epoch: number("ProducerEpoch"),
                timeout_ms: number("TransactionTimeoutMs"),
                started_ms: number("CurrentTransactionStartTimeMs"),
                updated_ms: None,
                open_for_ms: number("TransactionDurationMs"),
                partitions: row.text("TopicPartitions").map(partitions),
                may_omit_partitions: last.is_some_and(|name| !is_partition(&name)),
                is_dumped: false,
            });
        }
        let mut held = OpenTransaction {
            partition: queried.to_owned(),
            producer: number("ProducerId"),
            epoch: number("ProducerEpoch"),
            from: number("CurrentTransactionStartOffset").or(number("StartOffset")),
            written_ms: number("LastTimestamp"),
            open_for_ms: number("Duration(min)").map(|it| it.saturating_mul(60_000)),
            ..OpenTransaction::default()
        };
        if let (Some(topic), Some(partition)) = (row.text("Topic"), row.text("Partition")) {
            held.partition = format!("{topic}-{partition}");
            held.is_hanging = true;
        }
        if held.from.is_some() {
            incident.holds(held);
        }
    }
}
