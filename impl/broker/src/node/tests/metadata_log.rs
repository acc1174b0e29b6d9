//! The durability and isolation of the metadata log, and the effects of dynamic configs.

use std::error::Error;
use std::sync::Arc;

use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::GroupId;
use fencepost_storage::{Background, Disk, Fsync, Options, SimDisk, Storage, Writer};
use itertools::Itertools;
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialDeletion;
use kafka_protocol::messages::delete_topics_request::DeleteTopicState;
use kafka_protocol::messages::{
    AlterConfigsRequest, AlterUserScramCredentialsRequest, DeleteTopicsRequest, MetadataRequest,
};

use super::secured::{
    ADMIN, ALICE, BOB, allow, configs, credential, fetch, join, produce, secured,
};
use super::support::{CLOCK, NOW, batch};
use crate::metadata_log::{METADATA_PARTITION, METADATA_TOPIC};
use crate::node::{Node, NodeConfig, Unwatched};
use crate::security::authorization::acl::Operation::Read;
use crate::security::authorization::acl::ResourceType::Topic;
use crate::security::credentials::{ScramCredential, ScramMechanism};

const BROKER: i8 = 4;
const GROUP: i8 = 32;
const MONTH_MS: i64 = 30 * 86_400_000;

/// A node with `fsync=never`.
struct Fixture {
    disk: SimDisk,
    node: Node,
    writer: Writer,
    background: Background,
}

impl Fixture {
    fn open(disk: &SimDisk, config: NodeConfig) -> Result<Self, Box<dyn Error>> {
        let options = Options {
            fsync: Fsync::Never,
            journal_file_bytes: 16 << 10,
            ..Options::default()
        };
        let (storage, recovered) = Storage::open(Arc::new(disk.clone()), options)?;
        let node = Node::open(
            config,
            CLOCK,
            Box::new(Unwatched),
            (storage.journal, storage.reader),
            recovered,
        )?;
        Ok(Self {
            disk: disk.clone(),
            node,
            writer: storage.writer,
            background: storage.background,
        })
    }

    /// Alice and Bob may read topic `t`.
    fn new(seed: u64) -> Self {
        let mut it = Self::open(&SimDisk::new(seed), secured()).unwrap();
        it.node.create("t");
        it.node
            .grant([ALICE, BOB].map(|it| allow(it, Read, Topic, "t")));
        it.write();
        it
    }

    fn write(&mut self) {
        if let Some(group) = self.node.take_group() {
            self.writer.write(&[group]).unwrap();
        }
    }

    fn checkpoint(&mut self) {
        self.write();
        self.background.checkpoint(NOW).unwrap();
    }

    fn lose_power(mut self) -> SimDisk {
        self.write();
        let disk = self.disk.clone();
        drop(self);
        disk.lose_power();
        disk
    }

    fn restart(self) -> Self {
        Self::open(&self.lose_power(), secured()).unwrap()
    }

    fn may_read(&mut self) -> [bool; 2] {
        [ALICE, BOB].map(|it| self.node.codes(it, 12, &fetch("t")) == [0])
    }

    fn alter(&mut self, resource_type: i8, name: &str, pairs: &[(&str, &str)]) {
        let request = AlterConfigsRequest::default().with_resources(vec![configs(
            resource_type,
            name,
            pairs,
        )]);
        assert_eq!(
            self.node.call(ADMIN, 2, &request).responses[0].error_message,
            None
        );
    }
}

fn files(disk: &SimDisk) -> Vec<(String, u64)> {
    let id = METADATA_PARTITION.topic.to_string();
    disk.files()
        .into_iter()
        .filter(|(path, _)| path.contains(&id))
        .collect()
}

#[test]
fn a_revocation_survives_power_loss_with_fsync_never() {
    for seed in 0..20 {
        let mut it = Fixture::new(seed);
        if seed % 2 == 0 {
            it = it.restart();
            it.checkpoint();
        }
        it.node.revoke(ALICE, "t");
        assert_eq!(it.restart().may_read(), [false, true], "seed {seed}");
    }
}

