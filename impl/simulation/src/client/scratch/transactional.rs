//! A transactional producer with batched requests, a timeout of its own, and optionally two-phase commit (KIP-939).

use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::protocol::client::decode;
use kafka_protocol::messages::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::*;

use super::caller::{Attempts, Caller, GROUPS, Selection, group_id, text, topic_name, worst};
use super::committer::{commit_partitions, new_offset};
use super::writer::{Writer, send};
use crate::client::Target;
use crate::client::connection::{CLIENT, with_version};
use crate::monitor::WRONG_RESPONSE;
use crate::reference::Producer;

pub(crate) const MOST_IDS: u64 = 3;

pub(crate) fn transactional_id(number: u64) -> TransactionalId {
    TransactionalId(text(&format!("scratch-{number}")))
}

struct Transactional {
    caller: Caller,
    id: TransactionalId,
    writer: Writer,
    is_two_phase: bool,
    is_tv2: bool,
    timeout_ms: u64,
}

pub(super) async fn run(caller: Caller, is_two_phase: bool) {
    let id = transactional_id(caller.context.number % MOST_IDS);
    let mut writer = Writer::default();
    writer.transactional_id = Some(id.clone());
    let is_tv2 = caller.context.version.supports_epoch_bump();
    let mut client = Transactional {
        caller,
        id,
        writer,
        is_two_phase,
        is_tv2,
        timeout_ms: 0,
    };
    while client.caller.rest(100).await {
        client.timeout_ms = client.caller.pick(&[300, 800, 1500, 3000]);
        let mut is_usable = client.init(false).await.is_some();
        while is_usable
            && client
                .caller
                .rest(client.caller.pick(&[50, 50, 50, 200, 200, 1200]))
                .await
        {
            is_usable = client.transact().await.is_some();
        }
    }
}

/// Each method returns `None` if the producer must initialize again.
impl Transactional {
    fn producer(&self) -> Producer {
        self.writer.producer.expect("the producer is initialized")
    }

    async fn route_to_coordinator(&mut self) {
        self.caller
            .route(Target::Transaction(self.id.to_string()))
            .await;
    }

    /// Whether a marker is still on its way to another shard. As in Kafka, a write that overtakes it joins the transaction.
    fn awaits_marker(&self) -> bool {
        let shared = self.caller.context.shared.borrow();
        let topics = shared
            .monitor
            .shards
            .iter()
            .flat_map(|it| it.reference.live());
        let mut states = topics
            .flat_map(|it| &it.logs)
            .filter_map(|it| it.producers.get(&self.producer().0));
        self.caller.is_sharded() && states.any(|it| !it.open.is_empty())
    }

    async fn init(&mut self, keeps_prepared: bool) -> Option<()> {
        self.route_to_coordinator().await;
        let request = InitProducerIdRequest::default()
            .with_transactional_id(Some(self.id.clone()))
            .with_transaction_timeout_ms(self.timeout_ms as i32);
        let response = match self.is_two_phase || self.caller.chance(15) {
            true => self.init_v6(&request, keeps_prepared).await?,
            false => {
                let version = self.caller.version::<InitProducerIdRequest>(..6);
                self.caller
                    .call(version, &request, |it| it.error_code)
                    .await?
            }
        };
        (response.error_code == 0).then(|| {
            self.writer
                .restart_as((response.producer_id.0, response.producer_epoch))
        })
    }

    /// The codec lacks this request version, which has two booleans before the empty tagged fields of version 5.
    async fn init_v6(
        &mut self,
        request: &InitProducerIdRequest,
        keeps_prepared: bool,
    ) -> Option<InitProducerIdResponse> {
        let frame = CLIENT.encode(5, request).expect("a valid request");
        let flags = [self.is_two_phase.into(), keeps_prepared.into(), 0];
        let frame = with_version(
            &Bytes::from([&frame[..frame.len() - 1], &flags].concat()),
            6,
        );
        let mut attempts = Attempts::default();
        while attempts.another(&self.caller) {
            let connection = self.caller.connection().await;
            let sent = connection.send(Ok(frame.clone()));
            match connection
                .response(&sent, |it| decode::<InitProducerIdRequest>(6, it))
                .await
            {
                Ok(response) if self.caller.must_retry(response.error_code).await => {}
                Ok(response) => return Some(response),
                Err(_) => self.caller.disconnect().await,
            }
        }
        None
    }

    async fn transact(&mut self) -> Option<()> {
        let mut is_whole = true;
        for _ in 0..self.caller.pick(&[1, 2, 3, 4]) {
            is_whole &= match self.caller.chance(70) {
                true => self.produce().await?,
                false => self.commit_offsets().await?,
            };
            let share = self.caller.pick(&[0, 0, 0, 0, 0, 10, 10, 45, 45, 80, 170]);
            self.caller
                .context
                .sleep(Duration::from_millis(self.timeout_ms * share / 100))
                .await;
            if !is_whole || !self.caller.context.goes_on() {
                break;
            }
        }
        if self.caller.chance(5) {
            return None;
        }
        if self.is_two_phase && self.is_tv2 && self.caller.chance(50) {
            // The application crashes after preparing, and its successor ends the transaction.
            self.init(true).await?;
        }
        let mut zombie = self.writer.clone();
        self.end(is_whole && self.caller.chance(70)).await?;
        if self.caller.chance(10) && !self.awaits_marker() {
            // A write that arrives after the end of its transaction (KIP-890).
            let version = self.produce_version();
            let partitions = self
                .caller
                .route_partitions(self.caller.partitions(3))
                .await;
            let request = zombie.request(&self.caller, version, &partitions);
            self.caller.once(version, &request).await?;
        }
        is_whole.then_some(())
    }

