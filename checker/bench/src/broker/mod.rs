//! `fencepost bench broker`: Fencepost and Apache Kafka under the same workloads on one machine.

mod admin;
mod backlog;
mod cgroup;
mod client;
mod failover;
mod figure;
mod floor;
mod idle;
mod ids;
mod layout;
mod light;
mod light_records;
mod measured;
mod neighbours;
mod partitions;
mod records;
mod restart;
mod row;
mod sampling;
mod scale_out;
mod security;
mod shard_failover;
mod statistics;
mod table;
mod usage;
mod workload;

use std::collections::BTreeMap;

use serde::Serialize;

use crate::args::{BrokerLoad, FsyncArg, LoadArg, Rival};
use client::Program;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::{print_json, print_verbatim};
use figure::Figure;
use layout::Layout;
use measured::{Binary, Broker, KAFKA_TUNED};
use row::Row;
use sampling::Sampler;
use workload::Workload;

const CLUSTER: Layout = Layout {
    shards: 1,
    replicas: 3,
};

#[derive(Default, Serialize)]
struct Report {
    /// The results of transactional workloads.
    results: Vec<Row>,
    /// All other results.
    figures: Vec<Figure>,
    /// Fencepost's results divided by Kafka's.
    ratios: BTreeMap<String, f64>,
}

/// Runs the benchmark.
pub(crate) fn run(args: &BrokerLoad, json: bool) -> Result<Exit, Failure> {
    let mut bench = Bench {
        args,
        binaries: Binary::all(args)?,
        program: Program::default(),
        json,
        report: Report::default(),
    };
    match args.shards.is_empty() {
        true => bench.unsharded()?,
        false => bench.sharded()?,
    }
    if json {
        print_json(true, &bench.report)?;
    }
    Ok(Exit::AsExpected)
}

/// A benchmark run and its results so far.
struct Bench<'a> {
    args: &'a BrokerLoad,
    binaries: Vec<Binary>,
    program: Program,
    json: bool,
    report: Report,
}

