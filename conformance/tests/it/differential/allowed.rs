//! The accepted differences from Apache Kafka. The table in `README.md` is generated from this list.

use std::fs;
use std::ops::Deref;

use serde_json::{Value, json};

use crate::differential::client::{CLOSED, Request};
use crate::differential::compare::Difference;
use crate::differential::records::CONTROL;
use crate::differential::value::{any_array, find, has_repeated_entry, int, items};

pub(super) struct Allowed {
    pub case: &'static str,
    kind: Kind,
    kafka: &'static str,
    fencepost: &'static str,
    reason: &'static str,
    pub covers: fn(&Case) -> bool,
}

/// `README.md` describes only the differences that matter to an application.
#[derive(Clone, Copy, PartialEq)]
enum Kind {
    ValidRequest,
    /// Clients treat both responses alike.
    Equivalent,
    /// No correct client sends the request.
    InvalidRequest,
    /// Each broker reports its own value.
    LocalValue,
}

/// UNKNOWN_SERVER_ERROR, CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, INVALID_REQUIRED_ACKS, INVALID_TIMESTAMP and INVALID_RECORD.
pub(super) const INVALID_BATCH: &[i64] = &[-1, 2, 10, 21, 32, 87];

pub(super) const ALLOWED: &[Allowed] = &[
    Allowed {
        case: "Error messages",
        kind: Kind::LocalValue,
        kafka: "its own wording",
        fencepost: "its own wording, or none",
        reason: "Clients act on the error code, and Kafka's wording changes between releases.",
        covers: |it| it.field.ends_with("ErrorMessage"),
    },
    Allowed {
        case: "ApiVersions: APIs",
        kind: Kind::ValidRequest,
        kafka: "also lists the other APIs of share groups, and those of streams groups, KRaft, quota changes, delegation tokens and client metrics",
        fencepost: "does not list them",
        reason: "They are not implemented. Clients report an unsupported API.",
        covers: |it| {
            it.is("ApiVersions", "ApiKeys")
                && matches!(int(&it.kafka["ApiKey"]), 38..=41 | 49 | 64 | 71..=73 | 76..)
        },
    },
    Allowed {
        case: "ApiVersions: newest versions",
        kind: Kind::ValidRequest,
        kafka: "ListOffsets 11, OffsetCommit 10, OffsetFetch 10, ApiVersions 5, DescribeLogDirs 5, DeleteGroups 3, AddRaftVoter 1",
        fencepost: "one version less",
        reason: "Clients negotiate the version. OffsetCommit and OffsetFetch then use topic names instead of topic IDs.",
        covers: |it| {
            it.is("ApiVersions", "ApiKeys.MaxVersion")
                && it.has_key(&["2", "8", "9", "18", "35", "42", "80"])
                && int(&it.kafka) == int(&it.fencepost) + 1
        },
    },
    Allowed {
        case: "ApiVersions: features",
        kind: Kind::ValidRequest,
        kafka: "also lists the features of KRaft, eligible leader replicas, share groups and streams groups; the epoch is a metadata log offset",
        fencepost: "`transaction.version`, and `group.version` fixed at 1; the epoch is a counter",
        reason: "Listing a feature would claim to implement it. Clients only require that the epoch grows.",
        covers: |it| {
            let is_implemented =
                |name: &Value| name == "transaction.version" || name == "group.version";
            it.is("ApiVersions", "FinalizedFeaturesEpoch")
                || it.is("ApiVersions", "MinVersion") && it.has_key(&["group.version"])
                || it.errors("UpdateFeatures", &[0], &[95])
                    && find(&it.request.body, "Feature").contains(&json!("group.version"))
                    && find(&it.request.body, "MaxVersionLevel").contains(&json!(0))
                || it.is("ApiVersions", "Features")
                    && it.fencepost.is_null()
                    && !find(&it.kafka, "Name").iter().any(is_implemented)
        },
    },
    Allowed {
        case: "Metadata that auto-creates a topic",
        kind: Kind::ValidRequest,
        kafka: "UNKNOWN_TOPIC_OR_PARTITION; a retry finds the topic",
        fencepost: "returns the topic at once, so a client that does not retry fails only on Kafka",
        reason: "Creation is synchronous. The client gets what its retry would get from Kafka.",
        covers: |it| {
            it.errors("Metadata", &[3], &[0]) && it.request.body["AllowAutoTopicCreation"] != false
        },
    },
    Allowed {
        case: "The leader epoch of a recreated topic",
        kind: Kind::ValidRequest,
        kafka: "0",
        fencepost: "higher than the deleted topic's",
        reason: "A consumer with a position in the deleted topic would otherwise skip records of the new one.",
        covers: |it| {
            let is_epoch =
                it.is("Metadata", "LeaderEpoch") || it.is("DescribeTopicPartitions", "LeaderEpoch");
            is_epoch && !it.is_after_restart && it.kafka == 0 && int(&it.fencepost) > 0
        },
    },
    Allowed {
        case: "A request lists a topic without partitions, or repeats an entry",
        kind: Kind::ValidRequest,
        kafka: "echoes, merges or omits the entry, depending on the API; Produce appends only a partition's last entry",
        fencepost: "may echo an entry that Kafka merges or omits, or the reverse; Produce appends every entry",
        reason: "Every partition in the request has a result, and no acknowledged batch is dropped.",
        covers: |it| {
            let body = &it.request.body;
            let is_irregular = has_repeated_entry(body)
                || any_array(body, |name, all| {
                    all.is_empty()
                        && (name.starts_with("Partition")
                            || name == "Topics" && it.request.api == "WriteTxnMarkers")
                });
            is_irregular && it.is_missing_element()
        },
    },
    Allowed {
        case: "Produce: a duplicate batch in a CreateTime topic",
        kind: Kind::ValidRequest,
        kafka: "`LogAppendTimeMs` is the batch's maximum timestamp",
        fencepost: "-1, as for the original",
        reason: "The protocol specifies -1 for CreateTime. With Kafka's value, clients report a wrong timestamp for the other records.",
        covers: |it| {
            it.is("Produce", "LogAppendTimeMs") && it.kafka.is_number() && it.fencepost == -1
        },
    },
    Allowed {
        case: "Produce: a batch that reuses a sequence number of an ended transaction, or of a batch with other records",
        kind: Kind::ValidRequest,
        kafka: "acknowledges it without writing it if it matches one of the last five batches, and otherwise OUT_OF_ORDER_SEQUENCE_NUMBER",
        fencepost: "UNKNOWN_PRODUCER_ID",
        reason: "The transaction would commit without the batch. With this error, librdkafka can abort and continue.",
        covers: |it| it.errors("Produce", &[0, 45], &[59]),
    },
    Allowed {
        case: "Produce: a first sequence number above 0, from a producer that the partition does not know",
        kind: Kind::ValidRequest,
        kafka: "writes the batch",
        fencepost: "NOT_ENOUGH_REPLICAS, and writes its retry",
        reason: "The batch could overtake a rejected earlier one.",
        covers: |it| {
            let sequences = find(&it.request.body, "BaseSequence");
            it.errors("Produce", &[0], &[19]) && sequences.iter().any(|it| int(it) > 0)
        },
    },
    Allowed {
        case: "WriteTxnMarkers from a client that would split a live transaction or raise an epoch",
        kind: Kind::ValidRequest,
        kafka: "writes the marker",
        fencepost: "INVALID_TXN_STATE",
        reason: "The transaction would be committed in one partition and aborted in another.",
        covers: |it| it.is("WriteTxnMarkers", "ErrorCode") && it.kafka == 0 && it.fencepost == 48,
    },
    Allowed {
        case: "Produce: `LogStartOffset` of a rejected batch",
        kind: Kind::Equivalent,
        kafka: "set for some errors, -1 for others",
        fencepost: "-1",
        reason: "Its purpose is to interpret UNKNOWN_PRODUCER_ID, which Kafka never returns (KIP-360), and for which Fencepost sets it.",
        covers: |it| it.is("Produce", "LogStartOffset") && it.error_code != 0 && it.fencepost == -1,
    },
    Allowed {
        case: "Produce: an invalid transactional batch",
        kind: Kind::InvalidRequest,
        kafka: "verifies the transaction first; from version 12 that adds the partition to it",
        fencepost: "validates the batch first, and adds no partition",
        reason: "Both reject the batch. The client then resends the records or aborts, which works on both.",
        covers: |it| it.errors("Produce", &[47, 48, 49, 120], INVALID_BATCH),
    },
    Allowed {
        case: "Produce: an invalid batch or `acks` value, together with a second error",
        kind: Kind::InvalidRequest,
        kafka: "one of the errors",
        fencepost: "may report the other",
        reason: "Both reject the batch with an error that applies to it.",
        covers: |it| {
            let has_two_defects = it.changed(&[
                "Acks",
                "Base",
                "CrcIsValid",
                "Entries",
                "LastOffsetDelta",
                "Producer",
                "Record",
                "Key=null",
            ]);
            has_two_defects && it.errors("Produce", &[10, 49, 76, 87], &[2, 10, 21, 47, 87])
        },
    },
    Allowed {
        case: "Produce: offset deltas that are not consecutive from 0",
        kind: Kind::ValidRequest,
        kafka: "stores an uncompressed batch; UNKNOWN_SERVER_ERROR for a compressed one",
        fencepost: "INVALID_RECORD",
        reason: "Consumers of such a batch would see repeated or out-of-range offsets.",
        covers: |it| {
            it.changed(&["OffsetDelta"])
                && it.is_status()
                && (it.fencepost == 87 || it.fencepost == CLOSED)
        },
    },
    Allowed {
        case: "Produce: a timestamp near -2^63",
        kind: Kind::InvalidRequest,
        kafka: "INVALID_TIMESTAMP, because its age overflows",
        fencepost: "accepted, like any other old timestamp",
        reason: "`message.timestamp.before.max.ms` is unlimited by default.",
        covers: |it| {
            it.changed(&["BaseTimestamp=-922", "TimestampDelta=-922"])
                && it.is_status()
                && (it.kafka == 32 || it.kafka == CLOSED)
        },
    },
    Allowed {
        case: "InitProducerId or WriteTxnMarkers with a negative ID or epoch, or a transaction version, that the protocol does not define",
        kind: Kind::InvalidRequest,
        kafka: "treats it as an ordinary value, or fails with UNKNOWN_SERVER_ERROR",
        fencepost: "INVALID_REQUEST",
        reason: "No broker issues such a value, and it must not reach a log.",
        covers: |it| {
            (it.is("InitProducerId", "ErrorCode") || it.is("WriteTxnMarkers", "ErrorCode"))
                && it.fencepost == 42
                && it.changed(&["ProducerId=-", "ProducerEpoch=-", "TransactionVersion"])
        },
    },
    Allowed {
        case: "An undefined isolation level",
        kind: Kind::InvalidRequest,
        kafka: "UNKNOWN_SERVER_ERROR",
        fencepost: "closes the connection and logs the value",
        reason: "Both reject the request, which is malformed.",
        covers: |it| {
            it.changed(&["IsolationLevel"])
                && it.fencepost == CLOSED
                && find(&it.kafka, "ErrorCode").contains(&json!(-1))
        },
    },
    Allowed {
        case: "Fetch with a negative byte limit",
        kind: Kind::InvalidRequest,
        kafka: "UNKNOWN_SERVER_ERROR",
        fencepost: "treats the limit as 0",
        reason: "Kafka's error is an unhandled exception.",
        covers: |it| it.changed(&["MaxBytes=-", "PartitionMaxBytes=-"]),
    },
    Allowed {
        case: "Fetch without aborted transactions, or without records",
        kind: Kind::Equivalent,
        kafka: "`AbortedTransactions` is null or empty, depending on the code path",
        fencepost: "sometimes a list where Kafka's is null",
        reason: "Either way the consumer has nothing to filter.",
        covers: |it| {
            it.is("Fetch", "AbortedTransactions")
                && it.kafka.is_null()
                && (it.fencepost == json!([]) || it.parent["Records"] == json!([]))
        },
    },
    Allowed {
        case: "Fetch: aborted transactions without a record in the response",
        kind: Kind::Equivalent,
        kafka: "may list those that start later, or that compaction has emptied",
        fencepost: "may omit them",
        reason: "Consumers use the list only to filter the returned records.",
        covers: |it| {
            let is_part = |batch: &Value| {
                batch["ProducerId"] == it.kafka["ProducerId"]
                    && int(&batch["BaseOffset"]) >= int(&it.kafka["FirstOffset"])
                    && int(&batch["Attributes"]) & CONTROL == 0
                    && batch["RecordCount"] != 0
                    && find(&it.fencepost_parent["Records"], "BaseOffset")
                        .contains(&batch["BaseOffset"])
            };
            it.is("Fetch", "AbortedTransactions")
                && it.kafka.is_object()
                && it.fencepost.is_null()
                && !items(&it.parent["Records"]).iter().any(is_part)
        },
    },
    Allowed {
        case: "Compaction removes the first record of a batch",
        kind: Kind::Equivalent,
        kafka: "`BaseTimestamp` becomes that of the first remaining record, or -1",
        fencepost: "keeps `BaseTimestamp`",
        reason: "It is only the base of the deltas. Every record's timestamp is the same.",
        covers: |it| {
            it.is("Fetch", "BaseTimestamp")
                && it.kafka.is_number()
                && it.parent["Entries"][0]["Offset"] != it.parent["BaseOffset"]
        },
    },
    Allowed {
        case: "Compaction removes the last record of a transaction",
        kind: Kind::Equivalent,
        kafka: "sets the marker's delete horizon in a later pass",
        fencepost: "sets it in the same pass",
        reason: "The marker still outlives its records by `delete.retention.ms`.",
        covers: |it| {
            it.parent["Attributes"] == 0x30
                && (it.is("Fetch", "Attributes") && it.fencepost == 0x70
                    || it.is("Fetch", "BaseTimestamp") && it.fencepost == "delete horizon")
        },
    },
    Allowed {
        case: "Fetch of records from before a restart",
        kind: Kind::Equivalent,
        kafka: "reads to the end of the segment or the byte limit",
        fencepost: "may stop before the records written since, which leaves more of `MaxBytes` to later partitions",
        reason: "A fetch may return any prefix, and the next one continues from there.",
        covers: |it| {
            let is_later_batch = int(&it.kafka["LeaderEpoch"]) > 0
                && it.keys.last().is_some_and(|index| index != "0");
            let shares_limit = it.kafka.is_null() && items(&it.request.body["Topics"]).len() > 1;
            it.is_after_restart && it.is("Fetch", "Records") && (is_later_batch || shares_limit)
        },
    },
    Allowed {
        case: "Fetch: a transaction marker in a LogAppendTime topic",
        kind: Kind::Equivalent,
        kafka: "has the LogAppendTime attribute",
        fencepost: "does not",
        reason: "A marker's timestamp is the broker's time either way, and consumers do not return markers.",
        covers: |it| it.is("Fetch", "Attributes") && it.kafka == 0x38 && it.fencepost == 0x30,
    },
    Allowed {
        case: "ListOffsets for the maximum timestamp after DeleteRecords",
        kind: Kind::ValidRequest,
        kafka: "may return a deleted record",
        fencepost: "considers only records from the log start offset",
        reason: "A deleted record cannot be fetched.",
        covers: |it| {
            // The workloads never truncate partition 0 of topic `a`.
            let is_intact =
                matches!(&it.keys[..], [topic, index] if topic.ends_with("-a") && index == "0");
            it.is("ListOffsets", "")
                && !it.is_status()
                && !is_intact
                && find(&it.request.body, "Timestamp") == [-3]
        },
    },
    Allowed {
        case: "IncrementalAlterConfigs with an undefined operation",
        kind: Kind::InvalidRequest,
        kafka: "UNKNOWN_SERVER_ERROR",
        fencepost: "INVALID_REQUEST",
        reason: "Both reject it, and the specific error names the cause.",
        covers: |it| {
            it.changed(&["ConfigOperation"]) && it.errors("IncrementalAlterConfigs", &[-1], &[42])
        },
    },
    Allowed {
        case: "OffsetFetch of a committed leader epoch below -1",
        kind: Kind::InvalidRequest,
        kafka: "returns it unchanged",
        fencepost: "-1",
        reason: "Every negative value means that the epoch is unknown.",
        covers: |it| {
            it.is("OffsetFetch", "CommittedLeaderEpoch")
                && int(&it.kafka) < -1
                && it.fencepost == -1
        },
    },
    Allowed {
        case: "DescribeGroups during a rebalance that interrupted another",
        kind: Kind::ValidRequest,
        kafka: "empty member assignments",
        fencepost: "the last completed assignments",
        reason: "Assignments are final only in a Stable group, and both report the state.",
        covers: |it| {
            it.is("DescribeGroups", "MemberAssignment")
                && it.kafka == ""
                && it.parent["MemberMetadata"] == ""
        },
    },
    Allowed {
        case: "DescribeConfigs with `IncludeDocumentation`",
        kind: Kind::ValidRequest,
        kafka: "the text of its manual",
        fencepost: "null",
        reason: "The field is optional and only displayed.",
        covers: |it| it.is("DescribeConfigs", "Documentation") && it.fencepost.is_null(),
    },
    Allowed {
        case: "DescribeConfigs of a dynamic broker setting",
        kind: Kind::ValidRequest,
        kafka: "keeps the case and spaces that were sent, in synonyms and cluster-wide values",
        fencepost: "the normalized value",
        reason: "Both spellings parse to the same value.",
        covers: |it| {
            let sent = it.kafka.as_str().map(|sent| sent.trim().to_lowercase());
            it.is("DescribeConfigs", "Value") && sent.is_some_and(|sent| it.fencepost == sent)
        },
    },
    Allowed {
        case: "Without an authorizer, an ACL request with an UNKNOWN enum value",
        kind: Kind::InvalidRequest,
        kafka: "closes the connection",
        fencepost: "SECURITY_DISABLED, as for every ACL request",
        reason: "Both reject it.",
        covers: |it| {
            it.change.ends_with("=0")
                && it.kafka == CLOSED
                && find(&it.fencepost, "ErrorCode").contains(&json!(54))
        },
    },
    Allowed {
        case: "CreateAcls with ANY or MATCH, or a SCRAM credential with an empty salted password",
        kind: Kind::InvalidRequest,
        kafka: "UNKNOWN_SERVER_ERROR",
        fencepost: "INVALID_REQUEST, or UNACCEPTABLE_CREDENTIAL",
        reason: "Both reject it, and the specific error names the cause.",
        covers: |it| {
            it.errors("CreateAcls", &[-1], &[42])
                || it.errors("AlterUserScramCredentials", &[-1], &[93])
        },
    },
    Allowed {
        case: "ListConfigResources: broker loggers",
        kind: Kind::ValidRequest,
        kafka: "one for each broker",
        fencepost: "none",
        reason: "Log levels cannot be read or changed through the protocol.",
        covers: |it| {
            it.is("ListConfigResources", "ConfigResources") && it.kafka["ResourceType"] == 8
        },
    },
    Allowed {
        case: "DescribeLogDirs: the size of an internal topic",
        kind: Kind::LocalValue,
        kafka: "its own",
        fencepost: "its own",
        reason: "It depends on how each coordinator batches and compacts its records.",
        covers: |it| {
            it.is("DescribeLogDirs", "PartitionSize")
                && it.has_key(&["__consumer_offsets", "__transaction_state"])
        },
    },
    Allowed {
        case: "DescribeLogDirs: `TotalBytes` and `UsableBytes`",
        kind: Kind::LocalValue,
        kafka: "those of its volume",
        fencepost: "those of its volume",
        reason: "Free space changes between the two responses, and the volumes may differ.",
        covers: |it| {
            it.is("DescribeLogDirs", "Bytes") && int(&it.kafka) > 0 && int(&it.fencepost) > 0
        },
    },
    Allowed {
        case: "ConsumerGroupHeartbeat with a regex: the member epoch",
        kind: Kind::Equivalent,
        kafka: "one epoch for joining, and another once it has resolved the regex in the background",
        fencepost: "one epoch, because it resolves the regex in the request",
        reason: "Clients adopt any epoch, and the assignments are equal.",
        covers: |it| {
            it.is("ConsumerGroupHeartbeat", "MemberEpoch")
                && it.request.body["SubscribedTopicRegex"].is_string()
                && int(&it.kafka) == int(&it.fencepost) + 1
        },
    },
    Allowed {
        case: "TxnOffsetCommit of a KIP-848 member behind the group epoch, for a partition that it does not hold",
        kind: Kind::ValidRequest,
        kafka: "accepts it",
        fencepost: "ILLEGAL_GENERATION, or from v6 STALE_MEMBER_EPOCH",
        reason: "Another member may have processed the same records (fix F8). Kafka returns this error after the member's next epoch change.",
        covers: |it| {
            // The workloads' KIP-848 members have such IDs. Lockstep checks exactly when this rule applies.
            let member = it.request.body["MemberId"].as_str();
            it.errors("TxnOffsetCommit", &[0], &[22, 113])
                && member.is_some_and(|it| it.starts_with('~'))
        },
    },
    Allowed {
        case: "EndTxn v5 with the previous epoch, after a transaction that ended under TV1",
        kind: Kind::ValidRequest,
        kafka: "takes it for a retry: returns the current epoch, or INVALID_TXN_STATE for the other result",
        fencepost: "PRODUCER_FENCED",
        reason: "Its sender is fenced, and could write and commit with its successor's epoch.",
        // Lockstep checks exactly when this rule applies.
        covers: |it| it.request.version >= 5 && it.errors("EndTxn", &[0, 48], &[90]),
    },
    Allowed {
        case: "InitProducerId that expects an epoch of an unknown transactional ID",
        kind: Kind::ValidRequest,
        kafka: "creates the ID",
        fencepost: "PRODUCER_FENCED",
        reason: "Its sender may have been fenced before the ID was deleted.",
        covers: |it| {
            it.errors("InitProducerId", &[0], &[47, 90])
                && int(&it.request.body["ProducerEpoch"]) >= 0
                && it.changed(&["TransactionalId"])
        },
    },
    Allowed {
        case: "EndTxn v5 that commits with the epoch of a transaction that was just aborted",
        kind: Kind::ValidRequest,
        kafka: "INVALID_TXN_STATE",
        fencepost: "TRANSACTION_ABORTABLE",
        reason: "After a timeout, its sender can abort and continue (KAFKA-20785).",
        covers: |it| it.request.version >= 5 && it.errors("EndTxn", &[48], &[120]),
    },
    Allowed {
        case: "InitProducerId that expects an old epoch while a transaction is open",
        kind: Kind::ValidRequest,
        kafka: "aborts the transaction, and returns CONCURRENT_TRANSACTIONS",
        fencepost: "PRODUCER_FENCED",
        reason: "Its sender is fenced, and must not abort its successor's transaction.",
        covers: |it| {
            it.errors("InitProducerId", &[51], &[47, 90])
                && int(&it.request.body["ProducerEpoch"]) >= 0
        },
    },
    Allowed {
        case: "An epoch bump that is retried after a restart or an election, at epoch 32766, twice across a producer ID rotation, or after its own TV1 abort",
        kind: Kind::ValidRequest,
        kafka: "PRODUCER_FENCED, or UNKNOWN_SERVER_ERROR at that epoch",
        fencepost: "returns the bumped epoch",
        reason: "Its sender is healthy (KAFKA-20357).",
        covers: |it| {
            it.errors("InitProducerId", &[47, 90], &[0])
                && int(&it.request.body["ProducerEpoch"]) >= 0
        },
    },
    Allowed {
        case: "DescribeQuorum: offsets and the voter's port",
        kind: Kind::LocalValue,
        kafka: "those of the metadata log and the controller",
        fencepost: "those of the replicated journal and the peer listener",
        reason: "The two quorums replicate different logs.",
        covers: |it| {
            let fields = ["HighWatermark", "LogEndOffset", "Port"];
            fields.iter().any(|field| it.is("DescribeQuorum", field)) && int(&it.fencepost) > 0
        },
    },
    Allowed {
        case: "AddRaftVoter or RemoveRaftVoter with a directory ID of zero, or AddRaftVoter with a voter's node ID",
        kind: Kind::ValidRequest,
        kafka: "INVALID_REQUEST, or DUPLICATE_VOTER",
        fencepost: "zero matches any directory, and a new directory replaces an unreachable voter",
        reason: "An operator can replace a lost disk in one step, without knowing directory IDs.",
        covers: |it| {
            let is_zero = it.changed(&["VoterDirectoryId=null"]);
            let is_invalid = it.errors("AddRaftVoter", &[42], &[7])
                || it.errors("RemoveRaftVoter", &[42], &[127]);
            is_zero && is_invalid || it.errors("AddRaftVoter", &[126], &[7])
        },
    },
    Allowed {
        case: "AddRaftVoter whose listener is not named like the controller's",
        kind: Kind::InvalidRequest,
        kafka: "INVALID_REQUEST",
        fencepost: "uses the first listener",
        reason: "A member has only one peer address.",
        covers: |it| it.changed(&["Name"]) && it.errors("AddRaftVoter", &[42], &[7]),
    },
    Allowed {
        case: "RemoveRaftVoter of the only voter, or of a negative node ID",
        kind: Kind::InvalidRequest,
        kafka: "VOTER_NOT_FOUND for the first, INVALID_REQUEST for the second",
        fencepost: "the reverse",
        reason: "Both reject it.",
        covers: |it| match int(&it.request.body["VoterId"]) {
            1 => it.errors("RemoveRaftVoter", &[127], &[42]),
            id => id < 0 && it.errors("RemoveRaftVoter", &[42], &[127]),
        },
    },
    Allowed {
        case: "EndQuorumEpoch",
        kind: Kind::ValidRequest,
        kafka: "closes the connection, because only controllers serve it",
        fencepost: "a cluster member lists it and transfers leadership, with Alter on the cluster",
        reason: "Kafka has no request that moves a quorum's leader.",
        covers: |it| {
            it.request.api == "EndQuorumEpoch" && it.kafka == CLOSED
                || it.is("ApiVersions", "ApiKeys") && it.fencepost["ApiKey"] == 54
        },
    },
];

