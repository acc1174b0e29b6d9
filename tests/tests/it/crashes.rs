//! Real clients under load while the broker is killed, paused, and restarted with a clock step. `.ci/nightly kafka-clients`
//! validates the workload and its checker on Apache Kafka.

use std::net::SocketAddr;
use std::thread::sleep;
use std::time::Duration;

use fencepost_conformance::suite::kafka_server::{KafkaConfig, KafkaServer, StartError};
use fencepost_tests::clients::Missing;
use fencepost_tests::cpu;
use fencepost_tests::crashes::{Trouble, Troubled, run};
use fencepost_tests::serve;
use fencepost_tests::setup::skip;

struct Kafka(KafkaServer);

impl Troubled for Kafka {
    fn address(&self) -> SocketAddr {
        self.0.bootstrap()
    }

    fn meet(&mut self, trouble: Trouble) -> Result<(), String> {
        match trouble {
            Trouble::Kill => {
                self.0.kill(1).map_err(|problem| problem.to_string())?;
                self.0.restart(1).map_err(|problem| problem.to_string())
            }
            Trouble::Pause(time) => {
                self.0.pause(1).map_err(|problem| problem.to_string())?;
                sleep(time);
                self.0.resume(1).map_err(|problem| problem.to_string())
            }
            Trouble::ClockStep(_) => Err("Kafka's clock cannot be offset".to_owned()),
        }
    }
}

/// `unmarked` is how many transactions may lack a marker of their own in the log.
fn assert_atomic_and_durable(
    broker: &mut dyn Troubled,
    troubles: &[Trouble],
    transactions: usize,
    unmarked: usize,
) {
    match run(broker, troubles, transactions) {
        Ok(report) => {
            println!("Ended without a marker: {:?}", report.unmarked);
            assert!(report.unmarked.len() <= unmarked);
            let (violations, saved) = (&report.violations, &report.saved);
            assert!(violations.is_empty(), "{saved:?}: {violations:#?}");
            // There are two producers, but every fourth transaction is aborted and some fail in the fault.
            let least = troubles.len() * transactions;
            assert!(report.committed() >= least, "{}", report.committed());
        }
        Err(Missing(what)) => skip("the crash test", &what),
    }
}

/// Shorter than every client timeout, so the clients wait.
const PAUSE: Trouble = Trouble::Pause(Duration::from_millis(1500));

#[test]
#[ignore = "nightly"]
fn apache_kafka_keeps_transactions_atomic_and_durable_through_crashes() {
    match KafkaServer::start(&KafkaConfig::one_node(2)) {
        Ok(server) => {
            let troubles = [Trouble::Kill, PAUSE, Trouble::Kill, Trouble::Kill];
            // At each kill Kafka may drop the markers of either producer's transaction (KAFKA-20734), which then takes the
            // outcome of the next one.
            let kills = troubles.iter().filter(|it| **it == Trouble::Kill).count();
            assert_atomic_and_durable(&mut Kafka(server), &troubles, 20, 2 * kills);
        }
        Err(StartError::Missing(what)) => skip("the crash test", &what),
        Err(problem) => panic!("{problem}"),
    }
}

#[test]
fn fencepost_keeps_transactions_atomic_and_durable_through_fifty_crashes() {
    let _cores = cpu::reserve(1);
    const HOUR: i64 = 3_600_000;
    let five = |clock| {
        let step = Trouble::ClockStep(clock);
        [
            Trouble::Kill,
            Trouble::Kill,
            PAUSE,
            Trouble::Kill,
            step,
            Trouble::Kill,
        ]
    };
    // The clock steps forwards, backwards past the system time, and finally back to it.
    let troubles = [HOUR, 3 * HOUR, -HOUR, HOUR, 0].map(five).concat();
    for fsync in ["group", "never"] {
        let mut serve = serve::restartable(&["--fsync", fsync]);
        assert_atomic_and_durable(&mut serve, &troubles, 4, 0);
    }
}
