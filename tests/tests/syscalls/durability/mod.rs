//! Runs a broker under strace and checks the order of its writes, fsyncs and responses.

mod invariants;
mod process;
mod trace;
mod workload;

use std::thread;

use invariants::Guarantee;
use process::TracedBroker;
pub use process::has_strace;
use workload::Client;

/// Takes the command that starts a broker and returns the first violation. A problem of the test itself is a panic.
pub type Check = fn(&[&str]) -> Result<(), String>;

/// A slow disk, so that a response that does not wait for its fsync overtakes it.
const SLOW_FSYNC: &str = "fdatasync:delay_enter=20ms";

/// Concurrent producers share group commits while a consumer long-polls; shutdown then writes a checkpoint.
pub fn default_settings(command: &[&str]) -> Result<(), String> {
    const PRODUCERS: usize = 3;
    const ROUNDS: usize = 4;
    let broker = TracedBroker::start(command, &[], SLOW_FSYNC);
    let address = broker.address;
    let connect = || Client::connect(address);
    let partition = connect().create_topic(1, &[]);
    thread::scope(|scope| {
        scope.spawn(|| connect().consume(&partition, PRODUCERS * ROUNDS));
        for _ in 0..PRODUCERS {
            scope.spawn(|| {
                let mut client = connect();
                for _ in 0..ROUNDS {
                    client.transact(&partition);
                    client.commit_offset(&partition);
                }
            });
        }
    });
    let trace = broker.stop();
    let checked = invariants::acknowledgements(&trace, Guarantee::Fsynced)?;
    // CreateTopics, then InitProducerId, Produce, EndTxn and OffsetCommit in each round.
    assert_eq!(checked, 1 + PRODUCERS * ROUNDS * 4);
    assert!(invariants::reads(&trace)? >= PRODUCERS * ROUNDS);
    invariants::checkpoints(&trace)
}

/// `fsync=group` waits for the fsync, `fsync=never` only for the write unless `flush.messages` is reached.
pub fn fsync_setting(command: &[&str]) -> Result<(), String> {
    for (settings, configs, guarantee) in [
        (&["fsync=group"][..], &[][..], Guarantee::Fsynced),
        (&["fsync=never"], &[], Guarantee::Written),
        (
            &["fsync=never"],
            &[("flush.messages", "1")],
            Guarantee::Fsynced,
        ),
        (
            &["fsync=never", "log.flush.interval.messages=1"],
            &[],
            Guarantee::Fsynced,
        ),
    ] {
        let broker = TracedBroker::start(command, settings, SLOW_FSYNC);
        let mut client = Client::connect(broker.address);
        let partition = client.create_topic(1, configs);
        assert_eq!(client.produce_until_failure(&partition, 10), 10);
        let trace = broker.stop();
        assert_eq!(invariants::acknowledgements(&trace, guarantee)?, 11);
        invariants::checkpoints(&trace)?;
        let always_fsyncs = invariants::acknowledgements(&trace, Guarantee::Fsynced).is_ok();
        if guarantee == Guarantee::Written && always_fsyncs {
            return Err(format!(
                "every response waited for fsync despite {settings:?}"
            ));
        }
    }
    Ok(())
}

/// A checkpoint of many partitions, for which the broker may use one `syncfs` in place of the fsyncs.
pub fn many_partitions(command: &[&str]) -> Result<(), String> {
    const PARTITIONS: usize = 40;
    let broker = TracedBroker::start(command, &[], "syncfs:delay_enter=20ms");
    let mut client = Client::connect(broker.address);
    let mut partition = client.create_topic(PARTITIONS, &[]);
    for _ in 0..PARTITIONS {
        assert_eq!(client.produce_until_failure(&partition, 1), 1);
        partition.partition += 1;
    }
    invariants::checkpoints(&broker.stop())
}

/// One fdatasync fails. A retry would succeed, as on Linux, which marks the unwritten pages clean.
pub fn failed_journal_fsync(command: &[&str]) -> Result<(), String> {
    const WRITES: usize = 40;
    // strace counts per thread, and startup makes fewer calls than this.
    let broker = TracedBroker::start(command, &[], "fdatasync:error=EIO:when=20");
    let mut client = Client::connect(broker.address);
    let partition = client.create_topic(1, &[]);
    let acknowledged = client.produce_until_failure(&partition, WRITES);
    if acknowledged == WRITES {
        return Err("the broker kept acknowledging writes after a failed fsync".to_owned());
    }
    let exit = broker.wait()?;
    if exit.status.success() || !exit.log.contains("Input/output error") {
        let (status, log) = (exit.status, exit.log);
        return Err(format!("the failed fsync is not reported: {status}\n{log}"));
    }
    let checked = invariants::acknowledgements(&exit.trace, Guarantee::Fsynced)?;
    assert_eq!(checked, 1 + acknowledged);
    Ok(())
}
