//! The cause of a violation and its usual fix. Each needs evidence from the run; without any, there is no advice.
//!
//! A cause alone is no violation: Flink, for one, is exactly-once although it commits offsets outside its transactions.

use crate::experiment::Experiment;
use crate::fault::{Fault, Kind, Step};
use crate::files;
use crate::outcome::Observation;
use crate::report::Run;
use crate::situation::Situation;
use crate::violation::{Violation, ViolationKind};

/// What the requests of a failed run show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    UnhandledError,
    LocalState,
    StaleAfterReturn,
    RestoresTooLittle,
    ReadsBeforeFencing,
    ReadsAbortedInput,
    ReadsAbortedState,
    IgnoresFailedSend,
    CommitsOnShutdown,
    NoRewind,
    NoRollback,
    IgnoresPendingOffsets,
    RereadsPendingOffsets,
    NoGeneration,
    ChangingTransactionalId,
    UnfencedWriter,
    SeparateDatabaseWrite,
    RelayRepublishes,
    RelayMarksEarly,
    PlainBesideTransaction,
    NoTransactions,
    OffsetsOutsideTransaction,
    OffByOne,
    NoOffsets,
    ResendsAfterTimeout,
    OffsetsInOtherTransaction,
    CommitsUnfetched,
    StateInMemory,
    StateNotRestored,
    UncommittedInput,
    StaleRecords,
}

/// Adds the cause and the fix to a run's violations. `usual` is a run without faults.
pub(crate) fn diagnose(
    run: &mut Run,
    faults: &[Fault],
    failed: &Observation,
    usual: &Observation,
    experiment: &Experiment,
) {
    let Some(cause) = cause(&run.violations, faults, failed, usual, experiment) else {
        return;
    };
    run.violations.extend(cause.violation());
    run.fix = Some(cause.fix());
}

