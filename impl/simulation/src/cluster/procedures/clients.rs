//! Producers, consumer groups and an administrator, which assert what they may rely on across any procedure.

use std::collections::{BTreeMap, BTreeSet};

use fencepost_broker::test_support::first_error;
use kafka_protocol::ResponseError::{
    RequestTimedOut, TopicAuthorizationFailed, UnknownTopicOrPartition,
};
use kafka_protocol::messages::*;

use super::calls::{
    GUARDED, await_no_open_transaction, committed, coordinator, create, epoch_end, leader, locate,
    read, record,
};
use super::deployment::Deployment;
use crate::requests::*;
use crate::swarm::pick;
use crate::topology::CONTROLLER;

pub(super) const USER: &str = "user";
const MEMBER: &str = "member";
const TOPIC_RESOURCE: i8 = 2;
const GROUP_RESOURCE: i8 = 32;
const DESCRIBE: i8 = 8;

/// A topic of one partition.
#[derive(Clone, Debug)]
pub(super) struct Topic {
    /// Distinguishes it from the other topics of its name.
    number: u64,
    pub shard: usize,
    /// The acknowledged records that must be readable.
    pub values: BTreeSet<u64>,
}

/// What the cluster has acknowledged, and has not been allowed to lose.
#[derive(Clone, Debug, Default)]
pub(super) struct Expected {
    pub topics: BTreeMap<String, Topic>,
    is_guarded: bool,
    pub has_user: bool,
}

/// The only consumer of a group, with its position in each topic.
pub(super) struct Consumer {
    group: String,
    /// `None` if it assigns its own partitions, and so is no member.
    epoch: Option<i32>,
    positions: Vec<Position>,
}

struct Position {
    topic: String,
    number: u64,
    offset: i64,
    leader_epoch: i32,
}

impl Position {
    fn commit_in_transaction(&self, cluster: &mut Deployment, group: &str) -> Option<()> {
        let id = &format!("position-{}", cluster.random.number());
        let (host, of_group) = (
            coordinator(cluster, id, true),
            coordinator(cluster, group, false),
        );
        let init = init_producer(id).with_transaction_timeout_ms(4000);
        let producer = cluster.succeed(host, 4, &init)?.producer_id;
        cluster.succeed(host, 3, &add_offsets(id, producer, group))?;
        let mut commit = commit_txn_offset(id, producer, group, &self.topic);
        let partition = &mut commit.topics[0].partitions[0];
        (partition.committed_offset, partition.committed_leader_epoch) =
            (self.offset, self.leader_epoch);
        cluster.succeed(of_group, 3, &commit)?;
        cluster
            .succeed(host, 3, &abort(id, producer).with_committed(true))
            .map(drop)
    }
}

struct Transaction {
    id: String,
    producer: ProducerId,
    /// The number of the topic and the value, once the write is acknowledged.
    record: Option<(u64, u64)>,
}

#[derive(Default)]
pub(super) struct Clients {
    pub expected: Expected,
    /// One for each founding shard, with the records that it has consumed.
    groups: BTreeMap<String, BTreeSet<u64>>,
    /// The last acknowledged offset of a group for a topic, unless a recovery or a transaction may have changed it.
    offsets: BTreeMap<(String, u64), i64>,
    /// The highest leader epoch that any topic of a name has had, below which librdkafka ignores metadata.
    epochs: BTreeMap<String, i32>,
    /// For each topic and leader epoch, the highest offset at which a consumer may have read a record.
    last_offsets: BTreeMap<u64, BTreeMap<i32, i64>>,
    producer_ids: BTreeSet<i64>,
    open_transactions: Vec<Transaction>,
    /// Whether the groups read only committed records.
    is_read_committed: bool,
    /// Numbers topics, records and transactional IDs.
    counter: u64,
}

impl Clients {
    pub(super) fn start(&mut self, cluster: &mut Deployment) {
        let shards = Vec::from_iter(0..cluster.shards.len());
        self.is_read_committed = cluster.random.chance(50);
        create(cluster, GUARDED, &shards);
        for shard in shards {
            // With few offsets partitions, a shard may have no coordinator.
            let mut names = (0..20).map(|number| format!("group-{number}"));
            let group = names.find(|group| {
                let host = coordinator(cluster, group, false);
                cluster.hosts(shard).contains(&host)
            });
            self.groups
                .extend(group.map(|group| (group, BTreeSet::new())));
            self.create_topic(cluster, &format!("topic-{shard}"), Some(shard));
        }
    }

    fn next_number(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }

    pub(super) fn last_value(&self) -> u64 {
        self.counter
    }

    pub(super) fn groups(&self) -> Vec<String> {
        self.groups.keys().cloned().collect()
    }

