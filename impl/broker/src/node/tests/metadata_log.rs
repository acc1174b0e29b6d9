//! The durability and isolation of the metadata log, and the effects of dynamic configs.

use fencepost::batch::NewRecord;
use fencepost::partition::{self, Acks, TransactionSupport};
use fencepost::types::{self, RequestId};
use fencepost_storage::Fsync;

use super::*;
use crate::metadata_log::{METADATA_PARTITION, METADATA_TOPIC};
use crate::security::authorization::acl::Operation::Read;
use crate::security::authorization::acl::ResourceType::Topic;
use crate::security::credentials::{ScramCredential, ScramMechanism};
use crate::state::queue::Work;

const MONTH_MS: i64 = 30 * 86_400_000;

/// A node with `fsync=never`, on which Alice and Bob may read the topic `t`.
fn secured(seed: u64, configure: impl FnOnce(&mut NodeConfig)) -> Fixture {
    let options = Options {
        fsync: Fsync::Never,
        journal_file_bytes: 16 << 10,
        ..Options::default()
    };
    let mut broker = Fixture::on(SimDisk::new(seed), options, |config| {
        config.enable_authorizer(ADMIN);
        configure(config);
    });
    broker.login(ADMIN).create_topic("t", 1);
    broker.grant([ALICE, BOB].map(|user| permit(user, Read, Topic, "t")));
    broker
}

fn lose_power(broker: &mut Fixture) {
    broker.disk.lose_power();
    broker.restart();
}

fn only_bob_may_read(broker: &mut Fixture) -> bool {
    !broker.may_read(ALICE) && broker.may_read(BOB)
}

fn acl_count(broker: &Fixture) -> usize {
    broker.node.state.metadata.authorizer().acls().len()
}

fn files(broker: &Fixture) -> Vec<(String, u64)> {
    let mut files = broker.disk.files();
    files.retain(|(path, _)| path.contains(&METADATA_PARTITION.topic.to_string()));
    files
}

#[test]
fn a_revocation_survives_power_loss_with_fsync_never() {
    for seed in 0..20 {
        let broker = &mut secured(seed, |_| {});
        if seed % 2 == 0 {
            lose_power(broker);
            broker.checkpoint();
        }
        broker.revoke(ALICE, "t");
        lose_power(broker);
        assert!(only_bob_may_read(broker), "seed {seed}");
    }
}

#[test]
fn compaction_keeps_the_live_records() {
    let broker = &mut secured(0, |_| {});
    broker.revoke(ALICE, "t");
    let long = "x".repeat(30_000);
    for _ in 0..60 {
        broker.grant([permit(ALICE, Read, Topic, &long)]);
        broker.revoke(ALICE, &long);
        broker.checkpoint();
    }
    for month in 1..4 {
        let now = BEGIN.plus_millis(month * MONTH_MS);
        broker.background().compact(now).unwrap();
        assert_eq!(broker.background().expired(now), []);
    }
    assert!(files(broker).iter().map(|(_, bytes)| bytes).sum::<u64>() < 1 << 20);
    lose_power(broker);
    assert!(only_bob_may_read(broker));
    broker.revoke(BOB, "t");
    lose_power(broker);
    assert_eq!(acl_count(broker), 0);
}

#[test]
fn corruption_never_restores_a_revoked_permission() {
    let stopped = || {
        let mut broker = secured(0, |_| {});
        broker.revoke(ALICE, "t");
        broker.grant([permit(ALICE, Read, Topic, "u")]);
        broker.checkpoint();
        broker.disk.lose_power();
        broker
    };
    let starts = |broker: &mut Fixture, what: &str| {
        let result = broker.try_restart().map_err(|error| error.to_string());
        match &result {
            Ok(()) => assert!(
                only_bob_may_read(broker) && acl_count(broker) == 2,
                "{what}"
            ),
            Err(error) => assert!(error.contains(METADATA_TOPIC), "{what}: {error}"),
        }
        result.is_ok()
    };
    let emptied = &mut stopped();
    for (path, length) in files(emptied) {
        for offset in 0..length {
            let broker = &mut stopped();
            broker.disk.corrupt(&path, offset);
            starts(broker, &format!("{path}, byte {offset}"));
        }
        let broker = &mut stopped();
        broker.disk.remove(&path).unwrap();
        assert_eq!(starts(broker, &path), !path.ends_with(".log"));
        emptied.disk.remove(&path).unwrap();
    }
    assert!(!starts(emptied, "no files") && !starts(emptied, "no files, second attempt"));
}

