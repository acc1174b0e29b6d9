//! One operation or failure in an otherwise healthy cluster of three nodes.

mod discovery;
pub(super) mod disks;
mod fixture;
mod membership;
mod retention;

use fencepost_storage::Random;

use crate::swarm::pick;

pub(super) fn check(random: &mut Random) {
    let checks = [
        discovery::check_routing,
        discovery::check_departure,
        discovery::check_departure,
        discovery::check_isolation,
        membership::check_removal,
        membership::check_replacement,
        membership::check_recovery,
        retention::check,
    ];
    pick(random, &checks)(&mut fixture::Cluster::new(random), random);
}
