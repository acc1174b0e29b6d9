//! The system-call checks detect every fault of `syscalls.txt`.

#[path = "../../tests/it/syscalls/durability/mod.rs"]
mod durability;

use fencepost::fault::Fault;

use durability::{Check, has_strace};

const CHECKS: [Check; 8] = [
    durability::default_settings,
    durability::fsync_setting,
    durability::failed_journal_fsync,
    durability::many_partitions,
    durability::compaction,
    durability::large_responses,
    durability::restart,
    durability::rollover,
];

fn first_violation(fault: &str) -> Option<String> {
    let command = [env!("CARGO_BIN_EXE_faulty-broker"), fault];
    CHECKS.iter().find_map(|check| check(&command).err())
}

#[test]
fn every_fault_is_detected() {
    if !has_strace() {
        return;
    }
    assert_eq!(first_violation("None"), None);
    let mut missed = Vec::new();
    for fault in Fault::SYSCALLS {
        match first_violation(&format!("{fault:?}")) {
            Some(violation) => println!("{fault:?}: {violation}"),
            None => missed.push(fault),
        }
    }
    assert!(missed.is_empty(), "not detected: {missed:?}");
}
