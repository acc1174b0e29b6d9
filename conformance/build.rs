//! Runs two more tests at a time than there are cores, because most tests of this package wait for a broker or a timeout.
//!
//! Cargo passes `rustc-env` variables to the package's test processes. `--test-threads` takes precedence.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    println!("cargo::rustc-env=RUST_TEST_THREADS={}", cores + 2);
}