    pub(super) fn topics(&self) -> Vec<String> {
        self.expected.topics.keys().cloned().collect()
    }

    /// Without a shard, the controller chooses one.
    pub(super) fn create_topic(
        &mut self,
        cluster: &mut Deployment,
        name: &str,
        shard: Option<usize>,
    ) {
        create(cluster, name, shard.as_slice());
        let shard = shard.unwrap_or_else(|| {
            let (host, _) = leader(cluster, name, &cluster.hosts(CONTROLLER));
            cluster.shard_of_host(host)
        });
        let topic = Topic {
            number: self.next_number(),
            shard,
            values: BTreeSet::new(),
        };
        self.expected.topics.insert(name.to_owned(), topic);
    }

    pub(super) fn delete_topic(&mut self, cluster: &mut Deployment, name: &str) {
        cluster.administer(5, &delete_topic(name), Some(UnknownTopicOrPartition));
        cluster.deleted_topics += 1;
        self.expected.topics.remove(name);
    }

    /// Grants or revokes the right to write to the guarded topic, and creates or deletes the user, while a shard is away. No
    /// revocation may succeed, not even when it is repeated.
    pub(super) fn change_access(&mut self, cluster: &mut Deployment) {
        let expected = &mut self.expected;
        expected.is_guarded ^= true;
        expected.has_user ^= true;
        if expected.is_guarded {
            let guard = allow(TOPIC_RESOURCE, GUARDED, DESCRIBE);
            // The topic's first ACL takes it away from everyone else.
            match cluster.bed.plan.enforces_acls {
                true => cluster.administer_in_vain(2, &guard, RequestTimedOut),
                false => cluster.administer(2, &guard, Some(RequestTimedOut)),
            }
            return cluster.administer(0, &upsert_credential(USER), Some(RequestTimedOut));
        }
        let deletion = message!(
            alter_user_scram_credentials_request::ScramCredentialDeletion {
                name: name(USER),
                mechanism: 1,
            }
        );
        let request = AlterUserScramCredentialsRequest::default().with_deletions(vec![deletion]);
        for _ in 0..=cluster.random.below(2) {
            cluster.administer_in_vain(2, &delete_acls(None, Some(GUARDED)), RequestTimedOut);
            cluster.administer_in_vain(0, &request, RequestTimedOut);
        }
    }

    /// The first definite response of a founding shard follows the current ACLs.
    pub(super) fn check_access(&self, cluster: &mut Deployment, shard: usize) {
        let write = produce(GUARDED, shard as i32, &first_batch(None, false));
        let is_denied = cluster.retry("a write to the guarded topic", |cluster| {
            let host = cluster.any_host(shard);
            match first_error(&cluster.bed.request(host, 9, &write)?) {
                None => Some(false),
                Some(error) => (error == TopicAuthorizationFailed).then_some(true),
            }
        });
        assert_eq!(
            is_denied, self.expected.is_guarded,
            "shard {shard} authorizes from outdated ACLs"
        );
    }

    /// The controller sends clients to the partitions and coordinators of a founding shard that it cannot reach.
    pub(super) fn locate(&self, cluster: &mut Deployment, shard: usize) {
        locate(cluster, shard, &cluster.hosts(CONTROLLER));
        for group in self.groups.keys() {
            coordinator(cluster, group, false);
        }
    }

    /// Writes a record to the leader that one of these hosts names.
    pub(super) fn write(&mut self, cluster: &mut Deployment, name: &str, bootstrap: &[i32]) {
        let value = self.next_number();
        let (offset, epoch) = cluster.retry("a write", |cluster| {
            let (host, epoch) = leader(cluster, name, bootstrap);
            let response = cluster.succeed(host, 9, &produce(name, 0, &record(value)))?;
            let offset = response.responses[0].partition_responses[0].base_offset;
            // Another host may be behind the leader.
            Some((offset, epoch.max(leader(cluster, name, &[host]).1)))
        });
        let topic = self
            .expected
            .topics
            .get_mut(name)
            .expect("the topic exists");
        topic.values.insert(value);
        let seen = self.epochs.entry(name.to_owned()).or_insert(epoch);
        assert!(
            epoch >= *seen,
            "the leader epoch of {name} goes back from {seen} to {epoch}"
        );
        *seen = epoch;
        // A consumer that has passed this offset goes back only to the end of its last record's leader epoch (KIP-320).
        let last_offsets = self.last_offsets.entry(topic.number).or_default();
        for (&read_in, _) in last_offsets.iter().filter(|(_, last)| **last >= offset) {
            assert!(
                (0..=offset).contains(&epoch_end(cluster, name, topic.shard, read_in)),
                "{name} reuses offset {offset}, which a consumer from leader epoch {read_in} skips"
            );
        }
        last_offsets.insert(epoch, offset);
    }

