//! Every broker setting that takes effect, one file per area.

mod authentication;
mod authorization;
mod cluster;
mod groups;
mod log;
mod network;
mod topics;
mod transactions;

use super::key::{Definition, Key};

const AREAS: &[&[Definition]] = &[
    network::ALL,
    authentication::ALL,
    cluster::ALL,
    log::ALL,
    topics::ALL,
    transactions::ALL,
    groups::ALL,
    authorization::ALL,
];
const COUNT: usize = {
    let (mut area, mut count) = (0, 0);
    while area < AREAS.len() {
        count += AREAS[area].len();
        area += 1;
    }
    count
};

/// Every setting that takes effect.
pub const KEYS: &[Key] = &{
    let mut keys = [AREAS[0][0].key; COUNT];
    let (mut area, mut filled) = (0, 0);
    while area < AREAS.len() {
        let mut index = 0;
        while index < AREAS[area].len() {
            keys[filled + index] = AREAS[area][index].key;
            index += 1;
        }
        filled += index;
        area += 1;
    }
    keys
};

pub(super) fn find(name: &str) -> Option<&'static Definition> {
    AREAS
        .iter()
        .copied()
        .flatten()
        .find(|it| it.key.name == name)
}

/// A TLS or SASL setting, which a listener can override.
pub(super) fn find_authentication(name: &str) -> Option<&'static Definition> {
    authentication::ALL.iter().find(|it| it.key.name == name)
}