    fn produce_version(&self) -> i16 {
        self.caller
            .version::<ProduceRequest>(if self.is_tv2 { 12..i16::MAX } else { 0..12 })
    }

    /// Returns whether all batches are acknowledged.
    async fn produce(&mut self) -> Option<bool> {
        let partitions = self.caller.partitions(4 * self.caller.width() as u64);
        if !self.is_tv2 && !self.add_partitions(&partitions).await? {
            return Some(false);
        }
        let version = self.produce_version();
        let partitions = self.caller.route_partitions(partitions).await;
        let request = self.writer.request(&self.caller, version, &partitions);
        Some(send(&mut self.caller, version, &request).await)
    }

    async fn add_partitions(&mut self, partitions: &Selection) -> Option<bool> {
        self.route_to_coordinator().await;
        let ((id, epoch), version) = (
            self.producer(),
            self.caller.version::<AddPartitionsToTxnRequest>(..),
        );
        let topics = partitions.iter().map(|(name, indexes)| {
            AddPartitionsToTxnTopic::default()
                .with_name(topic_name(name))
                .with_partitions(indexes.clone())
        });
        let request = match version {
            ..4 => AddPartitionsToTxnRequest::default()
                .with_v3_and_below_transactional_id(self.id.clone())
                .with_v3_and_below_producer_id(id.into())
                .with_v3_and_below_producer_epoch(epoch)
                .with_v3_and_below_topics(topics.collect()),
            _ => AddPartitionsToTxnRequest::default().with_transactions(vec![
                AddPartitionsToTxnTransaction::default()
                    .with_transactional_id(self.id.clone())
                    .with_producer_id(id.into())
                    .with_producer_epoch(epoch)
                    .with_topics(topics.collect()),
            ]),
        };
        let code = |it: &AddPartitionsToTxnResponse| {
            let batched = it
                .results_by_transaction
                .iter()
                .flat_map(|it| &it.topic_results);
            let results = batched
                .chain(&it.results_by_topic_v3_and_below)
                .flat_map(|it| &it.results_by_partition);
            worst(
                results
                    .map(|it| it.partition_error_code)
                    .chain([it.error_code]),
            )
        };
        Some(code(&self.caller.call(version, &request, code).await?) == 0)
    }

    async fn commit_offsets(&mut self) -> Option<bool> {
        let ((id, epoch), group) = (self.producer(), group_id(self.caller.pick(&GROUPS)));
        if !self.is_tv2 {
            self.route_to_coordinator().await;
            let request = AddOffsetsToTxnRequest::default()
                .with_transactional_id(self.id.clone())
                .with_producer_id(id.into())
                .with_producer_epoch(epoch)
                .with_group_id(group.clone());
            let version = self.caller.version::<AddOffsetsToTxnRequest>(..);
            if self
                .caller
                .call(version, &request, |it| it.error_code)
                .await?
                .error_code
                != 0
            {
                return Some(false);
            }
        }
        let version = self
            .caller
            .version::<TxnOffsetCommitRequest>(if self.is_tv2 { 5..6 } else { 0..5 });
        self.caller.route(Target::Group(group.to_string())).await;
        let topics = commit_partitions(&self.caller)
            .into_iter()
            .map(|(name, indexes)| {
                let partitions = indexes.into_iter().map(|index| {
                    let (offset, leader_epoch, metadata) = new_offset(&self.caller, version >= 2);
                    TxnOffsetCommitRequestPartition::default()
                        .with_partition_index(index)
                        .with_committed_offset(offset)
                        .with_committed_leader_epoch(leader_epoch)
                        .with_committed_metadata(metadata)
                });
                TxnOffsetCommitRequestTopic::default()
                    .with_name(topic_name(name))
                    .with_partitions(partitions.collect())
            });
        let mut request = TxnOffsetCommitRequest::default()
            .with_transactional_id(self.id.clone())
            .with_group_id(group)
            .with_producer_id(id.into())
            .with_producer_epoch(epoch)
            .with_topics(topics.collect());
        // KIP-447: a member that the group does not have.
        let is_zombie = version >= 3 && self.caller.chance(8);
        if is_zombie {
            (request.generation_id_or_member_epoch, request.member_id) = (1, text("zombie"));
        }
        let codes = |it: &TxnOffsetCommitResponse| {
            Vec::from_iter(
                it.topics
                    .iter()
                    .flat_map(|it| &it.partitions)
                    .map(|it| it.error_code),
            )
        };
        let codes = codes(
            &self
                .caller
                .call(version, &request, |it| worst(codes(it).into_iter()))
                .await?,
        );
        if is_zombie && codes.contains(&0) {
            self.caller.violate(
                WRONG_RESPONSE,
                format!("TxnOffsetCommit v{version} accepts an unknown member"),
            );
        }
        Some(codes.iter().all(|it| *it == 0))
    }

    async fn end(&mut self, commits: bool) -> Option<()> {
        self.route_to_coordinator().await;
        let (id, epoch) = self.producer();
        let request = EndTxnRequest::default()
            .with_transactional_id(self.id.clone())
            .with_producer_id(id.into())
            .with_producer_epoch(epoch)
            .with_committed(commits);
        let version = self
            .caller
            .version::<EndTxnRequest>(if self.is_tv2 { 5..6 } else { 0..5 });
        let response = self
            .caller
            .call(version, &request, |it| it.error_code)
            .await
            .filter(|it| it.error_code == 0)?;
        if self.is_tv2 {
            self.writer
                .restart_as((response.producer_id.0, response.producer_epoch));
        }
        Some(())
    }
}
