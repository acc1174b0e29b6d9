//! Injects faults into source files, each behind a run-time switch.
//!
//! A function with faults keeps its original body and gets one copy per fault, so an edit may change any lines.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::ops::Range;

use crate::edit::{Function, locate};
use crate::table::{Edit, Fault, List};

/// A range of lines and its replacement.
type Change<'a> = (Range<usize>, &'a [String]);
/// The changes to a file, by function and fault.
type Changed<'a> = BTreeMap<Function, BTreeMap<&'a str, Vec<Change<'a>>>>;

/// Returns the text of `file` with its faults injected.
///
/// # Errors
/// As [`locate`].
pub(crate) fn switched(file: &str, text: &str, faults: &[Fault]) -> Result<String, String> {
    let lines: Vec<&str> = text.lines().collect();
    let mut changed = Changed::new();
    for fault in faults {
        for edit in fault.edits.iter().filter(|it| it.file == file) {
            let change = |error| format!("{}: {error}", fault.name);
            let (function, edited) = locate(&lines, edit).map_err(change)?;
            let Edit { after, .. } = edit;
            let of_function = changed.entry(function).or_default();
            let of_fault = of_function.entry(fault.name.as_str()).or_default();
            of_fault.push((edited, after));
        }
    }
    let mut out = String::new();
    let mut at = 0;
    for (function, faults) in changed {
        push(&mut out, &lines[at..function.head]);
        // A function that reads a run-time switch cannot be `const`.
        let head = lines[function.head].replacen("const fn", "fn", 1);
        push(&mut out, &[head.as_str()]);
        push(&mut out, &lines[function.head + 1..=function.opens]);
        let candidates = faults
            .keys()
            .map(|fault| format!("fencepost::fault::Fault::{fault}"));
        let candidates = Vec::from_iter(candidates).join(", ");
        let _ = writeln!(out, "match fencepost::fault::among(&[{candidates}]) {{");
        for (fault, changes) in faults {
            let _ = writeln!(out, "Some(fencepost::fault::Fault::{fault}) => {{");
            push(&mut out, &body(&lines, function.body(), changes));
            push(&mut out, &["}"]);
        }
        push(&mut out, &["_ => {"]);
        push(&mut out, &lines[function.body()]);
        push(&mut out, &["}", "}"]);
        at = function.closes;
    }
    push(&mut out, &lines[at..]);
    Ok(out)
}

fn push(out: &mut String, lines: &[&str]) {
    for line in lines {
        out.push_str(line);
        out.push('\n');
    }
}

/// A function's body with a fault's changes.
fn body<'a>(lines: &[&'a str], body: Range<usize>, mut changes: Vec<Change<'a>>) -> Vec<&'a str> {
    changes.sort_by_key(|(edited, _)| edited.start);
    let mut changed = Vec::new();
    let mut at = body.start;
    for (edited, after) in changes {
        changed.extend(&lines[at..edited.start]);
        changed.extend(after.iter().map(String::as_str));
        at = edited.end;
    }
    changed.extend(&lines[at..body.end]);
    changed
}

/// Generates the copy's `fault` module: the enum of faults and the thread-local switch.
pub(crate) fn module(faults: &[Fault]) -> String {
    let mut out = format!(
        "{}\nconst COUNT: usize = {};\n\n\
         #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]\npub enum Fault {{\n",
        include_str!("../found/switch.rs"),
        faults.len()
    );
    for fault in faults {
        let _ = writeln!(out, "    /// {}\n    {},", fault.description, fault.name);
    }
    out.push_str("}\n\nimpl Fault {\n");
    for listed in List::ALL {
        list(&mut out, listed, faults);
    }
    function(&mut out, "description", "What is wrong.", faults, |it| {
        &it.description
    });
    function(&mut out, "bug", "Where it has occurred.", faults, |it| {
        &it.bug
    });
    function(&mut out, "kind", "What kind of bug.", faults, |it| &it.kind);
    out.push_str("}\n");
    out
}

fn list(out: &mut String, list: List, faults: &[Fault]) {
    let name = format!("{list:?}").to_uppercase();
    let _ = writeln!(out, "    pub const {name}: &[Self] = &[");
    for fault in faults.iter().filter(|it| it.list == list) {
        let _ = writeln!(out, "        Self::{},", fault.name);
    }
    out.push_str("    ];\n\n");
}

fn function(out: &mut String, name: &str, doc: &str, faults: &[Fault], of: fn(&Fault) -> &String) {
    let _ = writeln!(
        out,
        "    /// {doc}\n    pub fn {name}(self) -> &'static str {{"
    );
    out.push_str("        match self {\n");
    for fault in faults {
        let _ = writeln!(out, "            Self::{} => {:?},", fault.name, of(fault));
    }
    out.push_str("        }\n    }\n");
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table;

    #[test]
    fn a_function_has_a_body_for_each_fault_and_its_own() {
        let text = "const fn answer() -> u8 {\n    1\n}\n";
        let faults = table::read(
            "# Kind\nWrong -\n  Says.\n  a.rs\n    - 1\n    + 2\n",
            table::CORES,
        );
        let switched =
            switched("src/a.rs", text, &faults.expect("a table")).expect("the line is unique");
        let wanted = "fn answer() -> u8 {\n\
                      match fencepost::fault::among(&[fencepost::fault::Fault::Wrong]) {\n\
                      Some(fencepost::fault::Fault::Wrong) => {\n2\n}\n\
                      _ => {\n    1\n}\n}\n}\n";
        assert_eq!(switched, wanted);
    }
}
