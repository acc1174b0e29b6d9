//! Engines on simulated disks, without the broker. The simulator in `impl/simulation` adds that, and random faults.

mod cluster;
mod discard;
mod recovery;
mod rounds;
mod transfers;