/// Known differences that the workloads avoid, because the brokers' states or designs diverge.
const AVOIDED: &[[&str; 4]] = &[
    [
        "A group's first JoinGroup is rejected for its protocols, or its first commit for its metadata size",
        "leaves an empty group behind",
        "creates no group",
        "The group has no member or offset, and Kafka's next expiry check removes it.",
    ],
    [
        "A consumer rejoins under its member ID with another instance ID",
        "returns an empty assignment",
        "returns the member's assignment",
        "A rejoining member must accept either, and each partition still has one owner.",
    ],
    [
        "Produce: a transactional batch with a negative sequence",
        "remembers that sequence and rejects the producer's next valid batch",
        "accepts the next valid batch",
        "Both reject the invalid batch, and it should not affect later ones.",
    ],
    [
        "A clean restart while a producer's record timestamps are older than `producer.id.expiration.ms`",
        "expires the producer when it loads the snapshot",
        "keeps it for that time after its last append",
        "A retry across the restart is still deduplicated.",
    ],
    [
        "Altering a log level, or a broker setting outside [the dynamic ones](../../../../docs/reference/commands-and-settings.md#change-a-setting)",
        "applies some at run time",
        "rejects the change, and describes the setting as read-only",
        "They configure Java classes, thread pools and listeners. A restart applies those that exist here.",
    ],
    [
        "An out-of-range cluster-wide setting that the broker overrides",
        "may accept it",
        "rejects it",
        "It would take effect when the override is removed.",
    ],
    [
        "DescribeClientQuotas with an invalid filter",
        "an error",
        "no quotas",
        "There are no quotas, so no filter matches one.",
    ],
    [
        "InitProducerId with `KeepPreparedTxn`",
        "UNSUPPORTED_VERSION",
        "keeps the transaction",
        "KIP-939 specifies it, and Kafka has not released that part.",
    ],
    [
        "Fetch from a log of several segments",
        "reads one segment",
        "may return more",
        "A fetch may return any prefix within its limits.",
    ],
    [
        "The uniform assignor of KIP-848",
        "its own balanced assignment",
        "may choose another",
        "Each partition has one owner, and clients accept any assignment.",
    ],
];

