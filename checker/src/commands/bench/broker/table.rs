//! What was measured, as tables that Markdown understands.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::commits::{Row, pairs};
use super::figure::Figure;

/// Above the rows that come one by one.
pub const HEAD: &str = "\
| broker      | fsync | producers × partitions | commits/s |  p50 ms |  p99 ms | cpu ms per 1,000 | flushes each | bytes each | failed |
|-------------|-------|-----------------------:|----------:|--------:|--------:|-----------------:|-------------:|-----------:|-------:|
";

/// One load on one broker.
pub fn line(row: &Row) -> String {
    let load = format!("{}×{}", row.producers, row.partitions);
    format!(
        "| {:<11} | {:<5} | {load:>22} | {:>9.0} | {:>7} | {:>7} | {:>16} | {:>12} | {:>10} | {:>6} |\n",
        row.broker,
        row.fsync,
        row.commits_per_second,
        number(row.p50_ms, 1),
        number(row.p99_ms, 1),
        number(row.cpu_ms_per_1000, 0),
        number(row.flushes_per_transaction, 2),
        number(row.disk_bytes_per_transaction, 0),
        row.failed,
    )
}

/// Ours beside the other's, a line for each load that both had.
pub fn comparison(rows: &[Row], ratios: &BTreeMap<String, f64>) -> String {
    let mut text = "\n\
        | fsync | producers × partitions | against | commits/s | Kafka commits/s | ratio | p99 ms | Kafka p99 ms | ratio | CPU ratio |\n\
        |---|---|---|---|---|---|---|---|---|---|\n"
        .to_owned();
    for (own, other, load) in pairs(rows) {
        let times = |name: &str| {
            let ratio = ratios.get(&format!("{load}_{name}")).copied();
            let digits = if ratio >= Some(9.95) { 0 } else { 1 };
            number(ratio, if ratio < Some(0.95) { 2 } else { digits })
        };
        // Writing to a string does not fail.
        let _ = writeln!(
            text,
            "| {} | {}×{} | {} | {:.0} | {:.0} | {} | {} | {} | {} | {} |",
            own.fsync,
            own.producers,
            own.partitions,
            other.broker,
            own.commits_per_second,
            other.commits_per_second,
            times("commits"),
            number(own.p99_ms, 1),
            number(other.p99_ms, 1),
            times("p99"),
            times("cpu"),
        );
    }
    text
}

/// One figure of one broker.
pub fn figure(figure: &Figure) -> String {
    let Figure {
        broker,
        fsync,
        name,
        value,
        unit,
    } = figure;
    format!("{broker:<9} fsync={fsync:<5} {name}: {value:.0} {unit}\n")
}

/// Our figures beside the other's.
pub fn figures(figures: &[Figure], ratios: &BTreeMap<String, f64>) -> String {
    let mut text = "\n| | Fencepost | Kafka | ratio |\n|---|---|---|---|\n".to_owned();
    let (ours, others): (Vec<&Figure>, Vec<&Figure>) =
        figures.iter().partition(|it| it.broker == "fencepost");
    for own in ours {
        let key = own.key();
        let Some(other) = others.iter().find(|it| it.key() == key) else {
            continue;
        };
        let times = number(ratios.get(&key).copied(), 2);
        let (value, unit) = (own.value, own.unit);
        // Writing to a string does not fail.
        let _ = writeln!(
            text,
            "| {key}, {unit} | {value:.0} | {:.0} | {times} |",
            other.value
        );
    }
    text
}

fn number(number: Option<f64>, digits: usize) -> String {
    number.map_or_else(|| "-".to_owned(), |it| format!("{it:.digits$}"))
}
