//! Runs a broker under strace and checks the order of its writes, fsyncs and responses.

mod invariants;
mod process;
mod trace;
mod workload;

use std::thread;

use invariants::Guarantee;
use process::TracedBroker;
pub(crate) use process::has_strace;
use trace::Kind;
use workload::Client;

/// Takes the command that starts a broker and returns the first violation. A problem of the test itself is a panic.
pub(crate) type Check = fn(&[&str]) -> Result<(), String>;

/// A slow disk, so that a response that does not wait for its fsync overtakes it.
const SLOW_FSYNC: &str = "fdatasync:delay_enter=20ms";
const SLOW_WRITE: &str = "pwrite64,fdatasync:delay_enter=20ms";

/// Concurrent producers share group commits while a consumer long-polls; shutdown then writes a checkpoint.
pub(crate) fn default_settings(command: &[&str]) -> Result<(), String> {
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
pub(crate) fn fsync_setting(command: &[&str]) -> Result<(), String> {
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
        let slow_call = match guarantee {
            Guarantee::Fsynced => SLOW_FSYNC,
            Guarantee::Written => SLOW_WRITE,
        };
        let broker = TracedBroker::start(command, settings, slow_call);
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
pub(crate) fn many_partitions(command: &[&str]) -> Result<(), String> {
    invariants::checkpoints(&with_many_partitions(command, "syncfs:delay_enter=20ms").stop())?;
    let exit = with_many_partitions(command, "syncfs:error=EIO:when=1").try_stop()?;
    // Without a failure, the file system is one on which the broker does not use `syncfs`.
    if let Some(failed) = exit.trace.failures().find(|it| it.kind == Kind::Syncfs)
        && (!exit.log.contains("Input/output error")
            || exit.status.success()
            || exit
                .trace
                .calls()
                .any(|it| it.is_checkpoint() && it.entered > failed.returned))
    {
        return Err(format!(
            "the broker ignored a failed syncfs: {}",
            exit.status
        ));
    }
    Ok(())
}

fn with_many_partitions(command: &[&str], inject: &str) -> TracedBroker {
    const PARTITIONS: usize = 40;
    let broker = TracedBroker::start(command, &[], inject);
    let mut client = Client::connect(broker.address);
    let mut partition = client.create_topic(PARTITIONS, &[]);
    for _ in 0..PARTITIONS {
        assert_eq!(client.produce_until_failure(&partition, 1), 1);
        partition.partition += 1;
    }
    broker
}

/// A broker is killed with acknowledged records in the page cache, and another serves them.
pub(crate) fn restart(command: &[&str]) -> Result<(), String> {
    let broker = TracedBroker::start(command, &["fsync=never"], SLOW_FSYNC);
    let mut client = Client::connect(broker.address);
    let partition = client.create_topic(1, &[]);
    assert_eq!(client.produce_until_failure(&partition, 3), 3);
    let (killed, broker) = broker.crash_and_restart(command, SLOW_FSYNC);
    let mut client = Client::connect(broker.address);
    client.consume(&partition, 3);
    client.transact(&partition);
    let trace = broker.stop();
    assert_eq!(invariants::journal_files(&killed).len(), 1);
    invariants::recovery(&killed, &trace)?;
    assert_eq!(invariants::acknowledgements(&trace, Guarantee::Fsynced)?, 3);
    invariants::checkpoints(&trace)
}

/// Enough data to roll the journal file and several segments.
pub(crate) fn rollover(command: &[&str]) -> Result<(), String> {
    const MEGABYTES: usize = 70;
    let broker = TracedBroker::start(command, &[], SLOW_FSYNC);
    let mut client = Client::connect(broker.address);
    let partition = client.create_topic(1, &[("segment.bytes", "20000000")]);
    assert!((0..MEGABYTES).all(|_| client.produce(&partition, 1_000_000)));
    let trace = broker.stop();
    assert_eq!(invariants::journal_files(&trace).len(), 2);
    assert_eq!(
        invariants::acknowledgements(&trace, Guarantee::Fsynced)?,
        1 + MEGABYTES
    );
    invariants::checkpoints(&trace)
}

/// Another thread writes a large response. It arrives whole, and the connection continues after it.
pub(crate) fn large_responses(command: &[&str]) -> Result<(), String> {
    let broker = TracedBroker::start(command, &[], SLOW_FSYNC);
    let mut client = Client::connect(broker.address);
    let partition = client.create_topic(1, &[]);
    for written in 1..=3 {
        if !client.produce(&partition, 300_000) {
            return Err(format!("Produce {written} failed"));
        }
        let read = client.count_batches(&partition)?;
        if read != written {
            return Err(format!("Fetch returned {read} of {written} batches"));
        }
    }
    let trace = broker.stop();
    assert!(invariants::reads(&trace)? >= 3);
    Ok(())
}

/// Compaction replaces segments, twice.
pub(crate) fn compaction(command: &[&str]) -> Result<(), String> {
    let broker = TracedBroker::start(command, &["log.cleaner.backoff.ms=1"], SLOW_FSYNC);
    let mut client = Client::connect(broker.address);
    let partition = client.create_topic(
        1,
        &[
            ("cleanup.policy", "compact"),
            ("max.compaction.lag.ms", "1"),
        ],
    );
    for last_offset in [2, 5] {
        assert_eq!(client.produce_until_failure(&partition, 3), 3);
        client.await_compaction(&partition, last_offset);
    }
    let trace = broker.stop();
    assert!(invariants::swaps(&trace)? >= 2);
    invariants::checkpoints(&trace)
}

/// One fdatasync fails. A retry would succeed, as on Linux, which marks the unwritten pages clean.
pub(crate) fn failed_journal_fsync(command: &[&str]) -> Result<(), String> {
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
