//! Sets up a case's topic and transaction state.

use std::time::{Duration, Instant};

use fencepost_client::{
    CoordinatorKey, ErrorCode, InitProducerId, IsolationLevel, Router, TopicPartition, TopicSpec,
    timed_out,
};
use fencepost_spec::types::TransactionResult;
use kafka_protocol::ResponseError::TopicAlreadyExists;
use kafka_protocol::messages::ApiKey;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::{CreateTopicsRequest, TopicName};

use super::controller::administer;
use super::{compare, coordinator, observe, partition};
use crate::suite::context::{Outcome, Stop, TestContext};
use crate::suite::managed_broker::Configuration;

/// A century, because some records have timestamp 0. Not every broker reads -1 as unlimited.
const RETENTION: (&str, &str) = ("retention.ms", "3153600000000");
/// The last epoch that a producer receives.
pub(crate) const LAST_EPOCH: i16 = i16::MAX - 1;

/// Creates the case's own topic.
pub(crate) fn create_topic(s: &mut TestContext) -> Outcome {
    let name = s.topics.name().to_owned();
    if s.faults.configuration().is_some() && s.router.any()?.brokers()?.len() > 1 {
        s.producers
            .rename(|stem| id_on_first_broker(&mut s.router, stem))?;
    }
    create_named_topic(s, &name, &[])
}

/// Creates a topic with two partitions, and waits until they are led. The case is skipped if the broker rejects `configs`.
pub(crate) fn create_named_topic(
    s: &mut TestContext,
    name: &str,
    configs: &[(&str, &str)],
) -> Outcome {
    let brokers = s.reconnecting(|router| router.any()?.brokers())?;
    // To block markers, the broker that will be paused must lead the partitions.
    let configuration = s.faults.configuration();
    let chosen = match configuration {
        Some(Configuration::TwoBrokers) => brokers.iter().max_by_key(|broker| broker.id),
        Some(Configuration::OneNode | Configuration::ReplicatedLog) | None => {
            brokers.iter().min_by_key(|broker| broker.id)
        }
    };
    let Some(first) = chosen else {
        return Err(Stop::Wrong("Metadata lists no broker".to_owned()));
    };
    let error = if brokers.len() > 1 && configuration.is_some() {
        let configs = configs.iter().chain([&RETENTION]);
        s.router.any()?.create_topic(&TopicSpec {
            replicas: vec![first.id; 2],
            configs: configs
                .map(|&(key, value)| (key.to_owned(), value.to_owned()))
                .collect(),
            ..TopicSpec::one_partition(name)
        })?
    } else if s.features.supported(ApiKey::CreateTopics, 2..=5).is_empty() {
        // Auto-creation uses the broker's default partition count. With only one partition, the wait below ends the case.
        s.reconnecting(|router| router.any()?.ask_for_topic(name))?;
        ErrorCode::NONE
    } else {
        create_with_defaults(s, name, configs)?
    };
    if error != ErrorCode::NONE && !configs.is_empty() {
        return Err(Stop::Skip(format!(
            "CreateTopics with {configs:?}: {error}"
        )));
    }
    if error != ErrorCode::NONE {
        return Err(Stop::Unclear(format!("CreateTopics: {error}")));
    }
    (0..2).try_for_each(|index| await_leader(s, &TopicPartition::new(name, index)))
}

/// Waits until a partition's leader serves it.
pub(super) fn await_leader(s: &mut TestContext, partition: &TopicPartition) -> Outcome {
    loop {
        let (error, _) = s.reconnecting(|router| {
            let leader = router.leader(partition)?;
            leader.latest_offset(partition, IsolationLevel::ReadUncommitted)
        })?;
        if error == ErrorCode::NONE {
            return Ok(());
        }
        if !s.router.pause(Duration::from_millis(5)) {
            return Err(timed_out(&format!("a leader: {error}")).into());
        }
        s.router.reset();
    }
}

