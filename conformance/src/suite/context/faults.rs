//! The faults that a case has injected, and the broker that accepts them.

use fencepost_client::Router;

use super::config::RunConfig;
use super::outcome::{Outcome, Stop};
use crate::oracle::{Held, Oracle};
use crate::suite::loopback::FaultCommand;
use crate::suite::managed_broker::{Configuration, ManagedBroker};

/// Controls the broker as far as the suite can, and remembers what [`Self::heal`] must undo.
#[derive(Debug)]
pub(crate) struct Faults {
    config: RunConfig,
    is_second_broker_paused: bool,
    is_coordinator_unloaded: bool,
    are_markers_blocked: bool,
    is_coordinator_fenced: bool,
    /// Connections whose last request waits for the paused broker.
    blocked: Vec<Router>,
}

impl Faults {
    pub(super) fn new(config: &RunConfig) -> Self {
        Self {
            config: config.clone(),
            is_second_broker_paused: false,
            is_coordinator_unloaded: false,
            are_markers_blocked: false,
            is_coordinator_fenced: false,
            blocked: Vec::new(),
        }
    }

    /// The topology, if the suite started the broker.
    pub(crate) fn configuration(&self) -> Option<Configuration> {
        self.config.judge.as_ref().map(ManagedBroker::configuration)
    }

    /// Whether the broker runs in this process, and so accepts every command.
    pub(crate) fn is_in_process(&self) -> bool {
        self.config
            .judge
            .as_ref()
            .is_some_and(ManagedBroker::takes_orders)
    }

    /// The broker. Skips the case unless it has this topology.
    pub(crate) fn require(&self, configuration: Configuration) -> Result<ManagedBroker, Stop> {
        match &self.config.judge {
            Some(broker) if broker.configuration() == configuration => Ok(broker.clone()),
            Some(_) | None => Err(Stop::Skip(format!(
                "needs Apache Kafka in the configuration {}",
                configuration.name()
            ))),
        }
    }

    /// Restarts the only broker on its data. A user's command always kills it, even if `gently` asks for a clean shutdown.
    pub(crate) fn restart(&self, gently: bool) -> Outcome {
        let config = &self.config;
        if let Some(command) = &config.restart {
            let restarted = command.run(&config.bootstrap, config.timeout, config.case_limit);
            return restarted.map_err(Stop::broker_control);
        }
        let broker = self.require(Configuration::OneNode)?;
        broker.restart(gently).map_err(Stop::broker_control)
    }

    /// Applies a command to the in-process broker. On any other broker the case is skipped.
    pub(crate) fn apply(&self, command: FaultCommand) -> Outcome {
        let done = self
            .config
            .judge
            .as_ref()
            .map(|broker| broker.operate(command));
        match done.transpose().map_err(Stop::broker_control)? {
            Some(true) => Ok(()),
            Some(false) | None => Err(Stop::Skip(format!(
                "{command:?} requires Fencepost's broker"
            ))),
        }
    }

    /// The number of pending requests, if the broker reports it. Skips the case on an external broker.
    pub(crate) fn pending_requests(&self) -> Result<Option<usize>, Stop> {
        let external = || Stop::Skip("needs a broker that the suite started".to_owned());
        let broker = self.config.judge.as_ref().ok_or_else(external)?;
        broker.unanswered().map_err(Stop::broker_control)
    }

    /// Pauses the second broker of this topology.
    pub(crate) fn pause_second_broker(&mut self, configuration: Configuration) -> Outcome {
        self.require(configuration)?
            .halt()
            .map_err(Stop::broker_control)?;
        self.is_second_broker_paused = true;
        Ok(())
    }

    /// Unloads the only broker's transaction coordinator. Returns false if that is not possible.
    pub(crate) fn unload_coordinator(&mut self) -> Result<bool, Stop> {
        let unloaded = self
            .config
            .judge
            .as_ref()
            .map(|broker| broker.coordinate(false));
        self.is_coordinator_unloaded = unloaded
            .transpose()
            .map_err(Stop::broker_control)?
            .unwrap_or(false);
        Ok(self.is_coordinator_unloaded)
    }

    pub(super) const fn is_coordinator_unloaded(&self) -> bool {
        self.is_coordinator_unloaded
    }

    /// Records whether decided transactions stay in Prepare*.
    pub(crate) const fn set_markers_blocked(&mut self, are_blocked: bool) {
        self.are_markers_blocked = are_blocked;
    }

    /// Whether decided transactions stay in Prepare*.
    pub(crate) const fn are_markers_blocked(&self) -> bool {
        self.are_markers_blocked
    }

    /// Records a marker of a later coordinator or of the last epoch, after which the real coordinator's may be rejected.
    pub(crate) const fn set_coordinator_fenced(&mut self) {
        self.is_coordinator_fenced = true;
    }

    /// Whether such a marker was sent.
    pub(crate) const fn is_coordinator_fenced(&self) -> bool {
        self.is_coordinator_fenced
    }

    pub(super) fn add_blocked(&mut self, router: Router) {
        self.blocked.push(router);
    }

    /// Reloads the coordinator, resumes the second broker, and waits for the requests that it blocked.
    pub(crate) fn heal(&mut self, oracle: &mut Oracle) -> Outcome {
        let Some(broker) = &self.config.judge else {
            return Ok(());
        };
        if std::mem::take(&mut self.is_coordinator_unloaded) {
            broker.coordinate(true).map_err(Stop::broker_control)?;
        }
        if !self.is_second_broker_paused {
            return Ok(());
        }
        broker.let_go().map_err(Stop::broker_control)?;
        oracle.hold(Held::Nothing);
        self.is_second_broker_paused = false;
        self.are_markers_blocked = false;
        for mut router in std::mem::take(&mut self.blocked) {
            router.discard_pending_responses()?;
        }
        Ok(())
    }
}
