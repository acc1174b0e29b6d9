//! A `console` block: commands after `$ `, each followed by its output, in which a line `...` stands for any lines.

/// Each command with the output that is shown for it.
pub(crate) fn commands(block: &str) -> Vec<(String, String)> {
    let mut commands: Vec<(String, String)> = Vec::new();
    for line in block.lines() {
        match (line.strip_prefix("$ "), commands.last_mut()) {
            (Some(command), _) => commands.push((command.to_owned(), String::new())),
            (None, Some((command, _))) if command.ends_with('\\') => {
                *command += &format!("\n{line}")
            }
            (None, Some((_, output))) => *output += &format!("{line}\n"),
            (None, None) => {}
        }
    }
    commands
}

/// Whether `shown` is `actual`, apart from omitted lines, durations and spacing.
pub(crate) fn is_excerpt(shown: &str, actual: &str) -> bool {
    matches(&comparable(shown), &comparable(actual))
}

/// Words, not lines, because a longer duration can move a line break.
fn comparable(text: &str) -> Vec<&str> {
    let mut words = Vec::from_iter(text.split_whitespace());
    for at in 1..words.len() {
        if ["s", "ms"].contains(&words[at].trim_end_matches(['.', ',', ';', ')'])) {
            words[at - 1] = "DURATION";
        }
    }
    words
}

fn matches(shown: &[&str], actual: &[&str]) -> bool {
    let Some(gap) = shown.iter().position(|word| *word == "...") else {
        return shown == actual;
    };
    actual.starts_with(&shown[..gap])
        && (gap..=actual.len()).any(|end| matches(&shown[gap + 1..], &actual[end..]))
}

#[test]
fn only_marked_lines_and_durations_may_differ() {
    let actual = "one\ntwo\nOK: 5 states in 0.3 s\n";
    assert!(is_excerpt("one\n...\nOK: 5 states in 12.0 s\n", actual));
    assert!(!is_excerpt("one\nOK: 5 states in 0.3 s\n", actual));
    assert!(!is_excerpt("...\nOK: 6 states in 0.3 s\n", actual));
    assert!(!is_excerpt("one\n", actual));
}
