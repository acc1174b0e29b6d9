//! What DescribeGroups, ConsumerGroupDescribe and ListGroups report about the group.

use std::collections::BTreeMap;

use kafka_protocol::ResponseError::GroupIdNotFound;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, DescribeGroupsRequest, ListGroupsRequest,
};

use super::super::caller::{Caller, group_id, text};
use super::member::{DescribedMember, GROUP, assigned, known_topic, matched_topics, subscribed};
use crate::monitor::WRONG_RESPONSE;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Description {
    pub state: String,
    /// `None` for a classic group.
    pub assignor: Option<String>,
    pub members: BTreeMap<String, DescribedMember>,
    has_classic_member: bool,
    /// All fields, for comparing two descriptions.
    response: String,
}

impl Description {
    /// The behaviour that a stable group of this kind covers.
    pub(super) fn kind(&self) -> &'static str {
        match (&self.assignor, self.has_classic_member) {
            (None, _) => "stable classic group",
            (Some(_), false) => "stable consumer group",
            (Some(_), true) => "stable mixed group",
        }
    }
}

/// Lists the group, which must be stable, with random filters.
pub(super) async fn check_listed(caller: &mut Caller, description: &Description) -> Option<()> {
    let (state, kind) = (&description.state, description.assignor.as_ref());
    let kind = kind.map_or("classic", |_| "consumer");
    let states = caller.pick(&[&[][..], &["Stable"], &["empty", "STABLE"], &["Empty"]]);
    let kinds = caller.pick(&[&[][..], &["Classic"], &["consumer"]]);
    let request = ListGroupsRequest::default()
        .with_states_filter(states.iter().map(|it| text(it)).collect())
        .with_types_filter(kinds.iter().map(|it| text(it)).collect());
    let groups = caller.call(5, &request, |it| it.error_code).await?.groups;
    let listed = groups.iter().find(|it| it.group_id.as_str() == GROUP);
    let listed = listed.map(|it| (it.group_state.as_str(), it.group_type.as_str()));
    let passes = |filter: &[&str], value: &str| {
        filter.is_empty() || filter.iter().any(|it| it.eq_ignore_ascii_case(value))
    };
    let expected = (passes(states, state) && passes(kinds, kind)).then_some((state.as_str(), kind));
    if listed != expected {
        let evidence = format!("ListGroups returns {listed:?} for {request:?}, not {expected:?}");
        caller.violate(WRONG_RESPONSE, evidence);
    }
    Some(())
}

pub(super) async fn describe(caller: &mut Caller) -> Option<Description> {
    let request = ConsumerGroupDescribeRequest::default().with_group_ids(vec![group_id(GROUP)]);
    let response = caller
        .call(1, &request, |it| it.groups[0].error_code)
        .await?;
    let group = &response.groups[0];
    if group.error_code == GroupIdNotFound.code() {
        return describe_classic(caller).await;
    }
    let members = group.members.iter().map(|member| {
        let names = member
            .subscribed_topic_names
            .iter()
            .map(|it| known_topic(it));
        let regex = member.subscribed_topic_regex.as_deref().unwrap_or_default();
        let owned = member.assignment.topic_partitions.iter().flat_map(|topic| {
            let name = known_topic(&topic.topic_name);
            topic.partitions.iter().map(move |it| (name, *it))
        });
        let described = DescribedMember {
            instance_id: member.instance_id.as_ref().map(ToString::to_string),
            topics: names.chain(matched_topics(regex)).collect(),
            owned: owned.collect(),
        };
        (member.member_id.to_string(), described)
    });
    let is_settled = group.group_epoch == group.assignment_epoch
        && group.members.iter().all(|it| {
            it.member_epoch == group.group_epoch && it.assignment == it.target_assignment
        });
    if group.group_state.as_str() == "Stable" && !is_settled {
        caller.violate(WRONG_RESPONSE, format!("{group:?} is not stable"));
    }
    Some(Description {
        state: group.group_state.to_string(),
        assignor: Some(group.assignor_name.to_string()),
        members: members.collect(),
        has_classic_member: group.members.iter().any(|it| it.member_type == 0),
        response: format!("{group:?}"),
    })
}

async fn describe_classic(caller: &mut Caller) -> Option<Description> {
    let request = DescribeGroupsRequest::default().with_groups(vec![group_id(GROUP)]);
    let response = caller
        .call(5, &request, |it| it.groups[0].error_code)
        .await?;
    let group = &response.groups[0];
    let members = group.members.iter().map(|member| {
        let described = DescribedMember {
            instance_id: member.group_instance_id.as_ref().map(ToString::to_string),
            topics: subscribed(member.member_metadata.clone()),
            owned: assigned(member.member_assignment.clone()),
        };
        (member.member_id.to_string(), described)
    });
    Some(Description {
        // An empty group may have expired.
        state: group.group_state.replace("Dead", "Empty"),
        assignor: None,
        members: members.collect(),
        has_classic_member: true,
        response: format!("{group:?}"),
    })
}
