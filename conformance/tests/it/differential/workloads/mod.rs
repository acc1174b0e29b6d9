//! The request sequences. An action writes its request once, with the fields of all versions; the session picks the version.

mod acls;
mod cleanup;
mod cluster;
mod configs;
mod consumer_groups;
mod fixture;
mod groups;
mod listing;
mod log;
mod offsets;
mod permissions;
mod quorum;
mod regex;
mod topics;
mod transactions;

use fixture::{Action, Fixture, Producer};
use serde_json::json;

use crate::differential::session::{Session, Step};

pub(super) struct Workload {
    pub name: &'static str,
    /// How many seeds the short run uses.
    pub sequences: u64,
    /// Whether Fencepost runs as the only voter of a cluster instead of as a single node.
    pub is_member: bool,
    pub run: fn(&mut Session, u64) -> Step,
}

impl Workload {
    const fn on_a_member(self) -> Self {
        Self {
            is_member: true,
            ..self
        }
    }
}

const fn workload(
    name: &'static str,
    sequences: u64,
    run: fn(&mut Session, u64) -> Step,
) -> Workload {
    Workload {
        name,
        sequences,
        is_member: false,
        run,
    }
}

pub(super) const WORKLOADS: &[Workload] = &[
    workload("versions", 15, versions),
    workload("cluster", 1, |s, _| random(s, 150, &[cluster::ACTIONS])),
    workload("share", 1, |s, _| cluster::share_group_heartbeat(s)),
    workload("topics", 3, |s, _| random(s, 40, &[topics::ACTIONS])),
    workload("listing", 1, |s, _| random(s, 300, &[listing::ACTIONS])),
    workload("configs", 1, |s, _| configs::run(s)),
    workload("log", 5, |s, _| random(s, 150, &[log::ACTIONS])),
    workload("transactions", 5, |s, _| {
        random(s, 150, &[transactions::ACTIONS])
    }),
    workload("groups", 5, |s, _| {
        random(s, 100, &[groups::ACTIONS, offsets::ACTIONS])
    }),
    workload("consumers", 5, |s, _| {
        random(s, 100, &[consumer_groups::ACTIONS, offsets::ACTIONS])
    }),
    workload("regex", 1, regex::run),
    workload("quorum", 1, quorum::run).on_a_member(),
    workload("member", 2, |s, _| {
        let actions = [
            cluster::ACTIONS,
            log::ACTIONS,
            transactions::ACTIONS,
            groups::ACTIONS,
            offsets::ACTIONS,
        ];
        random(s, 200, &actions)
    })
    .on_a_member(),
    workload("compaction", 1, |s, _| cleanup::compaction(s)),
    workload("retention", 2, cleanup::retention),
    workload("restart", 1, |s, _| restart(s)),
];

/// For brokers with an authorizer.
pub(super) const SECURED: &[Workload] = &[
    workload("permissions", permissions::ROWS, permissions::run),
    workload("voters", 1, quorum::permissions).on_a_member(),
    workload("acls", 6, |s, _| {
        acls::clear(s);
        random(s, 80, &[acls::ACTIONS])
    }),
];

/// Every action once, with every API in its nth version.
fn versions(s: &mut Session, nth: u64) -> Step {
    s.nth_version = Some(nth as usize);
    let mut fixture = Fixture::new(s)?;
    let all = [
        cluster::ACTIONS,
        log::ACTIONS,
        transactions::ACTIONS,
        groups::ACTIONS,
        offsets::ACTIONS,
        consumer_groups::ACTIONS,
        topics::ACTIONS,
    ];
    all.concat()
        .iter()
        .try_for_each(|(_, action)| action(s, &mut fixture))
}

fn random(s: &mut Session, steps: usize, actions: &[&[Action]]) -> Step {
    let mut fixture = Fixture::new(s)?;
    s.boundary_percent = 30;
    walk(s, &mut fixture, steps, actions)
}

fn restart(s: &mut Session) -> Step {
    const YEAR_2020_MS: i64 = 1_577_836_800_000;
    let actions = [log::ACTIONS, transactions::ACTIONS, offsets::ACTIONS];
    let mut fixture = Fixture::new(s)?;
    // A producer of old records keeps its sequence through checkpoints, a marker and the restart.
    let (mut backfill, to) = (Producer::init(s, None)?, fixture.partitions[0].clone());
    cleanup::append(s, &to, &mut backfill, YEAR_2020_MS)?;
    walk(s, &mut fixture, 200, &actions)?;
    let marker = json!({
        "ProducerId": backfill.id, "ProducerEpoch": backfill.epoch, "CoordinatorEpoch": 1000,
        "Topics": [{"Name": to.topic, "PartitionIndexes": [to.index]}],
    });
    s.send_version("WriteTxnMarkers", 1, json!({"Markers": [marker]}))?;
    s.restart()?;
    fixture.refresh(s)?;
    cleanup::append(s, &to, &mut backfill, YEAR_2020_MS)?;
    walk(s, &mut fixture, 200, &actions)
}

fn walk(s: &mut Session, fixture: &mut Fixture, steps: usize, actions: &[&[Action]]) -> Step {
    let weighted: Vec<_> = actions
        .concat()
        .into_iter()
        .flat_map(|(weight, action)| vec![action; weight])
        .collect();
    (0..steps).try_for_each(|_| s.pick(&weighted)(s, fixture))
}