/// The first cause, in order of specificity, that fits both the damage and the requests.
fn cause(
    violations: &[Violation],
    faults: &[Fault],
    failed: &Observation,
    usual: &Observation,
    experiment: &Experiment,
) -> Option<Cause> {
    use Cause::*;
    let has = |kind| violations.iter().any(|it| it.kind == kind);
    let (lost, duplicated) = (
        has(ViolationKind::LostOutput),
        has(ViolationKind::DuplicateOutput),
    );
    let surplus = duplicated || has(ViolationKind::UnexpectedOutput);
    let (only_lost, only_surplus, output) = (lost && !surplus, surplus && !lost, lost || surplus);
    let effects = has(ViolationKind::ExternalEffect);

    let (trace, conduct, inputs) = (&failed.trace, &failed.trace.conduct, &experiment.inputs);
    let kind_is = |test: fn(Kind) -> bool| faults.iter().any(|it| test(it.kind));
    let (reassigned, restarted) = (kind_is(Kind::reassigns_partitions), trace.has_restarted());
    let in_doubt = faults
        .iter()
        .any(|it| it.kind.hides_response() && it.step == Some(Step::EndTxn));
    let (transactional, commits_plainly) = (
        trace.has_sent(Step::EndTxn),
        trace.has_sent(Step::OffsetCommit),
    );
    let (is_relay, commits) = (inputs.is_empty(), !trace.committed.is_empty());
    let records = || violations.iter().flat_map(|it| &it.records);
    let plain = trace
        .plain
        .keys()
        .any(|topic| records().any(|it| it.starts_with(&format!("{topic}: "))));
    let state_topics = || {
        trace
            .produced
            .keys()
            .filter(|it| !experiment.outputs.contains(it))
    };
    let lag = &usual.progress.lag;
    let has_uncommitted = !lag.is_empty() || inputs.iter().any(|it| !trace.has_committed(it));
    // An application that holds offsets back rebuilds its state from its input.
    let has_lost_memory = restarted
        && commits
        && !has_uncommitted
        && kind_is(|it| it == Kind::Kill)
        && files::snapshot(&files::state(failed.directory.path())).is_empty();
    let restored_early = (reassigned || restarted)
        && kind_is(|it| it == Kind::DelayedMarker)
        && state_topics().any(|it| trace.has_fetched(it));

    #[rustfmt::skip]
    let causes = [
        (UnhandledError, has(ViolationKind::NoProgress) && !conduct.surfaced_errors.is_empty()),
        (LocalState, (output || effects) && trace.reached.contains(&Situation::LostDir)),
        (ReadsAbortedInput, (output || effects) && kind_is(|it| it == Kind::AbortedInput)
            && inputs.iter().any(|it| trace.read_uncommitted.contains(it))),
        (IgnoresFailedSend, only_lost && conduct.ignored_failed_send),
        (CommitsOnShutdown, lost && kind_is(|it| it == Kind::Sigterm) && commits_plainly && !usual.trace.has_sent(Step::OffsetCommit)),
        (RestoresTooLittle, is_relay && output && restored_early),
        (ReadsBeforeFencing, surplus && faults.iter().any(|it| it.kind == Kind::Takeover && it.step == Some(Step::InitProducerId))),
        (RelayRepublishes, is_relay && only_surplus && (restarted || in_doubt)),
        (RelayMarksEarly, is_relay && only_lost),
        (PlainBesideTransaction, plain && transactional),
        (NoTransactions, plain && !transactional),
        (OffsetsOutsideTransaction, output && commits_plainly && transactional),
        (ReadsAbortedState, output && restarted && state_topics().any(|it| trace.read_uncommitted.contains(it))),
        (PlainBesideTransaction, output && transactional && state_topics().any(|it| trace.plain.contains_key(it) && trace.has_fetched(it))),
        (IgnoresPendingOffsets, surplus && kind_is(|it| it == Kind::PendingOffsets) && conduct.fetched_unstable_offsets),
        (RereadsPendingOffsets, surplus && kind_is(|it| it == Kind::DelayedMarker) && conduct.fetched_unstable_offsets),
        (NoGeneration, only_surplus && reassigned && trace.has_joined && trace.details().lacks_generation),
        (ChangingTransactionalId, only_surplus && reassigned && !trace.has_joined && trace.owners.len() > usual.trace.owners.len()),
        (CommitsUnfetched, (lost || effects) && (conduct.committed_unfetched || usual.trace.conduct.committed_unfetched)),
        (RestoresTooLittle, output && restored_early),
        (StaleAfterReturn, (surplus || effects) && trace.reached.contains(&Situation::Return) && faults.iter().all(|it| it.step.is_none())),
        (UnfencedWriter, effects && reassigned && !commits),
        (SeparateDatabaseWrite, effects && commits),
        (OffByOne, only_surplus && restarted && !lag.is_empty() && lag.values().all(|it| *it == 1)),
        (NoOffsets, only_surplus && restarted && transactional && !commits),
        (UncommittedInput, only_surplus && restarted && has_uncommitted),
        (ResendsAfterTimeout, only_surplus && in_doubt),
        (OffsetsInOtherTransaction, only_surplus && restarted && conduct.committed_without_offsets),
        (NoRewind, only_lost && conduct.continued_after_abort),
        (NoRollback, surplus && conduct.continued_after_abort && !restarted),
        (StateInMemory, lost && has_lost_memory && state_topics().next().is_none()),
        (StateNotRestored, (lost || has(ViolationKind::UnexpectedOutput)) && has_lost_memory
            && state_topics().next().is_some() && !state_topics().any(|it| trace.has_fetched(it))),
        (StaleRecords, duplicated && !lost && reassigned && transactional && trace.has_joined),
    ];
    causes.into_iter().find(|it| it.1).map(|it| it.0)
}

impl Cause {
    fn violation(self) -> Option<Violation> {
        let (kind, message) = match self {
            Self::ReadsAbortedInput => (
                ViolationKind::AbortedInput,
                "the input was fetched with read_uncommitted",
            ),
            Self::CommitsOnShutdown | Self::OffsetsOutsideTransaction => (
                ViolationKind::OffsetsOutsideTransaction,
                "offsets were committed outside a transaction",
            ),
            Self::NoRewind => (
                ViolationKind::OffsetsPastAbortedWork,
                "offsets were committed past aborted work",
            ),
            _ => return None,
        };
        Some(Violation::new(kind, message))
    }

