//! The population of mutants, and a seeded sample of it.

use std::collections::{BTreeSet, HashMap};

use crate::site::{Site, sites};

/// The mutated code by area. The first matching prefix counts.
pub(crate) const AREAS: [(&str, &[&str]); 4] = [
    ("state machines", &["impl/src/"]),
    (
        "replication",
        &[
            "impl/cluster/src/",
            "impl/broker/src/cluster/",
            "impl/broker/src/shards/",
            "impl/storage/src/replica/",
        ],
    ),
    (
        "handlers",
        &[
            "impl/broker/src/api/",
            "impl/broker/src/commit/",
            "impl/broker/src/metadata_log/",
            "impl/broker/src/node/",
            "impl/broker/src/state/",
        ],
    ),
    (
        "storage",
        &["impl/storage/src/", "impl/broker/src/maintenance/"],
    ),
];

/// Tests, conversions for earlier releases, the simulator's disk and generator, and the system calls that its disk replaces.
const SKIPPED: [&str; 7] = [
    "/tests/",
    "tests.rs",
    "/compat",
    "/sim_disk/",
    "storage/src/random.rs",
    "storage/src/disk.rs",
    "storage/src/bulk_sync.rs",
];

#[derive(Clone, Debug)]
pub(crate) struct Mutant {
    /// Depends on the file, function and text, so that it survives edits elsewhere.
    pub id: u64,
    pub area: &'static str,
    pub file: String,
    pub site: Site,
    /// The mutated source text, on one line.
    pub text: String,
}

pub(crate) fn area(file: &str) -> Option<&'static str> {
    if !file.ends_with(".rs") || SKIPPED.iter().any(|it| file.contains(it)) {
        return None;
    }
    let mut areas = AREAS.iter();
    let area = areas.find(|(_, prefixes)| prefixes.iter().any(|it| file.starts_with(it)));
    area.map(|(name, _)| *name)
}

/// FNV-1a with the finalizer of SplitMix64. The standard library's hash may change between releases.
fn hash(text: &str) -> u64 {
    let hash = text.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
    });
    let hash = (hash ^ (hash >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let hash = (hash ^ (hash >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    hash ^ (hash >> 31)
}

/// Every mutant of a file.
pub(crate) fn mutants(area: &'static str, file: &str, source: &str) -> syn::Result<Vec<Mutant>> {
    let mut occurrences = HashMap::<String, usize>::new();
    let mutant = |site: Site| {
        let text = Vec::from_iter(source[site.bytes.clone()].split_whitespace()).join(" ");
        let key = format!("{file} {} {} {text}", site.function, site.operator.name());
        let occurrence = occurrences.entry(key.clone()).or_default();
        *occurrence += 1;
        Mutant {
            id: hash(&format!("{key} {occurrence}")),
            area,
            file: file.to_owned(),
            site,
            text,
        }
    };
    Ok(sites(source)?.into_iter().map(mutant).collect())
}

/// A uniform sample without replacement, in source order.
pub(crate) fn draw(
    mut population: Vec<Mutant>,
    seed: u64,
    count: usize,
    excluded: &BTreeSet<u64>,
) -> Vec<Mutant> {
    population.retain(|it| !excluded.contains(&it.id));
    population.sort_by_cached_key(|it| hash(&format!("{seed} {}", it.id)));
    population.truncate(count);
    population.sort_by_cached_key(|it| (it.file.clone(), it.site.bytes.start, it.id));
    population
}
