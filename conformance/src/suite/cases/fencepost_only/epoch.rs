//! Epoch exhaustion, starting from a seeded transaction log.

use super::{Case, fencepost_case};
use crate::suite::context::{Abort, Commit, SendMode};
use crate::suite::steps::{broker, compare, coordinator, setup};

const LAST: i16 = i16::MAX - 1;
const END: &str = "KIP-98, KIP-360: producer IDs rotate before their epochs run out";

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "epochs/01",
        "init-at-32766-rotates",
        END,
        "At epoch 32766, a request with the current epoch or none gets a new producer ID; other epochs are rejected.",
        |s| {
            for expected in [None, Some(LAST), Some(LAST - 1), Some(0)] {
                coordinator::init(s)?;
                broker::raise_epochs(s, LAST)?;
                let earlier = s.at(0);
                match expected {
                    None => drop(coordinator::init(s)?),
                    Some(epoch) => drop(coordinator::init_expecting(s, s.at(epoch))?),
                }
                compare::transaction(s)?;
                // The previous producer ID is valid only at its last epoch, not at the new ID's epoch.
                coordinator::init_expecting(s, earlier)?;
                compare::transaction(s)?;
            }
            Ok(())
        },
    ),
    fencepost_case(
        "epochs/02",
        "bump-to-32766",
        END,
        "The bump from 32765 to 32766 is ordinary and can be retried.",
        |s| {
            coordinator::init(s)?;
            broker::raise_epochs(s, LAST - 1)?;
            let before = s.me();
            coordinator::init_expecting(s, before)?;
            coordinator::init_expecting(s, before)?;
            compare::transaction(s)?;
            setup::begin(s)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            let last = s.me();
            coordinator::init_expecting(s, last)?;
            coordinator::init_expecting(s, last)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "epochs/03",
        "end-v5-at-32766-rotates",
        "KAFKA-18660, KAFKA-20090: the response carries the new producer ID",
        "EndTxn v5 at epoch 32766 writes markers at 32767 and returns a new producer ID at epoch 0, as does a retry.",
        |s| {
            if !s.features.accepts_tv2() {
                return Ok(());
            }
            for (result, other) in [(Commit, Abort), (Abort, Commit)] {
                coordinator::init(s)?;
                broker::raise_epochs(s, LAST)?;
                setup::begin(s)?;
                let before = s.me();
                coordinator::end(s, 5, before, result)?;
                setup::settle(s)?;
                coordinator::end(s, 5, before, other)?;
                coordinator::end(s, 5, before, result)?;
                compare::all(s)?;
                s.topics.select(0);
                broker::restart(s, false)?;
                coordinator::end(s, 5, before, result)?;
                setup::begin(s)?;
                coordinator::end(s, 5, s.me(), Abort)?;
                setup::settle(s)?;
                compare::log(s)?;
            }
            Ok(())
        },
    ),
    fencepost_case(
        "epochs/04",
        "fence-at-32766",
        "KAFKA-20090: fencing at the last epoch rotates the producer ID, or reserves 32767 for the coordinator",
        "A new instance aborts a transaction that is open at epoch 32766 and gets a new producer ID.",
        |s| {
            coordinator::init(s)?;
            broker::raise_epochs(s, LAST)?;
            setup::begin(s)?;
            coordinator::init(s)?;
            setup::settle(s)?;
            coordinator::init(s)?;
            compare::all(s)?;
            s.topics.select(0);
            setup::begin(s)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "epochs/05",
        "only-abort-at-32767",
        "KAFKA-20090: at 32767 a transaction can be aborted and not be committed",
        "A transaction that was fenced to epoch 32767 can only be aborted, at that epoch.",
        |s| {
            for result in [Commit, Abort] {
                coordinator::init(s)?;
                setup::begin(s)?;
                broker::raise_epochs(s, i16::MAX)?;
                coordinator::end(s, s.features.end_version(), s.me(), result)?;
                setup::settle(s)?;
                compare::all(s)?;
                s.topics.select(0);
                coordinator::init(s)?;
                setup::settle(s)?;
                coordinator::init(s)?;
                compare::all(s)?;
                s.topics.select(0);
            }
            Ok(())
        },
    ),
    fencepost_case(
        "epochs/06",
        "timeout-at-32766",
        "KAFKA-20090: the coordinator's own abort at the last epoch",
        "A transaction at epoch 32766 times out, and the next instance gets a new producer ID.",
        |s| {
            coordinator::init(s)?;
            broker::raise_epochs(s, LAST)?;
            setup::begin(s)?;
            // The first timeout check after a restart may have no producer ID block.
            broker::advance_ms(s, 60_001)?;
            broker::advance_to_next_timeout_check(s)?;
            setup::await_time_out(s)?;
            coordinator::init(s)?;
            compare::all(s)?;
            s.topics.select(0);
            setup::begin(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "epochs/07",
        "retry-after-fencing-is-rejected",
        "KIP-360: a fenced instance's request is not a retry",
        "After fencing has bumped the epoch, a retry of the earlier request is rejected.",
        |s| {
            coordinator::init(s)?;
            let first = s.me();
            coordinator::init_expecting(s, first)?;
            setup::begin(s)?;
            s.set_mode(SendMode::Once);
            coordinator::init(s)?;
            s.set_mode(SendMode::Retrying);
            setup::settle(s)?;
            compare::transaction(s)?;
            coordinator::init_expecting(s, first)?;
            compare::transaction(s)
        },
    ),
];
