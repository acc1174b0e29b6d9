//! Scenario builders: a plain base scenario and its modifiers.

use super::{Granularity, Scenario};
use crate::actors::consumer::Subscription;
use crate::actors::partition::Pace;
use crate::actors::producer::{Item, Workload};
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::types::*;
use crate::scenario::seed::Seed;

impl Workload {
    /// A transactional producer of id 0 that sends one record to each of `partitions`, in
    /// `transactions` transactions, one request at a time.
    pub fn sending(partitions: &[u8], transactions: u8) -> Self {
        Self {
            transactional_id: Some(TransactionalId(0)),
            two_phase: false,
            takes_over: None,
            max_in_flight: 1,
            transactions,
            items: partitions
                .iter()
                .map(|p| Item::Send(PartitionIndex(*p)))
                .collect(),
            starts_after_crash_of: None,
            inputs: 0,
        }
    }

    /// The same for another id.
    pub fn id(self, id: u8) -> Self {
        Self {
            transactional_id: Some(TransactionalId(id)),
            ..self
        }
    }

    /// The same without a transactional ID: an idempotent producer.
    pub fn idempotent(self) -> Self {
        Self {
            transactional_id: None,
            ..self
        }
    }

    /// The same with up to `n` batches in flight.
    pub fn in_flight(self, n: u8) -> Self {
        Self {
            max_in_flight: n,
            ..self
        }
    }

    /// The same with a transactional offset commit at the end.
    pub fn with_offset(mut self) -> Self {
        self.items.push(Item::CommitOffset);
        self
    }

    /// Consume-process-produce: fetch the offset, process the next input record, commit the offset.
    pub fn processing(id: u8, inputs: u8) -> Self {
        Self {
            items: vec![
                Item::FetchOffset,
                Item::Send(PartitionIndex(0)),
                Item::CommitOffset,
            ],
            inputs,
            ..Self::sending(&[], 1).id(id)
        }
    }
}

impl Scenario {
    /// One broker, no faults, E0, everything fresh.
    pub fn plain(workloads: Vec<Workload>, partitions: u8) -> Self {
        let ids = workloads
            .iter()
            .filter_map(|w| w.transactional_id)
            .map(|id| usize::from(id.0) + 1)
            .max()
            .unwrap_or(0);
        let offsets = workloads
            .iter()
            .any(|w| w.items.contains(&Item::CommitOffset));
        Self {
            name: String::new(),
            description: String::new(),
            workloads,
            ids,
            brokers: 1,
            partitions,
            offsets,
            consumers: Vec::new(),
            budgets: Budgets::default(),
            resend_only: None,
            granularity: Granularity::E0,
            blocking: true,
            prune: true,
            pace: Pace::default(),
            follower: false,
            seed: Seed::Fresh,
            verification: true,
            stale_routing: false,
            invariants: Vec::new(),
            ghost_key: 0,
        }
    }

    /// The same with `n` of `fault`. An election needs a second broker.
    pub fn fault(self, fault: impl Into<Fault>, n: u8) -> Self {
        let fault = fault.into();
        Self {
            budgets: self.budgets.with(fault, n),
            brokers: if fault == Fault::Election {
                2
            } else {
                self.brokers
            },
            ..self
        }
    }

    /// The same with responses delivered immediately.
    pub fn eager(self) -> Self {
        Self {
            granularity: Granularity::E2,
            ..self
        }
    }

    /// The same with retriable errors actually sent.
    pub fn sending_retriable_errors(self) -> Self {
        Self {
            blocking: false,
            ..self
        }
    }

    /// Adds a consumer of partition 0.
    pub fn consumer(mut self, level: IsolationLevel) -> Self {
        self.consumers
            .push(Subscription::new(PartitionIndex(0), level));
        self
    }

    /// The same with the high watermark advancing in separate steps.
    pub fn replica_behind(self) -> Self {
        Self {
            pace: Pace {
                replica_behind: true,
                ..self.pace
            },
            ..self
        }
    }

    /// The same with a replica that may be out of sync.
    pub fn with_follower(self) -> Self {
        Self {
            follower: true,
            ..self
        }
    }

    /// The same with clients and leaders that may disagree about the coordinator.
    pub fn stale_routing(self) -> Self {
        Self {
            stale_routing: true,
            ..self
        }
    }
}