    /// Whether a host acknowledges a record at the first attempt.
    pub(super) fn try_write(&mut self, cluster: &mut Deployment, name: &str, host: i32) -> bool {
        let write = produce(name, 0, &record(self.next_number()));
        cluster.succeed(host, 9, &write).is_some()
    }

    /// Some groups, or all, read a topic from their committed offsets to its end.
    pub(super) fn consume(&mut self, cluster: &mut Deployment, name: &str, percent: u64) {
        let number = self.expected.topics[name].number;
        for (group, consumed) in &mut self.groups {
            if !cluster.random.chance(percent) {
                continue;
            }
            let from = committed(cluster, group, name, false);
            let acknowledged = self.offsets.get(&(group.clone(), number));
            assert!(
                acknowledged.is_none_or(|offset| *offset == from),
                "{group} resumes {name} at {from}, not {acknowledged:?}"
            );
            let (values, end) = read(cluster, name, from.max(0), self.is_read_committed);
            consumed.extend(values);
            let mut commit = commit_offset(group, name, 0);
            commit.topics[0].partitions[0].committed_offset = end;
            cluster.retry("an offset commit", |cluster| {
                let host = coordinator(cluster, group, false);
                cluster.succeed(host, 8, &commit)
            });
            self.offsets.insert((group.clone(), number), end);
        }
    }

    /// A consumer starts in a group that has read every topic.
    pub(super) fn start_consumer(&mut self, cluster: &mut Deployment) -> Consumer {
        let group = pick(
            &mut cluster.random,
            &Vec::from_iter(self.groups.keys().cloned()),
        );
        let mut positions = Vec::new();
        for (name, topic) in self.expected.topics.clone() {
            self.consume(cluster, &name, 100);
            positions.push(Position {
                offset: self.offsets[&(group.clone(), topic.number)],
                leader_epoch: leader(cluster, &name, &cluster.hosts(topic.shard)).1,
                topic: name,
                number: topic.number,
            });
        }
        if cluster.random.chance(50) {
            return Consumer {
                group,
                epoch: None,
                positions,
            };
        }
        // It sends no heartbeats, so its session must outlast a recovery.
        let session = set_config(
            (GROUP_RESOURCE, &group),
            "consumer.session.timeout.ms",
            "60000",
        );
        cluster.administer(1, &session, None);
        let join = join_consumer(&group, MEMBER, GUARDED);
        let response = cluster.retry("joining a group", |cluster| {
            let host = coordinator(cluster, &group, false);
            cluster.succeed(host, 1, &join)
        });
        Consumer {
            group,
            epoch: Some(response.member_epoch),
            positions,
        }
    }

    /// It commits its positions, unless the coordinator has removed it, and leaves.
    pub(super) fn stop_consumer(&mut self, cluster: &mut Deployment, consumer: Consumer) {
        let Consumer {
            group,
            epoch,
            positions,
        } = consumer;
        for position in positions {
            let current = self.expected.topics.get(&position.topic);
            if current.is_some_and(|current| current.number == position.number) {
                let mut commit = commit_offset(&group, &position.topic, 0);
                let partition = &mut commit.topics[0].partitions[0];
                partition.committed_offset = position.offset;
                match epoch {
                    Some(epoch) => {
                        commit = commit
                            .with_member_id(name(MEMBER))
                            .with_generation_id_or_member_epoch(epoch)
                    }
                    None => partition.committed_leader_epoch = position.leader_epoch,
                }
                let host = coordinator(cluster, &group, false);
                if epoch.is_none() && cluster.random.chance(50) {
                    position.commit_in_transaction(cluster, &group);
                } else {
                    cluster.succeed(host, 9, &commit);
                }
            }
        }
        let leave = leave_group(&group, MEMBER, None);
        cluster.retry("leaving a group", |cluster| {
            let host = coordinator(cluster, &group, false);
            let error = first_error(&cluster.bed.request(host, 4, &leave)?);
            error
                .is_none_or(|error| !error.is_retriable())
                .then_some(())
        });
    }

