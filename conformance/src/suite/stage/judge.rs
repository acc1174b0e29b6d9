//! Pauses, resumes, kills and restarts a broker that the suite started.

use std::time::Duration;

use fencepost_wire::{CoordinatorKey, ErrorCode, timed_out};

use super::{Outcome, Stage, Stop};
use crate::oracle::{Elapsed, Held};
use crate::suite::judge::{Configuration, Judge};
use crate::suite::loopback::Order;

/// Why the broker reloaded its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restarted {
    /// It was killed.
    Killed,
    /// It shut down cleanly.
    Stopped,
    /// Another replica has taken over.
    FailedOver,
}

impl Restarted {
    /// Each of them.
    pub const ALL: [Self; 3] = [Self::Killed, Self::Stopped, Self::FailedOver];
}

/// IDs that are tried until one of them is coordinated by the first broker.
const CANDIDATES: usize = 64;

impl Stage {
    /// Blocks replication of the transaction log, so every transition stays pending.
    pub fn hold_log(&mut self) -> Outcome {
        self.judge(Configuration::ReplicatedLog)?
            .halt()
            .map_err(unclear)?;
        self.oracle.hold(Held::Log);
        self.halted = true;
        Ok(())
    }

    /// Pauses the partition leader, so that a transaction stays in Prepare*.
    pub fn hold_leader(&mut self) -> Outcome {
        self.judge(Configuration::TwoBrokers)?
            .halt()
            .map_err(unclear)?;
        self.oracle.hold(Held::Markers);
        self.halted = true;
        self.held = true;
        Ok(())
    }

    /// Resumes what was paused.
    pub fn let_go(&mut self) -> Outcome {
        if std::mem::take(&mut self.is_away)
            && let Some(judge) = &self.judge
        {
            judge.coordinate(true).map_err(unclear)?;
        }
        let Some(judge) = self.judge.as_ref().filter(|_| self.halted) else {
            return Ok(());
        };
        judge.let_go().map_err(unclear)?;
        self.oracle.hold(Held::Nothing);
        self.halted = false;
        self.held = false;
        for mut aside in std::mem::take(&mut self.unanswered) {
            aside.discard_pending_responses()?;
        }
        Ok(())
    }

    /// Restarts the broker, cleanly or not. The coordinator reloads its log, and partitions rebuild their producer state.
    pub fn restart_broker(&mut self, gently: bool) -> Outcome {
        let judge = self.judge(Configuration::OneNode)?;
        self.settle()?;
        judge.restart(gently).map_err(unclear)?;
        self.route.reset();
        self.oracle.restart();
        self.await_coordinator()
    }

    /// Applies an order to the in-process broker. On any other broker the case ends here.
    pub fn operate(&mut self, order: Order) -> Outcome {
        let done = self.judge.as_ref().map(|judge| judge.operate(order));
        match done.transpose().map_err(unclear)? {
            Some(true) => Ok(()),
            Some(false) | None => Err(Stop::Skip(format!("{order:?} requires Fencepost's broker"))),
        }
    }

    /// Advances the clock and runs all periodic tasks.
    pub fn pass(&mut self, elapsed: Elapsed) -> Outcome {
        const SECOND: u64 = 1000;
        let limit = match elapsed {
            Elapsed::Minute => 60 * SECOND,
            Elapsed::Day => 24 * 3600 * SECOND,
            Elapsed::Week => 7 * 24 * 3600 * SECOND,
        };
        self.settle()?;
        self.operate(Order::Pass(Duration::from_millis(limit + 10 * SECOND)))?;
        self.oracle.pass(elapsed);
        self.settle()
    }

    /// The same in milliseconds, leaving the expected effects to the case.
    pub fn pass_ms(&mut self, millis: u64) -> Outcome {
        self.operate(Order::Pass(Duration::from_millis(millis)))
    }

    /// Advances our broker's clock, or sleeps for any other broker.
    pub fn let_pass_ms(&mut self, millis: u64) -> Outcome {
        match self.pass_ms(millis) {
            Err(Stop::Skip(_)) => {
                self.route.pause(Duration::from_millis(millis));
                Ok(())
            }
            done => done,
        }
    }

