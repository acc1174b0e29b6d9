//! The Explorer: a web UI on a loopback address, backed by one process of stateright's Explorer per open model.
//! Not a stable API.

#![doc(hidden)]

mod adapter;
mod args;
mod ask;
mod assets;
mod backend;
mod child;
mod counterexample;
mod explore;
mod found;
mod front;
mod guard;
mod model_server;
mod models;
mod numbering;
mod pages;
mod presentation;
mod saved;
mod server;
mod stateright_ui;
mod tour;

pub use args::{Command, Explore, ServeModel, Ui};

use fencepost_model::address;
use fencepost_model::exit::{Exit, Failure};

/// Runs the command: `explore` until the process is terminated, the hidden ones at most until EOF on standard input.
pub fn run(command: &Command, json: bool) -> Result<Exit, Failure> {
    match command {
        Command::Explore(args) => explore::run(args, json),
        Command::ServeModel(args) => {
            let target = address::target(&args.scenario, &args.rules, &args.mutant)?;
            match args.ui {
                Ui::Fencepost => model_server::run(&target),
                Ui::Stateright => stateright_ui::run_child(&target, args.at.as_deref()),
            }
        }
        Command::SearchModel => ask::worker::run(),
    }
}
