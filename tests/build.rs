//! Runs four more tests at a time than there are cores, because many tests of this package wait for elections and timeouts.
//!
//! Cargo passes `rustc-env` variables to the package's test processes, and has no other per-package setting for them.
//! `src/cpu.rs` limits the tests that need the CPU. `--test-threads` and `RUST_TEST_THREADS` take precedence.

fn main() {
    println!("cargo::rerun-if-env-changed=RUST_TEST_THREADS");
    if std::env::var_os("RUST_TEST_THREADS").is_none() {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        println!("cargo::rustc-env=RUST_TEST_THREADS={}", cores + 4);
    }
}
