//! Pauses, resumes, kills and restarts the broker.

use std::time::Duration;

use fencepost_client::{CoordinatorKey, ErrorCode, TopicPartition, timed_out};
use kafka_protocol::ResponseError::UnknownTopicOrPartition;
use kafka_protocol::messages::ApiKey;

use super::setup;
use crate::oracle::{Elapsed, Held};
use crate::suite::context::{Outcome, Stop, TRANSIENT, TestContext};
use crate::suite::loopback::FaultCommand;
use crate::suite::managed_broker::Configuration;

/// Why the broker reloaded its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RestartKind {
    /// It was killed.
    Killed,
    /// It shut down cleanly.
    Stopped,
    /// Another replica has taken over.
    FailedOver,
}

impl RestartKind {
    /// Each of them.
    pub(crate) const ALL: [Self; 3] = [Self::Killed, Self::Stopped, Self::FailedOver];
}

/// Blocks replication of the transaction log, so every transition stays pending.
pub(crate) fn hold_log(s: &mut TestContext) -> Outcome {
    s.faults.pause_second_broker(Configuration::ReplicatedLog)?;
    s.oracle.hold(Held::Log);
    Ok(())
}

/// Pauses the partition leader, so that a transaction stays in Prepare*.
pub(crate) fn hold_leader(s: &mut TestContext) -> Outcome {
    s.faults.pause_second_broker(Configuration::TwoBrokers)?;
    s.oracle.hold(Held::Markers);
    s.faults.set_markers_blocked(true);
    Ok(())
}

/// Resumes what was paused.
pub(crate) fn resume(s: &mut TestContext) -> Outcome {
    s.faults.heal(&mut s.oracle)
}

/// Restarts the broker, cleanly or not. The coordinator reloads its log, and partitions rebuild their producer state.
pub(crate) fn restart(s: &mut TestContext, gently: bool) -> Outcome {
    setup::settle(s)?;
    s.faults.restart(gently)?;
    s.history.restarted();
    s.router.reset();
    s.oracle.restart();
    await_coordinator(s)?;
    if s.faults.is_in_process() {
        return Ok(());
    }
    let topic = s.topics.name().to_owned();
    await_topic(s, &topic)?;
    (0..2).try_for_each(|index| setup::await_leader(s, &TopicPartition::new(&topic, index)))
}

/// Fails if the restarted broker does not know the topic for as long as any retriable error may last.
fn await_topic(s: &mut TestContext, topic: &str) -> Outcome {
    let mut rereads = s.rereads(s.router.timeout());
    loop {
        let (error, _) = s.reconnecting(|router| router.any()?.leaders(topic))?;
        if error.0 != UnknownTopicOrPartition.code() {
            return Ok(());
        }
        if !rereads.wait() {
            // The final reads need a topic, and then show which acknowledged records are lost.
            setup::create_named_topic(s, topic, &[])?;
            let request = "Metadata of the case's topic after the restart";
            return s.expect(request, &error.to_string(), &["NONE"], "KIP-98");
        }
    }
}

/// Advances the clock and runs all periodic tasks.
pub(crate) fn advance(s: &mut TestContext, elapsed: Elapsed) -> Outcome {
    const SECOND: u64 = 1000;
    let limit = match elapsed {
        Elapsed::Minute => 60 * SECOND,
        Elapsed::Day => 24 * 3600 * SECOND,
        Elapsed::Week => 7 * 24 * 3600 * SECOND,
    };
    setup::settle(s)?;
    s.faults.apply(FaultCommand::Pass(Duration::from_millis(
        limit + 10 * SECOND,
    )))?;
    s.oracle.pass(elapsed);
    setup::settle(s)
}

/// Advances the clock by milliseconds, and leaves the expected effects to the case.
pub(crate) fn advance_ms(s: &mut TestContext, millis: u64) -> Outcome {
    s.faults
        .apply(FaultCommand::Pass(Duration::from_millis(millis)))
}

/// Advances the clock by `transaction.abort.timed.out.transaction.cleanup.interval.ms`.
pub(crate) fn advance_to_next_timeout_check(s: &mut TestContext) -> Outcome {
    advance_ms(s, 10_000)
}

/// Advances our broker's clock, or sleeps for any other broker.
pub(crate) fn advance_or_sleep_ms(s: &mut TestContext, millis: u64) -> Outcome {
    match advance_ms(s, millis) {
        Err(Stop::Skip(_)) => {
            s.router.pause(Duration::from_millis(millis));
            Ok(())
        }
        done => done,
    }
}

/// Advances the clock by less than any timeout.
pub(crate) fn advance_half_a_minute(s: &mut TestContext) -> Outcome {
    s.faults.apply(FaultCommand::Pass(Duration::from_secs(30)))
}

/// Fails over every partition to a follower.
pub(crate) fn fail_over(s: &mut TestContext) -> Outcome {
    setup::settle(s)?;
    s.faults.apply(FaultCommand::FailOver)?;
    s.router.reset();
    s.oracle.restart();
    await_coordinator(s)
}

/// The broker restarts on a transaction log to which a later version has written.
pub(crate) fn restart_beside_foreign_records(s: &mut TestContext) -> Outcome {
    setup::settle(s)?;
    s.faults.apply(FaultCommand::ForeignRecords)?;
    s.router.reset();
    s.oracle.restart();
    await_coordinator(s)
}

/// Restarts the coordinator with all IDs and clients at this epoch.
pub(crate) fn raise_epochs(s: &mut TestContext, epoch: i16) -> Outcome {
    setup::settle(s)?;
    s.faults.apply(FaultCommand::RaiseEpochs(epoch))?;
    s.router.reset();
    s.oracle.raise_epochs(epoch);
    s.producers.set_epochs(epoch);
    await_coordinator(s)
}

/// Whether restarts are immediate.
pub(crate) fn restarts_at_once(s: &TestContext) -> bool {
    s.faults.is_in_process() && s.faults.configuration() == Some(Configuration::OneNode)
}

/// Restarts without changing the model's group, for cases without transactions.
pub(crate) fn restart_for_members(s: &mut TestContext, how: RestartKind) -> Outcome {
    s.faults.apply(match how {
        RestartKind::Killed => FaultCommand::Restart { gently: false },
        RestartKind::Stopped => FaultCommand::Restart { gently: true },
        RestartKind::FailedOver => FaultCommand::FailOver,
    })
}

/// Waits until the active ID's coordinator has loaded.
fn await_coordinator(s: &mut TestContext) -> Outcome {
    let id = s.producers.id();
    let can_describe = s.features.supports(ApiKey::DescribeTransactions, 0);
    loop {
        let key = CoordinatorKey::Transaction(&id);
        let found = match s.router.coordinator(key) {
            // The next request is retried until the coordinator has loaded.
            Ok(_) if !can_describe => Ok(ErrorCode::NONE),
            Ok(coordinator) => coordinator.describe_transaction(&id).map(|it| it.error),
            Err(error) => Err(error),
        };
        match found {
            Ok(error) if !TRANSIENT.contains(&error.0) => return Ok(()),
            Ok(_) | Err(_) => s.router.reset(),
        }
        if !s.router.pause(Duration::from_millis(20)) {
            return Err(timed_out("the coordinator after a restart").into());
        }
    }
}
