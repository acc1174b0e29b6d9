//! Formats the results as Markdown tables.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::figure::Figure;
use super::measured::{FENCEPOST, KAFKA, KAFKA_TUNED};
use super::row::{Better, Metric, Row, ratio};
use super::statistics::{median, percentile};
use fencepost_model::numbers::count;

/// Above the rows that are printed as they are measured.
pub(super) const HEAD: &str = "
| broker             | fsync | workload                     | commits/s |  p50 ms |  p99 ms |  CPU µs/txn | node thread | switches/txn | writes/txn |  fsyncs/txn |  bytes/txn | failed |
|--------------------|-------|------------------------------|----------:|--------:|--------:|------------:|------------:|-------------:|-----------:|------------:|-----------:|-------:|
";

/// The medians of one workload on one broker.
pub(super) fn line(row: &Row) -> String {
    let median = &row.median;
    format!(
        "| {:<18} | {:<5} | {:<28} | {:>9.0} | {:>7} | {:>7} | {:>11} | {:>11} | {:>12} | {:>10} | {:>11} | {:>10} | {:>6} |\n",
        row.broker,
        row.fsync,
        workload(row),
        median.commits_per_second,
        number(median.p50_ms, 1),
        number(median.p99_ms, 1),
        number(median.cpu_ms_per_1000, 0),
        number(median.node_cpu_ms_per_1000, 0),
        number(median.context_switches_per_transaction, 1),
        number(median.write_calls_per_transaction, 1),
        number(median.flushes_per_transaction, 2),
        number(median.disk_bytes_per_transaction, 0),
        median.failed,
    )
}

fn workload(row: &Row) -> String {
    let rate = row
        .offered_per_second
        .map(|it| format!(" at {it}/s"))
        .unwrap_or_default();
    format!(
        "{} {} × {}{rate}, {}",
        row.load, row.producers, row.partitions, row.client
    )
}

/// A table per metric with a column per broker, from the rows of each workload.
pub(super) fn comparison(workloads: &[Vec<Row>]) -> String {
    let Some(brokers) = workloads.first() else {
        return String::new();
    };
    // The flag selects the fixed-rate workloads, whose throughput is not meaningful.
    let tables: [(_, _, Metric, Better); _] = [
        (
            "Commits/s",
            false,
            |it| Some(it.commits_per_second),
            f64::max,
        ),
        (
            "Broker CPU per commit (µs)",
            false,
            |it| it.cpu_ms_per_1000,
            f64::min,
        ),
        (
            "Commit to visible, p50 (ms)",
            true,
            |it| it.p50_ms,
            f64::min,
        ),
        (
            "Commit to visible, p99 (ms)",
            true,
            |it| it.p99_ms,
            f64::min,
        ),
    ];
    let mut text = String::new();
    for (title, fixed_rate, metric, better) in tables {
        let selected = workloads
            .iter()
            .filter(|rows| rows[0].offered_per_second.is_some() == fixed_rate);
        for (index, rows) in selected.enumerate() {
            let columns: Vec<_> = rows
                .iter()
                .map(|row| (row.broker, row.samples.iter().filter_map(metric).collect()))
                .collect();
            if index == 0 {
                text += &head(title, &columns);
            }
            text += &compared(&workload(&rows[0]), &columns, better);
        }
    }
    let warm_ups = brokers.iter().map(|row| {
        let end = if row.warm_up.stable {
            "stable"
        } else {
            "**not yet stable**"
        };
        format!("{} {:.0} s, {end}", row.broker, row.warm_up.seconds)
    });
    let failed: u64 = workloads
        .iter()
        .flatten()
        .map(|row| row.median.failed)
        .sum();
    format!(
        "{text}\nMedian (range) of {} samples. Failed transactions: {failed}. Warm-up: {}.\n",
        brokers[0].samples.len(),
        warm_ups.collect::<Vec<_>>().join("; ")
    )
}

