//! `faulty-conform FAULT [ARGUMENT...]`: `fencepost conform`, on an implementation with one fault enabled.

use std::env;
use std::process::ExitCode;

use clap::Parser;
use fencepost::fault::{self, Fault};
use fencepost_checker::{Arguments, execute};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let name = env::args().nth(1).expect("a fault");
    let mut faults = [Fault::CORES, Fault::ACTORS, Fault::HANDLERS]
        .into_iter()
        .flatten();
    let fault = faults.find(|it| format!("{it:?}") == name);
    let fault = *fault.expect("a listed fault");
    fault::INITIAL.set(fault).expect("set only here");
    let command = ["fencepost", "conform"].map(str::to_owned).into_iter();
    execute(&Arguments::parse_from(command.chain(env::args().skip(2))))
}
