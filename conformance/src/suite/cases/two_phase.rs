//! Two-phase commit (KIP-939).

use super::*;
use crate::suite::context::{Abort, Commit};
use crate::suite::steps::{compare, coordinator, setup};

const KIP_939: &str = "KIP-939: two-phase commit";
const INIT_6: Need = api!(InitProducerId, 6);

pub(super) const CASES: &[Case] = &[
    core(
        "2pc/01",
        "enable-gives-an-identity",
        &[INIT_6],
        KIP_939,
        "InitProducerId with enable2Pc returns an ordinary producer ID and epoch.",
        |s| coordinator::init_two_phase(s, false).map(drop),
    )
    .at(Level::TwoPhase),
    core(
        "2pc/02",
        "without-keep-the-transaction-is-aborted",
        &[INIT_6, ADD_3, PRODUCE_11],
        KIP_939,
        "Without keepPreparedTxn an open two-phase transaction is aborted.",
        |s| {
            coordinator::init_two_phase(s, false)?;
            setup::begin(s)?;
            coordinator::init_two_phase(s, false)?;
            setup::settle(s)?;
            compare::log(s)
        },
    )
    .at(Level::TwoPhase),
    core(
        "2pc/03",
        "keep-then-commit",
        &[INIT_6, ADD_3, PRODUCE_11, END_5, TV2],
        KIP_939,
        "keepPreparedTxn keeps the transaction and returns a new epoch, which can commit it.",
        |s| {
            coordinator::init_two_phase(s, false)?;
            setup::begin(s)?;
            coordinator::init_two_phase(s, true)?;
            coordinator::end(s, 5, s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)
        },
    )
    .at(Level::TwoPhase),
    core(
        "2pc/04",
        "keep-then-abort",
        &[INIT_6, ADD_3, PRODUCE_11, END_5, TV2],
        KIP_939,
        "keepPreparedTxn keeps the transaction and returns a new epoch, which can abort it.",
        |s| {
            coordinator::init_two_phase(s, false)?;
            setup::begin(s)?;
            coordinator::init_two_phase(s, true)?;
            coordinator::end(s, 5, s.me(), Abort)?;
            setup::settle(s)?;
            compare::log(s)
        },
    )
    .at(Level::TwoPhase),
];
