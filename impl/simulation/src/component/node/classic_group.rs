//! Random requests and delays of classic members. After each, the responses and the group's description must be the model's.

use fencepost_broker::node::ConnectionId;
use fencepost_broker::test_support::{Client as _, Fixture, TICK_MS};
use fencepost_storage::Random;
use itertools::Itertools;
use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::messages::*;
use kafka_protocol::protocol::StrBytes;

use super::classic_model::{Group, Member, State};
use crate::requests::*;
use crate::swarm::pick;

const PROTOCOLS: [&[&str]; 4] = [&["a", "b"], &["b", "a"], &["a"], &["b"]];

#[derive(Default)]
struct Client {
    id: StrBytes,
    instance: Option<StrBytes>,
    settings: Member,
    join: Option<ConnectionId>,
    sync: Option<ConnectionId>,
}

struct Run {
    broker: Fixture,
    model: Group,
    clients: Vec<Client>,
}

pub(in crate::component) fn check(random: &mut Random) {
    let (delay_ms, max_size) = (pick(random, &[0, 200, 300]), pick(random, &[2, 3, 9]));
    let broker = Fixture::new(|it| {
        (it.group.initial_rebalance_delay_ms, it.group_max_size) = (delay_ms, max_size)
    });
    let clients = Vec::from_iter((0..2 + random.below(3)).map(|number| {
        let settings = Member {
            is_static: random.chance(40),
            protocols: pick(random, &PROTOCOLS[..2]),
            session_ms: pick(random, &[300, 600, 1500]),
            rebalance_ms: pick(random, &[200, 500, 800]),
            ..Member::default()
        };
        Client {
            instance: settings.is_static.then(|| number.to_string().into()),
            settings,
            ..Client::default()
        }
    }));
    let mut run = Run {
        broker,
        model: Group::new(delay_ms, max_size),
        clients,
    };
    for _ in 0..400 {
        run.step(random);
        run.compare_responses();
        run.compare_description();
    }
}

impl Run {
    fn step(&mut self, random: &mut Random) {
        let number = random.below(self.clients.len() as u64) as usize;
        let assignments = Vec::from_iter(self.clients.iter().zip(0..).map(|(it, number)| {
            message!(sync_group_request::SyncGroupRequestAssignment {
                member_id: it.id.clone(),
                assignment: vec![number].into()
            })
        }));
        let Self {
            broker,
            model,
            clients,
        } = self;
        let client = &mut clients[number];
        let is_member = model.members.contains_key(&number);
        let is_known = is_member || model.pending.contains_key(&number);
        let is_idle = client.join.or(client.sync).is_none();
        match random.below(100) {
            0..30 if is_idle => {
                if random.chance(15) {
                    client.settings.protocols = pick(random, &PROTOCOLS);
                }
                let has_id = is_known && !(client.settings.is_static && random.chance(30));
                let request = join_classic("g", client.settings.protocols, &"subscription".into())
                    .with_member_id(name(if has_id { &client.id } else { "" }))
                    .with_group_instance_id(client.instance.clone())
                    .with_session_timeout_ms(client.settings.session_ms as i32)
                    .with_rebalance_timeout_ms(client.settings.rebalance_ms as i32);
                client.join = Some(broker.send(9, &request));
                model.join(number, has_id, client.settings.clone());
            }
            30..55 if is_idle && is_member => {
                let request = message!(SyncGroupRequest {
                    group_id: name("g"),
                    member_id: client.id.clone(),
                    generation_id: model.generation,
                    assignments: assignments,
                    protocol_type: Some(name("consumer")),
                    protocol_name: model.protocol().map(name)
                });
                if model.state == State::Stable {
                    let wrong = random.chance(50).then(|| name("other"));
                    broker.expect(
                        5,
                        &request.clone().with_protocol_name(wrong.clone()),
                        Some(InconsistentGroupProtocol),
                    );
                    broker.expect(
                        5,
                        &request.clone().with_protocol_type(wrong),
                        Some(InconsistentGroupProtocol),
                    );
                }
                client.sync = Some(broker.send(
                    4,
                    &request.with_protocol_type(None).with_protocol_name(None),
                ));
                model.sync(number);
            }
            55..70 if is_idle => {
                let mut request = message!(HeartbeatRequest {
                    group_id: name("g"),
                    member_id: client.id.clone(),
                    group_instance_id: client.instance.clone(),
                    generation_id: model.generation
                });
                let error = if random.chance(20) {
                    request.generation_id = pick(random, &[-1, model.generation + 1]);
                    Some(if is_member {
                        IllegalGeneration
                    } else {
                        UnknownMemberId
                    })
                } else if random.chance(20) {
                    request.member_id = name("other");
                    Some(if is_member && client.settings.is_static {
                        FencedInstanceId
                    } else {
                        UnknownMemberId
                    })
                } else {
                    model.heartbeat(number)
                };
                broker.expect(4, &request, error);
            }
            70..75 => {
                let id = if client.settings.is_static && random.chance(50) {
                    ""
                } else {
                    &client.id
                };
                broker.expect(
                    4,
                    &leave_group("g", id, client.instance.clone()),
                    (!is_known).then_some(UnknownMemberId),
                );
                if is_known {
                    model.leave(number);
                }
            }
            // Group timers follow monotonic time.
            75 => broker.jump(pick(random, &[-5000, 5000])),
            76.. => {
                broker.skip(TICK_MS);
                model.advance(TICK_MS);
            }
            _ => {}
        }
    }

