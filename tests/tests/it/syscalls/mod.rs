//! Durability of the real `fencepost serve` binary, observed with strace.
//!
//! `kill -9` preserves the page cache and the simulator replaces the disk, so neither notices a missing fsync.
//! `tests/faults/syscalls.txt` lists bugs that these checks must detect.

mod durability;
mod recent;
mod sendfile;

use fencepost_tests::program::program;

use durability::{Check, has_strace};

fn run(check: Check) {
    if has_strace() {
        let program = program().to_str().expect("a UTF-8 path");
        assert_eq!(check(&[program, "serve", "--orders"]), Ok(()));
    }
}

#[test]
fn responses_and_checkpoints_wait_for_fsync_by_default() {
    run(durability::default_settings);
}

#[test]
fn the_fsync_setting_selects_what_a_response_waits_for() {
    run(durability::fsync_setting);
}

#[test]
fn a_failed_journal_fsync_stops_the_broker() {
    run(durability::failed_journal_fsync);
}

#[test]
fn a_checkpoint_of_many_partitions_waits_for_all_of_them() {
    run(durability::many_partitions);
}

#[test]
fn recovery_fsyncs_the_journal_before_it_serves_records() {
    run(durability::restart);
}

#[test]
fn new_journal_files_and_segments_are_durable_before_use() {
    run(durability::rollover);
}

#[test]
fn a_large_response_arrives_whole_and_its_connection_continues() {
    run(durability::large_responses);
}

#[test]
fn compacted_segments_are_durable_before_they_replace_the_originals() {
    run(durability::compaction);
}
