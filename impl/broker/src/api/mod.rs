//! Request handlers, one file for each Kafka API.
//!
//! A handler decodes and authorizes its request, submits operations to the state machines, and builds the response from their
//! outcomes. Its parameters are the parts of the node that it may use. Authorization precedes any check that a resource exists.

mod add_offsets_to_txn;
mod add_partitions_to_txn;
mod add_raft_voter;
mod alter_configs;
mod alter_partition_reassignments;
mod alter_replica_log_dirs;
mod alter_user_scram_credentials;
mod api_versions;
pub(crate) mod backup;
mod classic_member;
mod consumer_group_describe;
mod consumer_group_heartbeat;
mod context;
mod convert;
mod create_acls;
mod create_partitions;
mod create_topics;
mod delete_acls;
mod delete_groups;
mod delete_records;
mod delete_topics;
mod describe_acls;
mod describe_client_quotas;
mod describe_cluster;
mod describe_configs;
mod describe_groups;
mod describe_log_dirs;
mod describe_producers;
mod describe_quorum;
mod describe_topic_partitions;
mod describe_transactions;
mod describe_user_scram_credentials;
mod elect_leaders;
mod end_quorum_epoch;
mod end_txn;
pub(crate) mod fetch;
mod find_coordinator;
mod heartbeat;
mod incremental_alter_configs;
mod init_producer_id;
mod join_group;
mod leave_group;
mod list_config_resources;
mod list_groups;
mod list_offsets;
mod list_partition_reassignments;
mod list_transactions;
mod lost_position;
mod metadata;
mod offset_commit;
mod offset_delete;
mod offset_fetch;
mod offset_for_leader_epoch;
mod produce;
pub(crate) mod quorum;
mod remove_raft_voter;
mod sasl_authenticate;
mod sasl_handshake;
mod share_group_heartbeat;
mod sync_group;
mod txn_offset_commit;
mod update_features;
mod verdicts;
mod write_txn_markers;

pub(crate) use context::Response;
use fencepost::coordinator::Coordinator;
use fencepost::first_batch::FirstBatches;
use kafka_protocol::messages::ApiKey;

use crate::metadata_log::image::Image;
use crate::pattern::resolver::RegexResolver;
use crate::pattern::visible::VisibleMatches;
use crate::protocol::apis::Api;
use crate::protocol::backup::{API_KEY, API_VERSION};
use crate::protocol::rejection::RequestError;
use crate::protocol::split;
use crate::security::authorization::access::Access;
use crate::state::State;
use crate::state::checks::Request;
use crate::state::config::NodeConfig;
use crate::state::config_admin::ConfigAdmin;
use crate::state::connections::ConnectionId;
use crate::state::controller::Controller;
use crate::state::fence::RequestFence;
use crate::state::hooks::Hooks;
use crate::state::ids::IdGenerator;
use crate::state::jobs::Job;
use crate::state::metadata_writer::MetadataWriter;
use crate::state::pending::Origin;
use crate::state::rejections::Rejection;
use crate::state::replicas::Replicas;
use crate::state::store::Store;
use crate::state::topic_admin::TopicAdmin;
use context::{Handled, Operations, RequestContext};