#[test]
fn compaction_keeps_the_live_records() {
    let mut it = Fixture::new(0);
    it.node.revoke(ALICE, "t");
    let long = "x".repeat(30_000);
    for _ in 0..60 {
        it.node.grant([allow(ALICE, Read, Topic, &long)]);
        it.node.revoke(ALICE, &long);
        it.checkpoint();
    }
    for month in 1..4 {
        let now = NOW.plus_millis(month * MONTH_MS);
        it.background.compact(now).unwrap();
        assert_eq!(it.background.expired(now), []);
    }
    assert!(files(&it.disk).iter().map(|it| it.1).sum::<u64>() < 1 << 20);
    let mut it = it.restart();
    assert_eq!(it.may_read(), [false, true]);
    it.node.revoke(BOB, "t");
    assert_eq!(
        it.restart().node.state.metadata.authorizer().acls().len(),
        0
    );
}

#[test]
fn corruption_never_restores_a_revoked_permission() {
    let stopped = || {
        let mut it = Fixture::new(0);
        it.node.revoke(ALICE, "t");
        it.node.grant([allow(ALICE, Read, Topic, "u")]);
        it.checkpoint();
        it.lose_power()
    };
    let starts = |disk: &SimDisk, what: &str| match Fixture::open(disk, secured()) {
        Ok(mut it) => {
            assert_eq!(
                (
                    it.may_read(),
                    it.node.state.metadata.authorizer().acls().len()
                ),
                ([false, true], 2),
                "{what}"
            );
            true
        }
        Err(error) => {
            assert!(
                error.to_string().contains(METADATA_TOPIC),
                "{what}: {error}"
            );
            false
        }
    };
    let (all, emptied) = (files(&stopped()), stopped());
    for (path, length) in &all {
        for offset in 0..*length {
            let disk = stopped();
            disk.corrupt(path, offset);
            starts(&disk, &format!("{path}, byte {offset}"));
        }
        let disk = stopped();
        disk.remove(path).and(emptied.remove(path)).unwrap();
        assert_eq!(starts(&disk, path), !path.ends_with(".log"));
    }
    assert!(!starts(&emptied, "no files") && !starts(&emptied, "no files, second attempt"));
}

#[test]
fn a_record_of_a_later_release_stops_the_start() {
    let mut it = Fixture::new(0);
    let records = vec![NewRecord::new(NOW, Some("\x7f".into()), Some("\0".into()))];
    let later = NewBatch {
        base_offset: it.node.state.metadata.end_offset(),
        records,
        ..batch("")
    };
    it.node
        .state
        .store
        .append_uncached(METADATA_PARTITION, later.write().unwrap());
    let error = Fixture::open(&it.lose_power(), secured())
        .err()
        .unwrap()
        .to_string();
    assert!(
        error.contains("offset 2 is corrupt or from a later release"),
        "{error}"
    );
}

#[test]
fn not_even_a_super_user_reaches_the_log() {
    for mut it in [Fixture::new(0), Fixture::new(0).restart()] {
        let (node, id) = (&mut it.node, METADATA_PARTITION.topic);
        let topics = node
            .call(ADMIN, 12, &MetadataRequest::default().with_topics(None))
            .topics;
        assert_eq!(
            topics
                .iter()
                .flat_map(|it| &it.name)
                .map(|it| it.as_str())
                .collect_vec(),
            ["__consumer_offsets", "__transaction_state", "t"]
        );
        let (mut read, mut write) = (
            fetch(METADATA_TOPIC),
            produce(METADATA_TOPIC, batch("1").write().unwrap().bytes()),
        );
        (read.topics[0].topic_id, write.topic_data[0].topic_id) = (id, id);
        for (version, unknown) in [(12, 3), (13, 100)] {
            assert_eq!(
                [
                    node.codes(ADMIN, version, &read),
                    node.codes(ADMIN, version, &write)
                ],
                [[unknown]; 2]
            );
        }
        let delete = DeleteTopicsRequest::default()
            .with_topics(vec![DeleteTopicState::default().with_topic_id(id)]);
        assert_eq!(node.codes(ADMIN, 6, &delete), [100]);
    }
}

