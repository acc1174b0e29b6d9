//! The example queries shown to users. Each is also a test.

/// A query with its expected result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Example {
    /// The query.
    pub asks: &'static str,
    /// Its description.
    pub description: &'static str,
    /// The scenario that it runs in, under `transaction.version` 2.
    pub scenario: &'static str,
    /// Whether a matching trace exists.
    pub found: bool,
}

const fn yes(
    condition: &'static str,
    description: &'static str,
    scenario: &'static str,
) -> Example {
    Example {
        asks: condition,
        description,
        scenario,
        found: true,
    }
}

const fn never(
    condition: &'static str,
    description: &'static str,
    scenario: &'static str,
) -> Example {
    Example {
        found: false,
        ..yes(condition, description, scenario)
    }
}

/// An example of every form of query.
pub const EXAMPLES: &[Example] = &[
    yes(
        "p0 last stable offset < high watermark forever and id 0 CompleteCommit",
        "a partition hangs although the commit is complete",
        "leaderless",
    ),
    yes(
        "its commit is acknowledged, and a consumer skipped it",
        "a commit is lost",
        "leaderless",
    ),
    never(
        "P0's abort is acknowledged and a consumer received P0",
        "an aborted record is read",
        "timer-once",
    ),
    yes(
        "id 0 epoch >= 32766",
        "a producer ID runs out of epochs",
        "exhaustion",
    ),
    yes(
        "coordinator/0 id 0 Ongoing and id 0 CompleteAbort",
        "a deposed coordinator has a stale cache",
        "election",
    ),
    yes(
        "in the end P Fatal",
        "a producer ends with a fatal error",
        "zombie",
    ),
    yes(
        "P EndTxn is rejected with PRODUCER_FENCED",
        "a request is rejected",
        "zombie",
    ),
    yes(
        "timeout happened and P0's commit is acknowledged",
        "a transaction commits despite a timeout",
        "timer",
    ),
    yes(
        "ever p0 has an open transaction, and p0 has an abort marker of P0",
        "an abort with records",
        "timer-once",
    ),
    never(
        "always p0 log end = 0 and p0 has data",
        "records in an empty log",
        "timer-once",
    ),
    never("S2 is violated", "a property is violated", "timer-once"),
    yes(
        "reader/0 position > 0 and not p0 log end > 2",
        "a consumer reads before the third record is written",
        "reader-once",
    ),
    yes(
        "group committed offset > 0 or group generation > 1",
        "offsets are committed",
        "offsets-election",
    ),
];
