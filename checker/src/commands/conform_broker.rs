//! `fencepost conform --bootstrap`, `--probe` and `--list`: tests any broker's transactions, rule by rule.

use crate::args::{ClientArgs, Conform};
use crate::bootstrap::{CONNECT_TIMEOUT, first_reachable};
use crate::failure;
use fencepost_admin::check_sasl_is_not_required;
use fencepost_client::{ApiVersionsResponse, Connection, Endpoint};
use fencepost_conformance::suite::{
    self as cases, Assessment, CaseResult, Configuration, Format, KnownFailures, Level,
    ManagedBroker, Options, Report, RestartCommand, SuiteError, Walks,
};
use fencepost_model::args::RulesArg;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::{print_text, print_verbatim};
use fencepost_model::{input, interrupt, progress, traces};
use std::env;
use std::fmt::Write;
use std::time::Duration;

/// The default number of concurrent random walks.
const WALKS_AT_ONCE: usize = 4;
/// The default `transaction.version` of a broker that the suite starts.
const TRANSACTION_VERSION: i16 = 2;
/// What `--restart` adds to the run's time limit: two minutes for each of its cases.
const TIME_FOR_RESTARTS: Duration = Duration::from_mins(20);

/// Lists the cases.
pub(crate) fn list(args: &Conform, json: bool) -> Result<Exit, Failure> {
    let listing = cases::list(&args.names);
    if json {
        print_raw_json(&listing)?;
        return Ok(Exit::AsExpected);
    }
    let mut text = String::new();
    for case in &listing.cases {
        let _ = writeln!(
            text,
            "{:<12} {:<6} {:<7} {} [{}]",
            case.id, case.level, case.requirement, case.title, case.source
        );
    }
    for row in &listing.undriven {
        let every = |words: &[String], kind: &str| match words {
            [] => format!("every {kind}"),
            words => words.join(", "),
        };
        let _ = writeln!(
            text,
            "not covered: {} in {}: {}: {}",
            every(&row.requests, "request"),
            every(&row.states, "state"),
            every(&row.answers, "response"),
            row.reason
        );
    }
    if let ([name, ..], []) = (&args.names[..], &listing.cases[..]) {
        text = format!("no case matches {name}; {}\n", nearest_cases(name));
    }
    print_text(&text)?;
    Ok(Exit::AsExpected)
}

/// Reports which levels a broker supports.
pub(crate) fn probe(bootstrap: &str, client: &ClientArgs, json: bool) -> Result<Exit, Failure> {
    let bootstrap = endpoint(bootstrap, client)?;
    let probed = cases::probe_on(&bootstrap, Options::default().timeout).map_err(failure)?;
    if json {
        print_raw_json(&probed)?;
        return Ok(Exit::AsExpected);
    }
    let probe = &probed.probe;
    let mut text = format!(
        "{}: transaction.version {}\n",
        probe.broker, probe.transaction_version
    );
    for row in &probe.levels {
        let _ = writeln!(
            text,
            "  {:<6} {} of {} cases",
            row.level, row.can_run, row.cases
        );
        for missing in &row.missing {
            let _ = writeln!(text, "         lacks {missing}");
        }
    }
    for what in &probed.left {
        let _ = writeln!(text, "left behind until it expires: {what}");
    }
    for note in &probed.notes {
        let _ = writeln!(text, "{note}");
    }
    print_text(&text)?;
    Ok(Exit::AsExpected)
}

/// Starts Apache Kafka and runs the suite against it.
pub(crate) fn run_against_kafka(
    args: &Conform,
    configuration: Configuration,
    json: bool,
) -> Result<Exit, Failure> {
    let version = args.transaction_version.unwrap_or(TRANSACTION_VERSION);
    let broker = ManagedBroker::start(configuration, version)
        .map_err(|error| Failure::Unreachable(error.to_string()))?;
    let bootstrap = broker.bootstrap().into();
    run_suite_with(args, &bootstrap, Some(broker), json)
}

