//! The input of every application, and the check of its output.
//!
//! The Nth occurrence of a word is the line `WORD N`. An application that copies lines and one that emits each word's
//! running count must therefore both output exactly their input.

use std::collections::{BTreeMap, BTreeSet};

/// Words that every round repeats.
pub(crate) const HOT_WORDS: usize = 10;
/// Words that only [`Words::All`] has. Their counts must survive in old changelog segments and checkpoints.
pub(crate) const COLD_WORDS: usize = 200;

/// The words of one round of input.
#[derive(Clone, Copy)]
pub(crate) enum Words {
    Hot,
    /// Cold words alternate with hot ones, so that compaction removes part of a batch.
    All,
}

/// The input so far.
#[derive(Default)]
pub(crate) struct Workload {
    counts: BTreeMap<String, usize>,
    lines: BTreeSet<String>,
}

impl Workload {
    /// The next lines of input.
    pub(crate) fn round(&mut self, words: Words) -> Vec<String> {
        let hot = |index: usize| format!("hot{}", index % HOT_WORDS);
        let pair = |index| [format!("cold{index}"), hot(index)];
        let words: Vec<_> = match words {
            Words::Hot => (0..HOT_WORDS).map(hot).collect(),
            Words::All => (0..COLD_WORDS).flat_map(pair).collect(),
        };
        words.iter().map(|word| self.next_line(word)).collect()
    }

    fn next_line(&mut self, word: &str) -> String {
        let count = self.counts.entry(word.to_owned()).or_default();
        *count += 1;
        let line = format!("{word} {count}");
        self.lines.insert(line.clone());
        line
    }

    pub(crate) fn records(&self) -> usize {
        self.lines.len()
    }

    /// How many lines `output` lacks. Panics on a line that further output cannot put right.
    pub(crate) fn missing_from(&self, output: &str) -> usize {
        let mut seen = BTreeSet::new();
        for line in output.lines() {
            assert!(self.lines.contains(line), "`{line}` is not in the input");
            assert!(seen.insert(line), "`{line}` is in the output twice");
        }
        self.lines.len() - seen.len()
    }
}

fn missing_from(output: &str) -> usize {
    let mut workload = Workload::default();
    workload.round(Words::Hot);
    workload.missing_from(output)
}

#[test]
fn lost_records_are_counted() {
    assert_eq!(missing_from("hot3 1\nhot0 1\n"), HOT_WORDS - 2);
}

#[test]
#[should_panic(expected = "twice")]
fn a_duplicate_is_a_violation() {
    missing_from("hot0 1\nhot1 1\nhot0 1\n");
}

#[test]
#[should_panic(expected = "not in the input")]
fn a_record_counted_twice_is_a_violation() {
    missing_from("hot0 1\nhot0 2\n");
}
