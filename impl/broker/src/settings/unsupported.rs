//! Kafka settings that this broker does not implement.
//!
//! Most are ignored with a warning, so that a `server.properties` written for Kafka works. A value is rejected if ignoring it
//! would drop a guarantee that the operator relies on.

use super::value::Type;

/// Constants that DescribeConfigs reports, because clients and tools look them up.
pub(super) const REPORTED: &[(&str, Type, &str)] = &[
    ("broker.id", Type::Int, "1"),
    ("default.replication.factor", Type::Int, "1"),
    ("node.id", Type::Int, "1"),
    ("offsets.topic.compression.codec", Type::Int, "0"),
    ("offsets.topic.replication.factor", Type::Short, "1"),
    ("process.roles", Type::List, "broker,controller"),
    ("remote.log.storage.system.enable", Type::Boolean, "false"),
    ("transaction.state.log.min.isr", Type::Int, "1"),
    ("transaction.state.log.replication.factor", Type::Short, "1"),
];

/// Settings that are accepted only with a value that matches this broker's behaviour.
struct Restricted {
    names: &'static [&'static str],
    accepts: fn(&str) -> bool,
    reason: &'static str,
}

const REPLICATION: &[&str] = &[
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "share.coordinator.state.topic.min.isr",
    "share.coordinator.state.topic.replication.factor",
    "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor",
];

const RESTRICTED: &[Restricted] = &[
    Restricted {
        names: REPLICATION,
        accepts: |it| it == "1",
        reason: "there is one broker, so a partition has one replica. A test can set accept.any.replication.factor=true",
    },
    Restricted {
        names: &[
            "alter.config.policy.class.name",
            "client.quota.callback.class",
            "create.topic.policy.class.name",
        ],
        accepts: str::is_empty,
        reason: "policies and client quotas are not supported",
    },
    Restricted {
        names: &["process.roles"],
        accepts: |it| it.split(',').any(|role| role.trim() == "broker"),
        reason: "the roles must include broker",
    },
    Restricted {
        names: &["config.providers"],
        accepts: str::is_empty,
        reason: "config providers are not supported",
    },
    Restricted {
        names: &["remote.log.storage.system.enable"],
        accepts: |it| it.eq_ignore_ascii_case("false"),
        reason: "tiered storage is not supported",
    },
];

/// Settings that are ignored with any value: Kafka's since 0.8, and Confluent's, which Apache Kafka ignores too. A name that ends in
/// a dot is a prefix, which covers the settings that [`KEYS`](super::KEYS) lacks.
const IGNORED: &[&str] = &[
    "add.partitions.to.txn.",
    "advertised.host.name",
    "advertised.port",
    "alter.log.dirs.",
    "auto.include.jmx.reporter",
    "auto.leader.rebalance.enable",
    "background.threads",
    "broker.heartbeat.interval.ms",
    "broker.id",
    "broker.id.generation.enable",
    "broker.rack",
    "broker.session.timeout.ms",
    "compression.",
    "config.providers.",
    "confluent.",
    "control.plane.listener.name",
    "controlled.shutdown.",
    "controller.",
    "cordoned.log.dirs",
    "delegation.token.",
    "delete.records.purgatory.purge.interval.requests",
    "early.start.listeners",
    "eligible.leader.replicas.enable",
    "errors.deadletterqueue.",
    "fetch.purgatory.purge.interval.requests",
    "follower.fetch.last.tiered.offset.enable",
    "follower.replication.throttled.",
    "group.consumer.",
    "group.coordinator.",
    "group.share.",
    "group.streams.",
    "host.name",
    "initial.broker.registration.timeout.ms",
    "inter.broker.listener.name",
    "inter.broker.protocol.version",
    "internal.metadata.",
    "kafka.csv.metrics.",
    "kafka.metrics.polling.interval.secs",
    "kafka.metrics.reporters",
    "leader.imbalance.",
    "leader.replication.throttled.",
    "log.cleaner.",
    "log.cleanup.interval.mins",
    "log.delete.delay.ms",
    "log.dir.failure.timeout.ms",
    "log.flush.",
    "log.index.",
    "log.initial.task.delay.ms",
    "log.local.retention.",
    "log.message.downconversion.enable",
    "log.message.format.version",
    "log.message.timestamp.difference.max.ms",
    "log.remote.",
    "log.roll.jitter.",
    "max.id.map.snapshots",
    "max.request.partition.size.limit",
    "metadata.",
    "metric.reporters",
    "metrics.num.samples",
    "metrics.recording.level",
    "metrics.sample.window.ms",
    "min.insync.replicas",
    "node.id",
    "num.io.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.alter.log.dirs.threads",
    "num.replica.fetchers",
    "offsets.commit.required.acks",
    "offsets.commit.timeout.ms",
    "offsets.load.buffer.size",
    "offsets.topic.compression.codec",
    "password.encoder.",
    "port",
    "producer.purgatory.purge.interval.requests",
    "quota.consumer.default",
    "quota.producer.default",
    "quota.window.",
    "remote.",
    "replica.",
    "replication.quota.",
    "request.timeout.ms",
    "reserved.broker.max.id",
    "rlmm.config.",
    "rsm.config.",
    "security.inter.broker.protocol",
    "security.providers",
    "server.max.startup.time.ms",
    "share.coordinator.",
    "share.fetch.purgatory.purge.interval.requests",
    "socket.connection.setup.timeout.max.ms",
    "socket.connection.setup.timeout.ms",
    "telemetry.max.bytes",
    // Of earlier Fencepost releases. The broker always has these fixes.
    "transaction.protocol.fixes.enable",
    "transaction.state.log.load.buffer.size",
    "unclean.leader.election.enable",
    "unclean.leader.election.interval.ms",
    "unstable.api.versions.enable",
    "unstable.feature.versions.enable",
    "unstable.metadata.versions.enable",
    "zookeeper.",
];

/// Whether a setting can be ignored, or else the reason to reject it. `None` if Kafka has no such setting either.
pub(super) fn check(key: &str, value: &str) -> Option<Result<(), &'static str>> {
    if let Some(restricted) = RESTRICTED.iter().find(|it| it.names.contains(&key)) {
        return Some(
            (restricted.accepts)(value)
                .then_some(())
                .ok_or(restricted.reason),
        );
    }
    let covers = |name: &&str| *name == key || (name.ends_with('.') && key.starts_with(*name));
    IGNORED.iter().any(covers).then_some(Ok(()))
}

/// Whether a setting is a valid number of replicas.
pub(super) fn counts_replicas(key: &str, value: &str) -> bool {
    REPLICATION.contains(&key) && value.parse::<i16>().is_ok_and(|count| count > 0)
}

/// The complete names, for spelling suggestions. A single word would resemble every short key.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    let restricted = RESTRICTED.iter().flat_map(|it| it.names);
    restricted
        .chain(IGNORED)
        .copied()
        .filter(|it| it.contains('.') && !it.ends_with('.'))
}
