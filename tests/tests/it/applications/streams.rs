//! Kafka Streams restores exact counts from a compressed changelog that the broker has compacted.

use fencepost::batch::Compression;
use fencepost_conformance::suite::wire::IsolationLevel;
use fencepost_tests::cpu;
use fencepost_tests::setup::java;

use crate::applications::brokers::Brokers;
use crate::applications::harness::{Harness, Input};
use crate::applications::topic::PARTITIONS;
use crate::applications::workload::{COLD_WORDS, HOT_WORDS, Words};

#[test]
#[ignore = "long"]
fn restores_from_a_compacted_zstd_changelog() {
    let _cores = cpu::reserve(1);
    restores_from_a_compacted_changelog("zstd", Compression::Zstd);
}

#[test]
#[ignore = "nightly"]
fn restores_from_compacted_changelogs_of_the_other_codecs() {
    restores_from_a_compacted_changelog("gzip", Compression::Gzip);
    restores_from_a_compacted_changelog("snappy", Compression::Snappy);
    restores_from_a_compacted_changelog("lz4", Compression::Lz4);
}

fn restores_from_a_compacted_changelog(codec: &str, compression: Compression) {
    let command = java("streams", "StreamsCount");
    let Some(mut harness) = Harness::start(
        Brokers::single(),
        "streams",
        command,
        &[codec],
        Input::Topic,
    ) else {
        return;
    };
    for _ in 0..3 {
        harness.process(Words::All);
    }
    harness.kill_broker();
    let removed = compact(&mut harness, compression);
    harness.kill_broker();

    let printed = harness.application_stdout().len();
    harness.kill_application();
    // Output from every task shows that each has finished restoring.
    harness.process(Words::All);
    let restored = restored_records(&harness.application_stdout()[printed..]);
    let expected = COLD_WORDS + HOT_WORDS..=harness.input_records() - removed;
    assert!(
        expected.contains(&restored),
        "restored {restored} records, expected {expected:?}"
    );
    println!("{codec}: compaction removed at least {removed} records, Streams restored {restored}");
    harness.finish();
}

/// Waits until the changelog written so far holds only the latest count of each cold word. Returns how many committed
/// records that removed.
fn compact(harness: &mut Harness, compression: Compression) -> usize {
    let changelog = harness.topic("streams-counts-changelog");
    let ends = changelog.end_offsets(IsolationLevel::ReadUncommitted);
    let written = harness.input_records();
    harness.wait(|harness| {
        // Later records supersede the hot words, and roll the active segments.
        harness.process(Words::Hot);
        match changelog.records_below(ends) {
            ..=COLD_WORDS => Ok(()),
            left => Err(format!(
                "compaction left {left} of {written} changelog records, not {COLD_WORDS}"
            )),
        }
    });
    assert_eq!(
        changelog.records_below(ends),
        COLD_WORDS,
        "compaction lost counts"
    );

    let batches = changelog.batches_below(ends);
    assert!(
        batches.iter().all(|it| it.compression == compression),
        "{batches:?}"
    );
    let is_rewritten = batches
        .iter()
        .any(|it| it.record_count <= it.last_offset_delta);
    assert!(is_rewritten, "no batch was compacted in part: {batches:?}");
    written - COLD_WORDS
}

/// Sums the largest restoration of each partition: a task may restore more than once.
fn restored_records(stdout: &str) -> usize {
    let largest = |partition| {
        let prefix = format!("restored {partition} ");
        let counts = stdout.lines().filter_map(|line| line.strip_prefix(&prefix));
        counts
            .map(|count| count.parse::<usize>().expect("a count"))
            .max()
    };
    (0..PARTITIONS).filter_map(largest).sum()
}
