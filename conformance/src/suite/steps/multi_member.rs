//! Groups of several members: each has a connection of its own, on which its request may wait for the others.

use crate::suite::context::{Outcome, Stop, TestContext};
use bytes::Bytes;
use fencepost_client::{CoordinatorKey, ErrorCode, GroupMember, JoinParameters, Router, timed_out};

const CLASSIC: &str = "the classic group protocol";
/// The time allowed for a request to reach a broker that does not report its pending requests.
const ARRIVED: std::time::Duration = std::time::Duration::from_millis(300);

/// A member of the case's group, with its connection.
#[derive(Debug)]
pub(crate) struct ClassicMember {
    name: &'static str,
    terms: JoinParameters,
    router: Router,
    /// Its current member ID and generation.
    pub member: GroupMember,
}

impl ClassicMember {
    /// Changes its JoinGroup parameters.
    pub(crate) fn change(&mut self, terms: JoinParameters) {
        self.terms = terms;
    }
}

/// A client that has not joined yet.
pub(crate) fn new_member(
    s: &mut TestContext,
    name: &'static str,
    terms: JoinParameters,
) -> ClassicMember {
    ClassicMember {
        name,
        router: s.router.fork(s.router.timeout()),
        member: GroupMember {
            instance_id: terms.instance_id.map(str::to_owned),
            ..GroupMember::unknown()
        },
        terms,
    }
}

/// JoinGroup without a member ID, which only obtains one.
pub(crate) fn request_member_id(s: &mut TestContext, client: &mut ClassicMember) -> Outcome {
    let response = join_group(s, client)?;
    let found = response.error.to_string();
    client.member.member_id = response.member_id;
    s.group
        .add_classic(client.member.member_id.clone(), client.name);
    let request = format!("JoinGroup v5 of {} without a member ID", client.name);
    s.expect(&request, &found, &["MEMBER_ID_REQUIRED"], "KIP-394")
}

/// Requests a new member ID for a member whose ID is no longer valid.
pub(crate) fn request_member_id_again(s: &mut TestContext, client: &mut ClassicMember) -> Outcome {
    client.member.member_id.clear();
    request_member_id(s, client)
}

/// Sends JoinGroup without awaiting the response.
pub(crate) fn send_join(s: &mut TestContext, client: &mut ClassicMember) -> Outcome {
    let group = s.group.id();
    let id = client.member.member_id.clone();
    let wire = client.router.coordinator(CoordinatorKey::Group(&group))?;
    wire.send_join_group(&group, &id, client.name, &client.terms)?;
    Ok(())
}

/// The response to JoinGroup: error, generation, protocol, and for the leader each member's name and metadata.
pub(crate) fn joined(s: &mut TestContext, client: &mut ClassicMember, allowed: &str) -> Outcome {
    let group = s.group.id();
    let wire = client.router.coordinator(CoordinatorKey::Group(&group))?;
    let response = wire.receive_join_group()?;
    let found = if response.error == ErrorCode::NONE {
        client.member.member_id = response.member_id;
        client.member.generation_id = response.generation_id;
        s.group
            .add_classic(client.member.member_id.clone(), client.name);
        let leader = s.group.classic_name(&response.leader);
        let mut members: Vec<String> = response
            .members
            .iter()
            .map(|(id, instance, metadata)| {
                let instance = instance
                    .as_deref()
                    .map_or(String::new(), |it| format!(" as {it}"));
                let metadata = String::from_utf8_lossy(metadata);
                format!("{}{instance} ({metadata})", s.group.classic_name(id))
            })
            .collect();
        members.sort();
        let members = members.join(", ");
        format!(
            "generation {} by {}, {leader} leads [{members}]",
            response.generation_id, response.protocol
        )
    } else {
        response.error.to_string()
    };
    let request = format!("JoinGroup v5 of {}", client.name);
    s.expect(&request, &found, &[allowed], CLASSIC)
}

