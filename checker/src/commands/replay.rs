//! `fencepost replay`: runs a trace on the model, the implementation or a broker.

use super::{replay_broker, replay_impl, replay_shards};
use crate::args::{On, Replay};
use fencepost_conformance::suite;
use fencepost_model::commands::replay as on_model;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::Source;
use fencepost_model::names;
use fencepost_model::traces::{Trace, replay};

pub(super) fn run(args: &Replay, json: bool) -> Result<Exit, Failure> {
    let Some(path) = &args.trace else {
        return on_model::list(json, Some(is_drivable));
    };
    if args.bootstrap.is_none() && args.on == On::Spec {
        return on_model::run(path, json);
    }
    let trace = match args.bootstrap {
        Some(_) => names::trace_for_broker(path)?,
        None => names::trace(path)?,
    };
    if trace.lines.is_empty() {
        let error = format!(
            "{} has no steps, so there is nothing to compare",
            path.display()
        );
        return Err(Failure::Usage(error));
    }
    if replay(&trace).is_ok_and(|it| !it.as_expected) {
        eprintln!(
            "warning: the trace's `expect` line is false on the model; this replay compares only its steps"
        );
    }
    match (&args.bootstrap, &trace.target.scenario.source) {
        (Some(bootstrap), _) => {
            let error = "only a trace of the protocol model can be replayed on a broker";
            let file = replay_impl::trace_file(&trace).ok_or(Failure::Usage(error.to_owned()))?;
            replay_broker::run(path, &trace, &file, bootstrap, &args.client, json)
        }
        (None, Source::Shards(entry)) => replay_shards::run(path, &trace, entry, json),
        (None, _) => replay_impl::run(path, &trace, json),
    }
}

/// Whether clients can cause every step, so that `--bootstrap` accepts the trace.
fn is_drivable(trace: &Trace) -> bool {
    replay_impl::trace_file(trace).is_some_and(|it| suite::plan(&it).is_ok())
}
