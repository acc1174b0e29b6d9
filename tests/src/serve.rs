//! `fencepost serve` as a child process of a test.

use std::io;
use std::net::SocketAddr;
use std::thread::sleep;

pub use fencepost_conformance::suite::Serve;

use crate::crashes::{Trouble, Troubled};
use crate::port::free_address;
use crate::program::program;

/// Starts a broker on a port that no concurrent test can take while the broker is down.
///
/// # Panics
/// If it does not start.
#[must_use]
pub fn restartable(arguments: &[&str]) -> Serve {
    let data = tempfile::tempdir().expect("a temporary directory");
    Serve::start_at(program(), arguments, data, free_address()).expect("the broker starts")
}

impl Troubled for Serve {
    fn address(&self) -> SocketAddr {
        self.address()
    }

    fn meet(&mut self, trouble: Trouble) -> Result<(), String> {
        let mut meets = || -> io::Result<()> {
            match trouble {
                Trouble::Kill => {
                    self.kill()?;
                    self.restart()
                }
                Trouble::Pause(time) => {
                    self.pause()?;
                    sleep(time);
                    self.resume()
                }
                Trouble::ClockStep(millis) => {
                    self.kill()?;
                    self.restart_with(&["--set", &format!("clock.offset.ms={millis}")])
                }
            }
        };
        meets().map_err(|problem| problem.to_string())
    }
}
