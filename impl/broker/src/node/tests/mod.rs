mod accumulation;
mod admin;
mod authorization;
mod connection_fence;
mod cost;
mod expired_ids;
mod expiry;
mod false_duplicates;
mod fetches;
mod first_batches;
#[path = "../../../tests/largest_requests/generate.rs"]
mod generate;
mod groups;
mod jobs;
#[path = "../../../tests/largest_requests/known.rs"]
mod known;
mod large_transactions;
mod leadership;
mod metadata_log;
mod operator_markers;
mod produce;
mod recreation;
mod storage;

use fencepost::batch::NewBatch;
use fencepost::types::TopicPartition;
use fencepost_storage::{Disk, Options, SimDisk};
use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::*;

use crate::node::{Event, FaultCommand, NodeConfig, Unchecked};
use crate::security::authorization::acl::{Operation, ResourceType};
use crate::state::topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use crate::test_support::requests::*;
use crate::test_support::{Client, ErrorCodes, Fixture, first_error, frame};

const ADMIN: &str = "User:admin";
const ALICE: &str = "User:alice";
const BOB: &str = "User:bob";

/// A node in memory with the topic `t`.
fn with_topic(partitions: i32) -> Fixture {
    let mut broker = Fixture::in_memory(|_| {});
    broker.create_topic("t", partitions);
    broker
}

/// A node that evicts every batch as soon as it is in a segment.
fn evicting(options: Options) -> Fixture {
    Fixture::on(SimDisk::new(1), options, |config| config.held_bytes = 0)
}

fn permit(principal: &str, operation: Operation, kind: ResourceType, name: &str) -> AclCreation {
    acl(principal, operation as i8, kind as i8, name)
}

/// The first record of a transaction.
fn transactional(producer: i64, epoch: i16) -> NewBatch {
    NewBatch {
        producer: Some(batch_producer(producer, epoch, 0)),
        is_transactional: true,
        ..batch("1")
    }
}

impl Fixture {
    #[track_caller]
    fn produce(&mut self, topic: &str, value: &str) {
        self.succeed(9, &produce_value(topic, 0, value));
    }

    /// Appends a batch to the journal only, for the next start to find.
    fn plant(&mut self, topic: &str, batch: &NewBatch) {
        let state = &mut self.node.state;
        let at = TopicPartition::new(topic, 0);
        (state.store).append(&state.replicas.topics, &at, batch.write().unwrap());
        self.write();
    }

    /// The path and length of each segment.
    fn segments(&self) -> Vec<(String, u64)> {
        let mut files = self.disk.files();
        files.retain(|(path, _)| path.ends_with(".log"));
        files
    }

    /// A node in memory fetches its first block of producer IDs only on demand.
    fn init_producer(&mut self, id: &str) -> ProducerId {
        let mut responses = (0..2).map(|_| self.call(4, &init_producer(id)));
        let response = responses.find(|response| response.error_code == 0);
        response.expect("a producer ID").producer_id
    }

    #[track_caller]
    fn grant(&mut self, acls: impl IntoIterator<Item = AclCreation>) {
        self.login(ADMIN).succeed(3, &create_acls(acls));
    }

    #[track_caller]
    fn revoke(&mut self, principal: &str, resource: &str) {
        let request = delete_acls(Some(principal), Some(resource));
        let response = self.login(ADMIN).succeed(3, &request);
        assert_ne!(response.filter_results[0].matching_acls, []);
    }

    /// Whether the principal may read the topic `t`.
    #[track_caller]
    fn may_read(&mut self, principal: &str) -> bool {
        let error = first_error(&self.login(principal).call(12, &fetch("t", 0..1, 0)));
        assert!(
            matches!(error, None | Some(TopicAuthorizationFailed)),
            "{error:?}"
        );
        error.is_none()
    }
}
