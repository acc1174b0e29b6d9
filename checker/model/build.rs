//! Locates the built-in traces, and rebuilds when they change.

use std::path::Path;

fn main() {
    // `traces` is a link, which `cargo package` replaces with the files. A checkout may lack symbolic links.
    let traces = match Path::new("traces").is_dir() {
        true => "traces",
        false => "../../tests/traces",
    };
    println!("cargo::rustc-env=FENCEPOST_TRACES={traces}");
    println!("cargo::rerun-if-changed={traces}");
}
