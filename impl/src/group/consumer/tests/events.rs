//! When responses are released, and how resolved regexes reach a group.

use std::sync::Arc;

use super::*;
use crate::error_code::ErrorCode;
use crate::group::{Event, Output, Response};
use crate::types::{RequestId, TopicPartition};

const REQUEST: RequestId = RequestId(7);

fn responses(host: &mut Host, event: Event) -> Vec<Response> {
    let outputs = host.group.handle(event, Timestamp::from_millis(host.now));
    let response = |output| match output {
        Output::Reply {
            request: REQUEST,
            response,
        } => Some(response),
        _ => None,
    };
    outputs.into_iter().filter_map(response).collect()
}

fn heartbeat(beat: ConsumerHeartbeat, matches: Option<&[&str]>) -> Event {
    let names = matches.map(|names| Arc::new(names.iter().map(|it| TopicName::new(it)).collect()));
    Event::ConsumerHeartbeat {
        request: REQUEST,
        heartbeat: Box::new(beat),
        regexes: names.map(|it| (".".to_owned(), it)).into_iter().collect(),
    }
}

fn error(response: &Response) -> Option<i16> {
    match response {
        Response::ConsumerHeartbeat(result) => result.as_ref().err().map(|it| it.code()),
        Response::DeleteGroup(result) => result.err().map(|it| it.code()),
        Response::DeleteOffsets(result) => result.as_ref().err().map(|it| it.code()),
        Response::Classic(_) | Response::TxnOffsetCommitById(_) => panic!("{response:?}"),
    }
}

#[test]
fn responses_wait_for_replication_and_fail_with_the_append() {
    let (request, group) = (REQUEST, GroupId::new(G));
    for event in [
        heartbeat(joining("n", "a"), None),
        Event::DeleteGroup {
            request,
            group: group.clone(),
        },
        Event::DeleteOffsets {
            request,
            group,
            partitions: vec![TopicPartition::new("a", 0)],
        },
    ] {
        let mut host = Host::new(&[('a', 1)]);
        host.join("m", "a");
        let from = host.group.partition().log().end_offset();
        // The member's departure is not replicated yet, so even a request that appends nothing must wait.
        let leave = Event::ConsumerHeartbeat {
            request: RequestId(1),
            heartbeat: Box::new(beating("m", -1)),
            regexes: Default::default(),
        };
        responses(&mut host, leave);
        assert_eq!(responses(&mut host, event), []);
        let up_to = host.group.partition().log().end_offset();
        let (leader_epoch, moved) = (LeaderEpoch::new(2), Some(ErrorCode::NotCoordinator.code()));
        for (outcome, expected) in [
            (Event::Replicated { up_to }, None),
            (Event::AppendFailed { from }, moved),
            (Event::BecomeFollower { leader_epoch }, moved),
        ] {
            let sent = responses(&mut host.clone(), outcome);
            assert_eq!(sent.iter().map(error).collect::<Vec<_>>(), [expected]);
        }
    }
}

#[test]
fn a_regex_keeps_its_matches_until_it_is_resolved_again() {
    let mut host = Host::new(&[('a', 1), ('b', 1)]);
    let mut join = joining("m", "");
    join.topic_regex = Some(".".to_owned());
    let unresolved = responses(&mut host, heartbeat(join.clone(), None));
    assert_eq!(
        error(&unresolved[0]),
        Some(ErrorCode::CoordinatorLoadInProgress.code())
    );
    assert!(!host.group.has_group(&GroupId::new(G)));
    responses(&mut host, heartbeat(join, Some(&["a"])));
    host.set_topic('c', 1);
    for (matches, assigned) in [(None, 1), (Some(&["a", "c"][..]), 2)] {
        host.replicate_all();
        let beat = beating("m", host.member("m").epoch());
        responses(&mut host, heartbeat(beat, matches));
        assert_eq!(host.loads(), [assigned]);
    }
}

#[test]
fn a_steady_heartbeat_copies_no_subscription_or_assignment() {
    let mut host = Host::new(&[('a', 2)]);
    let (epoch, _) = host.join("m", "a");
    let before = host.member("m");
    host.now += 1000;
    host.send(&beating("m", epoch)).unwrap();
    let after = host.member("m");
    assert!(after.session_deadline > before.session_deadline);
    assert!(Arc::ptr_eq(&before.value, &after.value));
    assert!(Arc::ptr_eq(&before.target, &after.target));
    assert!(Arc::ptr_eq(&before.current, &after.current));
}
