//! Where a follower handles each request.

use bytes::Bytes;
use kafka_protocol::messages::ApiKey::*;
use kafka_protocol::messages::{DescribeConfigsRequest, InitProducerIdRequest, MetadataRequest};
use kafka_protocol::protocol::Decodable;

use crate::protocol::apis::Api;
use crate::protocol::split;
use crate::state::topics::Topics;
use crate::state::topology::LeaderId;

/// Config resource types whose values differ between nodes.
const BROKER_RESOURCES: [i8; 2] = [4, 8];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    /// As [`Self::Local`], but no ACL applies.
    Unrestricted,
    /// On the follower, which mostly responds NOT_LEADER_OR_FOLLOWER or NOT_COORDINATOR.
    Local,
    /// As [`Self::Local`], but on the leader while another shard may send clients here, because some do not retry these reads.
    /// Writes have no such route: one that is delayed between the members could take effect after its retry (KAFKA-17754).
    Query,
    /// On the follower, but the response names the leader, so it waits briefly for an election.
    Discovery,
    /// On the leader if there is one, otherwise as [`Self::Discovery`].
    PreferLeader,
    /// On the leader if there is one. Otherwise the operator gets this node's view.
    Quorum,
    /// On the leader. Clients send these requests to any broker.
    Leader,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Serve,
    /// Serve a response that names no leader.
    ReportNoLeader,
    Forward(i32),
    ForwardToShard(LeaderId),
    Wait,
    Close,
}

/// The inputs to a follower's routing decision.
#[derive(Clone, Copy, Debug)]
pub(super) struct Situation {
    pub(super) leader: Option<i32>,
    /// Until then, outdated ACLs and credentials could cause errors that clients treat as fatal.
    pub(super) has_caught_up: bool,
    /// The node's ACLs are current, or none can affect this client.
    pub(super) can_authorize: bool,
    /// The client may yet log in as a super user.
    pub(super) awaits_sasl: bool,
    /// The node has had no leader for longer than an election takes.
    pub(super) is_isolated: bool,
    /// The request has waited as long as an election should take.
    pub(super) has_timed_out: bool,
    /// The node has some committed state.
    pub(super) is_member: bool,
    /// A client keeps querying the broker that it is connected to, so it is disconnected the second time.
    pub(super) may_report_no_leader: bool,
    /// A response without other brokers would make the client forget them.
    pub(super) knows_brokers: bool,
    /// Another shard may take this node for the leader.
    pub(super) may_be_cut_off: bool,
    /// The leader reaches a shard that this node misses.
    pub(super) leader_knows_more: bool,
}

impl Situation {
    pub(super) fn decide(self, route: Route) -> Action {
        use Route::{Discovery, Leader, Local, PreferLeader, Query, Quorum, Unrestricted};
        let may_serve = self.can_authorize || route == Unrestricted;
        match (route, self.leader) {
            (Query, Some(leader)) if self.may_be_cut_off => Action::Forward(leader),
            (Query, _) => self.decide(Local),
            (Discovery, Some(leader)) if self.leader_knows_more => Action::Forward(leader),
            // Java's clients would reconnect at once after each failure, and query no other broker while they have a connection.
            (Unrestricted, None)
                if self.is_isolated && !self.can_authorize && !self.awaits_sasl =>
            {
                Action::Close
            }
            (Unrestricted | Local, _) | (Discovery, Some(_)) if self.has_caught_up && may_serve => {
                Action::Serve
            }
            (Discovery | PreferLeader | Quorum | Leader, Some(leader)) => Action::Forward(leader),
            _ if !self.has_timed_out => Action::Wait,
            _ if !may_serve => Action::Close,
            (Unrestricted | Local | Quorum, None) if self.is_member => Action::Serve,
            (Discovery | PreferLeader, None) if self.may_report_no_leader && self.knows_brokers => {
                Action::ReportNoLeader
            }
            (Unrestricted | Local, _) | (Discovery | PreferLeader | Quorum | Leader, None) => {
                Action::Close
            }
        }
    }
}

/// An invalid request is local, where the node rejects it.
pub(super) fn route(frame: &Bytes, topics: &Topics) -> Route {
    try_route(frame, topics).unwrap_or(Route::Local)
}

