//! Fault injection, for `TestBroker`, `serve --orders`, `chaos` and the conformance suite. No client request reaches this module.
//!
//! A [`Fault`] either changes the node's state at once or arms the [`Injector`], which the node consults through `state::hooks`.

pub(crate) mod command;
mod elections;
pub(crate) mod injected_errors;
pub(crate) mod injector;
mod restart;
pub(crate) mod timers;

use std::io;
use std::sync::mpsc;

use fencepost::coordinator::{self, Leadership};
use fencepost::group;
use fencepost::types::{CoordinatorEpoch, TransactionVersion};

use crate::state::State;
use crate::state::leadership::lead_transactions;
use crate::state::router::Router;
use crate::state::store::LogChange;
use command::FaultCommand;
use injected_errors::InjectedError;
use injector::Injector;

/// Anything that a test can do to a node.
#[derive(Debug)]
pub(crate) enum Fault {
    Command(FaultCommand),
    Error(InjectedError),
    /// Whether this broker is the transaction coordinator. While it is not, no broker is.
    Coordinates(bool),
    /// Every open transaction times out. Group members are not affected.
    ExpireTransactions,
    /// Every group member's session times out. Transactions are not affected.
    ExpireSessions,
    AcceptAnyReplicationFactor,
    /// A client's markers count as a coordinator's.
    TrustMarkers,
    /// The markers for a topic, or for one partition of it, are not sent until `FaultCommand::LetGo`.
    DelayMarkers(String, Option<i32>),
    /// Changes nothing.
    Inspect(mpsc::Sender<Status>),
}

/// The broker state that a test needs to choose its next fault.
#[derive(Debug)]
pub(crate) struct Status {
    pub(crate) has_data_directory: bool,
    pub(crate) pending_refusals: usize,
    pub(crate) delayed_markers: usize,
    pub(crate) transaction_version: TransactionVersion,
}

/// Injects a fault from any thread, and waits until it is in effect.
pub(crate) type Inject = Box<dyn Fn(Fault) -> io::Result<()> + Send + Sync>;

pub(crate) fn inject(fault: Fault, state: &mut State, injector: &mut Injector) {
    match fault {
        Fault::Command(command) => {
            apply(command, state, injector);
            state.store.notify(LogChange::All);
            state.replicas.topics.checks.set_shift(state.timers.shift);
        }
        Fault::Error(injected) => injector.injected_errors.add(injected),
        Fault::Coordinates(coordinates) => match (
            std::mem::replace(&mut injector.is_away, !coordinates),
            coordinates,
        ) {
            // No other coordinator was elected, so the epoch is still the latest.
            (true, true) => lead_transactions(&mut Router::new(state, injector)),
            (false, false) => announce(state, 0, resigned),
            (true, false) | (false, true) => {}
        },
        Fault::ExpireTransactions => timers::expire_transactions(&mut Router::new(state, injector)),
        Fault::ExpireSessions => expire_sessions(&mut Router::new(state, injector)),
        Fault::AcceptAnyReplicationFactor => state.config.any_replication_factor = true,
        Fault::TrustMarkers => state.config.trusts_markers = true,
        Fault::DelayMarkers(topic, partition) => injector.held.markers_of.push((topic, partition)),
        Fault::Inspect(result) => {
            // A caller that has gone away needs no result.
            let _ = result.send(Status {
                has_data_directory: state.store.reader().is_some(),
                pending_refusals: injector.injected_errors.len(),
                delayed_markers: injector.held.unsent_markers.len(),
                transaction_version: state.config.transaction_version,
            });
        }
    }
    Router::new(state, injector).run();
}

fn expire_sessions(router: &mut Router<'_>) {
    let by_ms = -i64::from(i32::MAX);
    // A member's session is suspended while it waits for JoinGroup and again for SyncGroup.
    for _ in 0..3 {
        router.broadcast(&group::Event::ClockSet { by_ms });
        router.broadcast(&group::Event::ExpireMembers);
        router.run();
    }
}