    /// Advances the clock by less than any timeout.
    pub fn pass_half_a_minute(&mut self) -> Outcome {
        self.operate(Order::Pass(Duration::from_secs(30)))
    }

    /// Fails over every partition to a follower.
    pub fn fail_over(&mut self) -> Outcome {
        self.settle()?;
        self.operate(Order::FailOver)?;
        self.route.reset();
        self.oracle.restart();
        self.await_coordinator()
    }

    /// The broker restarts on a transaction log to which a later version has written.
    pub fn restart_beside_foreign_records(&mut self) -> Outcome {
        self.settle()?;
        self.operate(Order::ForeignRecords)?;
        self.route.reset();
        self.oracle.restart();
        self.await_coordinator()
    }

    /// Restarts the coordinator with all IDs and clients at this epoch.
    pub fn raise_epochs(&mut self, epoch: i16) -> Outcome {
        self.settle()?;
        self.operate(Order::RaiseEpochs(epoch))?;
        self.route.reset();
        self.oracle.raise_epochs(epoch);
        for identity in self.identities.iter_mut().flatten() {
            identity.producer_epoch.0 = epoch;
        }
        self.await_coordinator()
    }

    /// Whether restarts are immediate.
    pub fn restarts_at_once(&self) -> bool {
        self.judge.as_ref().is_some_and(|judge| {
            judge.takes_orders() && judge.configuration() == Configuration::OneNode
        })
    }

    /// Restarts without changing the model's group, for cases without transactions.
    pub fn restart_for_members(&mut self, how: Restarted) -> Outcome {
        self.operate(match how {
            Restarted::Killed => Order::Restart { gently: false },
            Restarted::Stopped => Order::Restart { gently: true },
            Restarted::FailedOver => Order::FailOver,
        })
    }

    /// Waits until the active ID's coordinator has loaded.
    fn await_coordinator(&mut self) -> Outcome {
        let id = self.id();
        loop {
            let key = CoordinatorKey::Transaction(&id);
            let found = match self.route.coordinator(key) {
                Ok(coordinator) => coordinator.describe_transaction(&id).map(|it| it.error),
                Err(error) => Err(error),
            };
            match found {
                Ok(error) if !super::TRANSIENT.contains(&error.0) => return Ok(()),
                Ok(_) | Err(_) => self.route.reset(),
            }
            if !self.route.pause(Duration::from_millis(20)) {
                return Err(timed_out("the coordinator after a restart").into());
            }
        }
    }

    /// Renames the case's IDs until the first broker, which is never paused, coordinates them.
    pub(super) fn choose_ids(&mut self) -> Outcome {
        for index in 0..self.ids.len() {
            let stem = self.ids[index].clone();
            let mut found = None;
            for n in 0..CANDIDATES {
                let id = format!("{stem}{n}");
                if self.first_coordinates(&id)? {
                    found = Some(id);
                    break;
                }
            }
            match found {
                Some(id) => self.ids[index] = id,
                None => {
                    return Err(timed_out("a transactional ID that broker 1 coordinates").into());
                }
            }
        }
        Ok(())
    }

    /// Whether the first broker coordinates `id`; waits until there is a coordinator.
    fn first_coordinates(&mut self, id: &str) -> Result<bool, Stop> {
        loop {
            let found = self
                .route
                .any()?
                .find_coordinator(CoordinatorKey::Transaction(id))?;
            if found.error == ErrorCode::NONE {
                return Ok(found.node_id == 1);
            }
            if !self.route.pause(Duration::from_millis(20)) {
                return Err(timed_out(&format!("a coordinator: {}", found.error)).into());
            }
        }
    }

    fn judge(&self, configuration: Configuration) -> Result<Judge, Stop> {
        match &self.judge {
            Some(judge) if judge.configuration() == configuration => Ok(judge.clone()),
            Some(_) | None => Err(Stop::Skip(format!(
                "needs Apache Kafka in the configuration {}",
                configuration.name()
            ))),
        }
    }
}

pub(super) fn unclear(error: impl std::fmt::Display) -> Stop {
    Stop::Unclear(format!("broker control: {error}"))
}
