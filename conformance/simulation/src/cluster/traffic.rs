//! Connects the clients of a seed's workload to the hosts of a testbed, where they run beside its script.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

use fencepost_broker::node::{ConnectionId, Event, Reply};

use super::plan::Plan;
use super::process::Process;
use crate::event_queue::ScheduledEvent;
use crate::leaders::Leaders;
use crate::workload::Workload;

pub(super) struct Traffic {
    pub workload: Workload,
    /// The nodes that have left the host with their own number.
    pub moved: BTreeMap<i32, i32>,
    /// The host that has accepted each connection.
    hosts: BTreeMap<ConnectionId, i32>,
}

impl Traffic {
    /// No client runs yet.
    pub(super) fn new(plan: &Plan) -> Self {
        let workload = Workload::new(&plan.workload, &plan.swarm);
        let mut shared = workload.shared.borrow_mut();
        shared.topology = plan.topology;
        // The script may add a shard.
        let mut grown = plan.topology;
        grown.shards += 1;
        shared.leaders = Some(Leaders::new(grown));
        (1..grown.shards).for_each(|_| shared.monitor.add_shard());
        // Its reference model cannot follow a journal that goes back.
        shared.monitor.is_off = true;
        shared.topic_ids = Some(BTreeMap::new());
        drop(shared);
        Self {
            workload,
            moved: BTreeMap::new(),
            hosts: BTreeMap::new(),
        }
    }

    /// The time of the next event.
    pub(super) fn wakes(&self) -> Option<Duration> {
        self.workload.shared.borrow().queue.next_time()
    }

    pub(super) fn advance_to(&self, now: Duration) {
        self.workload.shared.borrow_mut().queue.advance_to(now);
    }

    /// Handles the next event, and returns what it brings to which host.
    pub(super) fn step(&mut self, processes: &BTreeMap<i32, Process>) -> Option<(i32, Event)> {
        let event = self.workload.step()?;
        let shared = &mut *self.workload.shared.borrow_mut();
        let (connection, event) = match event {
            ScheduledEvent::Opened(connection) => {
                let node = shared.network.node_of(connection);
                let host = *self.moved.get(&node).unwrap_or(&node);
                let Some(process) = processes.get(&host) else {
                    shared
                        .queue
                        .after(Duration::ZERO, ScheduledEvent::ClosedByBroker(connection));
                    return None;
                };
                shared.network.accept(connection, process.number);
                self.hosts.insert(connection, host);
                let host = Ipv4Addr::LOCALHOST.into();
                (connection, Event::Opened { connection, host })
            }
            ScheduledEvent::Request(connection, frame) => {
                let request = frame.into();
                (
                    connection,
                    Event::Request {
                        connection,
                        request,
                    },
                )
            }
            ScheduledEvent::ClosedByClient(connection) => {
                (connection, Event::Closed { connection })
            }
            other => unreachable!("no client schedules {other:?}"),
        };
        let host = *self.hosts.get(&connection)?;
        let is_open = shared
            .network
            .reaches(connection, processes.get(&host)?.number);
        is_open.then_some((host, event))
    }

    pub(super) fn owns(&self, connection: ConnectionId) -> bool {
        self.hosts.contains_key(&connection)
    }

    pub(super) fn reply(&self, connection: ConnectionId, reply: Reply) {
        let shared = &mut *self.workload.shared.borrow_mut();
        shared
            .network
            .send_back(connection, reply, &mut shared.queue);
    }

    pub(super) fn disconnect(&self, process: &Process) {
        let shared = &mut *self.workload.shared.borrow_mut();
        shared
            .network
            .process_ended(process.number, &mut shared.queue);
    }
}
