//! The only member of a group, which stays silent for just less or clearly more than its session timeout.

use std::time::Duration;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::leave_group_request::MemberIdentity;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::StrBytes;

use super::caller::{Caller, group_id, text, topic_name};
use super::committer::{commit_code, commit_request};
use crate::client::Target;
use crate::client::group::{SESSION_MS, subscription};
use crate::client::producer::TOPIC;
use crate::coverage::Category;
use crate::monitor::{EARLY, LATE, SLACK, WRONG_RESPONSE};

struct Member {
    group: String,
    id: StrBytes,
    /// The generation or member epoch.
    epoch: i32,
    is_classic: bool,
    session_ms: i64,
    /// Its session was last renewed between these times.
    renewed: (i64, i64),
}

fn now(caller: &Caller) -> i64 {
    caller.context.time_of_day().as_millis()
}

pub(super) async fn run(mut caller: Caller) {
    while caller.rest(100).await {
        let is_classic = caller.chance(70);
        let mut member = Member {
            // A lost response may leave a member behind, so each attempt has its own group.
            group: format!("alone-{}", caller.context.new_value()),
            id: if is_classic {
                StrBytes::default()
            } else {
                text("member")
            },
            epoch: 0,
            is_classic,
            session_ms: if is_classic {
                caller.pick(&[300, 700])
            } else {
                SESSION_MS.into()
            },
            renewed: (now(&caller), 0),
        };
        caller.route(Target::Group(member.group.clone())).await;
        let code = if is_classic {
            member.join(&mut caller).await
        } else {
            member.heartbeat(&mut caller).await
        };
        if code == Some(0) {
            member.renewed.1 = now(&caller);
            member.stay(&mut caller).await;
        } else if let Some(code) = code {
            caller.must_retry(code).await;
        }
    }
}

/// The methods return an error code, or `None` if the connection is lost.
impl Member {
    async fn join(&mut self, caller: &mut Caller) -> Option<i16> {
        let version = caller.version::<JoinGroupRequest>(..);
        let protocol = JoinGroupRequestProtocol::default()
            .with_name(text("range"))
            .with_metadata(subscription());
        let mut request = JoinGroupRequest::default()
            .with_group_id(group_id(&self.group))
            .with_session_timeout_ms(self.session_ms as i32)
            .with_rebalance_timeout_ms(if version >= 1 { 5000 } else { -1 })
            .with_protocol_type(text("consumer"))
            .with_protocols(vec![protocol]);
        let mut joined = caller.once(version, &request).await?;
        if joined.error_code == ResponseError::MemberIdRequired.code() {
            request.member_id = joined.member_id;
            joined = caller.once(version, &request).await?;
        }
        if joined.error_code != 0 {
            return Some(joined.error_code);
        }
        (self.id, self.epoch) = (joined.member_id, joined.generation_id);
        let version = caller.version::<SyncGroupRequest>(..);
        let assignment = SyncGroupRequestAssignment::default()
            .with_member_id(self.id.clone())
            .with_assignment(self.group.clone().into());
        let request = SyncGroupRequest::default()
            .with_group_id(group_id(&self.group))
            .with_generation_id(self.epoch)
            .with_member_id(self.id.clone())
            .with_protocol_type((version >= 5).then(|| text("consumer")))
            .with_protocol_name((version >= 5).then(|| text("range")))
            .with_assignments(vec![assignment]);
        let synced = caller.once(version, &request).await?;
        if synced.error_code == 0 && synced.assignment != self.group {
            caller.violate(
                WRONG_RESPONSE,
                format!("SyncGroup v{version} returns another assignment"),
            );
        }
        Some(synced.error_code)
    }

