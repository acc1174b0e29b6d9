//! Limits on accumulated state that the simulator's `client state limit` check cannot see or is too small for.

use super::*;
use crate::state::budget::{Pool, measure};

/// Sends the request of the client with this number, and returns its error.
type Sender = fn(&mut Fixture, usize) -> Option<ResponseError>;

/// The number of the first client that is rejected.
#[track_caller]
fn fill(
    broker: &mut Fixture,
    mut send: impl FnMut(&mut Fixture, usize) -> Option<ResponseError>,
) -> usize {
    let rejected = (0..10_000).find_map(|client| Some((client, send(broker, client)?)));
    let (client, error) = rejected.expect("the limit is enforced");
    assert_eq!(error, PolicyViolation);
    client
}

fn classic(broker: &mut Fixture, version: i16, group: usize) -> Option<ResponseError> {
    let request = join_classic(&group.to_string(), &["p"], &"".into());
    // MEMBER_ID_REQUIRED leaves a pending member.
    first_error(&broker.call(version, &request)).filter(|error| *error != MemberIdRequired)
}

fn consumer(broker: &mut Fixture, group: usize, member: usize) -> Option<ResponseError> {
    first_error(&broker.call(
        1,
        &join_consumer(&group.to_string(), &member.to_string(), "t"),
    ))
}

const SENDERS: [(&str, Pool, Sender); 7] = [
    ("offsets", Pool::Groups, |broker, group| {
        let mut request = commit_offset(&group.to_string(), "t", 0);
        request.topics[0].partitions[0].committed_metadata = Some(name(&"m".repeat(4000)));
        first_error(&broker.call(8, &request))
    }),
    ("classic groups", Pool::Groups, |broker, group| {
        classic(broker, 0, group)
    }),
    ("pending members", Pool::Groups, |broker, _| {
        classic(broker, 5, 0)
    }),
    ("consumer groups", Pool::Groups, |broker, group| {
        consumer(broker, group, 0)
    }),
    ("consumer members", Pool::Groups, |broker, member| {
        consumer(broker, member % 10, member)
    }),
    ("transactional IDs", Pool::Transactions, |broker, id| {
        first_error(&broker.call(4, &init_producer(&id.to_string())))
    }),
    ("producers", Pool::Producers, |broker, id| {
        first_error(&broker.call(9, &produce("t", 0, &first_batch(Some(id as i64), false))))
    }),
];

/// No time passes, so only the charges can cause a measurement.
#[test]
fn the_measured_usage_follows_each_kind_of_growth_up_to_the_limit() {
    const LIMIT: usize = 1 << 20;
    for (kind, pool, send) in SENDERS {
        let mut broker = with_topic(100);
        broker.node.state.config.max_client_state_bytes = LIMIT;
        broker.init_producer("0");
        let mut used = 0;
        fill(&mut broker, |broker, client| {
            let error = send(broker, client);
            let state = &broker.node.state;
            used = measure(pool, &state.coordinator, &state.replicas);
            let measured = state.budget.measured()[pool as usize];
            assert!(
                used <= LIMIT / 2 || measured > LIMIT * 3 / 8,
                "{kind}: {measured}"
            );
            error
        });
        assert!(
            (LIMIT * 7 / 10..LIMIT * 11 / 10).contains(&used),
            "{kind}: {used}"
        );
    }
}

#[test]
fn each_kind_of_metadata_is_limited_to_64_mib() {
    fn long(number: usize) -> String {
        number.to_string() + &"0".repeat(32_000)
    }
    let acl: Sender = |broker, number| {
        let acl = permit(ALICE, Operation::Read, ResourceType::Topic, &long(number));
        first_error(&broker.call(3, &create_acls([acl])))
    };
    let user: Sender =
        |broker, number| first_error(&broker.call(0, &upsert_credential(&long(number))));
    let group: Sender = |broker, number| {
        let config = ("consumer.session.timeout.ms", "50000");
        first_error(&broker.call(
            2,
            &replace_configs((GROUP_CONFIG, &long(number)), &[config]),
        ))
    };
    let topic: Sender = |broker, number| {
        let topic = number.to_string();
        broker.call(7, &create_topic(&topic, 1));
        let config = (
            "leader.replication.throttled.replicas",
            &*format!("0:{}", long(0)),
        );
        first_error(&broker.call(2, &replace_configs((TOPIC_CONFIG, &topic), &[config])))
    };
    let mut broker = Fixture::in_memory(|config| config.enable_authorizer(ADMIN));
    broker.login(ADMIN);
    for send in [acl, user, group, topic] {
        assert!((2050..2100).contains(&fill(&mut broker, send)));
        assert_eq!(
            send(&mut broker, 0),
            None,
            "an existing entry can be replaced"
        );
    }
    broker.revoke(ALICE, &long(2000));
    broker.succeed(5, &delete_topic("2000"));
    assert_eq!([acl, topic].map(|send| send(&mut broker, 3000)), [None; 2]);
}
