//! `fencepost serve` as a child process of a test.

use std::io;
use std::net::SocketAddr;
use std::thread::sleep;

pub use fencepost_conformance::suite::Serve;

use crate::crashes::{Trouble, Troubled};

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
