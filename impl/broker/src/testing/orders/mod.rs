//! The line protocol of `fencepost serve --orders`.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::num::{NonZeroU32, ParseIntError};
use std::str::FromStr;
use std::time::Duration;

use fencepost::client::Api;
use fencepost::coordinator::Authorization::{Allowed, Denied};
use fencepost::error_code::ErrorCode;
use fencepost::types::IsolationLevel::{ReadCommitted, ReadUncommitted};
use fencepost::types::Offset;
use itertools::Itertools;
use serde_json::{Value, json};

use super::control::Control;
use super::producer::Producer;
use super::reader::Record;
use crate::faults::command::{Blocks, FaultCommand};
use crate::faults::injected_errors::{InjectedError, OFFSET_COMMIT, key};
use crate::state::hooks::Rights;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const USAGE: &[&str] = &[
    "reject API ERROR [times N] [at TOPIC PARTITION]",
    "lose-response API [times N]",
    "pending",
    "expire transactions|sessions",
    "pass MS",
    "clock stop",
    "clock back MS",
    "coordinator away|back|move|resign|loading",
    "coordinator resign PARTITION",
    "stale election|resignation|load",
    "hold log|markers",
    "release",
    "fail-write",
    "fail-log N ERROR",
    "fill-log N",
    "deny all|two-phase|nothing",
    "producer-ids next|error|late|reused|empty|overflow",
    "restart [clean]",
    "restart foreign-records",
    "restart epoch N",
    "restart two-phase on|off",
    "unclean-election N",
    "check-corruption",
    "accept-any-replication-factor",
    "trust-markers",
    "create-topic TOPIC N",
    "read-committed TOPIC PARTITION",
    "read-uncommitted TOPIC PARTITION",
    "producer ID init|begin|commit|abort",
    "producer ID send TOPIC PARTITION VALUE",
    "help",
];

/// Ten years, which keeps the broker's clock far from overflow.
const MAX_MILLIS: u64 = 3650 * 86_400_000;

/// Executes text commands on a broker, for tests in other languages.
#[derive(Debug)]
pub struct Orders {
    control: Control,
    producers: BTreeMap<String, Producer>,
}

impl Orders {
    /// Commands for this broker.
    #[must_use]
    pub fn new(control: Control) -> Self {
        Self {
            control,
            producers: BTreeMap::new(),
        }
    }

    /// Executes one line. Returns `done`, `done JSON` or `refused: REASON`. The command `help` lists the others.
    pub fn execute(&mut self, line: &str) -> String {
        match self.dispatch(line.trim_start_matches('\u{feff}').trim()) {
            Ok(None) => "done".to_owned(),
            Ok(Some(result)) => format!("done {result}"),
            Err(error) => format!("refused: {error}"),
        }
    }

    fn dispatch(&mut self, line: &str) -> Result<Option<Value>> {
        let control = &self.control;
        let read = |topic, partition, isolation| -> Result<_> {
            let records = control.records((topic, number(partition)?), Offset::ZERO, isolation)?;
            Ok(Some(records.iter().map(Record::value_as_json).collect()))
        };
        match line.split_whitespace().collect_vec()[..] {
            ["help"] => return Ok(Some(json!(USAGE))),
            ["pending"] => return Ok(Some(json!(control.pending_refusals()?))),
            ["read-committed", topic, partition] => return read(topic, partition, ReadCommitted),
            ["read-uncommitted", topic, partition] => {
                return read(topic, partition, ReadUncommitted);
            }
            ["reject", name, error, ref options @ ..] => {
                control.refuse(rejection(api(name)?, error_code(error)?, options)?)
            }
            ["lose-response", name] => control.refuse(InjectedError::new(api(name)?, None)),
            ["lose-response", name, "times", count] => {
                control.refuse(InjectedError::new(api(name)?, None).times(times(count)?))
            }
            ["expire", "transactions"] => control.expire_transactions(),
            ["expire", "sessions"] => control.expire_sessions(),
            ["coordinator", "away"] => control.set_coordinator_available(false),
            ["coordinator", "back"] => control.set_coordinator_available(true),
            ["coordinator", "move"] => control.move_coordinator(),
            ["accept-any-replication-factor"] => control.accept_any_replication_factor(),
            ["trust-markers"] => control.trust_markers(),
            ["create-topic", topic, partitions] => control.create_topic(topic, number(partitions)?),
            ["producer", id, "init"] => {
                self.producers.insert(id.to_owned(), control.producer(id)?);
                Ok(())
            }
            ["producer", id, "begin"] => self.producer(id)?.begin(),
            ["producer", id, "commit"] => self.producer(id)?.commit(),
            ["producer", id, "abort"] => self.producer(id)?.abort(),
            ref words @ ["producer", id, "send", topic, partition, _, ..] => {
                // The value is the rest of the line, with its spaces.
                let value = words[..5]
                    .iter()
                    .fold(line, |rest, word| rest[word.len()..].trim_start());
                self.producer(id)?.send(topic, number(partition)?, value)
            }
            ref words => control.operate(command(words)?),
        }?;
        Ok(None)
    }

    fn producer(&mut self, id: &str) -> Result<&mut Producer> {
        let missing = || format!("send `producer {id} init` first").into();
        self.producers.get_mut(id).ok_or_else(missing)
    }
}

