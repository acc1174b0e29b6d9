//! Finds the function that an edit changes.
//!
//! Sources are formatted by rustfmt, so indentation shows where a function ends.

use std::ops::Range;

use crate::table::Edit;

/// The line numbers of a function in a source file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Function {
    /// The line with `fn`.
    pub head: usize,
    /// The line that ends with the opening brace.
    pub opens: usize,
    /// The line of the closing brace.
    pub closes: usize,
}

impl Function {
    /// The lines between its braces.
    pub(crate) const fn body(self) -> Range<usize> {
        self.opens + 1..self.closes
    }
}

/// Locates an edit. Returns the enclosing function and the edited lines.
///
/// # Errors
/// If the edit's lines do not occur exactly once in the file, or are outside any function.
pub(crate) fn locate(lines: &[&str], edit: &Edit) -> Result<(Function, Range<usize>), String> {
    let shown = || format!("impl/{}:\n{}", edit.file, edit.before.join("\n"));
    let found: Vec<usize> = (0..lines.len())
        .filter(|at| starts_with(&lines[*at..], &edit.before))
        .collect();
    let [start] = found[..] else {
        let times = found.len();
        return Err(format!(
            "found {times} times instead of once in {}",
            shown()
        ));
    };
    let edited = start..start + edit.before.len();
    let function = function_around(lines, &edited);
    function
        .map(|function| (function, edited))
        .ok_or_else(|| format!("in no function: {}", shown()))
}

fn starts_with(lines: &[&str], before: &[String]) -> bool {
    lines.len() >= before.len() && before.iter().zip(lines).all(|(a, b)| a == b.trim())
}

fn function_around(lines: &[&str], edited: &Range<usize>) -> Option<Function> {
    let head = (0..edited.start).rev().find(|at| is_head(lines[*at]))?;
    let margin = indentation(lines[head]);
    let at_margin = |at: &usize| indentation(lines[*at]) == margin;
    let opens = (head..lines.len())
        .filter(at_margin)
        .find(|at| lines[*at].ends_with('{'))?;
    let closes = (opens + 1..lines.len())
        .filter(at_margin)
        .find(|at| lines[*at].trim() == "}")?;
    let function = Function {
        head,
        opens,
        closes,
    };
    let inside = opens < edited.start && edited.end <= closes;
    inside.then_some(function)
}

fn is_head(line: &str) -> bool {
    let words = line.trim_start();
    let before = words.split("fn ").next().unwrap_or_default();
    before.len() < words.len()
        && before
            .split_whitespace()
            // `pub(in crate::node)` contains a space.
            .all(|word| {
                matches!(word, "const" | "async") || word.starts_with("pub") || word.ends_with(')')
            })
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "\
const LIMIT: u8 = 1;

impl Core {
    pub(in crate::core) fn first(&self) -> u8 {
        1
    }

    fn second<T>(
        &self,
        it: T,
    ) -> u8
    where
        T: Copy,
    {
        if true {
            2
        } else {
            1
        }
    }
}
";

    fn located(before: &[&str]) -> Result<(Function, Range<usize>), String> {
        let lines: Vec<&str> = SOURCE.lines().collect();
        let edit = Edit {
            file: "src/core.rs".to_owned(),
            before: before.iter().map(|it| (*it).to_owned()).collect(),
            after: Vec::new(),
        };
        locate(&lines, &edit)
    }

    #[test]
    fn an_edit_belongs_to_the_function_around_it() {
        let second = Function {
            head: 7,
            opens: 13,
            closes: 19,
        };
        assert_eq!(located(&["2"]), Ok((second, 15..16)));
    }

    #[test]
    fn missing_or_repeated_lines_are_named_with_their_file() {
        for (before, times) in [("3", 0), ("1", 2)] {
            let error = located(&[before]).expect_err("it is not unique");
            let wanted =
                format!("found {times} times instead of once in impl/src/core.rs:\n{before}");
            assert_eq!(error, wanted);
        }
    }

    #[test]
    fn a_constant_has_no_switch() {
        let error = located(&["const LIMIT: u8 = 1;"]).expect_err("it is in no function");
        assert!(
            error.starts_with("in no function: impl/src/core.rs"),
            "{error}"
        );
    }
}