/// Starts with a credential of 8,192 iterations for `user` in `sasl.scram.initial.credentials`.
fn start_with_initial(disk: &SimDisk, user: &str) -> Fixture {
    let (mut config, mechanism) = (secured(), ScramMechanism::Sha256);
    let initial = ScramCredential::from_salted_password(mechanism, Vec::new(), b"initial", 8192);
    config
        .initial_credentials
        .insert((user.to_owned(), mechanism), initial);
    Fixture::open(disk, config).unwrap()
}

fn iterations(it: &Fixture, user: &str) -> Option<u32> {
    let credentials = &it.node.state.config.credentials;
    Some(credentials.get(user, ScramMechanism::Sha256)?.iterations)
}

#[test]
fn initial_credentials_do_not_overwrite_a_changed_password() {
    let mut it = start_with_initial(&SimDisk::new(0), "u").restart();
    assert_eq!(iterations(&it, "u"), Some(8192));
    it.node.call(
        ADMIN,
        0,
        &AlterUserScramCredentialsRequest::default().with_upsertions(vec![credential("u")]),
    );
    let it = start_with_initial(&it.lose_power(), "u");
    assert_eq!(iterations(&it, "u"), Some(4096));
}

#[test]
fn a_deleted_initial_user_does_not_return() {
    let mut it = start_with_initial(&SimDisk::new(0), "u");
    let deletion = ScramCredentialDeletion::default()
        .with_name("u".into())
        .with_mechanism(ScramMechanism::Sha256 as i8);
    it.node.call(
        ADMIN,
        0,
        &AlterUserScramCredentialsRequest::default().with_deletions(vec![deletion]),
    );
    let it = start_with_initial(&it.lose_power(), "u");
    assert_eq!(iterations(&it, "u"), None);
    // An operator who is locked out can still create another user.
    let it = start_with_initial(&it.lose_power(), "other");
    assert_eq!(iterations(&it, "other"), Some(8192));
}

#[test]
fn dynamic_topic_defaults_reach_validation_retention_and_fsync() {
    let mut it = Fixture::new(0);
    let effects = |it: &mut Fixture| {
        it.write();
        let syncs = it.disk.syncs();
        it.node.produce("t", "1");
        it.write();
        let is_synced = it.disk.syncs() > syncs;
        it.checkpoint();
        let is_retained = it.background.expired(NOW.plus_millis(MONTH_MS)).is_empty();
        let is_too_large =
            it.node
                .codes(ADMIN, 9, &produce("t", batch("1").write().unwrap().bytes()))
                == [10];
        [is_synced, is_retained, is_too_large]
    };
    it.alter(
        BROKER,
        "",
        &[
            ("log.retention.ms", "-1"),
            ("log.flush.interval.messages", "1"),
            ("message.max.bytes", "1000"),
        ],
    );
    it.alter(BROKER, "1", &[("message.max.bytes", "10")]);
    assert_eq!(effects(&mut it), [true; 3]);
    it = it.restart();
    assert_eq!(effects(&mut it), [true; 3]);
    it.alter(BROKER, "", &[]);
    it.alter(BROKER, "1", &[]);
    assert_eq!(effects(&mut it), [false; 3]);
}

#[test]
fn a_group_config_applies_to_its_group_also_after_a_restart() {
    let mut it = Fixture::new(0);
    let intervals = |it: &mut Fixture| {
        ["g", "h"].map(|group| {
            it.node
                .call(ADMIN, 1, &join(group, "m"))
                .heartbeat_interval_ms
        })
    };
    let expired = |it: &Fixture| {
        ["g", "h"].map(|group| {
            let coordinator = it
                .node
                .state
                .replicas
                .groups
                .coordinator_of(&GroupId::new(group));
            Vec::from_iter(coordinator.late_consumers(NOW.plus_millis(50_000))).len()
        })
    };
    it.alter(
        GROUP,
        "g",
        &[
            ("consumer.heartbeat.interval.ms", "7000"),
            ("consumer.session.timeout.ms", "60000"),
        ],
    );
    assert_eq!((intervals(&mut it), expired(&it)), ([7000, 5000], [0, 1]));
    // This fsync also covers the members.
    it.node.create("u");
    it = it.restart();
    assert_eq!((expired(&it), intervals(&mut it)), ([0, 1], [7000, 5000]));
    it.alter(GROUP, "g", &[]);
    assert_eq!(intervals(&mut it), [5000; 2]);
}