/// Checks a request and runs its handler. `number` identifies the request until it has a response.
pub(crate) fn handle(
    state: &mut State,
    hooks: &mut dyn Hooks,
    connection: ConnectionId,
    number: u64,
    mut request: Request,
) -> Result<(Origin, Response), RequestError> {
    let (head, body) = split(request.frame.clone())?;
    if (head.api_key, head.version) == (API_KEY, API_VERSION) {
        let response = backup::handle(state, connection, number, &request.session, body)?;
        // A recording has only Kafka's APIs.
        return Ok((
            Origin {
                connection,
                exchange: None,
                head,
                awaits_commit: true,
            },
            response,
        ));
    }
    let api = Api::find(head.api_key, head.version)
        .filter(|it| state.config.topology.cluster.is_some() || !it.needs_cluster());
    let response = match api {
        Some(api) => {
            if request.writes.is_none() {
                api.check(head.version, &body)?;
            }
            if let Some(software) = state.connections.track_software(connection, &request.frame) {
                request.lookup.software = software;
            }
            let offsets_partitions = state.replicas.groups.partition_count();
            // A follower applies no transactional request, and its client needs the redirect.
            let has_fence = state.config.connection_fence && state.replicas.topics.is_leader;
            let cx = RequestContext {
                head: &head,
                host: state.connections.host(connection),
                fence: has_fence.then(|| RequestFence {
                    connections: &mut state.connections,
                    connection,
                    coordinator: &state.coordinator,
                    fenced: state.config.fenced_requests.clone(),
                    software: request.lookup.software,
                }),
                lookup: request.lookup,
                access: Access::new(
                    state.metadata.authorizer(),
                    &request.session,
                    api.key,
                    state.timers.now(),
                ),
                can_send_files: request.session.can_send_files && !state.watch.needs_replies(),
                session: request.session,
                body,
                writes: request.writes,
                now: state.timers.now(),
                hooks,
                operations: Operations::new(
                    number,
                    offsets_partitions,
                    &mut state.pending,
                    &mut state.queue,
                ),
            };
            let parts = Parts {
                config: &mut state.config,
                controller: &mut state.controller,
                coordinator: &state.coordinator,
                first_batches: &mut state.first_batches,
                ids: &mut state.ids,
                jobs: &mut state.jobs,
                image: &mut state.metadata,
                regexes: &mut state.regexes,
                visible_matches: &mut state.visible_matches,
                replicas: &mut state.replicas,
                store: &mut state.store,
            };
            dispatch(api.key, cx, parts)?
        }
        None if head.api_key == ApiKey::ApiVersions as i16 => {
            Response::Ready(api_versions::unsupported_version()?)
        }
        None => return Err(RequestError::Unsupported),
    };
    let origin = Origin {
        connection,
        exchange: state.watch.asked(&head, request.frame),
        head,
        awaits_commit: api.is_some_and(Api::awaits_commit),
    };
    Ok((origin, response))
}

/// The parts of the node that handlers can borrow.
struct Parts<'a> {
    config: &'a mut NodeConfig,
    controller: &'a mut Controller,
    coordinator: &'a Coordinator,
    first_batches: &'a mut FirstBatches,
    ids: &'a mut IdGenerator,
    jobs: &'a mut Vec<Job>,
    image: &'a mut Image,
    regexes: &'a mut RegexResolver,
    visible_matches: &'a mut VisibleMatches,
    replicas: &'a mut Replicas,
    store: &'a mut Store,
}