/// Checks the JoinGroup response of a restarted static member, whose previous ID is reported as the leader.
pub(crate) fn joined_after(
    s: &mut TestContext,
    client: &mut ClassicMember,
    old: &ClassicMember,
    allowed: &str,
) -> Outcome {
    joined(s, client, allowed)?;
    let differs = client.member.member_id != old.member.member_id;
    s.expect(
        "the member ID has changed",
        &differs.to_string(),
        &["true"],
        "KIP-345: each restart gets a new member ID",
    )
}

/// A JoinGroup that completes immediately.
pub(crate) fn join_at_once(
    s: &mut TestContext,
    client: &mut ClassicMember,
    allowed: &str,
) -> Outcome {
    send_join(s, client)?;
    joined(s, client, allowed)
}

/// Sends SyncGroup without awaiting the response. A leader includes the assignments.
pub(crate) fn send_sync(
    s: &mut TestContext,
    client: &mut ClassicMember,
    assigned: &[(&ClassicMember, &'static str)],
) -> Outcome {
    let assignments: Vec<(String, Bytes)> = assigned.iter().map(assignment).collect();
    send_assignments(s, client, &assignments)
}

/// Sends the SyncGroup of a leader that assigns something to itself as well.
pub(crate) fn send_sync_of_leader(
    s: &mut TestContext,
    client: &mut ClassicMember,
    own: &'static str,
    others: &[(&ClassicMember, &'static str)],
) -> Outcome {
    let mut assignments: Vec<(String, Bytes)> = others.iter().map(assignment).collect();
    assignments.push((
        client.member.member_id.clone(),
        Bytes::from_static(own.as_bytes()),
    ));
    send_assignments(s, client, &assignments)
}

/// The response to SyncGroup: error and assignment.
pub(crate) fn synced(s: &mut TestContext, client: &mut ClassicMember, allowed: &str) -> Outcome {
    let group = s.group.id();
    let wire = client.router.coordinator(CoordinatorKey::Group(&group))?;
    let (error, assignment) = wire.receive_sync_group()?;
    let found = if error == ErrorCode::NONE {
        format!("assigned {:?}", String::from_utf8_lossy(&assignment))
    } else {
        error.to_string()
    };
    let request = format!("SyncGroup v3 of {}", client.name);
    s.expect(&request, &found, &[allowed], CLASSIC)
}

/// Waits until this many requests are pending.
pub(crate) fn await_pending(s: &mut TestContext, expected: usize) -> Outcome {
    loop {
        let Some(found) = s.faults.pending_requests()? else {
            s.router.pause(ARRIVED);
            return Ok(());
        };
        if found == expected {
            let found = found.to_string();
            return s.expect("pending requests", &found, &[&found], CLASSIC);
        }
        if !s.router.pause(std::time::Duration::from_millis(1)) {
            return Err(timed_out(&format!("{expected} requests: {found} pending")).into());
        }
    }
}

/// Checks that this many requests are still pending.
pub(crate) fn expect_pending(s: &mut TestContext, expected: usize) -> Outcome {
    match s.faults.pending_requests()? {
        None => Ok(()),
        Some(found) => {
            let (found, expected) = (found.to_string(), expected.to_string());
            s.expect("pending requests", &found, &[&expected], CLASSIC)
        }
    }
}

fn send_assignments(
    s: &mut TestContext,
    client: &mut ClassicMember,
    assigned: &[(String, Bytes)],
) -> Outcome {
    let group = s.group.id();
    let member = client.member.clone();
    let wire = client.router.coordinator(CoordinatorKey::Group(&group))?;
    wire.send_sync_group(&group, &member, assigned)?;
    Ok(())
}

fn join_group(
    s: &mut TestContext,
    client: &mut ClassicMember,
) -> Result<fencepost_client::JoinGroupDetails, Stop> {
    send_join(s, client)?;
    let group = s.group.id();
    let wire = client.router.coordinator(CoordinatorKey::Group(&group))?;
    Ok(wire.receive_join_group()?)
}

fn assignment((client, what): &(&ClassicMember, &'static str)) -> (String, Bytes) {
    (
        client.member.member_id.clone(),
        Bytes::from_static(what.as_bytes()),
    )
}
