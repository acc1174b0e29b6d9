//! `fencepost conform`: selects what is compared with the model.

use super::{conform_broker, conform_in_process};
use crate::args::Conform;
use fencepost_conformance::suite::Format;
use fencepost_model::args::RulesArg;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::reports;

/// Runs the command.
pub(super) fn run(args: &Conform, json: bool) -> Result<Exit, Failure> {
    let files = |is_junit| {
        args.report
            .iter()
            .filter(move |file| (file.format == Format::Junit) == is_junit)
            .map(|file| &file.path)
    };
    reports::replacing(
        "conform",
        files(true).chain(&args.junit),
        files(false),
        || dispatch(args, json),
    )
}

fn dispatch(args: &Conform, json: bool) -> Result<Exit, Failure> {
    if let Some(classpath) = &args.kafka_classes {
        return super::conform_classes::run(args, classpath, json);
    }
    if !args.rule.is_empty() {
        let message =
            "--rule needs --kafka-classes; otherwise, add a line `rule: KEY=VALUE` to the scenario";
        return Err(Failure::Usage(message.to_owned()));
    }
    if args.rules == Some(RulesArg::Trunk) {
        let message = "Fencepost's broker and the wire suite follow Kafka 4.4.0; --rules trunk applies only to the model";
        return Err(Failure::Usage(message.to_owned()));
    }
    if args.list {
        return conform_broker::list(args, json);
    }
    if let Some(bootstrap) = &args.probe {
        return conform_broker::probe(bootstrap, &args.client, json);
    }
    if let Some(bootstrap) = &args.bootstrap {
        return conform_broker::run_against(args, bootstrap, json);
    }
    if args.client.command_config.is_some() {
        return Err(Failure::Usage(
            "--command-config needs --bootstrap or --probe".to_owned(),
        ));
    }
    if let Some(configuration) = args.kafka {
        return conform_broker::run_against_kafka(args, configuration, json);
    }
    if args.serve {
        return conform_broker::run_against_serve(args, json);
    }
    if args.walk.is_some() {
        let message = "--walk requires --bootstrap HOST:PORT, --serve or --kafka CONFIGURATION";
        return Err(Failure::Usage(message.to_owned()));
    }
    let of_cases = args.level.is_some() || args.known_failures.is_some();
    if of_cases || args.parallel.is_some() || !args.report.is_empty() {
        let message = "--level, --parallel, --known-failures and --report require --bootstrap HOST:PORT, --serve or --kafka";
        return Err(Failure::Usage(message.to_owned()));
    }
    conform_in_process::run(args, json)
}