fn dispatch(key: ApiKey, cx: RequestContext<'_>, parts: Parts<'_>) -> Handled {
    let Parts {
        config,
        controller,
        coordinator,
        first_batches,
        ids,
        jobs,
        image,
        regexes,
        visible_matches,
        replicas,
        store,
    } = parts;
    let (leader_epoch, now) = (replicas.topics.leader_epoch, cx.now);
    let log = |image, store| MetadataWriter {
        image,
        store,
        leader_epoch,
        now,
    };
    match key {
        ApiKey::Produce => {
            produce::handle(cx, &replicas.topics, store, config, image, first_batches)
        }
        ApiKey::Fetch => fetch::handle(cx, &replicas.topics),
        ApiKey::ListOffsets => list_offsets::handle(cx, replicas, store, jobs),
        ApiKey::Metadata => metadata::handle(
            cx,
            TopicAdmin::new(config, replicas, store, ids, image, now),
            controller,
        ),
        ApiKey::OffsetCommit => offset_commit::handle(cx, replicas, image.registry()),
        ApiKey::OffsetFetch => offset_fetch::handle(cx, &replicas.groups),
        ApiKey::FindCoordinator => find_coordinator::handle(cx, config, &replicas.topics),
        ApiKey::JoinGroup => join_group::handle(cx, config, &replicas.groups, ids),
        ApiKey::Heartbeat => heartbeat::handle(cx, &replicas.groups),
        ApiKey::LeaveGroup => leave_group::handle(cx),
        ApiKey::SyncGroup => sync_group::handle(cx, &replicas.groups),
        ApiKey::DescribeGroups => describe_groups::handle(cx, &replicas.groups),
        ApiKey::ListGroups => {
            list_groups::handle(cx, &replicas.groups, config.topology.is_handing_over(now))
        }
        ApiKey::SaslHandshake => sasl_handshake::handle(cx),
        ApiKey::SaslAuthenticate => sasl_authenticate::handle(cx),
        ApiKey::ApiVersions => api_versions::handle(cx, config, controller, &replicas.topics),
        ApiKey::CreateTopics => create_topics::handle(
            cx,
            TopicAdmin::new(config, replicas, store, ids, image, now),
        ),
        ApiKey::DeleteTopics => delete_topics::handle(
            cx,
            TopicAdmin::new(config, replicas, store, ids, image, now),
            &mut controller.notes,
        ),
        ApiKey::DeleteRecords => delete_records::handle(
            cx,
            TopicAdmin::new(config, replicas, store, ids, image, now),
        ),
        ApiKey::InitProducerId => init_producer_id::handle(cx, coordinator),
        ApiKey::OffsetForLeaderEpoch => offset_for_leader_epoch::handle(cx, replicas),
        ApiKey::AddPartitionsToTxn => add_partitions_to_txn::handle(cx, replicas),
        ApiKey::AddOffsetsToTxn => add_offsets_to_txn::handle(cx),
        ApiKey::EndTxn => end_txn::handle(cx),
        ApiKey::WriteTxnMarkers => write_txn_markers::handle(cx, replicas),
        ApiKey::TxnOffsetCommit => txn_offset_commit::handle(cx, replicas, image.registry()),
        ApiKey::CreateAcls => create_acls::handle(cx, log(image, store)),
        ApiKey::DeleteAcls => delete_acls::handle(cx, log(image, store)),
        ApiKey::DescribeAcls => describe_acls::handle(cx),
        ApiKey::DescribeConfigs => describe_configs::handle(cx, config, image, &replicas.topics),
        ApiKey::AlterConfigs => alter_configs::handle(
            cx,
            ConfigAdmin {
                config,
                notes: &controller.notes,
                ids,
                image,
                replicas,
                store,
                now,
            },
        ),
        ApiKey::AlterReplicaLogDirs => alter_replica_log_dirs::handle(cx, replicas, store),
        ApiKey::DescribeLogDirs => describe_log_dirs::handle(cx, replicas, store),
        ApiKey::CreatePartitions => create_partitions::handle(
            cx,
            TopicAdmin::new(config, replicas, store, ids, image, now),
        ),
        ApiKey::DeleteGroups => delete_groups::handle(cx),
        ApiKey::ElectLeaders => elect_leaders::handle(cx, replicas),
        ApiKey::IncrementalAlterConfigs => incremental_alter_configs::handle(
            cx,
            ConfigAdmin {
                config,
                notes: &controller.notes,
                ids,
                image,
                replicas,
                store,
                now,
            },
        ),
        ApiKey::AlterPartitionReassignments => {
            alter_partition_reassignments::handle(cx, replicas, &config.topology)
        }
        ApiKey::ListPartitionReassignments => list_partition_reassignments::handle(cx),
        ApiKey::OffsetDelete => offset_delete::handle(cx, replicas),
        ApiKey::ShareGroupHeartbeat => share_group_heartbeat::handle(cx),
        ApiKey::DescribeClientQuotas => describe_client_quotas::handle(cx),
        ApiKey::DescribeUserScramCredentials => {
            describe_user_scram_credentials::handle(cx, image.users())
        }
        ApiKey::AlterUserScramCredentials => {
            alter_user_scram_credentials::handle(cx, log(image, store))
        }
        ApiKey::UpdateFeatures => update_features::handle(cx, config, controller, store),
        ApiKey::DescribeCluster => describe_cluster::handle(cx, config, controller),
        ApiKey::DescribeProducers => describe_producers::handle(cx, replicas),
        ApiKey::DescribeTransactions => describe_transactions::handle(cx),
        ApiKey::ListTransactions => {
            list_transactions::handle(cx, config.topology.is_handing_over(now))
        }
        ApiKey::ConsumerGroupHeartbeat => {
            consumer_group_heartbeat::handle(cx, &replicas.groups, regexes, visible_matches, ids)
        }
        ApiKey::ConsumerGroupDescribe => consumer_group_describe::handle(cx, &replicas.groups),
        ApiKey::ListConfigResources => {
            list_config_resources::handle(cx, config, image, &replicas.topics)
        }
        ApiKey::DescribeTopicPartitions => {
            describe_topic_partitions::handle(cx, &replicas.topics, &config.topology)
        }
        ApiKey::EndQuorumEpoch => end_quorum_epoch::handle(cx, controller, &config.topology),
        ApiKey::DescribeQuorum => {
            let rejections = Rejection::current(store, &replicas.topics, &config.topology, image);
            describe_quorum::handle(
                cx,
                &config.topology,
                leader_epoch.get(),
                &rejections,
                controller.name.clone(),
            )
        }
        ApiKey::AddRaftVoter => add_raft_voter::handle(cx, controller, &config.topology),
        ApiKey::RemoveRaftVoter => {
            remove_raft_voter::handle(cx, config, controller, image, &replicas.topics)
        }
        _ => Err(RequestError::Unsupported),
    }
}
