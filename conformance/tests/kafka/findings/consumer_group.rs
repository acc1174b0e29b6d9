//! The counterexample of the consumer group model.

use fencepost_client::{ConsumerHeartbeat, ErrorCode, GroupMember, TxnOffsetCommit};
use uuid::Uuid;

use super::client::{Client, ok};
use super::experiment::{Experiment, experiments};
use super::wait::wait_until;

pub(super) const EXPERIMENTS: &[Experiment] = experiments! {
    two_revocations, TV 2: "STALE_MEMBER_EPOCH" => "NONE";
};

/// A KIP-848 member of the client's group. The range assignor orders members by ID.
struct Member<'a> {
    client: &'a Client<'a>,
    id: &'static str,
    topic_id: Uuid,
    epoch: i32,
    owned: Vec<i32>,
}

impl Member<'_> {
    /// Sends heartbeats until the epoch and assignment satisfy `is_done`. The member gives up no partition meanwhile.
    fn heartbeat_until(&mut self, is_done: impl Fn(i32, &[i32]) -> bool) {
        let (kafka, group) = (self.client.kafka, &self.client.id);
        wait_until("an assignment", || {
            let owned = (!self.owned.is_empty()).then(|| (self.topic_id, self.owned.clone()));
            let request = ConsumerHeartbeat {
                group_id: group.clone(),
                member_id: self.id.to_owned(),
                epoch: self.epoch,
                instance_id: None,
                rack_id: None,
                rebalance_timeout_ms: 300_000,
                topics: Some(vec![self.client.partition.topic.clone()]),
                topic_regex: None,
                assignor: Some("range".to_owned()),
                owned: Some(owned.into_iter().collect()),
            };
            let response = kafka.connect(1).consumer_heartbeat(1, &request).unwrap();
            if response.error != ErrorCode::NONE {
                return false;
            }
            let assigned = Vec::from_iter(response.assignment.unwrap().into_values().flatten());
            let is_done = is_done(response.epoch, &assigned);
            if is_done {
                let (id, epoch, owned) = (self.id, response.epoch, &self.owned);
                println!(
                    "  {id}: heartbeat owning {owned:?} -> epoch {epoch}, assigned {assigned:?}"
                );
            }
            self.epoch = response.epoch;
            self.owned.extend(assigned);
            self.owned.sort_unstable();
            self.owned.dedup();
            is_done
        });
    }
}

/// Member c polls partition 0, loses it to a, and then commits its offset. With the fault, b joins in between.
fn two_revocations(mut p: Client<'_>, fault: bool) -> String {
    let mut broker = p.kafka.connect(1);
    assert_eq!(broker.grow_topic(&p.id, 2).unwrap(), ErrorCode::NONE);
    ok(p.init());
    let topics = broker.topic_ids().unwrap();
    let (topic_id, _) = topics.into_iter().find(|(_, it)| *it == p.id).unwrap();
    let [mut a, mut b, mut c] = ["a", "b", "c"].map(|id| Member {
        client: &p,
        id,
        topic_id,
        epoch: 0,
        owned: Vec::new(),
    });
    c.heartbeat_until(|_, assigned| assigned.len() == 2);
    let polled_at = c.epoch;
    a.heartbeat_until(|epoch, _| epoch > polled_at);
    c.heartbeat_until(|_, assigned| assigned == [1]);
    if fault {
        b.heartbeat_until(|epoch, _| epoch > a.epoch);
    }
    c.owned = vec![1];
    c.heartbeat_until(|_, _| true);
    a.heartbeat_until(|_, assigned| assigned == [0]);
    let commit = TxnOffsetCommit {
        transactional_id: &p.id,
        producer: p.producer,
        group_id: &p.id,
        member: GroupMember {
            generation_id: polled_at,
            member_id: c.id.to_owned(),
            instance_id: None,
        },
        partition: p.partition.clone(),
        offset: 1,
    };
    p.send(
        &format!("TxnOffsetCommit v6 of c at epoch {polled_at}"),
        || broker.txn_offset_commit_by_id(&commit, topic_id).unwrap(),
    )
}