/// The fail-over times of each cluster.
pub(super) fn failover(rows: &[(&str, Vec<Figure>)]) -> String {
    let columns = |figures: &[Figure]| -> Vec<_> {
        figures
            .iter()
            .map(|it| (it.broker, it.samples.clone()))
            .collect()
    };
    let head = rows
        .first()
        .map(|(_, figures)| head("Fail-over", &columns(figures)));
    let lines = rows
        .iter()
        .map(|(label, figures)| compared(label, &columns(figures), f64::min));
    head.into_iter().chain(lines).collect()
}

/// A broker and its samples.
type Column = (&'static str, Vec<f64>);

fn has_kafka(columns: &[Column]) -> bool {
    columns.iter().any(|it| matches!(it.0, KAFKA | KAFKA_TUNED))
}

fn head(title: &str, columns: &[Column]) -> String {
    let mut names: Vec<_> = columns.iter().map(|it| it.0).collect();
    if has_kafka(columns) {
        names.push(if columns.len() > 2 {
            "Ratio to the better Kafka"
        } else {
            "Ratio"
        });
    }
    format!(
        "\n| {title} | {} |\n|---|{}\n",
        names.join(" | "),
        "--:|".repeat(names.len())
    )
}

/// A line that ends with the ratio to the better Kafka, bold for a loss. Without Kafka, columns are relative to the first.
fn compared(label: &str, columns: &[Column], better: Better) -> String {
    let medians: Vec<_> = columns.iter().map(|it| (it.0, median(&it.1))).collect();
    let mut cells: Vec<_> = columns.iter().map(|it| spread(&it.1)).collect();
    if has_kafka(columns) {
        cells.push(match ratio(&medians, &[KAFKA, KAFKA_TUNED], better) {
            Some(ratio) if better(ratio, 1.0) != ratio => format!("**{ratio:.2}**"),
            ratio => number(ratio, 2),
        });
    } else if let Some(baseline) = medians[0].1.filter(|it| *it > 0.0) {
        for (cell, (_, value)) in cells.iter_mut().zip(medians).skip(1) {
            cell.extend(value.map(|it| format!(", {:+.0}%", (it / baseline - 1.0) * 100.0)));
        }
    }
    format!("| {label} | {} |\n", cells.join(" | "))
}

/// The median, and the range of several samples.
fn spread(samples: &[f64]) -> String {
    let [min, max] = [0, 100].map(|percent| percentile(samples, percent));
    let [median, min, max] = [median(samples), min, max].map(|value| match value {
        Some(value) if value >= 10.0 => count(value.round() as u64),
        value => number(value, 1),
    });
    match samples.len() {
        0 | 1 => median,
        _ => format!("{median} ({min}–{max})"),
    }
}

/// One figure of one broker.
pub(super) fn figure(figure: &Figure) -> String {
    format!(
        "{:<9} fsync={:<5} {}: {} {}\n",
        figure.broker,
        figure.fsync,
        figure.name,
        spread(&figure.samples),
        figure.unit
    )
}

/// Fencepost's measurements next to Kafka's.
pub(super) fn figures(figures: &[Figure], ratios: &BTreeMap<String, f64>) -> String {
    let mut text = "\n| | Fencepost | Kafka | Kafka, tuned | Ratio to the better Kafka |\n|---|---|---|---|---|\n".to_owned();
    for own in figures.iter().filter(|it| it.broker == FENCEPOST) {
        let (key, unit) = (own.key(), own.unit);
        let rivals = [KAFKA, KAFKA_TUNED].map(|it| own.on(it, figures));
        if rivals.iter().all(Option::is_none) {
            continue;
        }
        let [kafka, tuned] = rivals.map(|it| it.map_or("-".to_owned(), |it| spread(&it.samples)));
        let ratio = ratios.get(&format!("best_{key}")).or(ratios.get(&key));
        let (own, ratio) = (spread(&own.samples), number(ratio.copied(), 2));
        // Writing to a string does not fail.
        let _ = writeln!(
            text,
            "| {key}, {unit} | {own} | {kafka} | {tuned} | {ratio} |"
        );
    }
    text
}

fn number(number: Option<f64>, digits: usize) -> String {
    number.map_or_else(|| "-".to_owned(), |it| format!("{it:.digits$}"))
}