/// Runs the suite against a broker.
pub(crate) fn run_against(args: &Conform, bootstrap: &str, json: bool) -> Result<Exit, Failure> {
    let bootstrap = &endpoint(bootstrap, &args.client)?;
    if let Some(required) = args.transaction_version {
        let actual = api_versions(bootstrap)?.transaction_version();
        if actual != required {
            return Err(Failure::Usage(format!(
                "{bootstrap} has transaction.version {actual}, but --transaction-version requires {required}; no case was run"
            )));
        }
    }
    interrupt::report_leftovers(cases::leftovers_at_exit);
    run_suite_with(args, bootstrap, None, json)
}

/// Starts this executable's `serve` and runs the suite against it.
pub(crate) fn run_against_serve(args: &Conform, json: bool) -> Result<Exit, Failure> {
    let program = env::current_exe().map_err(|error| Failure::Internal(error.to_string()))?;
    let options = options(args, None)?;
    let version = args.transaction_version.unwrap_or(TRANSACTION_VERSION);
    let report = cases::assess_program(
        &program,
        version,
        &options,
        at_once(args),
        progress(&options),
    );
    let report = report.map_err(failure)?;
    print_suite_report(args, report, cases::other_levels(&options), json)
}

fn run_suite_with(
    args: &Conform,
    bootstrap: &Endpoint,
    broker: Option<ManagedBroker>,
    json: bool,
) -> Result<Exit, Failure> {
    let options = options(args, broker)?;
    let report = cases::assess(bootstrap, &options, at_once(args), progress(&options));
    let report = report.map_err(failure)?;
    // If the broker has become unreachable, the report already shows that.
    let lacks = api_versions(bootstrap).map(|it| cases::no_transactions(&it));
    let notes = cases::other_levels(&options).into_iter();
    print_suite_report(args, report, notes.chain(lacks.ok().flatten()), json)
}

/// How many cases run at the same time.
fn at_once(args: &Conform) -> usize {
    args.parallel.map_or(1, usize::from)
}

fn options(args: &Conform, broker: Option<ManagedBroker>) -> Result<Options, Failure> {
    if args.rules.is_some_and(|rules| rules != RulesArg::All) {
        let message =
            "--rules applies only to in-process runs; with a broker, use --transaction-version";
        return Err(Failure::Usage(message.to_owned()));
    }
    let mut options = Options {
        globs: args.names.clone(),
        level: args.level,
        judge: broker,
        restart: args.restart.clone().map(RestartCommand),
        walks: Walks {
            steps: args.walk.map_or(0, |steps| steps as usize),
            seed: args.seed,
            parallel: args.parallel.map_or(WALKS_AT_ONCE, usize::from),
        },
        ..Options::default()
    };
    if let Some(path) = &args.known_failures {
        options.known_failures = KnownFailures::parse(&input::text(path)?)
            .map_err(|error| Failure::Usage(format!("{}: {error}", path.display())))?;
    }
    if options.restart.is_some() {
        options.total_limit += TIME_FOR_RESTARTS;
    }
    if let Some(shard) = args.shard {
        options.globs = shard.select(cases::assessed_ids(&options).map_err(failure)?)?;
    }
    Ok(options)
}

/// Counts the finished cases on stderr, so that the report can open with the guarantees.
fn progress(options: &Options) -> impl FnMut(&CaseResult) + use<> {
    // The number of walks is not known in advance.
    let ids = cases::assessed_ids(options)
        .ok()
        .filter(|_| options.walks.steps == 0);
    progress::begin(ids.map_or(0, |ids| ids.len()));
    let pace = progress::Pace::of(false);
    move |case| {
        progress::done();
        interrupt::finished([case.judged()]);
        pace.report(|| format!("up to {}", case.id));
    }
}

