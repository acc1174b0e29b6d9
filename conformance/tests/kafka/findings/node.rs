//! A Fencepost node in place of both Kafka brokers.

use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Duration;

use fencepost_broker::node::FaultCommand;
use fencepost_broker::testing::Control;
use fencepost_broker::{Broker, Settings};
use tempfile::TempDir;

pub(super) struct Node {
    settings: Settings,
    /// `None` only during a restart.
    broker: Mutex<Option<Broker>>,
    _directory: TempDir,
}

impl Node {
    pub(super) fn start(has_fixes: bool) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut settings = Settings::default();
        settings.listen = ([127, 0, 0, 1], 0).into();
        settings.data_dir = Some(directory.path().into());
        for (key, value) in [
            ("transaction.state.log.num.partitions", "1"),
            ("offsets.topic.num.partitions", "1"),
            ("group.consumer.assignment.interval.ms", "0"),
            ("transaction.two.phase.commit.enable", "true"),
            ("transaction.protocol.fixes.enable", &has_fixes.to_string()),
        ] {
            settings.set(key, value, "the testbed").unwrap();
        }
        Self {
            broker: Some(Broker::start(&settings).unwrap()).into(),
            settings,
            _directory: directory,
        }
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.broker.lock().unwrap().as_ref().unwrap().address()
    }

    /// Its coordinator then knows only what the log has, like another broker's.
    pub(super) fn restart(&self) {
        println!("  admin: restarts the broker");
        let mut broker = self.broker.lock().unwrap();
        *broker = None;
        *broker = Some(Broker::start(&self.settings).unwrap());
    }

    pub(super) fn skip(&self, time: Duration) {
        let control = Control::of(self.broker.lock().unwrap().as_ref().unwrap());
        control.operate(FaultCommand::Pass(time)).unwrap();
    }
}
