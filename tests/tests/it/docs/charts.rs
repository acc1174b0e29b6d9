//! `docs/charts/` holds the SVG export of each trace in `tests/traces/kafka/`.

use std::process::Command;
use std::{env, fs};

use fencepost_tests::program::{program, root};

#[test]
fn charts_are_current() {
    for entry in fs::read_dir(root().join("tests/traces/kafka")).expect("the traces") {
        let trace = entry.expect("a trace").path();
        let chart = root()
            .join("docs/charts")
            .join(trace.file_name().expect("a name"))
            .with_extension("svg");
        let output = Command::new(program())
            .args(["export", "--format", "svg"])
            .arg(&trace)
            .output()
            .expect("the program runs");
        assert!(output.status.success(), "{output:?}");
        if env::var_os("FENCEPOST_UPDATE_DOCS").is_some() {
            fs::write(&chart, &output.stdout).expect("a writable chart");
        }
        assert!(
            fs::read(&chart).is_ok_and(|it| it == output.stdout),
            "{chart:?} is out of date; rerun this test with FENCEPOST_UPDATE_DOCS=1"
        );
    }
}
