//! `fencepost serve`: a broker that unmodified Kafka clients use.

mod fault_commands;
mod local_cluster;
mod logs;

use std::ffi::OsString;
use std::path::PathBuf;
use std::{env, fs, thread};

use fencepost_broker::settings::{KEYS, SettingError};
use fencepost_broker::testing::Control;
use fencepost_broker::{Broker, Settings};
use itertools::Itertools;
use serde_json::json;
use tracing::{info, warn};

use crate::args::{LogFormat, Serve};
use crate::open_files;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_verbatim;
use fencepost_model::{input, wrap};

const DEFAULT_DATA_DIR: &str = "fencepost-data";

/// Runs the broker until it receives a signal or the disk fails.
pub(super) fn run(args: &Serve, json: bool) -> Result<Exit, Failure> {
    match (serve(args, json), args.log_format) {
        (Err(failure), LogFormat::Json) => {
            logs::fatal(&failure);
            Ok(failure.exit())
        }
        (result, _) => result,
    }
}

fn serve(args: &Serve, json: bool) -> Result<Exit, Failure> {
    let mut settings = settings(args)?;
    if args.settings {
        list(&settings, json)?;
        return Ok(Exit::AsExpected);
    }
    logs::begin(args.log.as_deref(), args.log_format)?;
    let temporary = match settings.data_dir {
        Some(_) => None,
        None if args.in_memory => None,
        None => Some(
            tempfile::Builder::new()
                .prefix("fencepost-")
                .tempdir().map_err(|error| {
                    Failure::Usage(format!(
                        "cannot create a temporary data directory: {error}. Pass --data-dir or --in-memory"
                    ))
                })?,
        ),
    };
    if let Some(folder) = &temporary {
        let folder = folder.path();
        let directory = folder.display();
        info!(%directory, "using a temporary data directory that is deleted at shutdown");
        settings.data_dir = Some(folder.to_owned());
        settings.is_scratch = true;
    }
    if let Some(address) = settings.metrics.filter(|it| !it.ip().is_loopback()) {
        warn!(%address, "other machines can read the metrics, which include topic names");
    }
    open_files::allow_many();
    if args.shards * args.nodes > 1
        && let Some(root) = &settings.data_dir
    {
        return local_cluster::run(&settings, root, args.shards, args.nodes, args.orders);
    }
    let broker = Broker::start(&settings).map_err(Failure::usage)?;
    broker.stop_on_signals().map_err(Failure::internal)?;
    print_verbatim(&format!("ready {}\n", broker.address()))?;
    if args.orders {
        let (control, stop) = (Control::of(&broker), broker.stopper());
        let directory = settings.data_dir.as_deref();
        let is_member = directory.is_some_and(Broker::is_cluster_member);
        thread::spawn(move || {
            fault_commands::execute((!is_member).then_some(control));
            // stdin is closed, and a broker must not outlive its test.
            stop();
        });
    }
    let stopped = |error| Failure::Internal(format!("{error}; the broker has stopped"));
    broker.wait().map_err(stopped)?;
    info!("stopped");
    Ok(Exit::AsExpected)
}

/// Reports all errors together.
fn settings(args: &Serve) -> Result<Settings, Failure> {
    let file = args.config.as_ref().map(|file| match fs::read(file) {
        Ok(bytes) => Ok((bytes, file.display().to_string())),
        Err(source) => Err(input::failure(file, source)),
    });
    let file = file.transpose()?;
    // The settings name the data directory, which determines whether they may enable replication.
    let (mut settings, mut errors) = apply(args, file.as_ref(), Settings::for_cluster());
    if args.shards * args.nodes == 1 && !Broker::will_be_cluster_member(&settings) {
        (settings, errors) = apply(args, file.as_ref(), settings.defaults_for_single_broker());
    }
    if !errors.is_empty() {
        return Err(Failure::Usage(errors.iter().join("\n")));
    }
    Ok(settings)
}

/// Applies the file, then the environment, then the command line.
fn apply(
    args: &Serve,
    file: Option<&(Vec<u8>, String)>,
    mut settings: Settings,
) -> (Settings, Vec<SettingError>) {
    let mut errors = file
        .map(|(bytes, path)| settings.take_properties(bytes, path))
        .unwrap_or_default();
    // Unrelated variables may not be UTF-8.
    let text = |it: OsString| it.to_string_lossy().into_owned();
    let variables = || env::vars_os().map(|(name, value)| (text(name), text(value)));
    if args.kafka_env {
        errors.extend(settings.take_kafka_environment(variables()));
    }
    errors.extend(settings.take_environment(variables()));
    for pair in &args.set {
        errors.extend(settings.set_pair(pair, "--set").err());
    }
    let scram = (!args.add_scram.is_empty()).then(|| args.add_scram.join(","));
    let flags = [
        ("--add-scram", "sasl.scram.initial.credentials", &scram),
        ("--listen", "listeners", &args.listen),
        ("--fsync", "fsync", &args.fsync),
        ("--metrics", "metrics.listener", &args.metrics),
        (
            "--transaction-version",
            "transaction.version",
            &args.transaction_version,
        ),
    ];
    for (flag, key, value) in flags {
        if let Some(value) = value {
            errors.extend(settings.set(key, value, flag).err());
        }
    }
    // After an error the settings are incomplete, and would seem inconsistent.
    if errors.is_empty() {
        errors = settings.check();
    }
    settings.data_dir = data_dir(args, &settings);
    (settings, errors)
}

/// `None` for a throwaway broker.
fn data_dir(args: &Serve, settings: &Settings) -> Option<PathBuf> {
    if args.temporary {
        return None;
    }
    if let Some(directory) = args.data_dir.as_ref().or(settings.data_dir.as_ref()) {
        return Some(directory.clone());
    }
    // A broker that stops with its parent's pipe, or that has another port at every start, belongs to a test.
    let is_throwaway = args.orders
        || settings.listen.port() == 0
        || env::var_os("FENCEPOST_TEMPORARY").is_some_and(|value| value == "1");
    (!is_throwaway).then(|| DEFAULT_DATA_DIR.into())
}

fn list(settings: &Settings, json: bool) -> Result<(), Failure> {
    let mut keys = KEYS.to_vec();
    keys.sort_by_key(|key| key.name);
    if json {
        let all = keys.iter().map(|key| {
            json!({
                "key": key.name,
                "value": (key.get)(settings),
                "expected": key.expected,
                "says": key.description,
            })
        });
        let all: Vec<_> = all.collect();
        let overrides: serde_json::Value = settings.listener_overrides().collect();
        return print_verbatim(&format!(
            "{}\n",
            json!({ "schema_version": 1, "ok": true, "settings": all, "listener_overrides": overrides })
        ));
    }
    for key in keys {
        let value = (key.get)(settings);
        let comment = wrap::comment(&format!("{} ({})", key.description, key.expected));
        print_verbatim(&format!("{comment}{}={value}\n", key.name))?;
    }
    for (key, value) in settings.listener_overrides() {
        print_verbatim(&format!("{key}={value}\n"))?;
    }
    Ok(())
}
