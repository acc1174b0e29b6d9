//! `faulty-broker FAULT|None --set=KEY=VALUE...`: a broker process with one fault enabled. It stops when stdin closes.

use std::{env, io, thread};

use fencepost::fault::{self, Fault};
use fencepost_broker::{Broker, Settings};

fn main() -> io::Result<()> {
    let mut arguments = env::args().skip(1);
    let name = arguments.next().expect("a fault");
    match Fault::SYSCALLS.iter().find(|it| format!("{it:?}") == name) {
        Some(fault) => fault::INITIAL.set(*fault).expect("set only here"),
        None => assert_eq!(name, "None"),
    }
    let mut settings = Settings::default();
    for argument in arguments {
        let pair = argument.strip_prefix("--set=").expect("a setting");
        settings.set_pair(pair, "--set").map_err(io::Error::other)?;
    }
    let broker = Broker::start(&settings).map_err(io::Error::other)?;
    println!("ready {}", broker.address());
    let stop = broker.stopper();
    thread::spawn(move || {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        stop();
    });
    broker.wait()
}