/// Prints the report. Text output also gets notes that the totals do not convey.
fn print_suite_report(
    args: &Conform,
    mut assessment: Assessment,
    notes: impl IntoIterator<Item = String>,
    json: bool,
) -> Result<Exit, Failure> {
    add_command_config(&mut assessment.report, &args.client);
    assessment.guarantees_only = args.guarantees;
    // The whole core level must reach every guarantee, and any other selection at least one.
    let has_core = args.level.is_none_or(|level| level.includes(Level::Core));
    assessment.needs_every_guarantee = has_core && args.names.is_empty() && args.shard.is_none();
    if let Some(path) = &args.write_known_failures {
        // The list would lack the failures of the cases that did not run.
        if assessment.report.cases.iter().any(|case| case.is_cut_off()) {
            eprintln!(
                "{} was not written, because the run was cut short",
                path.display()
            );
        } else {
            traces::write(path, &assessment.known_failures())?;
        }
    }
    for file in &args.report {
        traces::write(&file.path, &assessment.render(file.format))?;
    }
    if let Some(path) = &args.junit {
        traces::write(path, &assessment.render(Format::Junit))?;
    }
    if json {
        print_verbatim(&assessment.render(Format::Json))?;
    } else {
        let notes = notes.into_iter().map(|note| format!("{note}\n"));
        print_text(&(assessment.text(!args.names.is_empty()) + &notes.collect::<String>()))?;
    }
    Ok(Exit::from(&assessment.outcome()))
}

/// Completes the commands that rerun the cases.
pub(super) fn add_command_config(report: &mut Report, client: &ClientArgs) {
    if let Some(path) = &client.command_config {
        let quoted = path.display().to_string().replace('\'', r"'\''");
        for case in &mut report.cases {
            let _ = write!(case.reproduce, " --command-config '{quoted}'");
        }
    }
}

/// The broker under test. Missing credentials must not be reported as its failures.
pub(super) fn endpoint(bootstrap: &str, client: &ClientArgs) -> Result<Endpoint, Failure> {
    let endpoint = first_reachable(bootstrap, client)?;
    if Connection::connect(&endpoint, CONNECT_TIMEOUT).is_ok_and(|mut it| it.brokers().is_err()) {
        check_sasl_is_not_required(&endpoint).map_err(failure::of)?;
    }
    Ok(endpoint)
}

fn api_versions(bootstrap: &Endpoint) -> Result<ApiVersionsResponse, Failure> {
    Connection::connect(bootstrap, Options::default().timeout)
        .and_then(|mut broker| broker.api_versions())
        .map_err(|error| Failure::Unreachable(format!("{bootstrap}: {error}")))
}

pub(super) fn failure(error: SuiteError) -> Failure {
    match error {
        SuiteError::NoBroker(_) => Failure::Unreachable(error.to_string()),
        SuiteError::NoCase(ref patterns) => {
            let first = patterns.split(' ').next().unwrap_or_default();
            if cases::list(&[first.to_owned()]).cases.is_empty() {
                return Failure::Usage(format!("{error}; {}", nearest_cases(first)));
            }
            // The name is right, but --level excludes its cases.
            Failure::Usage(error.to_string())
        }
    }
}

/// Offers three case IDs or areas.
fn nearest_cases(name: &str) -> String {
    let all = cases::list(&[]).cases;
    let ids = all.iter().map(|case| &case.id[..]);
    let areas = ids.clone().filter_map(|id| id.split('/').next());
    fencepost_spec::spelling::did_you_mean(name, ids.chain(areas).chain(["overflow"]))
}

/// Writes a report that has `schema_version` and `ok` of its own.
pub(super) fn print_raw_json(report: &impl serde::Serialize) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(report)
        .map_err(|error| Failure::Internal(error.to_string()))?;
    print_verbatim(&format!("{text}\n"))
}

#[cfg(test)]
mod tests {
    use fencepost_conformance::suite::{UNDRIVEN, is_toured};
    use fencepost_model::tables::printed;
    use fencepost_spec::types::TransactionVersion;

    /// Under both versions: every cell has a case that drives it on a broker, or a reason why none
    /// can.
    #[test]
    fn every_cell_has_a_conformance_case_or_an_exemption() {
        for version in [TransactionVersion::Tv1, TransactionVersion::Tv2] {
            for cell in printed() {
                let driven = is_toured(version, &cell);
                let reasoned = UNDRIVEN.iter().any(|it| it.covers(&cell));
                assert!(
                    driven != reasoned,
                    "{cell} under {version}: driven {driven}"
                );
            }
        }
    }
}