    #[rustfmt::skip]
    fn fix(self) -> &'static str {
        match self {
            Self::UnhandledError => "After an abortable error, abort and rewind. After a fatal error, exit, or replace the producer and rewind.",
            Self::LocalState => "The application relies on files under {dir}. Rebuild them from a changelog when they are missing; if {dir} is durable, omit --lose-dir.",
            Self::RestoresTooLittle => "State was restored while the previous owner's commit had no marker yet. Initialize the producer first, and read the topic up to its high watermark, not its last stable offset.",
            Self::ReadsBeforeFencing => "Another instance worked before this one had initialized its producer. Initialize the producer first, and only then read the position and the state.",
            Self::StaleAfterReturn => "A partition came back after another instance had processed it. Discard the position, records and state of a revoked partition, and load them again on assignment.",
            Self::ReadsAbortedInput => "Set isolation.level=read_committed on the consumer.",
            Self::ReadsAbortedState => "The application reads its own topic with read_uncommitted. Restore state with isolation.level=read_committed.",
            Self::IgnoresFailedSend => "The application went on after a rejected Produce. Check the result of every send, and abort or retry.",
            Self::CommitsOnShutdown => "The application sent OffsetCommit after SIGTERM. On shutdown, commit or abort the transaction, and do not commit the consumer's position.",
            Self::NoRewind => "After an abort, seek to the committed offsets (or the beginning) and roll back state derived from the aborted records.",
            Self::NoRollback => "The application went on after an abort. Roll back the state derived from the aborted records, or exit.",
            Self::IgnoresPendingOffsets => "The new owner fetched offsets without require_stable (KIP-447). Use a client that sets it, with isolation.level=read_committed.",
            Self::RereadsPendingOffsets => "Offsets were fetched without require_stable (KIP-447), and a commit returns before its offsets are visible. Fetch them with a read_committed consumer, or keep the position in memory.",
            Self::NoGeneration => "TxnOffsetCommit had no group generation. Pass the consumer's current group metadata with the offsets (KIP-447).",
            Self::ChangingTransactionalId => "The consumer is in no group and the instances had different transactional IDs, so nothing fenced the old one. Use the same transactional.id for the same partitions, or subscribe and pass the group metadata (KIP-447).",
            Self::CommitsUnfetched => "Offsets were committed past records that the application had not fetched. Commit the last processed offset plus one.",
            Self::StateNotRestored => "The application writes a topic besides its output, and did not read it after the restart. If that is its changelog, restore the state from it on assignment.",
            Self::UnfencedWriter => "The partitions were reassigned, and Kafka cannot fence a database write. In each database transaction, check that the stored offset is the one you expect.",
            Self::SeparateDatabaseWrite => "The offsets are committed to Kafka, apart from the external write. Make that write idempotent and finish it first, or store the offsets in the same database transaction.",
            Self::RelayRepublishes => "The relay published rows again. Write its position in the same Kafka transaction; or, if consumers deduplicate, test with --compare distinct.",
            Self::RelayMarksEarly => "Mark a row as sent only after Kafka has acknowledged it, or its transaction has committed.",
            Self::PlainBesideTransaction => "Some records were produced outside the transaction. Send them with the transactional producer.",
            Self::NoTransactions => "The output was produced outside a transaction. Write it and the offsets in one transaction; or, if consumers deduplicate, test with --compare distinct.",
            Self::OffsetsOutsideTransaction => "Set enable.auto.commit=false, and commit offsets only with sendOffsetsToTransaction.",
            Self::OffByOne => "Each partition's last record stays uncommitted. Commit the last processed offset plus one.",
            Self::NoOffsets => "The transactions have no offsets. Add them with sendOffsetsToTransaction.",
            Self::UncommittedInput => "Some processed input stays uncommitted. Add the offsets of every topic and partition to the transaction.",
            Self::ResendsAfterTimeout => "A commit that timed out may have succeeded. Retry the commit, or restart from the committed offsets; do not resend.",
            Self::OffsetsInOtherTransaction => "A transaction committed output without offsets. Commit both in the same transaction.",
            Self::StateInMemory => "Offsets were committed for records whose results were not yet in a topic or under {dir}. Commit only the offsets of finished records; or, if the application keeps state, write it to a changelog topic in the transaction and restore it on assignment.",
            Self::StaleRecords => "Records were processed again around a reassignment. Take the group metadata when you poll, and discard polled records when fenced or revoked.",
        }
    }
}