/// Prefers the default replication factor and long retention, but a broker's policy may reject either.
fn create_with_defaults(
    s: &mut TestContext,
    name: &str,
    required: &[(&str, &str)],
) -> Result<ErrorCode, Stop> {
    let config = |&(key, value): &(&str, &str)| {
        CreatableTopicConfig::default()
            .with_name(key.to_owned().into())
            .with_value(Some(value.to_owned().into()))
    };
    let mut first_error = None;
    for optional in [&[RETENTION][..], &[]] {
        for replication_factor in [-1, 3, 1] {
            let topic = CreatableTopic::default()
                .with_name(TopicName(name.to_owned().into()))
                .with_num_partitions(2)
                .with_replication_factor(replication_factor)
                .with_configs(required.iter().chain(optional).map(config).collect());
            let request = CreateTopicsRequest::default().with_topics(vec![topic]);
            let error = administer(s, TopicAlreadyExists, |broker| {
                let results = broker.call_within(2..=5, &request)?.topics;
                let mut codes = results.iter().map(|result| result.error_code);
                Ok(ErrorCode(codes.find(|code| *code != 0).unwrap_or(0)))
            })?;
            if error == ErrorCode::NONE {
                return Ok(error);
            }
            first_error.get_or_insert(error);
        }
    }
    Ok(first_error.unwrap_or(ErrorCode::NONE))
}

/// Starts new instances until the ID is Empty, with its client at `epoch` or later.
pub(crate) fn empty(s: &mut TestContext, epoch: i16) -> Outcome {
    let mut requests = 1;
    // A broker that numbers its epochs differently may never reach this one.
    while coordinator::init(s)?.is_none_or(|it| it.producer_epoch.0 < epoch)
        && (s.is_comparing() || requests <= epoch.min(3))
    {
        requests += i16::from(!s.is_comparing());
    }
    Ok(())
}

/// The ID is Empty at [`LAST_EPOCH`]. Only the first and the last bump are compared and reported.
pub(crate) fn last_epoch(s: &mut TestContext) -> Outcome {
    bump_to(s, LAST_EPOCH - 1)?;
    coordinator::init(s).map(drop)
}

/// A new ID becomes Empty at `target`, by one InitProducerId for each epoch. Only the first is compared and reported.
pub(crate) fn bump_to(s: &mut TestContext, target: i16) -> Outcome {
    coordinator::init(s)?;
    let id = s.producers.id();
    let mut epoch = 0;
    while epoch < target {
        let response = s.reconnecting(|router| {
            let coordinator = router.coordinator(CoordinatorKey::Transaction(&id))?;
            coordinator.init_producer_id(3, InitProducerId::plain(&id))
        })?;
        if response.error != ErrorCode::NONE {
            sleep(s, Duration::from_millis(5))?;
            s.router.reset();
        } else if std::mem::replace(&mut epoch, response.producer.epoch) >= epoch {
            return Err(Stop::Skip(format!("epochs do not reach {target}")));
        }
    }
    s.oracle.set_epochs(epoch);
    s.producers.set_epochs(epoch);
    Ok(())
}

/// The ID is Ongoing at `epoch`, with one record in the active partition.
pub(crate) fn ongoing(s: &mut TestContext, epoch: i16) -> Outcome {
    empty(s, epoch)?;
    begin(s)
}

/// Adds the active partition and writes sequence 0 to it.
pub(crate) fn begin(s: &mut TestContext) -> Outcome {
    coordinator::add(s, 3, s.me())?;
    partition::produce(s, 11, s.me(), 0)
}

/// A transaction begun at `epoch` is ended by EndTxn of `version`, and complete.
pub(crate) fn complete(
    s: &mut TestContext,
    epoch: i16,
    result: TransactionResult,
    version: i16,
) -> Outcome {
    ongoing(s, epoch)?;
    coordinator::end(s, version, s.me(), result)?;
    settle(s)
}

