//! Simulates the first seeds of a single broker, a cluster and shards. `tests/coverage/run` measures which code they reach.

use fencepost_simulation::{cluster, single};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

// One thread: several would contend for the coverage counters, and lose counts.
fn main() {
    for seed in 0..300 {
        let outcome = single::simulate(&single::Plan::new(seed), None);
        assert_eq!(outcome.violations, [], "--seed {seed}");
    }
    for (shards, nodes, seeds) in [(1, 3, 40), (2, 1, 40), (2, 3, 10)] {
        for seed in 0..seeds {
            let outcome = cluster::simulate(&cluster::Plan::sharded(seed, shards, nodes));
            let flags = format!("--shards {shards} --nodes {nodes} --seed {seed}");
            assert_eq!(outcome.violations, [], "{flags}");
        }
    }
}
