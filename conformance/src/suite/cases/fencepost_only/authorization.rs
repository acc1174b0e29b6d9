//! Authorization.

use super::{Case, fencepost_case};
use crate::suite::context::Commit;
use crate::suite::loopback::{FaultCommand, Rights};
use crate::suite::steps::{
    compare, coordinator, setup,
    unmodelled::{self, Api},
};
use fencepost::coordinator::Authorization;

const NOTHING: Rights = Rights {
    all: Authorization::Denied,
    two_phase: Authorization::Denied,
};
const NO_TWO_PHASE: Rights = Rights {
    all: Authorization::Allowed,
    two_phase: Authorization::Denied,
};

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "rights/01",
        "unauthorized-requests",
        "KIP-98, KIP-939: authorization comes first",
        "Unauthorized requests are rejected; two-phase commit needs its own permission and setting.",
        |s| {
            setup::empty(s, 1)?;
            s.faults.apply(FaultCommand::Grant(NOTHING))?;
            for api in [
                Api::Init,
                Api::Add,
                Api::AddOffsets,
                Api::End,
                Api::Describe,
            ] {
                unmodelled::expect_error(s, api, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED")?;
            }
            s.faults.apply(FaultCommand::Grant(NO_TWO_PHASE))?;
            unmodelled::init_two_phase_rejected(s, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED")?;
            coordinator::init(s)?;
            s.faults.apply(FaultCommand::Grant(Rights::ALL))?;
            s.faults.apply(FaultCommand::TwoPhase(false))?;
            unmodelled::init_two_phase_rejected(s, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED")?;
            s.faults.apply(FaultCommand::TwoPhase(true))?;
            coordinator::init_two_phase(s, false)?;
            compare::transaction(s)
        },
    ),
    fencepost_case(
        "rights/02",
        "tv2-requests-at-tv0",
        "observed on Kafka 4.4.0 (conformance/answers/README.md, D6)",
        "At transaction.version 0, TV2 requests that need an append are rejected; TV1 requests succeed.",
        |s| {
            if s.features.accepts_tv2() {
                return Ok(());
            }
            setup::empty(s, 1)?;
            for api in [Api::AddByBroker, Api::ProduceTv2, Api::Stage(5)] {
                unmodelled::expect_error(s, api, "UNSUPPORTED_VERSION")?;
            }
            compare::transaction(s)?;
            setup::begin(s)?;
            unmodelled::expect_error(s, Api::EndTv2, "UNSUPPORTED_VERSION")?;
            coordinator::verify(s, 4, s.me())?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "rights/03",
        "keep-prepared-needs-tv2",
        "KIP-939: keepPreparedTxn requires transaction.version 2",
        "Below transaction.version 2, a new instance cannot resume a prepared transaction.",
        |s| {
            if s.features.is_tv2() {
                return Ok(());
            }
            setup::ongoing(s, 1)?;
            unmodelled::init_keep_prepared_rejected(s, "UNSUPPORTED_VERSION")?;
            compare::transaction(s)
        },
    ),
];
