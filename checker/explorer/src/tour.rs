//! The tour: a few built-in traces, from a plain commit to epoch exhaustion.

use fencepost_model::exit::Failure;
use fencepost_model::traces::Trace;
use std::path::Path;

/// A stop of the tour.
pub(crate) struct Stop {
    /// The title of the stop.
    pub title: &'static str,
    /// Two sentences about it.
    pub description: &'static str,
    /// The step that they discuss, at which it opens.
    pub step: usize,
    /// The name of its built-in trace.
    trace: &'static str,
}

/// The stops, in order.
pub(crate) const STOPS: [Stop; 10] = [
    Stop {
        title: "A commit",
        description: "The producer has written to two partitions, and now commits with EndTxn. Press Next: the coordinator logs its \
               decision and responds, a marker goes to each partition, and the last stable offset advances.",
        step: 22,
        trace: "tour/1_commit.trace",
    },
    Stop {
        title: "An abort",
        description: "Nothing is deleted: the records stay in the log, followed by an abort marker. A read_committed consumer fetches \
         them with the list of aborted transactions, and skips them.",
        step: 18,
        trace: "tour/2_abort.trace",
    },
    Stop {
        title: "A late EndTxn",
        description: "Under transaction.version 1, consecutive transactions share a producer epoch. A delayed duplicate of EndTxn can \
         therefore commit the next transaction when it is half written (KAFKA-17754).",
        step: 45,
        trace: "tour/3_late_end_txn_tv1.trace",
    },
    Stop {
        title: "The same under version 2",
        description: "Each EndTxn bumps the producer epoch. The delayed duplicate carries the old epoch and is rejected.",
        step: 43,
        trace: "tour/4_late_end_txn_tv2.trace",
    },
    Stop {
        title: "A zombie is fenced",
        description: "A second instance calls InitProducerId and gets the next epoch. Requests of the first instance \
               that are still in flight are rejected.",
        step: 14,
        trace: "tour/5_zombie.trace",
    },
    Stop {
        title: "The coordinator fails over",
        description: "The new coordinator loads the transaction log. It finds a prepared transaction that is not complete, and \
               sends its markers.",
        step: 24,
        trace: "tour/6_fail_over.trace",
    },
    Stop {
        title: "What Kafka 4.4.0 still gets wrong",
        description: "A partition has no leader when its marker is due, and the marker is dropped (KAFKA-20734). The commit was \
         acknowledged, but one of its records never becomes visible.",
        step: 22,
        trace: "kafka/S1_leaderless_tv2.trace",
    },
    Stop {
        title: "Epoch exhaustion",
        description: "A producer's last epoch is 32766, so this commit moves it from producer ID 42 to 73. NextProducerId holds 73 \
               while the marker still needs 42. PrevProducerId then keeps 42, so that a retry of the commit is recognized.",
        step: 30,
        trace: "tour/8_last_epoch.trace",
    },
    Stop {
        title: "Two-phase commit at the last epoch",
        description: "KIP-939's overflow example begins with a transaction at 42/32766, which must keep that ID and epoch. Each \
               instance that resumes it after a crash gets NextProducerId instead: 73/0, then 73/1.",
        step: 15,
        trace: "tour/9_two_phase_takeover.trace",
    },
    Stop {
        title: "Three producer IDs in one commit",
        description: "After 32,767 such restarts, the client commits with 73/32766. The markers carry 42/32767, the client \
               continues with 85/0, and PrevProducerId 73 lets the coordinator recognize a retry of the EndTxn.",
        step: 9,
        trace: "tour/10_two_phase_overflow.trace",
    },
];

/// The stop of this number, from 1.
pub(crate) fn stop(number: usize) -> Option<&'static Stop> {
    STOPS.get(number.checked_sub(1)?)
}

impl Stop {
    pub(crate) fn trace(&self) -> Result<Trace, Failure> {
        Trace::read(Path::new(self.trace))
    }
}
