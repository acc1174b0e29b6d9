//! Starts Apache Kafka for a test, at most two clusters at a time, or reports why the test is skipped.

use std::io::Write;
use std::sync::{Condvar, Mutex, PoisonError};

use fencepost_harness::kafka_server::StartError;

/// Tests mostly wait for their broker, so two can run concurrently. Each node takes half a gigabyte.
const AT_ONCE: u32 = 2;

static RUNNING: Mutex<u32> = Mutex::new(0);
static ENDED: Condvar = Condvar::new();

/// A permit to run one cluster, released on drop.
pub(crate) struct Permit(());

impl Permit {
    /// Waits for a free permit.
    pub(crate) fn wait() -> Self {
        let running = RUNNING.lock().unwrap_or_else(PoisonError::into_inner);
        let free = ENDED.wait_while(running, |running| *running >= AT_ONCE);
        *free.unwrap_or_else(PoisonError::into_inner) += 1;
        Self(())
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *RUNNING.lock().unwrap_or_else(PoisonError::into_inner) -= 1;
        ENDED.notify_one();
    }
}

/// The started cluster. `None` without java or mvn, which panics with `FENCEPOST_REQUIRE_ALL=1`.
pub(crate) fn started<T>(found: Result<T, StartError>) -> Option<T> {
    match found {
        Ok(found) => Some(found),
        Err(StartError::Missing(what)) => {
            assert!(
                std::env::var_os("FENCEPOST_REQUIRE_ALL").is_none_or(|value| value != "1"),
                "FENCEPOST_REQUIRE_ALL=1, but Apache Kafka cannot run here: {what}"
            );
            // Bypass the test runner's output capture, so that the skip is visible.
            let line = format!("SKIPPED: Apache Kafka cannot run here: {what}\n");
            std::io::stderr()
                .write_all(line.as_bytes())
                .expect("stderr");
            None
        }
        Err(StartError::Failed(why)) => panic!("Apache Kafka did not start: {why}"),
    }
}
