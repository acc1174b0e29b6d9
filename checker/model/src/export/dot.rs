//! A run as a path in Graphviz's language.

use crate::traces::Execution;
use crate::traces::text::cycle;
use std::fmt::Write;

/// The path: a node for each state with what changed, an edge for each step. A lasso's last state leads back to the equal one,
/// number `loop_start`.
pub fn dot(run: &Execution, description: &str, loop_start: Option<usize>) -> String {
    let mut text = String::from("digraph trace {\n  node [shape=box, fontname=\"sans-serif\"];\n");
    let _ = writeln!(text, "  label=\"{}\";", quote(description));
    text.push_str("  s0 [label=\"start\"];\n");
    for (i, step) in run.steps.iter().enumerate() {
        let changes = Vec::from_iter(run.effects(i).iter().map(|effect| quote(effect)));
        let to = i + 1;
        let _ = writeln!(text, "  s{to} [label=\"{}\"];", changes.join("\\l") + "\\l");
        let _ = writeln!(
            text,
            "  s{i} -> s{to} [label=\"{to}. {}\"];",
            quote(&step.line.to_string())
        );
    }
    if let Some(start) = loop_start {
        let last = run.steps.len();
        let _ = writeln!(
            text,
            "  s{last} -> s{start} [style=dashed, label=\"{}\"];",
            cycle(start, last)
        );
    }
    text.push_str("}\n");
    text
}

fn quote(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"")
}