#[test]
fn a_record_of_a_later_release_stops_the_start() {
    let mut broker = secured(0, |_| {});
    let state = &mut broker.node.state;
    let record = NewRecord::new(BEGIN, Some("\x7f".into()), Some("\0".into()));
    let later = new_batch(state.metadata.end_offset().get(), vec![record]);
    (state.store).append_uncached(METADATA_PARTITION, later.write().unwrap());
    broker.write();
    broker.disk.lose_power();
    let error = broker.try_restart().unwrap_err().to_string();
    assert!(
        error.contains("offset 2 is corrupt or from a later release"),
        "{error}"
    );
}

#[test]
fn not_even_a_super_user_reaches_the_log() {
    let broker = &mut secured(0, |_| {});
    let id = METADATA_PARTITION.topic;
    for _ in 0..2 {
        let topics = broker.call(12, &all_metadata()).topics;
        let names = topics.iter().flat_map(|topic| &topic.name);
        assert!(
            names
                .map(|name| name.as_str())
                .eq([OFFSETS_TOPIC, TRANSACTIONS_TOPIC, "t"])
        );
        let mut read = fetch(METADATA_TOPIC, 0..1, 0);
        let mut write = produce_value(METADATA_TOPIC, 0, "1");
        (read.topics[0].topic_id, write.topic_data[0].topic_id) = (id, id);
        for (version, error) in [(12, UnknownTopicOrPartition), (13, UnknownTopicId)] {
            broker.expect(version, &read, Some(error));
            broker.expect(version, &write, Some(error));
        }
        let topic = delete_topics_request::DeleteTopicState::default().with_topic_id(id);
        let delete = DeleteTopicsRequest::default().with_topics(vec![topic]);
        broker.expect(6, &delete, Some(UnknownTopicId));
        lose_power(broker);
    }
}

/// Makes `user` the only one in `sasl.scram.initial.credentials`, with 8,192 iterations.
fn set_initial_user(config: &mut NodeConfig, user: &str) {
    let mechanism = ScramMechanism::Sha256;
    let initial = ScramCredential::from_salted_password(mechanism, Vec::new(), b"initial", 8192);
    config.initial_credentials = [((user.to_owned(), mechanism), initial)].into();
}

/// The user's iterations after a power loss and a start with this initial user.
fn iterations(broker: &mut Fixture, initial_user: Option<&str>, user: &str) -> Option<u32> {
    // A new process shares no credential store with the old one.
    broker.config.credentials = Default::default();
    broker.config.initial_credentials.clear();
    initial_user.inspect(|user| set_initial_user(&mut broker.config, user));
    lose_power(broker);
    let credentials = &broker.node.state.config.credentials;
    Some(credentials.get(user, ScramMechanism::Sha256)?.iterations)
}

#[test]
fn initial_credentials_are_ignored_once_a_user_exists() {
    let broker = &mut secured(0, |config| set_initial_user(config, "u"));
    assert_eq!(iterations(broker, None, "u"), Some(8192));
    broker.succeed(0, &upsert_credential("u"));
    assert_eq!(iterations(broker, Some("u"), "u"), Some(4096));
    assert_eq!(iterations(broker, Some("other"), "other"), None);
}

