//! Rejects a scenario that exceeds the model's narrow counters, or that no Kafka client could run.

use crate::actors::producer::{Item, Workload};
use crate::protocol::fault::Fault;
use crate::protocol::types::{ProducerEpoch, TransactionalId};
use crate::scenario::Scenario;
use crate::scenario::seed::RESERVED;
use crate::scenario::seed::Seed;

/// The keys responsible, the limit exceeded, and what is expected.
type Beyond = (&'static [&'static str], String, String);

const PRODUCERS: &[&str] = &["P", "Q", "R", "S", "like"];

/// What a scenario is read for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// No verdict is given on clients that cannot exist.
    Search,
    /// A stored trace opens whatever its clients do.
    Replay,
}

/// Whether a scenario can be run.
pub(super) fn within(scenario: &Scenario, purpose: Purpose) -> Result<(), Beyond> {
    let Scenario {
        workloads,
        ids,
        brokers,
        partitions,
        offsets,
        consumers,
        budgets,
        seed,
        ..
    } = scenario;
    let check = |ok: bool, keys: &'static [&'static str], what: &str, expected: &str| match ok {
        true => Ok(()),
        false => Err((keys, what.to_owned(), expected.to_owned())),
    };
    let check_clients = |ok: bool, keys, what: &str, expected: &str| {
        check(ok || purpose == Purpose::Replay, keys, what, expected)
    };
    // First, because a producer's partition raises the number of partitions.
    let mut items = workloads.iter().flat_map(|it| &it.items);
    let exists = |item: &Item| match item {
        Item::Send(p) | Item::Poll(p) => p.0 < 3 && p.0 < *partitions,
        Item::FetchOffset | Item::CommitOffset => *offsets,
    };
    check(
        items.all(exists),
        PRODUCERS,
        "a producer uses a partition that does not exist",
        "p0 to p2, and a group for offsets",
    )?;
    let all = u32::from(*partitions) + u32::from(*offsets);
    check(
        (1..=7).contains(partitions) && all <= 8,
        &["partitions"],
        "the number of partitions is out of range",
        "1 to 7",
    )?;
    check(
        (1..=4).contains(brokers),
        &["brokers"],
        "the number of brokers is out of range",
        "1 to 4",
    )?;
    check(
        *ids <= 8,
        &["ids"],
        "too many transactional IDs",
        "at most 8",
    )?;
    for workload in workloads {
        let mut from_commit = workload
            .steps()
            .iter()
            .skip_while(|it| **it != Item::CommitOffset);
        check_clients(
            workload.transactional_id.is_some() || from_commit.clone().next().is_none(),
            PRODUCERS,
            "a producer without a transactional ID cannot send TxnOffsetCommit",
            "`id 0` or `id 1` with `commit offset`",
        )?;
        check_clients(
            !from_commit.any(|it| *it == Item::FetchOffset),
            PRODUCERS,
            "a producer would wait for its own pending offset for ever",
            "`fetch offset` before `commit offset`",
        )?;
        let own = workload
            .transactional_id
            .is_none_or(|id| id.0 < 2 && usize::from(id.0) < *ids);
        check(
            own,
            PRODUCERS,
            "a producer uses a transactional ID that does not exist",
            "id 0 or id 1",
        )?;
        check(
            workload.transactions <= 3,
            PRODUCERS,
            "too many transactions",
            "at most 3 for each producer",
        )?;
        check(
            workload.items.len() <= 8,
            PRODUCERS,
            "a transaction has too many steps",
            "at most 8 steps in a transaction",
        )?;
        check(
            (1..=5).contains(&workload.max_in_flight),
            PRODUCERS,
            "the number of batches in flight is out of range",
            "1 to 5",
        )?;
        check(
            workload.inputs <= 3,
            PRODUCERS,
            "too many inputs",
            "at most 3",
        )?;
        let others = [workload.takes_over, workload.starts_after_crash_of];
        let known = others
            .iter()
            .flatten()
            .all(|it| usize::from(it.0) < workloads.len());
        check(
            known,
            PRODUCERS,
            "a producer refers to an unknown predecessor",
            "a producer defined before it",
        )?;
    }
    // The last producer index is reserved for the arbitrary client.
    let most = if budgets.left(Fault::ArbitraryClient) > 0 {
        3
    } else {
        4
    };
    check(
        workloads.len() <= most,
        PRODUCERS,
        "too many producers",
        "at most 4, or 3 with the fault `stranger`",
    )?;
    let read = consumers.iter().all(|it| it.partition.0 < *partitions);
    check(
        read && consumers.len() <= 4,
        &["reader"],
        "too many consumers, or a consumer of a partition that does not exist",
        "at most 4, each of an existing partition",
    )?;
    check(
        consumers.iter().all(|it| it.seeks <= 3),
        &["reader"],
        "too many seeks",
        "at most 3 for each consumer",
    )?;
    if let Some(input) = workloads.iter().find_map(Workload::polled_partition) {
        let is_valid = |workload: &Workload| match workload.steps() {
            [Item::FetchOffset, Item::Poll(polled), rest @ ..] => {
                let is_other = |it: &Item| it.is_write() && *it != Item::Send(input);
                *polled == input
                    && rest.iter().all(is_other)
                    && workload.transactional_id.is_some()
                    && workload.inputs == 0
            }
            steps => workload.inputs == 0 && steps.iter().all(|it| matches!(it, Item::Send(_))),
        };
        check(
            workloads.iter().all(is_valid)
                && workloads.is_sorted_by_key(|it| it.polled_partition().is_none()),
            PRODUCERS,
            "the first producers must poll one partition, right after `fetch offset`, and write elsewhere; the others may only send records",
            "lines as in `P: id 0, fetch offset, poll p0, send p1, commit offset` and `Q: id 1, send p0`, without `inputs`",
        )?;
    }
    let seeded = match seed {
        Seed::Fresh => true,
        Seed::Logged { .. } => *ids > 0,
        Seed::TakenOver { .. } => workloads
            .first()
            .is_some_and(|w| w.transactional_id == Some(TransactionalId(0)) && w.transactions > 0),
        Seed::SequenceAt(_) => workloads
            .first()
            .is_some_and(|w| w.transactional_id.is_none()),
    };
    check(
        seeded,
        &["start"],
        "no producer matches the initial state",
        "a transactional producer for `id 0 at`, P with a transaction of id 0 for `id 0 ongoing`, or P with `no id` for `sequence`",
    )?;
    if let Seed::TakenOver {
        ongoing, client, ..
    } = seed
    {
        let is_later = client.producer_id != ongoing.producer_id || client >= ongoing;
        check_clients(
            is_later && client.producer_epoch.max(ongoing.producer_epoch) < ProducerEpoch::MAX,
            &["start"],
            "no takeover leads to these epochs",
            "epochs of at most 32766, and a client whose epoch is not older than the transaction's",
        )?;
    }
    check(
        !seed.reissues_an_id(),
        &["start"],
        "the coordinator would issue a producer id that is already in use",
        &format!("a next producer id that starts a range of {RESERVED} unused ids"),
    )?;
    for (fault, count) in budgets.faults() {
        let what = format!("the budget of {} is too large", fault.name());
        let expected = format!("at most {}", most_of(fault));
        check(count <= most_of(fault), &["faults"], &what, &expected)?;
    }
    let leads = budgets.left(Fault::Election) == 0 || *brokers > 1;
    check(
        leads,
        &["brokers"],
        "an election with one broker",
        "2 brokers",
    )
}

/// The maximum budget of a fault, since epochs, copies and rounds have narrow counters.
fn most_of(fault: Fault) -> u8 {
    match fault {
        Fault::ArbitraryClient => 255,
        Fault::Timer => 200,
        Fault::Election => 120,
        Fault::CoordinatorCrash
        | Fault::FailedAppend
        | Fault::ResendRequest
        | Fault::ResendMarker
        | Fault::LoseMarker
        | Fault::Restart => 100,
        Fault::FailedVerification | Fault::LoseMarkerResponse | Fault::Eviction => 50,
        Fault::ResendBatch | Fault::FailOver => 20,
        // The records of appends that time out must fit a mask of 8 bits.
        _ if fault.is_variation() => 4,
        _ => 9,
    }
}
