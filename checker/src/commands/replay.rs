//! `fencepost replay`: runs a trace on the model, the implementation or a broker.

use super::{conform_broker, replay_impl, replay_list};
use crate::args::{On, Replay};
use fencepost_model::commands::replay as on_model;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::traces::Trace;

pub(super) fn run(args: &Replay, json: bool) -> Result<Exit, Failure> {
    let Some(path) = &args.trace else {
        return replay_list::run(json);
    };
    let protocol = || {
        let error = "--bootstrap and --on impl need a trace of the protocol model";
        Trace::read(path)?
            .protocol()
            .ok_or(Failure::Usage(error.to_owned()))
    };
    match (&args.bootstrap, args.on) {
        (Some(bootstrap), _) => {
            conform_broker::replay(path, &protocol()?, bootstrap, &args.client, json)
        }
        (None, On::Impl) => replay_impl::run(path, &protocol()?, json),
        (None, On::Spec) => on_model::run(path, json),
    }
}