    /// Leaves a transaction open, with a record and a pending offset. A recovery that has not reached every shard yet may end it.
    /// Returns the request that would commit it.
    pub(super) fn begin_transaction(
        &mut self,
        cluster: &mut Deployment,
        name: &str,
    ) -> Option<EndTxnRequest> {
        let value = self.next_number();
        let id = format!("transaction-{value}");
        let host = coordinator(cluster, &id, true);
        let producer = cluster.succeed(host, 4, &init_producer(&id))?.producer_id;
        assert!(
            self.producer_ids.insert(producer.0),
            "{producer:?} is issued twice"
        );
        self.open_transactions.push(Transaction {
            id: id.clone(),
            producer,
            record: None,
        });
        cluster.succeed(host, 3, &add_partition(&id, producer, name, 0))?;
        let mut batch = batch(&value.to_string());
        batch.producer = Some(batch_producer(producer.0, 0, 0));
        batch.is_transactional = true;
        let write = produce(name, 0, &batch.write().expect("the record fits"));
        let (leader, _) = leader(cluster, name, &[host]);
        cluster.succeed(
            leader,
            9,
            &write.with_transactional_id(Some(crate::requests::name(&id))),
        )?;
        self.open_transactions.last_mut()?.record =
            Some((self.expected.topics[name].number, value));

        let groups = Vec::from_iter(self.groups.keys());
        let group = pick(&mut cluster.random, &groups);
        let mut commit = commit_txn_offset(&id, producer, group, name);
        commit.topics[0].partitions[0].committed_offset =
            committed(cluster, group, name, false).max(0);
        cluster.succeed(host, 3, &add_offsets(&id, producer, group))?;
        let host = coordinator(cluster, group, false);
        cluster.succeed(host, 3, &commit)?;
        Some(abort(&id, producer).with_committed(true))
    }

    /// Ends the open transactions, and waits until the committed records are visible.
    pub(super) fn end_transactions(&mut self, cluster: &mut Deployment) {
        let mut committed = Vec::new();
        for Transaction {
            id,
            producer,
            record,
        } in std::mem::take(&mut self.open_transactions)
        {
            let record = record.filter(|_| cluster.random.chance(80));
            let request = abort(&id, producer).with_committed(record.is_some());
            let error = cluster.retry("EndTxn", |cluster| {
                let host = coordinator(cluster, &id, true);
                let error = first_error(&cluster.bed.request(host, 3, &request)?);
                error
                    .is_none_or(|error| !error.is_retriable())
                    .then_some(error)
            });
            committed.extend(record.filter(|_| error.is_none()));
        }
        for (name, topic) in &mut self.expected.topics {
            for (_, value) in committed
                .iter()
                .filter(|(number, _)| *number == topic.number)
            {
                cluster.retry("a commit marker", |cluster| {
                    read(cluster, name, 0, true).0.take(value)
                });
                topic.values.insert(*value);
            }
        }
    }

    /// An idempotent producer gets a new ID from every shard, whatever a recovery waits for.
    pub(super) fn init_idempotent_producer(&mut self, cluster: &mut Deployment, shard: usize) {
        let request = init_producer("").with_transactional_id(None);
        let response = cluster.retry("an idempotent producer's InitProducerId", |cluster| {
            let host = cluster.any_host(shard);
            cluster.succeed(host, 4, &request)
        });
        let producer = response.producer_id;
        assert!(
            self.producer_ids.insert(producer.0),
            "{producer:?} is issued twice"
        );
    }

    /// Allows the loss of whatever a shard's backup lacks. The producers are gone, so only the cluster can end their transactions.
    pub(super) fn roll_back(&mut self, shard: usize, backup: &Expected) {
        let current = std::mem::take(&mut self.expected);
        let of_number = |expected: &Expected, number| {
            let topic = expected
                .topics
                .values()
                .find(|topic| topic.number == number);
            topic.map(|topic| topic.values.clone()).unwrap_or_default()
        };
        self.expected = if shard == CONTROLLER {
            backup
        } else {
            &current
        }
        .clone();
        for (name, topic) in &mut self.expected.topics {
            // A running consumer keeps its position when an earlier topic of that name returns.
            let replaced = current.topics.get(name);
            let positions = replaced
                .and_then(|replaced| self.last_offsets.get(&replaced.number))
                .cloned();
            self.last_offsets
                .entry(topic.number)
                .or_default()
                .extend(positions.unwrap_or_default());
            let source = if topic.shard == shard {
                backup
            } else {
                &current
            };
            topic.values = of_number(source, topic.number);
        }
        self.offsets.clear();
        self.open_transactions.clear();
    }

    /// Every acknowledged record is readable, every group has consumed all readable ones, and no transaction or offset is pending.
    pub(super) fn conclude(&mut self, cluster: &mut Deployment) {
        self.end_transactions(cluster);
        await_no_open_transaction(cluster);
        for (name, topic) in self.expected.topics.clone() {
            let (readable, _) = read(cluster, &name, 0, true);
            let lost = &topic.values - &readable;
            assert!(
                lost.is_empty(),
                "{name} has lost the acknowledged records {lost:?}"
            );
            self.consume(cluster, &name, 100);
            for (group, consumed) in &self.groups {
                committed(cluster, group, &name, true);
                let skipped = &readable - consumed;
                assert!(
                    skipped.is_empty(),
                    "{group} has skipped the records {skipped:?} of {name}"
                );
            }
        }
    }
}
