//! `fencepost conform --bootstrap`, `--probe` and `--list`: any broker's transactions, rule by rule.

use crate::args::{Conform, RulesArg};
use crate::exit::{Exit, Failure};
use crate::input;
use crate::output::{say, say_json};
use crate::traces;
use fencepost_conformance::cases::{
    self, CaseResult, Configuration, Format, Judge, KnownFailures, Options, Report, SuiteError,
    Walks,
};
use fencepost_conformance::wire::Connection;
use fencepost_spec::trace::TraceFile;
use std::env;
use std::fmt::Write;
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::path::Path;
use std::time::Duration;

/// A broker that accepts no connection within this time counts as unreachable.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// The default number of concurrent random walks.
const WALKS_AT_ONCE: usize = 4;
/// The default `transaction.version` of a broker that the suite starts.
const TRANSACTION_VERSION: i16 = 2;

/// Lists the cases.
pub fn list(args: &Conform, json: bool) -> Result<Exit, Failure> {
    let listing = cases::list(&args.names);
    if json {
        say_whole(&listing)?;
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
    say(&text)?;
    Ok(Exit::AsExpected)
}

/// Says which levels a broker can run.
pub fn probe(bootstrap: &str, json: bool) -> Result<Exit, Failure> {
    let probed = cases::probed(address(bootstrap)?, Options::default().timeout).map_err(failure)?;
    if json {
        say_whole(&probed)?;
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
    say(&text)?;
    Ok(Exit::AsExpected)
}

/// Starts Apache Kafka and judges it.
pub fn judge_kafka(
    args: &Conform,
    configuration: Configuration,
    json: bool,
) -> Result<Exit, Failure> {
    let version = args.transaction_version.unwrap_or(TRANSACTION_VERSION);
    let judge = Judge::start(configuration, version)
        .map_err(|error| Failure::Unreachable(error.to_string()))?;
    let bootstrap = judge.bootstrap().to_string();
    judge_with(args, &bootstrap, Some(judge), json)
}

/// Judges a broker.
pub fn judge(args: &Conform, bootstrap: &str, json: bool) -> Result<Exit, Failure> {
    if let Some(required) = args.transaction_version {
        let versions = Connection::open(address(bootstrap)?, Options::default().timeout)
            .and_then(|mut broker| broker.api_versions())
            .map_err(|error| Failure::Unreachable(format!("{bootstrap}: {error}")))?;
        let actual = versions.transaction_version();
        if actual != required {
            return Err(Failure::Usage(format!(
                "{bootstrap} has transaction.version {actual}, but --transaction-version requires {required}; no case was run"
            )));
        }
    }
    judge_with(args, bootstrap, None, json)
}

/// Starts this very program's `serve` and judges it.
pub fn judge_serve(args: &Conform, json: bool) -> Result<Exit, Failure> {
    let program = env::current_exe().map_err(|error| Failure::Internal(error.to_string()))?;
    let options = options(args, None)?;
    let version = args.transaction_version.unwrap_or(TRANSACTION_VERSION);
    let report = cases::judge_program(&program, version, &options, at_once(args), told(json));
    let report = report.map_err(failure)?;
    say_report(args, report, cases::other_levels(&options), json)
}

fn judge_with(
    args: &Conform,
    bootstrap: &str,
    judge: Option<Judge>,
    json: bool,
) -> Result<Exit, Failure> {
    let options = options(args, judge)?;
    let bootstrap = address(bootstrap)?;
    let report = cases::run_together(bootstrap, &options, at_once(args), told(json));
    let report = report.map_err(failure)?;
    // Whoever has gone away meanwhile is in the report.
    let lacks = cases::lacks_transactions(bootstrap, options.timeout);
    let notes = cases::other_levels(&options).into_iter();
    say_report(args, report, notes.chain(lacks.ok().flatten()), json)
}

/// How many cases run at the same time.
fn at_once(args: &Conform) -> usize {
    args.parallel.map_or(1, usize::from)
}

fn options(args: &Conform, judge: Option<Judge>) -> Result<Options, Failure> {
    if args.rules != RulesArg::All {
        let message =
            "--rules applies only to in-process runs; with a broker, use --transaction-version";
        return Err(Failure::Usage(message.to_owned()));
    }
    let known_failures = match &args.known_failures {
        Some(path) => known(path)?,
        None => KnownFailures::default(),
    };
    let mut options = Options {
        globs: args.names.clone(),
        level: args.level,
        known_failures,
        judge,
        walks: Walks {
            steps: args.walk.map_or(0, |steps| steps as usize),
            seed: args.seed,
            parallel: args.parallel.map_or(WALKS_AT_ONCE, usize::from),
        },
        ..Options::default()
    };
    if let Some(shard) = args.shard {
        options.globs = shard.select(cases::selected_ids(&options).map_err(failure)?)?;
    }
    Ok(options)
}

/// Says each case's line as it comes, where people read.
fn told(json: bool) -> impl FnMut(&CaseResult) {
    move |result| {
        if !json {
            // A reader that has gone away is told by the exit code.
            let _ = say(&format!("{}\n", result.line()));
        }
    }
}

/// The report, and for people what its sums do not say.
fn say_report(
    args: &Conform,
    mut report: Report,
    notes: impl IntoIterator<Item = String>,
    json: bool,
) -> Result<Exit, Failure> {
    let exit = conclude(&mut report);
    for file in &args.report {
        traces::write(&file.path, &report.render(file.format))?;
    }
    if let Some(path) = &args.junit {
        traces::write(path, &report.render(Format::Junit))?;
    }
    if json {
        say(&report.render(Format::Json))?;
    } else {
        let notes = notes.into_iter().map(|note| format!("{note}\n"));
        say(&(report.told() + &notes.collect::<String>()))?;
    }
    Ok(exit)
}

/// A run that executed no case is inconclusive, not a pass.
fn conclude(report: &mut Report) -> Exit {
    if report.skipped == report.cases.len() {
        report.ok = false;
        return Exit::Usage;
    }
    Exit::of_report(report.ok)
}

/// Sends a trace's requests and checks the responses. A trace with a step that no client can cause is inconclusive.
pub fn replay(path: &Path, file: &TraceFile, bootstrap: &str, json: bool) -> Result<Exit, Failure> {
    let commands = match cases::plan(file) {
        Ok(commands) => commands,
        Err(reason) => {
            if json {
                say_json(
                    false,
                    &serde_json::json!({ "trace": path, "not_drivable": reason.to_string(), "step": reason.step }),
                )?;
            } else {
                say(&format!(
                    "{}: {reason}\nInconclusive: nothing was checked. `fencepost replay --list` marks the traces that run against a broker.\n",
                    path.display()
                ))?;
            }
            return Ok(Exit::Usage);
        }
    };
    let options = Options::default();
    let address = address(bootstrap)?;
    let mut report = cases::replay(address, file, commands, &options, |_| {}).map_err(failure)?;
    for case in &mut report.cases {
        // A trace is no case of the suite: it is run again from its file.
        case.reproduce = format!("fencepost replay {} --bootstrap {address}", path.display());
    }
    let exit = conclude(&mut report);
    if json {
        say(&report.render(Format::Json))?;
    } else {
        let lines = report.cases.iter().map(|case| format!("{}\n", case.line()));
        say(&lines.collect::<String>())?;
        say(&report.told())?;
    }
    Ok(exit)
}

fn known(path: &Path) -> Result<KnownFailures, Failure> {
    let text = input::text(path)?;
    KnownFailures::parse(&text)
        .map_err(|error| Failure::Usage(format!("{}: {error}", path.display())))
}

/// The address of a broker: of `HOST:PORT[,HOST:PORT..]` the first that takes a connection, as clients read the list.
///
/// # Errors
/// [`Failure::Usage`] for a part that is no HOST:PORT, whether an earlier one answers or not.
pub fn address(bootstrap: &str) -> Result<SocketAddr, Failure> {
    let addresses = addresses(bootstrap)?;
    if addresses.len() > 1 {
        let answers = |it: &SocketAddr| TcpStream::connect_timeout(it, CONNECT_TIMEOUT).is_ok();
        // Where none answers, whoever asks the first says so.
        let first = addresses.iter().position(answers).unwrap_or(0);
        return Ok(addresses[first]);
    }
    Ok(addresses[0])
}

/// Resolves every entry of `HOST:PORT[,HOST:PORT..]`.
///
/// # Errors
/// As [`resolved`].
pub fn addresses(bootstrap: &str) -> Result<Vec<SocketAddr>, Failure> {
    let entries: Result<Vec<_>, _> = bootstrap.split(',').map(resolved).collect();
    Ok(entries?.concat())
}

/// What HOST:PORT stands for: one address at least.
///
/// # Errors
/// [`Failure::Usage`] for a text that is none, or a host that is not known.
pub fn resolved(text: &str) -> Result<Vec<SocketAddr>, Failure> {
    let text = text.trim();
    let text = match text.split_once("://") {
        None => text,
        Some((protocol, address)) if protocol.eq_ignore_ascii_case("PLAINTEXT") => address,
        Some(_) => {
            let expected = "expected the HOST:PORT of a plaintext listener";
            return Err(Failure::Usage(format!(
                "`{text}`: TLS and SASL are not supported; {expected}"
            )));
        }
    };
    let resolved = text
        .to_socket_addrs()
        .map_err(|error| Failure::Usage(format!("`{text}` is not HOST:PORT: {error}")))?;
    let addresses: Vec<_> = resolved.collect();
    match addresses.is_empty() {
        true => Err(Failure::Usage(format!("`{text}` resolves to no address"))),
        false => Ok(addresses),
    }
}

fn failure(error: SuiteError) -> Failure {
    match error {
        SuiteError::NoBroker(_) => Failure::Unreachable(error.to_string()),
        SuiteError::NoCase(_) => Failure::Usage(error.to_string()),
    }
}

/// Writes a report that has `schema_version` and `ok` of its own.
fn say_whole(report: &impl serde::Serialize) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(report)
        .map_err(|error| Failure::Internal(error.to_string()))?;
    say(&format!("{text}\n"))
}
