//! The Explorer: a web UI on a loopback address, backed by one process of stateright's Explorer per open model.
//! Not a stable API.

#![doc(hidden)]

mod adapter;
mod args;
mod assets;
mod counterexample;
mod explore;
mod front;
mod guard;
mod model_server;
mod models;
mod pages;
mod saved;
mod stateright_ui;
mod tour;

pub use args::{Command, Explore, ServeModel, Ui};

use fencepost_model::address;
use fencepost_model::exit::{Exit, Failure};

/// Runs the command: `explore` until the process is terminated, `serve-model` until EOF on standard input.
pub fn run(command: &Command, json: bool) -> Result<Exit, Failure> {
    match command {
        Command::Explore(args) => explore::run(args, json),
        Command::ServeModel(args) => {
            model_server::run(address::target(&args.scenario, &args.rules, &args.mutant)?)
        }
    }
}