fn command(words: &[&str]) -> Result<FaultCommand> {
    let grant = |all, two_phase| FaultCommand::Grant(Rights { all, two_phase });
    Ok(match *words {
        ["pass", time] => FaultCommand::Pass(millis(time)?),
        ["clock", "stop"] => FaultCommand::StopClock,
        ["clock", "back", time] => FaultCommand::SetBack(millis(time)?),
        ["coordinator", "resign"] => FaultCommand::Resign,
        ["coordinator", "resign", partition] => FaultCommand::ResignOne(number(partition)?),
        ["coordinator", "loading"] => FaultCommand::Unload,
        ["stale", "election"] => FaultCommand::ElectAgain,
        ["stale", "resignation"] => FaultCommand::ResignLate,
        ["stale", "load"] => FaultCommand::LoadLate,
        ["hold", "log"] => FaultCommand::HoldLog,
        ["hold", "markers"] => FaultCommand::HoldMarkers,
        ["release"] => FaultCommand::LetGo,
        ["fail-write"] => FaultCommand::FailWrite,
        ["fail-log", after, error] => FaultCommand::FailLog(number(after)?, error_code(error)?),
        ["fill-log", after] => FaultCommand::FillLog(number(after)?),
        ["deny", "all"] => grant(Denied, Denied),
        ["deny", "two-phase"] => grant(Allowed, Denied),
        ["deny", "nothing"] => grant(Allowed, Allowed),
        ["producer-ids", "next"] => FaultCommand::ProducerIds(Blocks::Next),
        ["producer-ids", "error"] => FaultCommand::ProducerIds(Blocks::Refused),
        ["producer-ids", "late"] => FaultCommand::ProducerIds(Blocks::Late),
        ["producer-ids", "reused"] => FaultCommand::ProducerIds(Blocks::GivenBefore),
        ["producer-ids", "empty"] => FaultCommand::ProducerIds(Blocks::Empty),
        ["producer-ids", "overflow"] => FaultCommand::ProducerIds(Blocks::PastTheEnd),
        ["restart"] => FaultCommand::Restart { gently: false },
        ["restart", "clean"] => FaultCommand::Restart { gently: true },
        ["restart", "foreign-records"] => FaultCommand::ForeignRecords,
        ["restart", "epoch", epoch] => FaultCommand::RaiseEpochs(number(epoch)?),
        ["restart", "two-phase", switch @ ("on" | "off")] => FaultCommand::TwoPhase(switch == "on"),
        ["unclean-election", batches] => FaultCommand::Lose(number(batches)?),
        ["check-corruption"] => FaultCommand::ReadDamaged,
        _ => {
            let mut similar = USAGE
                .iter()
                .filter(|it| it.split(' ').next() == words.first().copied());
            let expected = Some(similar.join(", ")).filter(|it| !it.is_empty());
            let expected = expected.unwrap_or_else(|| USAGE.join(", "));
            let line = words.join(" ");
            return Err(format!("unknown order {line:?}; expected one of: {expected}").into());
        }
    })
}

fn rejection(api_key: i16, error: ErrorCode, options: &[&str]) -> Result<InjectedError> {
    let mut injected = InjectedError::new(api_key, Some(error));
    let mut rest = options;
    loop {
        (injected, rest) = match rest {
            [] => return Ok(injected),
            ["times", count, rest @ ..] => (injected.times(times(count)?), rest),
            ["at", topic, partition, rest @ ..] if api_key == key(Api::Produce) => {
                (injected.at(topic, number(partition)?), rest)
            }
            _ => return Err("expected `times N` or, for Produce, `at TOPIC PARTITION`".into()),
        };
    }
}

fn api(name: &str) -> Result<i16> {
    let mut keys = BTreeMap::from(Api::ALL.map(|it| (format!("{it:?}"), key(it))));
    keys.insert("OffsetCommit".to_owned(), OFFSET_COMMIT);
    named("API", name, keys)
}

fn error_code(name: &str) -> Result<ErrorCode> {
    let errors = ErrorCode::ALL
        .into_iter()
        .filter(|it| *it != ErrorCode::None);
    let errors = errors.map(|it| (fencepost_codec::ErrorCode(it.code()).name(), it));
    named("error", name, errors.collect())
}

fn named<T: Copy>(what: &str, name: &str, known: BTreeMap<String, T>) -> Result<T> {
    known.get(name).copied().ok_or_else(|| {
        let names = known.keys().join(", ");
        format!("unknown {what} {name:?}; expected one of: {names}").into()
    })
}

fn times(text: &str) -> Result<u32> {
    number(text).map(NonZeroU32::get)
}

fn millis(text: &str) -> Result<Duration> {
    match number(text)? {
        millis @ ..=MAX_MILLIS => Ok(Duration::from_millis(millis)),
        _ => Err(format!("the limit is {MAX_MILLIS} ms").into()),
    }
}

fn number<T: FromStr<Err = ParseIntError>>(text: &str) -> Result<T> {
    if text.starts_with('-') {
        return Err(format!("{text:?} must not be negative").into());
    }
    text.parse()
        .map_err(|error| format!("invalid number {text:?}: {error}").into())
}
