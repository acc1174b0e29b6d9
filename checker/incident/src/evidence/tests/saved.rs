//! Parsing gives the same result for output copied from a terminal, a log collector or a spreadsheet.

use super::incident;
use crate::evidence::incident::Incident;
use fencepost_search::Random;

const ROUNDS: u64 = 120;

fn pick<'a>(random: &mut Random, among: &[&'a str]) -> &'a str {
    random.below(among.len()).map_or("", |at| among[at])
}

fn number(random: &mut Random, below: usize) -> String {
    random.below(below).unwrap_or(0).to_string()
}

/// A table of `kafka-transactions.sh`, row by row.
fn table(random: &mut Random) -> Vec<Vec<String>> {
    const IDS: [&str; 4] = ["billing", "checkout-12", "a", "nightly_report.of.all.shops"];
    const STATES: [&str; 4] = ["Ongoing", "CompleteCommit", "PrepareAbort", "Empty"];
    let kind = random.below(4).unwrap_or(0);
    let head = match kind {
        0 => "TransactionalId Coordinator ProducerId TransactionState",
        1 => {
            "CoordinatorId TransactionalId ProducerId ProducerEpoch TransactionState TransactionTimeoutMs \
             CurrentTransactionStartTimeMs TransactionDurationMs TopicPartitions"
        }
        2 => {
            "ProducerId ProducerEpoch LatestCoordinatorEpoch LastSequence LastTimestamp CurrentTransactionStartOffset"
        }
        _ => {
            "Topic Partition ProducerId ProducerEpoch CoordinatorEpoch StartOffset LastTimestamp Duration(min)"
        }
    };
    let head: Vec<String> = head.split(' ').map(str::to_owned).collect();
    let mut rows = vec![head.clone()];
    for _ in 0..random.below(5).unwrap_or(0) {
        let cell = |name: &String| match name.as_str() {
            "TransactionalId" => pick(random, &IDS).to_owned(),
            "Topic" => pick(random, &["orders", "stock-levels", "payments.v2"]).to_owned(),
            "TransactionState" => pick(random, &STATES).to_owned(),
            "TopicPartitions" => {
                pick(random, &["", "orders-0", "orders-0,stock-levels-11"]).to_owned()
            }
            "CurrentTransactionStartOffset" => pick(random, &["None", "17", "123456"]).to_owned(),
            "LastTimestamp" | "CurrentTransactionStartTimeMs" => {
                format!("17980329{:05}", random.below(100_000).unwrap_or(0))
            }
            _ => number(random, 70_000),
        };
        rows.push(head.iter().map(cell).collect());
    }
    rows
}

/// Formats a table as the tool does: each cell is padded to its column's width and followed by a tab.
fn printed(rows: &[Vec<String>]) -> Vec<String> {
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..rows[0].len()).map(width).collect();
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(&widths);
        cells
            .map(|(cell, width)| format!("{cell:<width$}\t"))
            .collect()
    };
    rows.iter().map(line).collect()
}

/// Expands tabs as a terminal does.
fn expanded(line: &str) -> String {
    line.chars().fold(String::new(), |mut line, sign| {
        match sign {
            '\t' => line.push_str(&" ".repeat(8 - line.len() % 8)),
            _ => line.push(sign),
        }
        line
    })
}

/// Wraps lines at this terminal width. Trailing spaces may be lost.
pub(super) fn wrapped(lines: &[String], width: usize, trims: bool) -> String {
    let mut text = String::new();
    for line in lines {
        let signs: Vec<char> = line.chars().collect();
        for part in signs.chunks(width) {
            let part: String = part.iter().collect();
            text += if trims { part.trim_end() } else { &part };
            text.push('\n');
        }
    }
    text
}

fn assert_same(text: &str, expected: &Incident, seed: u64) {
    assert_eq!(&incident(text), expected, "seed {seed}:\n{text}");
}

#[test]
fn table_parsing_tolerates_wrapping_prefixes_and_delimiters() {
    for seed in 0..ROUNDS {
        let random = &mut Random::new(1, seed);
        let rows = table(random);
        let lines = printed(&rows);
        let expected = incident(&lines.join("\n"));
        let each = |form: &dyn Fn(&String) -> String| {
            let lines: Vec<_> = lines.iter().map(form).collect();
            lines.join("\n")
        };
        let quoted = |sign: &str| {
            let cell = |it: &String| match it.contains(',') {
                true => format!("\"{it}\""),
                false => it.clone(),
            };
            let line = |row: &Vec<String>| row.iter().map(cell).collect::<Vec<_>>().join(sign);
            rows.iter().map(line).collect::<Vec<_>>().join("\r\n")
        };
        for text in [
            each(&|it| expanded(it)),
            each(&|it| format!("> {it}")),
            each(&|it| format!("\u{1b}[1;32m{it}\u{1b}[0m\r")),
            each(&|it| format!("2026-01-02T03:04:05.{}Z stdout F {it}", it.len())),
            each(&|it| format!("kafka-0  | {it}")),
            each(&|it| expanded(it).replace(' ', "\u{a0}")),
            quoted(","),
            quoted(";"),
            format!(
                "$ kafka-transactions.sh list\n\n{}\n$ \n",
                lines.join("\n\n")
            ),
        ] {
            assert_same(&text, &expected, seed);
        }
        let width = 40 + random.below(120).unwrap_or(0);
        let lines: Vec<_> = lines.iter().map(|it| expanded(it)).collect();
        for trims in [false, true] {
            assert_same(&wrapped(&lines, width, trims), &expected, seed);
        }
    }
}