fn apply(command: FaultCommand, state: &mut State, injector: &mut Injector) {
    match command {
        FaultCommand::HoldLog => injector.held.log = true,
        FaultCommand::HoldMarkers => injector.held.markers = true,
        FaultCommand::LetGo => release(state, injector),
        FaultCommand::FailWrite => injector.held.fails_append = true,
        FaultCommand::Grant(rights) => injector.rights = rights,
        FaultCommand::FailLog(after, error) => injector.txn_log_failure = Some((after, error)),
        FaultCommand::FillLog(appends) => injector.txn_log_capacity = Some(appends),
        FaultCommand::ProducerIds(blocks) => injector.held.blocks = blocks,
        FaultCommand::ForeignRecords => {
            restart::write_foreign_records(state);
            restart::restart(state, injector, false);
        }
        FaultCommand::RaiseEpochs(epoch) => {
            restart::raise_epochs(state, epoch);
            restart::restart(state, injector, false);
        }
        FaultCommand::TwoPhase(enabled) => {
            state.config.coordinator.two_phase_commit_enable = enabled;
            restart::restart(state, injector, true);
        }
        FaultCommand::Restart { gently } => restart::restart(state, injector, gently),
        FaultCommand::FailOver => {
            restart::replace_coordinator(state, injector);
            lead_transactions(&mut Router::new(state, injector));
            elections::fail_over(state);
        }
        FaultCommand::ReadDamaged => restart::reopen_with_corrupt_snapshots(state),
        FaultCommand::Lose(batches) => elections::elect_unclean(state, batches),
        FaultCommand::ElectAgain => {
            announce(state, 0, elected);
            elections::repeat_stale_messages(state);
        }
        FaultCommand::ResignLate => announce(state, -1, resigned),
        FaultCommand::Resign => announce(state, 0, resigned),
        FaultCommand::ResignOne(partition) => {
            let epoch = CoordinatorEpoch::new(state.replicas.txn_log.coordinator_epoch);
            state.queue.push(resigned(partition, epoch));
        }
        FaultCommand::Unload => {
            state.replicas.txn_log.coordinator_epoch += 1;
            injector.held.load = true;
            announce(state, 0, elected);
        }
        FaultCommand::LoadLate => {
            announce(state, -1, |partition, coordinator_epoch| {
                Leadership::Replayed {
                    partition,
                    coordinator_epoch,
                    records: Vec::new(),
                }
            });
            announce(state, -1, |partition, coordinator_epoch| {
                Leadership::Loaded {
                    partition,
                    coordinator_epoch,
                }
            });
        }
        FaultCommand::StopClock => state.timers.shift.stopped = Some(state.timers.clock().now),
        FaultCommand::Pass(time) => {
            let due = state.timers.skip(time);
            Router::new(state, injector).tick(due);
        }
        FaultCommand::SetBack(time) => {
            state.timers.shift.passed = state.timers.shift.passed.saturating_sub(time)
        }
    }
}

/// Delivers everything that was withheld.
fn release(state: &mut State, injector: &mut Injector) {
    let held = std::mem::take(&mut injector.held);
    injector.txn_log_capacity = None;
    let mut router = Router::new(state, injector);
    for _ in 0..held.block_requests {
        router.apply(coordinator::Effect::AllocateProducerIds);
    }
    if held.load {
        lead_transactions(&mut router);
    }
    for result in held.append_results {
        router.state.queue.push(result);
    }
    for markers in held.unsent_markers {
        router.apply(markers);
    }
}

/// Queues a leadership change for each partition of the transaction log, at the current epoch plus `delta`.
fn announce(state: &mut State, delta: i32, change: impl Fn(i32, CoordinatorEpoch) -> Leadership) {
    let Some(epoch) = CoordinatorEpoch::from_wire(state.replicas.txn_log.coordinator_epoch + delta)
    else {
        // The first epoch has no predecessor.
        return;
    };
    for partition in 0..state.config.coordinator.transaction_log_partitions {
        state.queue.push(change(partition, epoch));
    }
}

fn elected(partition: i32, coordinator_epoch: CoordinatorEpoch) -> Leadership {
    Leadership::Elected {
        partition,
        coordinator_epoch,
    }
}

fn resigned(partition: i32, coordinator_epoch: CoordinatorEpoch) -> Leadership {
    Leadership::Resigned {
        partition,
        coordinator_epoch,
    }
}
