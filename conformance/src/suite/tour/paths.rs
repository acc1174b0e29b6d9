//! The saved paths, as cases.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use fencepost_spec::coverage::Cell;
use fencepost_spec::types::TransactionVersion;

use super::cell_id::cell_id;
use super::command::{Command, UnreadableCommand};
use super::drive::drive;
use super::trouble;
use crate::suite::case::api;
use crate::suite::case::{Body, Case, Level, Need, Requirement, Script};
use crate::suite::context::{Outcome, SendMode, Stop, TestContext};
use crate::suite::managed_broker::Configuration;
use crate::suite::steps::{broker, compare, setup};

const TV1: &str = include_str!("tv1.txt");
const TV2: &str = include_str!("tv2.txt");

/// A cell of the tour, and the path to it under each level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Tour {
    id: String,
    name: String,
    title: String,
    tv1: Vec<Command>,
    tv2: Vec<Command>,
    needs: Vec<Need>,
}

static TOURS: LazyLock<Vec<Tour>> = LazyLock::new(read_tours);

/// The cases of the tour, by ID.
pub(crate) fn cases() -> Vec<Case> {
    TOURS.iter().map(case).collect()
}

/// Whether the tour reaches a cell at this level.
#[must_use]
pub fn is_toured(version: TransactionVersion, cell: &Cell) -> bool {
    let id = cell_id(cell);
    TOURS
        .iter()
        .any(|tour| tour.id == id && !tour.path_for(version).is_empty())
}

fn case(tour: &'static Tour) -> Case {
    let level = match tour.all_paths().map(trouble).max() {
        Some(0) | None => Level::Full,
        Some(_) => Level::Fault,
    };
    Case {
        id: &tour.id,
        name: &tour.name,
        requirement: Requirement::Should,
        level,
        needs: &tour.needs,
        source: "the model's decision tables",
        title: &tour.title,
        body: Body::Scripted(tour),
    }
}

/// Why a path that met no difference is inconclusive.
pub(crate) const CELL_NOT_REACHED: &str = "the path does not reach the cell";

impl Script for Tour {
    /// Runs the path. Its last response must come from the cell.
    fn execute(&self, s: &mut TestContext) -> Outcome {
        let version = if s.features.is_tv2() {
            TransactionVersion::Tv2
        } else {
            TransactionVersion::Tv1
        };
        let path = self.path_for(version);
        let Some((last, before)) = path.split_last() else {
            return Err(Stop::Skip(
                "unreachable in the model at the cluster's transaction.version".to_owned(),
            ));
        };
        for command in before {
            drive(s, *command)?;
            setup::settle_if_busy(s)?;
            self.one_request_only(s, *command);
        }
        drive(s, *last)?;
        let met = s.cells().iter().any(|cell| cell_id(cell) == self.id);
        if *last != Command::FetchOffset && !met {
            return Err(Stop::Unclear(CELL_NOT_REACHED.to_owned()));
        }
        s.set_mode(SendMode::Retrying);
        broker::resume(s)?;
        setup::settle_if_busy(s)?;
        let gone = path.contains(&Command::DeleteTopic);
        if gone { Ok(()) } else { compare::all(s) }
    }
}

impl Tour {
    fn path_for(&self, version: TransactionVersion) -> &[Command] {
        match version {
            TransactionVersion::Tv1 => &self.tv1,
            TransactionVersion::Tv2 => &self.tv2,
        }
    }

    fn all_paths(&self) -> impl Iterator<Item = &[Command]> {
        [self.tv1.as_slice(), self.tv2.as_slice()]
            .into_iter()
            .filter(|path| !path.is_empty())
    }

    /// `unanswered` holds for the next request alone.
    fn one_request_only(&self, s: &mut TestContext, command: Command) {
        if !matches!(command, Command::Unanswered | Command::Elsewhere) {
            s.set_mode(SendMode::Retrying);
        }
    }
}

fn read_tours() -> Vec<Tour> {
    let (mut tv1, mut tv2) = (read_or_empty(TV1), read_or_empty(TV2));
    let mut ids: Vec<String> = tv1.keys().chain(tv2.keys()).cloned().collect();
    ids.sort();
    ids.dedup();
    ids.into_iter()
        .map(|id| {
            let (tv1, tv2) = (
                tv1.remove(&id).unwrap_or_default(),
                tv2.remove(&id).unwrap_or_default(),
            );
            let words: Vec<&str> = id.split('/').skip(1).collect();
            let name = words.join("-").replace('_', "-");
            let title = match words.as_slice() {
                [request, state, response] => {
                    format!("{request} in {state}: {}.", response.to_ascii_uppercase())
                }
                _ => String::new(),
            };
            let needs = needs(&tv1, &tv2);
            Tour {
                id,
                name,
                title,
                tv1,
                tv2,
                needs,
            }
        })
        .collect()
}