#[rustfmt::skip]
fn try_route(frame: &Bytes, topics: &Topics) -> Option<Route> {
    let (head, mut body) = split(frame.clone()).ok()?;
    // A newer client begins with a version that this broker lacks (KIP-511).
    if head.api_key == ApiVersions as i16 {
        return Some(Route::Unrestricted);
    }
    let api = Api::find(head.api_key, head.version)?;
    api.check(head.version, &body).ok()?;
    Some(match api.key {
        SaslHandshake | SaslAuthenticate => Route::Unrestricted,

        AlterReplicaLogDirs | DescribeLogDirs
        | Produce | Fetch | OffsetForLeaderEpoch | DeleteRecords | WriteTxnMarkers
        | AddPartitionsToTxn | AddOffsetsToTxn | EndTxn | DescribeTransactions | ListTransactions
        | JoinGroup | SyncGroup | Heartbeat | LeaveGroup | ConsumerGroupHeartbeat | ShareGroupHeartbeat
        | OffsetCommit | OffsetDelete | TxnOffsetCommit
        | ListGroups | DeleteGroups => Route::Local,

        ListOffsets | OffsetFetch | DescribeGroups | ConsumerGroupDescribe => Route::Query,

        FindCoordinator | DescribeCluster => Route::Discovery,
        DescribeTopicPartitions => Route::PreferLeader,
        DescribeQuorum => Route::Quorum,
        // Kafka's followers respond, and `kafka-transactions.sh` queries each broker. Ours have no producer state.
        DescribeProducers => Route::Leader,

        // Only the leader knows that a topic does not exist, and only it can create one.
        Metadata => {
            let requested = MetadataRequest::decode(&mut body, head.version).ok()?.topics;
            let are_known = requested.iter().flatten().all(|it| {
                let name = topics.resolve(it.name.as_ref().map_or("", |it| it.as_str()), it.topic_id);
                name.and_then(|it| topics.topic(it)).is_some()
            });
            if are_known { Route::Discovery } else { Route::PreferLeader }
        }
        // The codec lacks version 6, so only the leading transactional ID is examined.
        InitProducerId => match body.starts_with(null_string::<InitProducerIdRequest>(head.version)) {
            true => Route::Leader,
            false => Route::Local,
        },
        DescribeConfigs => {
            let resources = DescribeConfigsRequest::decode(&mut body, head.version).ok()?.resources;
            let is_per_node = resources.iter().any(|it| BROKER_RESOURCES.contains(&it.resource_type) && !it.resource_name.is_empty());
            if is_per_node { Route::Local } else { Route::Leader }
        }

        // The safe default, because a follower cannot commit a change.
        _ => Route::Leader,
    })
}

fn null_string<R: kafka_protocol::protocol::HeaderVersion>(version: i16) -> &'static [u8] {
    let is_flexible = R::header_version(version) >= 2;
    if is_flexible { &[0] } else { &[0xff, 0xff] }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_version_of_api_versions_is_unrestricted() {
        let topics = Topics::new(Default::default(), Default::default());
        for version in [0, 4, 5, 99] {
            // A header with a null client ID, and without tagged fields.
            let frame = Bytes::from(vec![0, 18, 0, version, 0, 0, 0, 1, 0xff, 0xff, 0]);
            assert_eq!(route(&frame, &topics), Route::Unrestricted, "{version}");
        }
    }

    #[test]
    fn no_request_is_authorized_from_acls_that_may_be_stale() {
        use Route::{Discovery, Leader, Local, PreferLeader, Query, Quorum};
        for bits in 0..1 << 10 {
            let bit = |number: u8| bits & 1 << number != 0;
            let situation = Situation {
                leader: bit(0).then_some(1),
                has_caught_up: bit(1),
                has_timed_out: bit(2),
                is_member: bit(3),
                may_report_no_leader: bit(4),
                knows_brokers: bit(5),
                awaits_sasl: bit(6),
                is_isolated: bit(7),
                may_be_cut_off: bit(8),
                leader_knows_more: bit(9),
                can_authorize: false,
            };
            for route in [Local, Query, Discovery, PreferLeader, Quorum, Leader] {
                let action = situation.decide(route);
                assert!(
                    !matches!(action, Action::Serve | Action::ReportNoLeader),
                    "{route:?} in {situation:?}"
                );
                assert!(action != Action::Wait || !situation.has_timed_out);
            }
        }
    }
}