/// Waits until the broker has nothing left to do for either ID.
pub(crate) fn settle(s: &mut TestContext) -> Outcome {
    if !s.features.supports(ApiKey::DescribeTransactions, 0) {
        // Unobservable steps may still be pending; the oracle allows for that.
        s.router.pause(Duration::from_millis(200));
        return Ok(());
    }
    if !s.is_comparing() {
        // The broker's states may not mean what Kafka's do.
        return sleep(s, Duration::from_millis(20));
    }
    for id in s.producers.initialized() {
        s.comparing(|s| settle_id(s, &id))?;
    }
    s.oracle.settle();
    Ok(())
}

/// Waits where the broker may still have something to do.
pub(crate) fn settle_if_busy(s: &mut TestContext) -> Outcome {
    if s.oracle.is_settled() {
        return Ok(());
    }
    settle(s)
}

/// Finds a broker that does not coordinate the active ID, or unloads the only broker's coordinator. Skips the case if neither
/// is possible.
pub(crate) fn second_broker(s: &mut TestContext) -> Outcome {
    if s.reconnecting(|router| router.any()?.brokers())?.len() > 1 {
        return Ok(());
    }
    let id = s.producers.id();
    // FindCoordinator fails once it is unloaded.
    s.reconnecting(|router| {
        router
            .coordinator(CoordinatorKey::Transaction(&id))
            .map(drop)
    })?;
    match s.faults.unload_coordinator()? {
        true => Ok(()),
        false => Err(Stop::Skip("the cluster has one broker".to_owned())),
    }
}

fn settle_id(s: &mut TestContext, id: &str) -> Outcome {
    loop {
        let state = compare::describe(s, id)?.state;
        if s.faults.are_markers_blocked() || !state.starts_with("Prepare") {
            return Ok(());
        }
        if !s.router.pause(Duration::from_millis(2)) {
            return Err(Stop::Unclear(format!("{id} stays {state}")));
        }
    }
}

/// Sleeps, ending the case at its deadline.
pub(crate) fn sleep(s: &mut TestContext, time: Duration) -> Outcome {
    if s.router.pause(time) {
        Ok(())
    } else {
        Err(timed_out("the case's next step").into())
    }
}

/// Waits until the active ID's transaction times out.
pub(crate) fn await_time_out(s: &mut TestContext) -> Outcome {
    let overdue = Instant::now() + s.hang_limit();
    let id = s.producers.id();
    loop {
        let state = compare::describe(s, &id)?.state;
        if matches!(&*state, "CompleteAbort" | "CompleteCommit" | "Empty")
            || Instant::now() > overdue
        {
            s.history.timed_out(s.producers.model_id());
            observe::await_release(s, overdue)?;
            s.expect(
                "DescribeTransactions v0",
                &state,
                &["CompleteAbort"],
                "KIP-98",
            )?;
            break;
        }
        if !s.router.pause(Duration::from_millis(50)) {
            return Err(timed_out("the transaction timeout check").into());
        }
    }
    s.oracle.time_out(s.producers.model_id());
    s.oracle.settle();
    Ok(())
}

/// Appends a number to `stem` so that the first broker, which is never paused, coordinates the ID.
fn id_on_first_broker(router: &mut Router, stem: &str) -> Result<String, Stop> {
    const CANDIDATES: usize = 64;
    for number in 0..CANDIDATES {
        let id = format!("{stem}{number}");
        if first_coordinates(router, &id)? {
            return Ok(id);
        }
    }
    Err(timed_out("a transactional ID that broker 1 coordinates").into())
}

/// Whether the first broker coordinates `id`; waits until there is a coordinator.
fn first_coordinates(router: &mut Router, id: &str) -> Result<bool, Stop> {
    loop {
        let found = router
            .any()?
            .find_coordinator(CoordinatorKey::Transaction(id))?;
        if found.error == ErrorCode::NONE {
            return Ok(found.node_id == 1);
        }
        if !router.pause(Duration::from_millis(20)) {
            return Err(timed_out(&format!("a coordinator: {}", found.error)).into());
        }
    }
}
