//! The results of transactional workloads, and their ratios.

use std::collections::BTreeMap;

use serde::Serialize;

use super::layout::Layout;
use super::measured::{Broker, KAFKA, KAFKA_TUNED};
use super::statistics::median;
use super::usage::Used;
use super::workload::{Observed, Workload};
use crate::args::FsyncArg;

/// The measurements of one sample, or their medians.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Sample {
    pub commits_per_second: f64,
    pub p50_ms: Option<f64>,
    pub p99_ms: Option<f64>,
    /// CPU time of all nodes for 1,000 transactions.
    pub cpu_ms_per_1000: Option<f64>,
    /// The part of it on the thread of Fencepost's state machines.
    pub node_cpu_ms_per_1000: Option<f64>,
    pub context_switches_per_transaction: Option<f64>,
    pub write_calls_per_transaction: Option<f64>,
    pub flushes_per_transaction: Option<f64>,
    /// Unknown with `fsync=never`, where the disk writes later.
    pub disk_bytes_per_transaction: Option<f64>,
    /// Transactions that did not commit. Over several samples, the sum.
    pub failed: u64,
}

/// Selects one measurement.
pub(super) type Metric = fn(&Sample) -> Option<f64>;

impl Sample {
    pub(super) fn of(broker: &Broker, (observed, before, after): (Observed, Used, Used)) -> Self {
        let each =
            |total: u64| (observed.commits > 0).then(|| total as f64 / observed.commits as f64);
        let used = |of: fn(&Used) -> Option<u64>| Some(of(&after)?.saturating_sub(of(&before)?));
        Self {
            commits_per_second: observed.rate(),
            p50_ms: observed.p50_ms,
            p99_ms: observed.p99_ms,
            cpu_ms_per_1000: used(|it| it.cpu_ms).and_then(|it| each(it * 1_000)),
            node_cpu_ms_per_1000: used(|it| it.node_cpu_ms).and_then(|it| each(it * 1_000)),
            context_switches_per_transaction: used(|it| it.context_switches).and_then(each),
            write_calls_per_transaction: used(|it| it.write_calls).and_then(each),
            flushes_per_transaction: used(|it| it.flushes).or(observed.flushes).and_then(each),
            disk_bytes_per_transaction: used(|it| it.disk_bytes)
                .filter(|_| broker.fsync() == FsyncArg::Group)
                .and_then(each),
            failed: observed.failed,
        }
    }

    fn median(samples: &[Self]) -> Self {
        let of = |metric: Metric| median(&samples.iter().filter_map(metric).collect::<Vec<_>>());
        Self {
            commits_per_second: of(|it| Some(it.commits_per_second)).unwrap_or(0.0),
            p50_ms: of(|it| it.p50_ms),
            p99_ms: of(|it| it.p99_ms),
            cpu_ms_per_1000: of(|it| it.cpu_ms_per_1000),
            node_cpu_ms_per_1000: of(|it| it.node_cpu_ms_per_1000),
            context_switches_per_transaction: of(|it| it.context_switches_per_transaction),
            write_calls_per_transaction: of(|it| it.write_calls_per_transaction),
            flushes_per_transaction: of(|it| it.flushes_per_transaction),
            disk_bytes_per_transaction: of(|it| it.disk_bytes_per_transaction),
            failed: samples.iter().map(|it| it.failed).sum(),
        }
    }
}

#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct WarmUp {
    pub seconds: f64,
    /// False if the time limit ended it before throughput was seen to be stable.
    pub stable: bool,
}

/// One workload on one broker.
#[derive(Debug, Default, Serialize)]
pub(super) struct Row {
    pub broker: &'static str,
    pub fsync: &'static str,
    pub load: String,
    /// Only with `--shards`.
    #[serde(flatten)]
    pub layout: Option<Layout>,
    pub client: &'static str,
    pub producers: u16,
    pub partitions: u16,
    pub offered_per_second: Option<u16>,
    #[serde(flatten)]
    pub median: Sample,
    pub samples: Vec<Sample>,
    pub warm_up: WarmUp,
}

impl Row {
    pub(super) fn of(
        broker: &Broker,
        warm_up: WarmUp,
        workload: &Workload,
        samples: Vec<Sample>,
    ) -> Self {
        Self {
            broker: broker.name(),
            fsync: broker.fsync().name(),
            load: workload.name(),
            layout: workload.placement.map(|it| it.0),
            client: workload.client.name(),
            producers: workload.producers,
            partitions: workload.partitions,
            offered_per_second: workload.rate,
            median: Sample::median(&samples),
            samples,
            warm_up,
        }
    }