#[test]
fn a_deleted_initial_user_does_not_return() {
    let broker = &mut secured(0, |config| set_initial_user(config, "u"));
    let deletion = message!(
        alter_user_scram_credentials_request::ScramCredentialDeletion {
            name: name("u"),
            mechanism: ScramMechanism::Sha256 as i8
        }
    );
    let request = AlterUserScramCredentialsRequest::default().with_deletions(vec![deletion]);
    broker.succeed(0, &request);
    assert_eq!(iterations(broker, Some("u"), "u"), None);
    // An operator who is locked out can still create another user.
    assert_eq!(iterations(broker, Some("other"), "other"), Some(8192));
}

#[test]
fn dynamic_topic_defaults_reach_validation_retention_and_fsync() {
    let assert_applied = |broker: &mut Fixture, is_applied: bool| {
        let syncs = broker.disk.syncs();
        // A request would not pass the size limit.
        let bytes = batch("1").write().unwrap().bytes().clone();
        let records = partition::CheckedRecords::check(
            bytes,
            11,
            &partition::RecordRules::default(),
            &fencepost::batch::no_codecs,
            BEGIN,
        );
        let append = partition::ProduceBatch::new(
            RequestId(0),
            None,
            TransactionSupport::Verify,
            Acks::All,
            records.unwrap(),
        );
        let work = Work::Partition(
            TopicPartition::new("t", 0),
            partition::Event::Produce(append),
        );
        broker.node.router().run_with(work);
        broker.write();
        assert_eq!(broker.disk.syncs() > syncs, is_applied);
        broker.checkpoint();
        let expired = broker.background().expired(BEGIN.plus_millis(MONTH_MS));
        assert_eq!(expired.is_empty(), is_applied);
        let error = is_applied.then_some(MessageTooLarge);
        broker.expect(9, &produce_value("t", 0, "1"), error);
    };
    let broker = &mut secured(0, |_| {});
    let (cluster, own) = ((BROKER_CONFIG, ""), (BROKER_CONFIG, "1"));
    let defaults = [
        ("log.retention.ms", "-1"),
        ("log.flush.interval.messages", "1"),
        ("message.max.bytes", "1000"),
    ];
    broker.succeed(2, &replace_configs(cluster, &defaults));
    broker.succeed(2, &replace_configs(own, &[("message.max.bytes", "10")]));
    assert_applied(broker, true);
    lose_power(broker);
    assert_applied(broker, true);
    broker.succeed(2, &replace_configs(cluster, &[]));
    broker.succeed(2, &replace_configs(own, &[]));
    assert_applied(broker, false);
}

#[test]
fn a_group_config_applies_to_its_group_also_after_a_restart() {
    let intervals = |broker: &mut Fixture| {
        ["g", "h"].map(|group| {
            broker
                .call(1, &join_consumer(group, "m", "t"))
                .heartbeat_interval_ms
        })
    };
    let expired = |broker: &Fixture| {
        let groups = &broker.node.state.replicas.groups;
        ["g", "h"].map(|group| {
            let coordinator = groups.coordinator_of(&types::GroupId::new(group));
            let late = coordinator.late_consumers(BEGIN.plus_millis(50_000));
            Vec::from_iter(late).len()
        })
    };
    // The two groups have different coordinators.
    let broker = &mut secured(0, |config| config.coordinator.offsets_partitions = 2);
    let configs = [
        ("consumer.heartbeat.interval.ms", "7000"),
        ("consumer.session.timeout.ms", "60000"),
    ];
    broker.succeed(2, &replace_configs((GROUP_CONFIG, "g"), &configs));
    assert_eq!((intervals(broker), expired(broker)), ([7000, 5000], [0, 1]));
    // This fsync also covers the members.
    broker.create_topic("u", 1);
    lose_power(broker);
    assert_eq!((expired(broker), intervals(broker)), ([0, 1], [7000, 5000]));
    broker.succeed(2, &replace_configs((GROUP_CONFIG, "g"), &[]));
    assert_eq!(intervals(broker), [5000; 2]);
}