/// Batches of some producers, some ended by markers, as `kafka-dump-log.sh` prints them.
fn dump(random: &mut Random) -> Vec<String> {
    let partition = random.below(40).unwrap_or(0);
    let mut lines = vec![
        format!("Dumping /var/lib/kafka/data/stock-levels-{partition}/00000000000000000000.log"),
        "Log starting offset: 0".to_owned(),
    ];
    for offset in 0..random.below(12).unwrap_or(0) {
        let is_control = random.below(3) == Some(0);
        let producer = random.below(3).unwrap_or(0);
        let epoch = random.below(4).unwrap_or(0);
        lines.push(format!(
            "baseOffset: {offset} lastOffset: {offset} count: 1 baseSequence: 0 lastSequence: 0 producerId: {producer} \
             producerEpoch: {epoch} partitionLeaderEpoch: 0 isTransactional: true isControl: {is_control} deleteHorizonMs: \
             OptionalLong.empty position: 0 CreateTime: 1798032893588 size: 96 magic: 2 compresscodec: none crc: 1 isvalid: true"
        ));
        let what = match is_control {
            true => format!(
                "endTxnMarker: {} coordinatorEpoch: 0",
                pick(random, &["COMMIT", "ABORT"])
            ),
            false => "key: k payload: {\"endTxnMarker: \":\"isControl: true\"}".to_owned(),
        };
        lines.push(format!(
            "| offset: {offset} CreateTime: 1798032893588 keySize: 4 valueSize: 6 sequence: -1 headerKeys: [] {what}"
        ));
    }
    lines
}

/// A record of the transaction log, in each of its forms.
fn records(random: &mut Random) -> [String; 3] {
    const STATES: [&str; 6] = [
        "Empty",
        "Ongoing",
        "PrepareCommit",
        "PrepareAbort",
        "CompleteCommit",
        "CompleteAbort",
    ];
    let state = random.below(STATES.len()).unwrap_or(0);
    let (id, producer) = (number(random, 3), number(random, 9));
    let head =
        "| offset: 0 CreateTime: 5 keySize: 13 valueSize: 45 sequence: -1 headerKeys: [] key: ";
    let json = |state: &str| {
        format!(
            "{head}{{\"type\":\"0\",\"data\":{{\"transactionalId\":\"id-{id}\"}}}} payload: {{\"version\":\"1\",\"data\":\
             {{\"producerId\":{producer},\"previousProducerId\":1,\"producerEpoch\":7,\"transactionTimeoutMs\":60000,\
             \"transactionStatus\":{state},\"transactionPartitions\":[{{\"topic\":\"orders\",\"partitionIds\":[0,2]}}],\
             \"transactionLastUpdateTimestampMs\":99,\"transactionStartTimestampMs\":-1}}}}"
        )
    };
    let name = STATES[state];
    [
        format!(
            "{head}transaction_metadata::transactionalId=id-{id} payload: producerId:{producer},producerEpoch:7,state={name},\
             partitions=[orders-0,orders-2],txnLastUpdateTimestamp=99,txnTimeoutMs=60000"
        ),
        json(&state.to_string()),
        json(&format!("\"{name}\"")),
    ]
}

#[test]
fn log_dump_parsing_tolerates_wrapping_and_prefixes() {
    for seed in 0..ROUNDS {
        let random = &mut Random::new(2, seed);
        let mut lines = dump(random);
        let of_log: Vec<_> = (0..random.below(4).unwrap_or(0))
            .map(|_| records(random))
            .collect();
        lines.extend(of_log.iter().map(|forms| forms[2].clone()));
        let text = lines.join("\n");
        let expected = incident(&text);
        assert_same(&text.replace(' ', "\u{a0}"), &expected, seed);
        assert_same(
            &text.replace("\nbase", "\n> base").replace("\n|", "\n> |"),
            &expected,
            seed,
        );
        let width = 60 + random.below(300).unwrap_or(0);
        for trims in [false, true] {
            assert_same(&wrapped(&lines, width, trims), &expected, seed);
        }
    }
}

#[test]
fn every_transaction_log_format_parses_to_the_same_result() {
    for seed in 0..ROUNDS {
        let random = &mut Random::new(3, seed);
        let records: Vec<_> = (0..6).map(|_| records(random)).collect();
        let [old, number, name] = [0, 1, 2].map(|form| {
            let lines: Vec<_> = records.iter().map(|forms| forms[form].as_str()).collect();
            let mut incident = incident(&lines.join("\n"));
            // Only the old format lacks the start time, for which the last update is substituted.
            for it in incident.transactions.values_mut() {
                (it.started_ms, it.updated_ms) = (None, None);
            }
            incident
        });
        assert!(!old.transactions.is_empty());
        assert_eq!((&old, &old), (&number, &name), "seed {seed}");
    }
}

#[test]
fn truncated_input_does_not_panic() {
    for seed in 0..ROUNDS {
        let random = &mut Random::new(4, seed);
        let mut lines = dump(random);
        lines.extend(records(random));
        lines.extend(
            include_str!("dumps/kafka-2.0.1.txt")
                .lines()
                .map(str::to_owned),
        );
        lines.extend(printed(&table(random)));
        lines.extend(printed(&table(random)));
        let mut text = String::new();
        for _ in 0..20 {
            let line = random.below(lines.len()).map_or("", |at| &lines[at]);
            let (a, b) = (random.below(line.len() + 1), random.below(line.len() + 1));
            let (a, b) = (a.unwrap_or(0), b.unwrap_or(0));
            text += &line[a.min(b)..a.max(b)];
            text += pick(random, &["\n", "\n", "", "\u{1b}[", "é", "\t"]);
        }
        let incident = super::parse(&text)
            .map(|it| it.incident)
            .unwrap_or_default();
        let open = super::summary::open(&incident);
        assert!(open.len() <= text.lines().count());
    }
}
