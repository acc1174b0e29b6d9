//! JoinGroup and SyncGroup with separate send and receive, for members that wait for each other.

use bytes::Bytes;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{GroupId, JoinGroupRequest, SyncGroupRequest};

use super::{ErrorCode, WireError, text};
use crate::Connection;

/// The versions that are sent: the last ones with static members and without the flexible forms.
const JOIN_GROUP: i16 = 5;
const SYNC_GROUP: i16 = 3;

/// A member's JoinGroup parameters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinParameters {
    /// Static member's instance ID.
    pub instance_id: Option<&'static str>,
    /// The session timeout.
    pub session_ms: i32,
    /// The rebalance timeout.
    pub rebalance_ms: i32,
    /// The protocols that it knows, best first.
    pub protocols: &'static [&'static str],
}

/// A JoinGroup response, including the leader's member list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinGroupDetails {
    /// Error code.
    pub error: ErrorCode,
    /// The generation, -1 after an error.
    pub generation_id: i32,
    /// The chosen protocol.
    pub protocol: String,
    /// Member ID of the leader.
    pub leader: String,
    /// The member's own ID.
    pub member_id: String,
    /// For the leader: each member's ID, instance ID and metadata.
    pub members: Vec<(String, Option<String>, Bytes)>,
}

impl Connection {
    /// Sends JoinGroup v5. The metadata beside each protocol is the member's name and the protocol's.
    ///
    /// # Errors
    /// As [`Connection::send`].
    pub fn send_join_group(
        &mut self,
        group_id: &str,
        member_id: &str,
        name: &str,
        terms: &JoinParameters,
    ) -> Result<(), WireError> {
        let protocols = terms.protocols.iter().map(|protocol| {
            JoinGroupRequestProtocol::default()
                .with_name(text(protocol))
                .with_metadata(Bytes::from(format!("{name} {protocol}")))
        });
        let request = JoinGroupRequest::default()
            .with_group_id(GroupId(text(group_id)))
            .with_session_timeout_ms(terms.session_ms)
            .with_rebalance_timeout_ms(terms.rebalance_ms)
            .with_member_id(text(member_id))
            .with_group_instance_id(terms.instance_id.map(text))
            .with_protocol_type(text("consumer"))
            .with_protocols(protocols.collect());
        self.put(JOIN_GROUP, &request)
    }

    /// Waits for the response to it.
    ///
    /// # Errors
    /// As [`Connection::receive`].
    pub fn receive_join_group(&mut self) -> Result<JoinGroupDetails, WireError> {
        let response = self.take::<JoinGroupRequest>(JOIN_GROUP)?;
        let members = response.members.into_iter().map(|it| {
            let instance_id = it.group_instance_id.map(|id| id.to_string());
            (it.member_id.to_string(), instance_id, it.metadata)
        });
        Ok(JoinGroupDetails {
            error: ErrorCode(response.error_code),
            generation_id: response.generation_id,
            protocol: response
                .protocol_name
                .map_or_else(String::new, |it| it.to_string()),
            leader: response.leader.to_string(),
            member_id: response.member_id.to_string(),
            members: members.collect(),
        })
    }

    /// Sends SyncGroup v3. Only a leader includes assignments.
    ///
    /// # Errors
    /// As [`Connection::send`].
    pub fn send_sync_group(
        &mut self,
        group_id: &str,
        member: &super::GroupMember,
        assignments: &[(String, Bytes)],
    ) -> Result<(), WireError> {
        let assignments = assignments.iter().map(|(to, bytes)| {
            SyncGroupRequestAssignment::default()
                .with_member_id(text(to))
                .with_assignment(bytes.clone())
        });
        let request = SyncGroupRequest::default()
            .with_group_id(GroupId(text(group_id)))
            .with_generation_id(member.generation_id)
            .with_member_id(text(&member.member_id))
            .with_group_instance_id(member.instance_id.as_deref().map(text))
            .with_assignments(assignments.collect());
        self.put(SYNC_GROUP, &request)
    }

    /// Waits for the response to it: the member's assignment.
    ///
    /// # Errors
    /// As [`Connection::receive`].
    pub fn receive_sync_group(&mut self) -> Result<(ErrorCode, Bytes), WireError> {
        let response = self.take::<SyncGroupRequest>(SYNC_GROUP)?;
        Ok((ErrorCode(response.error_code), response.assignment))
    }
}