/// The test below reads both files whole; a broken one leaves its tour empty.
fn read_or_empty(text: &str) -> BTreeMap<String, Vec<Command>> {
    read(text).unwrap_or_default()
}

/// `cell ID`, then its steps, indented.
fn read(text: &str) -> Result<BTreeMap<String, Vec<Command>>, UnreadableCommand> {
    let mut paths: BTreeMap<String, Vec<Command>> = BTreeMap::new();
    let mut cell = None;
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        match (line.strip_prefix("cell "), &cell) {
            (Some(id), _) => cell = Some(id.to_owned()),
            (None, Some(id)) => paths.entry(id.clone()).or_default().push(line.parse()?),
            (None, None) => return Err(UnreadableCommand(line.to_owned())),
        }
    }
    Ok(paths)
}

/// What the broker must speak for the steps of either path.
fn needs(tv1: &[Command], tv2: &[Command]) -> Vec<Need> {
    let mut needs = Vec::new();
    if tv1.is_empty() {
        needs.push(Need::TransactionVersion(2));
    }
    let steps = || tv1.iter().chain(tv2);
    for command in steps() {
        if let Some(need) = need(command)
            && !needs.contains(&need)
        {
            needs.push(need);
        }
    }
    let v5 = steps().any(|it| {
        matches!(
            it,
            Command::End(TransactionVersion::Tv2, ..)
                | Command::Produce(TransactionVersion::Tv2, ..)
                | Command::Stage(TransactionVersion::Tv2, ..)
                | Command::AddByBroker(_)
        )
    });
    if v5 && !tv1.is_empty() {
        needs.push(Need::TransactionVersion(1));
    }
    needs
}

fn need(command: &Command) -> Option<Need> {
    let version = |version: &TransactionVersion, tv1, tv2| match version {
        TransactionVersion::Tv1 => tv1,
        TransactionVersion::Tv2 => tv2,
    };
    match command {
        Command::Init(_) | Command::InitIdempotent | Command::InitTooLong => {
            Some(api!(InitProducerId, 4))
        }
        Command::Add(_) => Some(api!(AddPartitionsToTxn, 3)),
        Command::AddOffsets(_) => Some(api!(AddOffsetsToTxn, 3)),
        Command::Verify(_) | Command::AddByBroker(_) => Some(api!(AddPartitionsToTxn, 4)),
        Command::End(v, ..) => Some(api!(EndTxn, version(v, 4, 5))),
        Command::Produce(v, ..) => Some(api!(Produce, version(v, 11, 12))),
        Command::ProducePlain(..) => Some(api!(Produce, 11)),
        Command::Stage(v, ..) => Some(api!(TxnOffsetCommit, version(v, 4, 5))),
        Command::FetchOffset => Some(api!(OffsetFetch, 7)),
        Command::Marker(v, ..) => Some(api!(WriteTxnMarkers, version(v, 1, 2))),
        Command::Join | Command::Rebalance => Some(api!(JoinGroup, 5)),
        Command::DeleteTopic => Some(api!(DeleteTopics, 4)),
        Command::HoldLog => Some(Need::Judge(Configuration::ReplicatedLog)),
        Command::Elsewhere => Some(Need::SecondBroker),
        Command::Switch | Command::Unanswered => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::context::rules_of;
    use crate::suite::tour::generate::{Paths, generate, met};
    use std::fmt::Write;

    fn written(level: i16, paths: &Paths) -> String {
        let mut text = format!(
            "# The shortest path to each cell at transaction.version {level}, generated from the model:\n\
             # FENCEPOST_RECORD=1 cargo test --release -p fencepost-conformance the_tour\n"
        );
        for (id, path) in paths {
            let _ = writeln!(text, "cell {id}");
            for command in path {
                let _ = writeln!(text, "  {command}");
            }
        }
        text
    }

    /// Every saved path reaches its cell in the model. `FENCEPOST_RECORD=1` regenerates both files.
    #[test]
    fn the_tour_comes_to_its_cells() {
        for (level, saved) in [(1, TV1), (2, TV2)] {
            let rules = rules_of(level);
            if std::env::var_os("FENCEPOST_RECORD").is_some_and(|it| it == "1") {
                let made = written(level, &generate(&rules));
                let file = format!(
                    "{}/src/suite/tour/tv{level}.txt",
                    env!("CARGO_MANIFEST_DIR")
                );
                std::fs::write(file, &made).expect("the tour's file");
                continue;
            }
            let paths = read(saved).expect("steps");
            assert!(paths.len() > 250, "{}", paths.len());
            for (id, path) in &paths {
                assert_eq!(met(&rules, path).as_ref(), Some(id), "tv{level}");
            }
        }
    }
}