    async fn heartbeat(&mut self, caller: &mut Caller) -> Option<i16> {
        if self.is_classic {
            let request = HeartbeatRequest::default()
                .with_group_id(group_id(&self.group))
                .with_generation_id(self.epoch)
                .with_member_id(self.id.clone());
            return Some(
                caller
                    .once(caller.version::<HeartbeatRequest>(..), &request)
                    .await?
                    .error_code,
            );
        }
        let joins = self.epoch == 0;
        let request = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(group_id(&self.group))
            .with_member_id(self.id.clone())
            .with_member_epoch(self.epoch)
            .with_rebalance_timeout_ms(if joins { 5000 } else { -1 })
            .with_subscribed_topic_names(joins.then(|| vec![topic_name(TOPIC)]))
            .with_topic_partitions(joins.then(Vec::new));
        let response = caller
            .once(
                caller.version::<ConsumerGroupHeartbeatRequest>(..),
                &request,
            )
            .await?;
        self.epoch = response.member_epoch;
        Some(response.error_code)
    }

    async fn leave(&mut self, caller: &mut Caller) -> Option<i16> {
        if !self.is_classic {
            let epoch = std::mem::replace(&mut self.epoch, -1);
            let code = self.heartbeat(caller).await;
            self.epoch = epoch;
            return code;
        }
        let version = caller.version::<LeaveGroupRequest>(..);
        let request = LeaveGroupRequest::default().with_group_id(group_id(&self.group));
        let request = match version {
            ..3 => request.with_member_id(self.id.clone()),
            _ => request.with_members(vec![
                MemberIdentity::default().with_member_id(self.id.clone()),
            ]),
        };
        Some(caller.once(version, &request).await?.error_code)
    }

    /// Commits in another generation, which must fail.
    async fn commit_as_zombie(&self, caller: &mut Caller) -> Option<()> {
        let version =
            caller.version::<OffsetCommitRequest>(if self.is_classic { 0.. } else { 9.. });
        let request = commit_request(caller, version, &self.group, vec![(TOPIC, vec![0])])
            .with_member_id(self.id.clone())
            .with_generation_id_or_member_epoch(self.epoch + 1);
        if commit_code(&caller.once(version, &request).await?) == 0 {
            caller.violate(
                WRONG_RESPONSE,
                format!("OffsetCommit v{version} accepts a wrong generation"),
            );
        }
        Some(())
    }

    /// Heartbeats until the member is gone, and checks when that is.
    async fn stay(&mut self, caller: &mut Caller) -> Option<()> {
        let (joined, session) = (self.renewed.0, self.session_ms);
        while caller.context.goes_on() {
            if caller.chance(20) {
                self.commit_as_zombie(caller).await?;
            }
            let has_left = caller.chance(25) && self.leave(caller).await? == 0;
            let silence = if has_left {
                0
            } else {
                caller.pick(&[
                    session / 4,
                    session * 8 / 10,
                    session * 8 / 10,
                    session + SLACK + 50,
                ])
            };
            caller
                .context
                .sleep(Duration::from_millis(silence as u64))
                .await;
            let sent = now(caller);
            let code = self.heartbeat(caller).await?;
            let conditions = caller.shard().conditions.clone();
            let is_timed = !conditions.has_clock_stepped && conditions.stable_since < joined;
            let (least, most) = (sent - self.renewed.1, now(caller) - self.renewed.0);
            if code == 0 && is_timed && (has_left || least > session + SLACK) {
                caller.violate(LATE, format!("a member with a session of {session} ms remains after leaving, or after {least} ms of silence"));
            }
            if code == ResponseError::UnknownMemberId.code() && is_timed && !has_left {
                caller
                    .context
                    .shared
                    .borrow_mut()
                    .monitor
                    .reach(Category::Behaviour, "member expiry");
                if most < session {
                    caller.violate(
                        EARLY,
                        format!(
                            "a member with a session of {session} ms is removed within {most} ms"
                        ),
                    );
                }
            }
            if code != 0 {
                break;
            }
            self.renewed = (sent, now(caller));
        }
        Some(())
    }
}
