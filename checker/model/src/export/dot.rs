//! A run as a path in Graphviz's language.

use crate::traces::Execution;
use crate::traces::text::cycle;
use itertools::Itertools;
use std::fmt::Write;

/// The path: a node for each state with what changed, an edge for each step. A lasso's last state leads back to the equal one,
/// number `loop_start`.
pub fn dot(run: &Execution, description: &str, loop_start: Option<usize>) -> String {
    let mut text = String::from("digraph trace {\n  node [shape=box, fontname=\"sans-serif\"];\n");
    let _ = writeln!(text, "  label=\"{}\";", quote(description));
    text.push_str("  s0 [label=\"start\"];\n");
    for (i, step) in run.steps.iter().enumerate() {
        let changes = run.effects(i).iter().map(|it| quote(it)).join("\\l");
        let (to, action) = (i + 1, quote(&step.line.to_string()));
        let _ = writeln!(text, "  s{to} [label=\"{changes}\\l\"];");
        let _ = writeln!(text, "  s{i} -> s{to} [label=\"{to}. {action}\"];");
    }
    if let Some(start) = loop_start {
        let (last, label) = (run.steps.len(), cycle(start, run.steps.len()));
        text += &format!("  s{last} -> s{start} [style=dashed, label=\"{label}\"];\n");
    }
    text.push_str("}\n");
    text
}

fn quote(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"")
}