/// A difference, and the request that caused it.
pub(super) struct Case<'a> {
    pub request: &'a Request,
    /// The boundary value in the request, as `FIELD=VALUE`.
    pub change: &'a str,
    pub is_after_restart: bool,
    pub difference: &'a Difference,
}

impl Deref for Case<'_> {
    type Target = Difference;

    fn deref(&self) -> &Difference {
        self.difference
    }
}

impl Case<'_> {
    fn is(&self, api: &str, field: &str) -> bool {
        self.request.api == api && self.field.ends_with(field)
    }

    fn errors(&self, api: &str, kafka: &[i64], fencepost: &[i64]) -> bool {
        self.is(api, "ErrorCode")
            && kafka.contains(&int(&self.kafka))
            && fencepost.contains(&int(&self.fencepost))
    }

    fn changed(&self, starts: &[&str]) -> bool {
        starts.iter().any(|it| self.change.starts_with(it))
    }

    /// Whether the difference is in an error code, or in the presence of a response.
    fn is_status(&self) -> bool {
        self.field.is_empty() || self.field.ends_with("ErrorCode")
    }

    fn has_key(&self, keys: &[&str]) -> bool {
        self.keys.iter().any(|it| keys.contains(&it.as_str()))
    }

    fn is_missing_element(&self) -> bool {
        matches!(
            (&self.kafka, &self.fencepost),
            (Value::Null, Value::Object(_)) | (Value::Object(_), Value::Null)
        )
    }
}

fn documentation() -> String {
    let valid = ALLOWED.iter().filter(|it| it.kind == Kind::ValidRequest);
    let rows = valid
        .map(|it| [it.case, it.kafka, it.fencepost, it.reason])
        .chain(AVOIDED.iter().copied());
    rows.map(|[case, kafka, fencepost, _reason]| format!("| {case} | {kafka} | {fencepost} |\n"))
        .collect()
}

#[test]
fn the_documented_differences_are_the_allow_list() {
    const HEADER: &str = "| Case | Kafka 4.4 | Fencepost |\n|---|---|---|\n";
    const NEXT_SECTION: &str = "\n## ";
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/it/differential/README.md"
    );
    let page = fs::read_to_string(path).expect("the page");
    let (before, rest) = page.split_once(HEADER).expect("the table");
    let (documented, after) = rest.split_once(NEXT_SECTION).expect("another section");
    let current = documentation();
    if std::env::var_os("FENCEPOST_RECORD").is_some() {
        return fs::write(
            path,
            [before, HEADER, &current, NEXT_SECTION, after].concat(),
        )
        .expect("the page is writable");
    }
    assert_eq!(
        documented, current,
        "FENCEPOST_RECORD=1 regenerates the section"
    );
}
