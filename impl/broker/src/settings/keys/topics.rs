//! Topic creation and deletion, and the broker-wide defaults of topic configs.

use crate::settings::key::{Definition, field, setting, topic_default};
use crate::settings::topic::{
    CLEANUP_POLICY, COMPRESSION_TYPE, GZIP_LEVEL, INDEX_BYTES, LZ4_LEVEL, RATIO, RECORD_BYTES,
    RETENTION_BYTES, TIMESTAMP_TYPE, ZSTD_LEVEL,
};
use crate::settings::value::{
    BOOLEAN, Domain, INT_FROM_0, INT_FROM_1, LONG_FROM_0, LONG_FROM_1, integers,
};

const RETENTION_INT: Domain =
    integers!(Int, i64::MIN..=-1 | 1.., "a number from 1 to 2147483647, or -1 for no limit");
const RETENTION_LONG: Domain =
    integers!(Long, i64::MIN..=-1 | 1.., "a number of at least 1, or -1 for no limit");

pub(super) const ALL: &[Definition] = &[
    field!(
        "accept.any.replication.factor",
        BOOLEAN,
        any_replication_factor,
        "for tests: every positive replication factor, in CreateTopics or in a setting, counts as the default"
    ),
    field!(
        "auto.create.topics.enable",
        BOOLEAN,
        auto_create_topics,
        "whether a Metadata request may create a missing topic"
    ),
    field!(
        "delete.topic.enable",
        BOOLEAN,
        delete_topics,
        "whether clients may delete topics"
    ),
    field!(
        "max.partitions",
        INT_FROM_1,
        max_partitions,
        "maximum total number of partitions, not counting the internal topics"
    ),
    field!(
        "num.partitions",
        integers!(Int, 1..=10000),
        default_partitions,
        "default number of partitions of a new topic"
    ),
    topic_default!(
        "compression.gzip.level",
        GZIP_LEVEL,
        "default level for compression.type=gzip"
    ),
    topic_default!(
        "compression.lz4.level",
        LZ4_LEVEL,
        "default level for compression.type=lz4"
    ),
    topic_default!(
        "compression.type",
        COMPRESSION_TYPE,
        "default codec of stored batches; producer keeps the producer's codec"
    ),
    topic_default!(
        "compression.zstd.level",
        ZSTD_LEVEL,
        "default level for compression.type=zstd"
    ),
    topic_default!(
        "log.cleaner.delete.retention.ms",
        LONG_FROM_0,
        "default delete.retention.ms: how long compaction retains tombstones"
    ),
    topic_default!(
        "log.cleaner.max.compaction.lag.ms",
        LONG_FROM_1,
        "default max.compaction.lag.ms: the record age that forces compaction"
    ),
    topic_default!(
        "log.cleaner.min.cleanable.ratio",
        RATIO,
        "default min.cleanable.dirty.ratio: the uncompacted share of a log that triggers compaction"
    ),
    topic_default!(
        "log.cleaner.min.compaction.lag.ms",
        LONG_FROM_0,
        "default min.compaction.lag.ms: the minimum age of a record before it is compacted"
    ),
    topic_default!(
        "log.cleanup.policy",
        CLEANUP_POLICY,
        "default cleanup.policy"
    ),
    topic_default!(
        "log.flush.interval.messages",
        LONG_FROM_1,
        "default flush.messages: with fsync=never, the number of records in a partition that forces an fsync"
    ),
    topic_default!(
        "log.flush.interval.ms",
        LONG_FROM_0,
        "default flush.ms: with fsync=never, the maximum time before a record is fsynced"
    ),
    topic_default!(
        "log.flush.scheduler.interval.ms",
        LONG_FROM_0,
        "default flush.ms, unless log.flush.interval.ms is set"
    ),
    topic_default!(
        "log.index.interval.bytes",
        INT_FROM_0,
        "default index.interval.bytes: the distance between offset index entries"
    ),
    topic_default!(
        "log.index.size.max.bytes",
        INDEX_BYTES,
        "default segment.index.bytes: the index size at which a segment is rolled"
    ),
    topic_default!(
        "log.message.timestamp.after.max.ms",
        LONG_FROM_0,
        "default message.timestamp.after.max.ms: how far a timestamp may be ahead of the broker's clock"
    ),
    topic_default!(
        "log.message.timestamp.before.max.ms",
        LONG_FROM_0,
        "default message.timestamp.before.max.ms: how far a timestamp may be behind the broker's clock"
    ),
    topic_default!(
        "log.message.timestamp.type",
        TIMESTAMP_TYPE,
        "default message.timestamp.type: whether the producer or the broker sets timestamps"
    ),
    topic_default!(
        "log.preallocate",
        BOOLEAN,
        "default preallocate: whether a new segment reserves segment.bytes on disk (Linux)"
    ),
    topic_default!(
        "log.retention.bytes",
        RETENTION_BYTES,
        "default retention.bytes: the partition size above which the oldest segments are deleted"
    ),
    topic_default!(
        "log.retention.hours",
        RETENTION_INT,
        "default retention time, unless log.retention.minutes or log.retention.ms is set"
    ),
    topic_default!(
        "log.retention.minutes",
        RETENTION_INT,
        "default retention time, unless log.retention.ms is set"
    ),
    topic_default!(
        "log.retention.ms",
        RETENTION_LONG,
        "default retention.ms: the age at which a segment is deleted"
    ),
    topic_default!(
        "log.roll.hours",
        INT_FROM_1,
        "default age at which a segment is rolled, unless log.roll.ms is set"
    ),
    topic_default!(
        "log.roll.jitter.hours",
        INT_FROM_0,
        "default roll jitter, unless log.roll.jitter.ms is set"
    ),
    topic_default!(
        "log.roll.jitter.ms",
        LONG_FROM_0,
        "default segment.jitter.ms: the maximum jitter subtracted from segment.ms"
    ),
    topic_default!(
        "log.roll.ms",
        LONG_FROM_1,
        "default segment.ms: the age at which a segment is rolled"
    ),
    // Kafka requires 1 MiB, but configurations with less must still start.
    topic_default!(
        "log.segment.bytes",
        INT_FROM_1,
        "default segment.bytes: the size at which a segment is rolled"
    ),
    topic_default!(
        "log.segment.delete.delay.ms",
        LONG_FROM_0,
        "default file.delete.delay.ms: how long deleted segments and topics stay on disk"
    ),
    topic_default!(
        "max.decompressed.message.bytes",
        RECORD_BYTES,
        "default maximum size of one record of a compressed batch"
    ),
    topic_default!(
        "message.max.bytes",
        INT_FROM_0,
        "default max.message.bytes: the maximum size of a batch"
    ),
];
