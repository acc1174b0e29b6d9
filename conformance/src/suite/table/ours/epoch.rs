//! Epoch exhaustion, starting from a seeded transaction log.

use super::{Case, ours};
use crate::suite::stage::{Abort, Commit, Manner};

const LAST: i16 = i16::MAX - 1;
const END: &str = "KIP-98, KIP-360: producer IDs rotate before their epochs run out";

pub(super) const CASES: &[Case] = &[
    ours(
        "epochs/01",
        "init-at-32766-rotates",
        END,
        "At epoch 32766, a request with the current epoch or none gets a new producer ID; other epochs are rejected.",
        |s| {
            for expected in [None, Some(LAST), Some(LAST - 1), Some(0)] {
                s.init()?;
                s.raise_epochs(LAST)?;
                let earlier = s.at(0);
                match expected {
                    None => drop(s.init()?),
                    Some(epoch) => drop(s.init_expecting(s.at(epoch))?),
                }
                s.describe()?;
                // The previous producer ID is valid only at its last epoch, not at the new ID's epoch.
                s.init_expecting(earlier)?;
                s.describe()?;
            }
            Ok(())
        },
    ),
    ours(
        "epochs/02",
        "bump-to-32766",
        END,
        "The bump from 32765 to 32766 is ordinary and can be retried.",
        |s| {
            s.init()?;
            s.raise_epochs(LAST - 1)?;
            let before = s.me();
            s.init_expecting(before)?;
            s.init_expecting(before)?;
            s.describe()?;
            s.begin()?;
            s.end(4, s.me(), Commit)?;
            s.settle()?;
            let last = s.me();
            s.init_expecting(last)?;
            s.init_expecting(last)?;
            s.compare_all()
        },
    ),
    ours(
        "epochs/03",
        "end-v5-at-32766-rotates",
        "KAFKA-18660, KAFKA-20090: the response carries the new producer ID",
        "EndTxn v5 at epoch 32766 writes markers at 32767 and returns a new producer ID at epoch 0, as does a retry.",
        |s| {
            if !s.takes_tv2() {
                return Ok(());
            }
            for (result, other) in [(Commit, Abort), (Abort, Commit)] {
                s.init()?;
                s.raise_epochs(LAST)?;
                s.begin()?;
                let before = s.me();
                s.end(5, before, result)?;
                s.settle()?;
                s.end(5, before, other)?;
                s.end(5, before, result)?;
                s.compare_all()?;
                s.partition = 0;
                s.restart_broker(false)?;
                s.end(5, before, result)?;
                s.begin()?;
                s.end(5, s.me(), Abort)?;
                s.settle()?;
                s.read()?;
            }
            Ok(())
        },
    ),
    ours(
        "epochs/04",
        "fence-at-32766",
        "KAFKA-20090: fencing at the last epoch rotates the producer ID, or reserves 32767 for the coordinator",
        "A new instance aborts a transaction that is open at epoch 32766 and gets a new producer ID.",
        |s| {
            s.init()?;
            s.raise_epochs(LAST)?;
            s.begin()?;
            s.init()?;
            s.settle()?;
            s.init()?;
            s.compare_all()?;
            s.partition = 0;
            s.begin()?;
            s.end(4, s.me(), Commit)?;
            s.settle()?;
            s.compare_all()
        },
    ),
    ours(
        "epochs/05",
        "only-abort-at-32767",
        "KAFKA-20090: at 32767 a transaction can be aborted and not be committed",
        "A transaction that was fenced to epoch 32767 can only be aborted, at that epoch.",
        |s| {
            for result in [Commit, Abort] {
                s.init()?;
                s.begin()?;
                s.raise_epochs(i16::MAX)?;
                s.end(s.end_version(), s.me(), result)?;
                s.settle()?;
                s.compare_all()?;
                s.partition = 0;
                s.init()?;
                s.settle()?;
                s.init()?;
                s.compare_all()?;
                s.partition = 0;
            }
            Ok(())
        },
    ),
    ours(
        "epochs/06",
        "timeout-at-32766",
        "KAFKA-20090: the coordinator's own abort at the last epoch",
        "A transaction at epoch 32766 times out, and the next instance gets a new producer ID.",
        |s| {
            s.init()?;
            s.raise_epochs(LAST)?;
            s.begin()?;
            // The first timeout check after a restart may have no producer ID block.
            s.pass_ms(60_001)?;
            s.await_time_out()?;
            s.init()?;
            s.compare_all()?;
            s.partition = 0;
            s.begin()?;
            s.compare_all()
        },
    ),
    ours(
        "epochs/07",
        "retry-after-fencing-is-rejected",
        "KIP-360: a fenced instance's request is not a retry",
        "After fencing has bumped the epoch, a retry of the earlier request is rejected.",
        |s| {
            s.init()?;
            let first = s.me();
            s.init_expecting(first)?;
            s.begin()?;
            s.put(Manner::Once);
            s.init()?;
            s.put(Manner::Insisting);
            s.settle()?;
            s.describe()?;
            s.init_expecting(first)?;
            s.describe()
        },
    ),
];
