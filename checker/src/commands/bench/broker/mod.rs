//! `fencepost bench broker`: Fencepost and Apache Kafka under the same loads, one after the other on one machine.

mod client;
mod commits;
mod figure;
mod idle;
mod ids;
mod measured;
mod partitions;
mod records;
mod restart;
mod table;

use std::collections::BTreeMap;

use fencepost_conformance::suite::kafka_server;
use serde::Serialize;

use crate::args::{BrokerLoad, LoadArg, Rival};
use crate::exit::{Exit, Failure};
use crate::open_files;
use crate::output::{say, say_json};
use client::Program;
use commits::Row;
use figure::Figure;
use measured::{Broker, KAFKA, KAFKA_TUNED};

#[derive(Serialize)]
struct Report {
    results: Vec<Row>,
    /// The results of loads other than commits.
    figures: Vec<Figure>,
    /// Fencepost's results divided by Kafka's.
    ratios: BTreeMap<String, f64>,
}

/// Runs the benchmark.
pub fn run(args: &BrokerLoad, json: bool) -> Result<Exit, Failure> {
    let classpath = kafka_server::classpath();
    let classpath = classpath.map_err(|error| Failure::Unreachable(error.to_string()))?;
    let program = Program::compile(classpath.trim().to_owned())?;
    // The default soft limit is often 1,024 descriptors.
    open_files::allow_many();
    let mut bench = Bench {
        args,
        program,
        tells: !json,
        results: Vec::new(),
        figures: Vec::new(),
    };
    for fsync in args.fsync() {
        bench.measure(Broker::fencepost(fsync)?)?;
        if args.against == Some(Rival::Kafka) {
            bench.measure(Broker::kafka(fsync, KAFKA)?)?;
            // The tuning affects only transactions.
            if args.loads().contains(&LoadArg::Commits) {
                bench.commits(&Broker::kafka(fsync, KAFKA_TUNED)?)?;
            }
        }
    }
    let Bench {
        results, figures, ..
    } = bench;
    let mut ratios = commits::ratios(&results);
    if json {
        ratios.extend(figure::ratios(&figures));
        let report = Report {
            results,
            figures,
            ratios,
        };
        say_json(true, &report)?;
    } else {
        if !ratios.is_empty() {
            say(&table::comparison(&results, &ratios))?;
        }
        let ratios = figure::ratios(&figures);
        if !ratios.is_empty() {
            say(&table::figures(&figures, &ratios))?;
        }
    }
    Ok(Exit::AsExpected)
}

/// A benchmark run and its results so far.
struct Bench<'a> {
    args: &'a BrokerLoad,
    program: Program,
    /// Whether each result is printed as it comes.
    tells: bool,
    results: Vec<Row>,
    figures: Vec<Figure>,
}

impl Bench<'_> {
    /// Runs every load on a broker, then stops it.
    fn measure(&mut self, mut broker: Broker) -> Result<(), Failure> {
        for load in self.args.loads() {
            match load {
                LoadArg::Commits => self.commits(&broker)?,
                LoadArg::Records => {
                    let figures = records::measure(&broker, &self.program, self.args.seconds())?;
                    self.others(figures)?;
                }
                LoadArg::Ids => {
                    let figures = ids::measure(&broker, &self.program, self.args.seconds())?;
                    self.others(figures)?;
                }
                LoadArg::Idle => {
                    let figures = idle::measure(&broker, &self.program, self.args.seconds())?;
                    self.others(figures)?;
                }
                LoadArg::Partitions => {
                    let figures =
                        partitions::measure(&mut broker, &self.program, self.args.seconds())?;
                    self.others(figures)?;
                }
                LoadArg::Restart => {
                    let gigabytes = self.args.gigabytes();
                    let figures = restart::measure(&mut broker, &self.program, gigabytes)?;
                    self.others(figures)?;
                }
            }
        }
        Ok(())
    }

    fn commits(&mut self, broker: &Broker) -> Result<(), Failure> {
        if self.tells && self.results.is_empty() {
            say(table::HEAD)?;
        }
        commits::measure(self.args, broker, &self.program, |row| {
            if self.tells {
                say(&table::line(&row))?;
            }
            self.results.push(row);
            Ok(())
        })
    }

    fn others(&mut self, figures: Vec<Figure>) -> Result<(), Failure> {
        for figure in figures {
            if self.tells {
                say(&table::figure(&figure))?;
            }
            self.figures.push(figure);
        }
        Ok(())
    }
}