    fn compare_responses(&mut self) {
        let Self {
            broker,
            model,
            clients,
        } = self;
        for (number, client) in clients.iter_mut().enumerate() {
            let joined = client
                .join
                .and_then(|it| broker.receive::<JoinGroupRequest>(9, it));
            let synced = client
                .sync
                .and_then(|it| broker.receive::<SyncGroupRequest>(4, it));
            let code = joined
                .as_ref()
                .map(|it| it.error_code)
                .or(synced.as_ref().map(|it| it.error_code));
            assert_eq!(
                code.map(ResponseError::try_from_code),
                model.responses.remove(&number),
                "client {number} of {model:?}"
            );
            if code.is_some() {
                (client.join, client.sync) = (None, None);
            }
            match (joined, synced) {
                (Some(it), _) if it.error_code == MemberIdRequired.code() => {
                    client.id = it.member_id
                }
                (Some(it), _) if it.error_code == 0 => {
                    let leads = it.leader == it.member_id;
                    model.leader = model.leader.or(leads.then_some(number));
                    assert_eq!(
                        (it.generation_id, it.protocol_name.as_deref(), leads),
                        (
                            model.generation,
                            model.protocol(),
                            model.leader == Some(number)
                        ),
                        "{model:?}"
                    );
                    assert_eq!(
                        it.members.len(),
                        if leads { model.members.len() } else { 0 }
                    );
                    assert_eq!(
                        it.skip_assignment,
                        leads && model.state == State::Stable,
                        "KIP-814"
                    );
                }
                (_, Some(it)) if it.error_code == 0 => assert_eq!(*it.assignment, [number as u8]),
                _ => {}
            }
        }
        assert!(
            model.state != State::CompletingRebalance || model.leader.is_some(),
            "{model:?}"
        );
    }

    fn compare_description(&mut self) {
        let Self {
            broker,
            model,
            clients,
        } = self;
        let group = &broker.call(5, &describe_classic("g")).groups[0];
        assert_eq!(
            group.group_state.replace("Dead", "Empty"),
            format!("{:?}", model.state),
            "{model:?}"
        );
        for member in &group.members {
            assert_eq!(
                member.member_metadata.is_empty(),
                model.state != State::Stable
            );
            // A static member has its ID before its JoinGroup completes.
            if let Some(client) = clients
                .iter_mut()
                .find(|it| it.instance.is_some() && it.instance == member.group_instance_id)
            {
                client.id = member.member_id.clone();
            }
        }
        let described = group.members.iter().map(|it| &it.member_id).sorted();
        assert!(
            described.eq(model.members.keys().map(|it| &clients[*it].id).sorted()),
            "{group:?} is not {model:?}"
        );
    }
}
