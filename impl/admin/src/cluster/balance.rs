//! Chooses the shards' leaders, so that hosts lead as evenly as possible, with the fewest transfers that achieve it.
//!
//! This is a minimum-cost assignment, solved by successive shortest paths. A greedy choice is not enough: relieving one host
//! may take a chain of transfers through others.

use std::collections::BTreeMap;

/// The hosts that can lead a shard. The first is that of its current leader.
pub(super) type Candidates<'a> = Vec<&'a str>;

/// Shards with their new hosts. Each but the first leaves the host that its predecessor goes to.
#[derive(Clone)]
struct Chain<'a> {
    steps: Vec<(usize, &'a str)>,
    added_transfers: i32,
}

/// The host that should lead each shard.
pub(super) fn plan<'a>(shards: &[Candidates<'a>]) -> Vec<&'a str> {
    let mut assigned = Vec::new();
    for candidates in shards {
        let load = |host| assigned.iter().filter(|it| **it == host).count();
        let best = cheapest_chains(shards, &assigned)
            .into_iter()
            .min_by_key(|(host, chain)| (load(*host), chain.added_transfers));
        assigned.push(candidates[0]);
        for (shard, host) in best.into_iter().flat_map(|(_, chain)| chain.steps) {
            assigned[shard] = host;
        }
    }
    assigned
}

/// For each host, the cheapest way to assign the next shard so that only this host gains a leader (Bellman-Ford).
///
/// `assigned` is optimal, so no cycle saves a transfer, and the search ends.
fn cheapest_chains<'a>(
    shards: &[Candidates<'a>],
    assigned: &[&'a str],
) -> BTreeMap<&'a str, Chain<'a>> {
    let transfers = |shard: usize, host: &str| i32::from(shards[shard][0] != host);
    let next = assigned.len();
    let direct = |host| Chain {
        steps: vec![(next, host)],
        added_transfers: transfers(next, host),
    };
    let mut chains: BTreeMap<_, _> = shards[next].iter().map(|it| (*it, direct(*it))).collect();
    let mut has_improved = true;
    while std::mem::take(&mut has_improved) {
        for (shard, from) in assigned.iter().enumerate() {
            let Some(chain) = chains.get(from).cloned() else {
                continue;
            };
            for to in &shards[shard] {
                let added_transfers =
                    chain.added_transfers + transfers(shard, to) - transfers(shard, from);
                if chains
                    .get(to)
                    .is_none_or(|it| added_transfers < it.added_transfers)
                {
                    let steps = [&chain.steps[..], &[(shard, *to)]].concat();
                    chains.insert(
                        *to,
                        Chain {
                            steps,
                            added_transfers,
                        },
                    );
                    has_improved = true;
                }
            }
        }
    }
    chains
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOSTS: [&str; 4] = ["a", "b", "c", "d"];

    /// The hosts' loads in descending order, then the number of transfers.
    fn cost(shards: &[Candidates<'_>], assigned: &[&str]) -> ([usize; 4], usize) {
        let mut loads = HOSTS.map(|host| assigned.iter().filter(|it| **it == host).count());
        loads.sort_unstable_by(|a, b| b.cmp(a));
        let moved = shards
            .iter()
            .zip(assigned)
            .filter(|(it, host)| it[0] != **host);
        (loads, moved.count())
    }

    /// Every way to pick one item from each list.
    fn product<T: Clone>(lists: &[Vec<T>]) -> Vec<Vec<T>> {
        lists.iter().fold(vec![Vec::new()], |prefixes, list| {
            let extended = prefixes.iter().flat_map(|prefix| {
                list.iter()
                    .map(|it| [prefix, std::slice::from_ref(it)].concat())
            });
            extended.collect()
        })
    }

    #[test]
    fn the_plan_is_as_good_as_the_best_of_all_assignments() {
        for (count, layouts) in [
            (4, "a b c ab ba ac ca bc cb abc bac cab"),
            (5, "a ab bc cd dba cab"),
        ] {
            let hosts = |layout: &'static str| layout.split_inclusive(|_| true).collect();
            let layouts: Vec<Candidates<'_>> = layouts.split(' ').map(hosts).collect();
            for shards in product(&vec![layouts; count]) {
                let (all, planned) = (product(&shards), plan(&shards));
                assert!(all.contains(&planned), "{shards:?}: {planned:?}");
                let best = all.iter().map(|it| cost(&shards, it)).min();
                assert_eq!(Some(cost(&shards, &planned)), best, "{shards:?}");
            }
        }
    }

    #[test]
    fn a_chain_of_transfers_passes_through_the_most_shards_that_a_cluster_can_have() {
        let hosts: Vec<_> = (0..64).map(|it| it.to_string()).collect();
        let mut shards: Vec<_> = hosts.windows(2).map(|it| vec![&*it[0], &*it[1]]).collect();
        shards.push(vec!["0"]);
        assert_eq!(plan(&shards), [&hosts[1..], &hosts[..1]].concat());
    }
}
