//! The mutant catalogue, in the order of the mutation plan. Each mutant's edit and checks are in the file for its part
//! of the protocol.

mod add_partitions_to_txn;
mod client;
mod completion;
mod consumer;
mod end_txn;
mod fetch;
mod group;
mod init_producer_id;
mod limits;
mod log;
mod overflow;
mod partition;
mod storage;

use super::plan::Plan;
use fencepost_spec::rules::ProtocolRules;

/// An edit of the correct rules.
#[derive(Clone, Copy, Debug)]
pub struct Mutant {
    /// Its ID, such as `M01a`.
    pub id: &'static str,
    /// The public bug that it reproduces, such as `B01`.
    pub bug: &'static str,
    /// The bug, in one sentence.
    pub description: &'static str,
    edit: fn(&mut ProtocolRules),
    /// The checks to run, with their expected results.
    pub plans: &'static [Plan],
}

impl Mutant {
    /// Injects the bug.
    pub fn apply(&self, rules: &mut ProtocolRules) {
        (self.edit)(rules);
    }
}

/// Every mutant.
pub const MUTANTS: &[Mutant] = &[
    end_txn::M01A,
    end_txn::M01B,
    end_txn::M01C,
    partition::M02,
    partition::M03,
    partition::M04,
    partition::M04B,
    partition::M05,
    partition::M06A,
    init_producer_id::M07,
    log::M08,
    add_partitions_to_txn::M09A,
    completion::M09B,
    completion::M10,
    completion::M12,
    log::M13A,
    log::M13B,
    add_partitions_to_txn::M14A,
    add_partitions_to_txn::M14B,
    partition::M14C,
    end_txn::M16A,
    end_txn::M16A_TV2,
    end_txn::M16B,
    end_txn::M16B_TV2,
    end_txn::M17,
    end_txn::M17_TV2,
    init_producer_id::M19A,
    init_producer_id::M19B,
    end_txn::M19C,
    end_txn::M19D,
    overflow::M19E,
    overflow::M19F,
    overflow::M19G,
    overflow::M19H,
    init_producer_id::M20,
    limits::M21,
    client::M22,
    group::M23A,
    group::M23B,
    group::M24A,
    group::M24B,
    group::M24C,
    group::M25,
    group::M26,
    group::M28,
    completion::M29,
    partition::M31,
    partition::M32A,
    storage::M32B,
    partition::M33,
    storage::M35A,
    storage::M35B,
    fetch::M36A,
    fetch::M36B,
    fetch::M36C,
    fetch::M36D,
    fetch::M36E,
    fetch::M37A,
    fetch::M37B,
    storage::M39A,
    limits::M39B,
    partition::M40,
    client::M41A,
    client::M41B,
    client::M41C,
    client::M42,
    client::M44,
    client::M45A,
    client::M45B,
    client::M45C,
    client::M46,
    client::M47,
    limits::M49,
    client::M50,
    add_partitions_to_txn::M55,
    log::M57,
    log::M60,
    completion::M61,
    completion::M62,
    limits::M62B,
    partition::M66A,
    init_producer_id::M66B,
    group::M68,
    log::M70,
    partition::M72,
    log::M85,
    partition::M91,
    fetch::X10,
    log::X13,
    log::M08_M05,
    completion::M10_M31,
    init_producer_id::M14D_B51,
    init_producer_id::M14D,
    end_txn::M16A_COMMIT,
    end_txn::M17_M46,
    group::M70B,
    group::X14,
    group::X15,
    fetch::M37C,
    consumer::M86,
    consumer::M92,
    consumer::M93A,
    consumer::M93B,
    consumer::M93C,
    consumer::M93D,
    consumer::X16,
    group::X17,
    end_txn::M01A_M05,
];