    /// The workload's name in ratios.
    fn key(&self) -> String {
        let key = format!("{}_{}x{}", self.fsync, self.producers, self.partitions);
        match (self.load.as_str(), self.layout) {
            (load, Some(layout)) => layout.label(&format!("{load}_{key}")),
            ("commits", None) => key,
            (load, None) => format!("{load}_{key}"),
        }
    }
}

/// Picks the better of two values.
pub(super) type Better = fn(f64, f64) -> f64;

/// The first broker's value divided by the best of the `rivals`.
pub(super) fn ratio(
    values: &[(&str, Option<f64>)],
    rivals: &[&str],
    better: Better,
) -> Option<f64> {
    let theirs = values
        .iter()
        .filter(|it| rivals.contains(&it.0))
        .filter_map(|it| it.1);
    Some(values.first()?.1? / theirs.reduce(better).filter(|it| *it > 0.0)?)
}

/// Fencepost's medians divided by Kafka's, from the rows of one workload. Fencepost's is the first.
pub(super) fn ratios(rows: &[Row]) -> BTreeMap<String, f64> {
    let metrics: [(_, Metric, Better); _] = [
        ("commits", |it| Some(it.commits_per_second), f64::max),
        ("p50", |it| it.p50_ms, f64::min),
        ("p99", |it| it.p99_ms, f64::min),
        ("cpu", |it| it.cpu_ms_per_1000, f64::min),
        ("flushes", |it| it.flushes_per_transaction, f64::min),
        ("disk_bytes", |it| it.disk_bytes_per_transaction, f64::min),
    ];
    let mut ratios = BTreeMap::new();
    for (name, metric, better) in metrics {
        let values: Vec<_> = rows
            .iter()
            .map(|row| (row.broker, metric(&row.median)))
            .collect();
        for (prefix, rivals) in [
            ("", &[KAFKA][..]),
            ("tuned_", &[KAFKA_TUNED]),
            ("best_", &[KAFKA, KAFKA_TUNED]),
        ] {
            if let Some(ratio) = ratio(&values, rivals, better) {
                ratios.insert(format!("{prefix}{}_{name}", rows[0].key()), ratio);
            }
        }
    }
    ratios
}

#[cfg(test)]
mod tests {
    use super::super::table;
    use super::*;

    fn row(broker: &'static str, rate: f64, cpu: f64) -> Row {
        let samples = [2.0, 0.5, 1.0].map(|noise| Sample {
            commits_per_second: rate * noise,
            cpu_ms_per_1000: Some(cpu),
            ..Sample::default()
        });
        Row {
            broker,
            fsync: "group",
            load: "commits".to_owned(),
            client: "java",
            producers: 64,
            partitions: 1,
            median: Sample::median(&samples),
            samples: samples.into(),
            ..Row::default()
        }
    }

    #[test]
    fn each_metric_is_compared_with_the_kafka_that_is_better_at_it() {
        let rows = vec![
            row("fencepost", 3000.0, 100.0),
            row(KAFKA, 300.0, 400.0),
            row(KAFKA_TUNED, 1000.0, 500.0),
        ];
        let expected = [
            ("group_64x1_commits", 10.0),
            ("tuned_group_64x1_commits", 3.0),
            ("best_group_64x1_commits", 3.0),
            ("group_64x1_cpu", 0.25),
            ("tuned_group_64x1_cpu", 0.2),
            ("best_group_64x1_cpu", 0.25),
        ];
        assert_eq!(
            ratios(&rows),
            expected.map(|(key, ratio)| (key.to_owned(), ratio)).into()
        );
        assert!(ratios(&rows[..1]).is_empty());
        let text = table::comparison(&[rows]);
        assert!(
            text.contains("| 3,000 (1,500–6,000) | 300 (150–600) | 1,000 (500–2,000) | 3.00 |"),
            "{text}"
        );
    }

    #[test]
    fn losses_and_costs_are_shown() {
        let text = |other| table::comparison(&[vec![row("fencepost", 400.0, 1.0), other]]);
        assert!(text(row(KAFKA, 800.0, 1.0)).contains("| **0.50** |"));
        assert!(text(row("fencepost-tls", 300.0, 1.0)).contains("| 300 (150–600), -25% |"));
    }
}
