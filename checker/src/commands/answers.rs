//! `fencepost answers`: the recorded responses of Apache Kafka 4.4.0, by test session.

use crate::args::Answers;
use fencepost_conformance::answers::{Answer, CLUSTERS, Cluster, Standing};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::{bold, print_list, print_text};
use fencepost_spec::spelling::did_you_mean;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::iter;

#[derive(Serialize)]
struct Line {
    transaction_version: i16,
    brokers: u8,
    #[serde(flatten)]
    answer: Answer,
}

/// Runs the command.
pub(super) fn run(args: &Answers, json: bool) -> Result<Exit, Failure> {
    let is_selected = |cluster: &&Cluster| cluster.transaction_version == args.transaction_version;
    let clusters: Vec<&Cluster> = CLUSTERS.iter().filter(is_selected).collect();
    if args.words.is_empty() && !args.differing && !json {
        print_text(&contents(args.transaction_version, &clusters))?;
        return Ok(Exit::AsExpected);
    }
    let sessions = clusters
        .iter()
        .flat_map(|cluster| cluster.stories().into_iter().map(|it| (*cluster, it)));
    let mut found: Vec<(&Cluster, Vec<Answer>)> = sessions.collect();
    let words = Word::all(&args.words, found.iter().map(|(_, session)| session));
    found.retain(|(_, session)| matches_all(&words, args.differing, session));
    if found.is_empty() {
        return Err(Failure::Usage(nothing(&args.words, &clusters)));
    }
    let (mut lines, mut text) = (Vec::new(), String::new());
    for (cluster, session) in found {
        text += &session_text(cluster, &session);
        lines.extend(session.into_iter().map(|answer| Line {
            transaction_version: cluster.transaction_version,
            brokers: cluster.brokers,
            answer,
        }));
    }
    print_list(json, true, "answers", &lines, |_| text + LEGEND)
}

/// Explains an empty result: either a word matches no response (with a spelling suggestion), or no response matches all words.
fn nothing(words: &[String], clusters: &[&Cluster]) -> String {
    let responses = clusters.iter().flat_map(|it| it.stories().concat());
    let texts: Vec<_> = responses
        .map(|it| [it.area, it.before, it.request, it.answered].join(" "))
        .collect();
    let is_part = |it: char| it.is_ascii_alphanumeric() || it == '_';
    let known = texts.iter().flat_map(|text| text.split(|it| !is_part(it)));
    let known = BTreeSet::from_iter(known);
    let has = |word: &&String| {
        let word = word.to_lowercase();
        known.iter().any(|it| it.to_lowercase().contains(&word))
    };
    match words.iter().find(|word| !has(word)) {
        Some(word) => format!(
            "no response matches `{word}`; {}",
            did_you_mean(word, known.iter().copied())
        ),
        None => format!(
            "no response matches all of `{}`; `fencepost answers` lists the areas",
            words.join(" ")
        ),
    }
}

/// The legend for the state notation.
const LEGEND: &str = "(P,1) is a producer ID and epoch; [d1 C1] a log with data and a commit marker at epoch 1 (A: abort marker, n: \
 non-transactional); hw the high watermark, lso the last stable offset.\n";

/// A lowercase search term that a line must contain.
struct Word {
    text: String,
    /// Whether to match whole words only, as is done if some line has such a match. `Produce` then does not match
    /// PRODUCER_FENCED.
    alone: bool,
}

impl Word {
    fn all<'a>(
        words: &[String],
        sessions: impl Iterator<Item = &'a Vec<Answer>> + Clone,
    ) -> Vec<Self> {
        let word = |text: &String| {
            let text = text.to_lowercase();
            let alone = sessions
                .clone()
                .any(|session| lines(session).any(|line| is_whole_word(&line, &text)));
            Self { text, alone }
        };
        words.iter().map(word).collect()
    }

    fn is_in(&self, line: &str) -> bool {
        match self.alone {
            true => is_whole_word(line, &self.text),
            false => line.contains(&self.text),
        }
    }
}

/// Whether the line contains the word with no adjacent letter or digit.
fn is_whole_word(line: &str, word: &str) -> bool {
    line.match_indices(word).any(|(at, _)| {
        let (before, after) = (&line[..at], &line[at + word.len()..]);
        !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric)
    })
}

/// The lowercase lines of a test session: area, state, request and response.
fn lines(session: &[Answer]) -> impl Iterator<Item = String> {
    // Omit the request that led to the state: `EndTxn CompleteAbort` searches for an EndTxn sent in that state.
    let first = session[0].before.split(" by ").next().unwrap_or_default();
    let states = iter::once(first).chain(session.iter().map(|it| it.after.as_str()));
    session.iter().zip(states).map(|(it, before)| {
        format!("{} {before} {} {}", it.area, it.request, it.answered).to_lowercase()
    })
}

