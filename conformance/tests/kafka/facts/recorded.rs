//! The responses recorded in `conformance/answers`: one file per cluster, one line per request.

use std::fs;
use std::path::Path;

use fencepost_conformance::answers::HEAD;

/// Compares the lines with those of the file, or writes them there under `FENCEPOST_RECORD=1`.
pub(super) fn compare(file: &str, lines: &[String]) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("answers")
        .join(file);
    if std::env::var_os("FENCEPOST_RECORD").is_some_and(|value| value == "1") {
        let text = format!("{HEAD}\n{}\n", lines.join("\n"));
        fs::write(path, text).expect("the file is writable");
        return;
    }
    let text = fs::read_to_string(path).expect("the recorded responses");
    let kept: Vec<&str> = text.lines().skip(1).collect();
    let mut differences = Vec::new();
    for index in 0..kept.len().max(lines.len()) {
        let was = kept.get(index).copied().unwrap_or("(no line)");
        let is = lines.get(index).map_or("(no line)", String::as_str);
        if was != is {
            differences.push(format!("recorded {was}\nactual   {is}"));
        }
    }
    assert!(
        differences.is_empty(),
        "{file}: {} of {} responses differ from the recorded ones:\n{}",
        differences.len(),
        kept.len(),
        differences[..differences.len().min(20)].join("\n")
    );
}