impl Bench<'_> {
    fn unsharded(&mut self) -> Result<(), Failure> {
        let args = self.args;
        let wants = |load| args.loads().contains(&load);
        for fsync in args.fsync() {
            if wants(LoadArg::Floor) {
                let several = args.producers().iter().filter(|it| **it > 1);
                for &producers in [&1].into_iter().chain(several) {
                    self.add_figure(floor::measure(fsync, producers, args.samples())?)?;
                }
            }
            self.single_nodes(fsync)?;
            if wants(LoadArg::Backlog) {
                self.backlog(fsync, "consume_backlog", &Default::default())?;
                self.backlog(fsync, "consume_backlog_tls", &security::tls()?)?;
            }
            if wants(LoadArg::Neighbours) {
                for binary in self.binaries.clone() {
                    let start = || security::with_tls(&binary, fsync, &[]);
                    for figure in neighbours::measure(&[start()?, start()?], args)? {
                        self.add_figure(figure)?;
                    }
                }
            }
            if wants(LoadArg::Security) {
                self.compare(
                    &security::brokers(fsync)?,
                    &Workload::all(LoadArg::Security, args),
                )?;
            }
        }
        let ratios = figure::ratios(&self.report.figures);
        if !ratios.is_empty() {
            self.print(&table::figures(&self.report.figures, &ratios))?;
        }
        self.report.ratios.extend(ratios);
        if wants(LoadArg::Cluster) {
            self.clusters()?;
        }
        Ok(())
    }

    /// Each load gets new clusters.
    fn sharded(&mut self) -> Result<(), Failure> {
        let (args, binary) = (self.args, Binary::own()?);
        let layouts = args.shards.iter().map(|&shards| Layout {
            shards: shards.into(),
            replicas: args.nodes().into(),
        });
        let start = |layout| Broker::fencepost_cluster(&binary, layout);
        let wants = |load| args.loads().contains(&load);
        if wants(LoadArg::Records) {
            let mut clusters = layouts.clone().map(start).collect::<Result<Vec<_>, _>>()?;
            if let Some(percent) = args.cpu_limit
                && let Err(error) = clusters.iter_mut().try_for_each(|it| it.limit_cpu(percent))
            {
                return Err(Failure::Unreachable(format!(
                    "--cpu-limit cannot create a cgroup: {error}; run without it, and compare the busiest broker's CPU time per byte"
                )));
            }
            for figure in scale_out::measure(&mut clusters, args)? {
                self.add_figure(figure)?;
            }
        }
        for layout in layouts {
            if wants(LoadArg::Commits) {
                let mut clusters = vec![start(layout)?];
                if args.against == Some(Rival::Kafka) {
                    clusters.push(Broker::tuned_kafka(
                        FsyncArg::Never,
                        layout,
                        &args.kafka_set,
                    )?);
                }
                self.print(&format!(
                    "\nShards: {}. Brokers per shard: {}.\n",
                    layout.shards, layout.replicas
                ))?;
                self.compare(&clusters, &Workload::all_sharded(layout, args))?;
            }
            if wants(LoadArg::Cluster) {
                for figure in shard_failover::measure(&mut start(layout)?, args.samples())? {
                    self.add_figure(figure)?;
                }
            }
        }
        Ok(())
    }

    /// Runs the loads that compare plaintext single nodes.
    fn single_nodes(&mut self, fsync: FsyncArg) -> Result<(), Failure> {
        let args = self.args;
        let mut loads = args.loads().to_vec();
        loads.retain(|it| {
            !matches!(
                it,
                LoadArg::Backlog
                    | LoadArg::Floor
                    | LoadArg::Neighbours
                    | LoadArg::Security
                    | LoadArg::Cluster
            )
        });
        if loads.is_empty() {
            return Ok(());
        }
        let workloads: Vec<_> = loads
            .iter()
            .flat_map(|load| Workload::all(*load, args))
            .collect();
        let brokers = self
            .binaries
            .iter()
            .map(|it| Broker::fencepost(it, fsync, &[]));
        let mut brokers = brokers.collect::<Result<Vec<_>, _>>()?;
        let against_kafka = args.against == Some(Rival::Kafka);
        if against_kafka {
            brokers.push(Broker::kafka(fsync)?);
        }
        let has_records = loads.contains(&LoadArg::Records);
        if against_kafka && (has_records || !workloads.is_empty()) {
            brokers.push(Broker::tuned_kafka(
                fsync,
                Layout::SINGLE_NODE,
                &args.kafka_set,
            )?);
        }
        if !workloads.is_empty() {
            self.compare(&brokers, &workloads)?;
        }
        if has_records {
            for figure in records::measure(&brokers, &self.program, args)? {
                self.add_figure(figure)?;
            }
        }
        // The tuning is for throughput.
        brokers.retain(|it| it.name() != KAFKA_TUNED);
        for mut broker in brokers {
            for load in &loads {
                for figure in self.figures(&mut broker, *load)? {
                    self.add_figure(figure)?;
                }
            }
        }
        Ok(())
    }

    fn backlog(
        &mut self,
        fsync: FsyncArg,
        name: &str,
        settings: &security::Settings,
    ) -> Result<(), Failure> {
        let start =
            |it| Broker::fencepost(it, fsync, &settings.broker)?.with_client(&settings.client);
        let mut brokers = self
            .binaries
            .iter()
            .map(start)
            .collect::<Result<Vec<_>, _>>()?;
        if self.args.against == Some(Rival::Kafka) {
            let listener = ["inter.broker.listener.name=PLAINTEXT".to_owned()];
            let overrides = [&settings.broker[..], &listener, &self.args.kafka_set].concat();
            brokers.push(
                Broker::tuned_kafka(fsync, Layout::SINGLE_NODE, &overrides)?
                    .with_client(&settings.client)?,
            );
        }
        backlog::measure(&brokers, name, self.args)?
            .into_iter()
            .try_for_each(|it| self.add_figure(it))
    }

    /// Runs a load if it is measured on one broker at a time.
    fn figures(&self, broker: &mut Broker, load: LoadArg) -> Result<Vec<Figure>, Failure> {
        use LoadArg::*;
        let (program, seconds) = (&self.program, self.args.seconds());
        match load {
            Ids => ids::measure(broker, program, seconds),
            Idle => idle::measure(broker, program, seconds),
            Partitions => partitions::measure(broker, program, seconds),
            Restart => restart::measure(broker, program, self.args.gigabytes()),
            Records | Neighbours | Commits | Bulk | Transform | Visible | Security | Cluster
            | Floor | Backlog => Ok(Vec::new()),
        }
    }

    fn clusters(&mut self) -> Result<(), Failure> {
        let clusters = self
            .binaries
            .iter()
            .map(|it| Broker::fencepost_cluster(it, CLUSTER));
        let mut clusters = clusters.collect::<Result<Vec<_>, _>>()?;
        if self.args.against == Some(Rival::Kafka) {
            clusters.push(Broker::tuned_kafka(
                FsyncArg::Never,
                CLUSTER,
                &self.args.kafka_set,
            )?);
        }
        self.compare(&clusters, &Workload::all(LoadArg::Cluster, self.args))?;
        let rows = failover::measure(&mut clusters, &self.program, self.args.samples())?;
        self.print(&table::failover(&rows))?;
        for (_, figures) in rows {
            if let [fencepost, .., kafka] = &figures[..]
                && kafka.broker == KAFKA_TUNED
                && kafka.value > 0.0
            {
                self.report.ratios.insert(
                    format!("tuned_cluster_{}", fencepost.name),
                    fencepost.value / kafka.value,
                );
            }
            self.report.figures.extend(figures);
        }
        Ok(())
    }

    fn compare(&mut self, brokers: &[Broker], workloads: &[Workload]) -> Result<(), Failure> {
        self.print(table::HEAD)?;
        let print = |row: &Row| self.print(&table::line(row));
        let results = Sampler::new(&self.program).compare(self.args, brokers, workloads, print)?;
        self.print(&table::comparison(&results))?;
        self.report
            .ratios
            .extend(results.iter().flat_map(|rows| row::ratios(rows)));
        let mut rows: Vec<_> = results.into_iter().flatten().collect();
        rows.sort_by_key(|row| brokers.iter().position(|it| it.name() == row.broker));
        self.report.results.extend(rows);
        Ok(())
    }

    fn add_figure(&mut self, figure: Figure) -> Result<(), Failure> {
        self.print(&table::figure(&figure))?;
        self.report.figures.push(figure);
        Ok(())
    }

    fn print(&self, text: &str) -> Result<(), Failure> {
        if self.json {
            Ok(())
        } else {
            print_verbatim(text)
        }
    }
}