/// Whether some line of the session contains every word, ignoring case, and is a difference if `differing` is set.
fn matches_all(words: &[Word], differing: bool, session: &[Answer]) -> bool {
    session.iter().zip(lines(session)).any(|(response, line)| {
        let has_words = words.iter().all(|word| word.is_in(&line));
        has_words && (!differing || response.standing() == Standing::Differs)
    })
}

/// The areas, each with its number of responses.
fn contents(transaction_version: i16, clusters: &[&Cluster]) -> String {
    let mut areas: BTreeMap<String, usize> = BTreeMap::new();
    for response in clusters.iter().flat_map(|it| it.stories().concat()) {
        *areas.entry(response.area).or_default() += 1;
    }
    let sum: usize = areas.values().sum();
    let head =
        format!("Apache Kafka 4.4.0 at transaction.version {transaction_version}: {sum} responses");
    let mut text = format!("{}\n\n", bold(&head));
    for (area, count) in areas {
        text += &format!("  {area:<10} {count:>4}\n");
    }
    text.push_str(
        "\nFilter by words of the area, state, request or response:\n  fencepost answers EndTxn v5 CompleteAbort\n  \
         fencepost answers --differing    where Kafka differs from its documentation\n\nEach block uses its own \
         transactional ID. (P,1) is a producer ID and epoch; P, Q and R are IDs in order\nof appearance. In a log, d3 is \
         data, n is non-transactional, and C4 and A4 are markers, each with its\nepoch; hw is the high watermark, lso \
         the last stable offset.\n",
    );
    text
}

/// Formats a test session: the initial state, then each request, its response and the resulting state.
fn session_text(cluster: &Cluster, session: &[Answer]) -> String {
    let mut head = session[0].before.clone();
    if cluster.brokers > 1 {
        head += ", two brokers";
    }
    let mut text = format!("{}\n", bold(&head));
    let wide = |of: fn(&Answer) -> &str| {
        let widths = session.iter().map(|it| of(it).chars().count());
        widths.max().unwrap_or(0)
    };
    let (request, response) = (wide(|it| &it.request), wide(|it| &it.answered));
    for reply in session {
        let line = format!(
            "  {:<request$}  {:<response$}  {}",
            reply.request, reply.answered, reply.after
        );
        text += &format!("{}\n", line.trim_end());
        if reply.standing() == Standing::Differs {
            text += &format!("  {:<request$}  documented: {}\n", "", reply.promised);
        }
    }
    text.push('\n');
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matching_sessions(words: &[&str], differing: bool) -> Vec<Vec<Answer>> {
        let words: Vec<_> = words.iter().map(ToString::to_string).collect();
        let mut sessions = CLUSTERS[0].stories();
        let words = Word::all(&words, sessions.iter());
        sessions.retain(|session| matches_all(&words, differing, session));
        sessions
    }

    #[test]
    fn a_request_name_does_not_match_inside_an_error_name() {
        let found = matching_sessions(&["Produce"], false);
        assert!(!found.is_empty());
        for session in &found {
            let has = |it: &Answer| it.request.contains("Produce") || it.area == "produce";
            assert!(
                session.iter().any(has),
                "{}",
                session_text(&CLUSTERS[0], session)
            );
        }
        // A substring matches if no line contains it as a whole word.
        assert!(!matching_sessions(&["INVALID_PROD"], false).is_empty());
        assert!(matching_sessions(&["nosuch"], false).is_empty());
    }

    #[test]
    fn search_terms_filter_by_request_and_state() {
        let found = matching_sessions(&["endtxn", "v5", "CompleteAbort"], false);
        assert!(!found.is_empty());
        for session in &found {
            let request = |it: &Answer| it.request.starts_with("EndTxn v5");
            assert!(
                session.iter().any(request),
                "{}",
                session_text(&CLUSTERS[0], session)
            );
        }
    }

    #[test]
    fn a_late_commit_after_an_abort_is_among_the_differences() {
        let found = matching_sessions(&["EndTxn", "Commit"], true).concat();
        let later = |it: &Answer| it.promised == "PRODUCER_FENCED (KAFKA-20785)";
        let response = found.iter().find(|it| later(it)).expect("KAFKA-20785");
        assert_eq!(response.answered, "INVALID_TXN_STATE");
    }
}
