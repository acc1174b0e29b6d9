//! Consumer groups and committed offsets.

use fencepost::group::consumer::{Assignor, MigrationPolicy};

use crate::settings::key::{Definition, Key, field, millis, setting};
use crate::settings::value::{INT_FROM_0, INT_FROM_1, LONG_FROM_1, Type, integers};

pub(super) const ALL: &[Definition] = &[
    field!("group.consumer.assignment.interval.ms", INT_FROM_0, consumer_groups.assignment_interval_ms, "minimum interval between assignments of a KIP-848 group"),
    Key {
        name: "group.consumer.assignors",
        expected: "uniform, range or both",
        description: "the server-side assignors of KIP-848 groups; the first is the default",
        set: |settings, text| {
            let assignors = text.split(',').map(|it| Assignor::of(it.trim()));
            settings.consumer_groups.assignors = assignors.collect::<Option<_>>()?;
            Some(())
        },
        get: |settings| {
            let assignors = settings.consumer_groups.assignors.iter();
            let names: Vec<&str> = assignors.map(|it| it.name()).collect();
            names.join(",")
        },
    }.of_type(Type::List),
    field!("group.consumer.heartbeat.interval.ms", INT_FROM_1, consumer_groups.heartbeat_interval_ms, "heartbeat interval of the members of a KIP-848 group"),
    field!("group.consumer.max.size", INT_FROM_1, consumer_groups.max_size, "maximum number of members of a KIP-848 group"),
    Key {
        name: "group.consumer.migration.policy",
        expected: "bidirectional, upgrade, downgrade or disabled",
        description: "the directions in which a non-empty group may migrate between the classic protocol and KIP-848",
        set: |settings, text| {
            settings.consumer_groups.migration = MigrationPolicy::of(&text.to_ascii_lowercase())?;
            Some(())
        },
        get: |settings| settings.consumer_groups.migration.name().to_owned(),
    }.of_type(Type::String),
    field!("group.consumer.max.assignment.interval.ms", INT_FROM_0, group_limits.assignment.max, "upper limit of a group's consumer.assignment.interval.ms"),
    field!("group.consumer.max.heartbeat.interval.ms", INT_FROM_1, group_limits.heartbeat.max, "upper limit of a group's consumer.heartbeat.interval.ms"),
    field!("group.consumer.max.session.timeout.ms", INT_FROM_1, group_limits.session.max, "upper limit of a group's consumer.session.timeout.ms"),
    field!("group.consumer.min.assignment.interval.ms", INT_FROM_0, group_limits.assignment.min, "lower limit of a group's consumer.assignment.interval.ms"),
    field!("group.consumer.min.heartbeat.interval.ms", INT_FROM_1, group_limits.heartbeat.min, "lower limit of a group's consumer.heartbeat.interval.ms"),
    field!("group.consumer.min.session.timeout.ms", INT_FROM_1, group_limits.session.min, "lower limit of a group's consumer.session.timeout.ms"),
    field!("group.consumer.session.timeout.ms", INT_FROM_1, consumer_groups.session_timeout_ms, "session timeout of the members of a KIP-848 group"),
    field!("group.initial.rebalance.delay.ms", INT_FROM_0, group.initial_rebalance_delay_ms, "how long an empty classic group waits for more members before its first rebalance"),
    field!("group.max.session.timeout.ms", INT_FROM_1, group.max_session_timeout_ms, "maximum session timeout that a classic member may request"),
    field!("group.max.size", INT_FROM_1, group_max_size, "maximum number of members of a classic group"),
    field!("group.min.session.timeout.ms", INT_FROM_0, group.min_session_timeout_ms, "minimum session timeout that a classic member may request"),
    field!("offset.metadata.max.bytes", INT_FROM_0, group.offset_metadata_max_bytes, "maximum size of the metadata of a committed offset"),
    millis!("offsets.retention.check.interval.ms", LONG_FROM_1, offsets_retention_check, "interval between checks for expired offsets"),
    setting!(
        "offsets.retention.minutes",
        INT_FROM_1,
        "how long the committed offsets of an empty group are retained",
        |it, value| it.group.offsets_retention_ms = value.parse::<i64>().ok()? * 60_000,
        |it| (it.group.offsets_retention_ms / 60_000).to_string()
    ),
    field!("offsets.topic.num.partitions", integers!(Int, 1..=10000), coordinator.offsets_partitions, "number of partitions of __consumer_offsets in a new data directory"),
    field!("offsets.topic.segment.bytes", INT_FROM_1, offsets_segment_bytes, "segment.bytes of __consumer_offsets in a new data directory"),
];
