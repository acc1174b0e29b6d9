//! Patterns for case IDs: `*` is any run of characters, `?` any one.

/// Whether `pattern` matches the whole of `text`. A pattern without a slash names an area. `overflow` is another name
/// of the area `epoch`, so that one word selects those runs with and without a broker.
pub(super) fn matches(pattern: &str, text: &str) -> bool {
    if !pattern.contains(['/', '*', '?']) {
        let area = if pattern == "overflow" {
            "epoch"
        } else {
            pattern
        };
        return text.split('/').next() == Some(area);
    }
    wildmatch::WildMatch::new(pattern).matches(text)
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn globs_match_ids_areas_and_wildcards() {
        assert!(matches("end/07", "end/07"));
        assert!(matches("end", "end/07"));
        assert!(matches("overflow", "epoch/02") && !matches("overflow", "end/07"));
        assert!(matches("end/*", "end/07"));
        assert!(matches("*/0?", "end/07"));
        assert!(matches("*d*7*", "end/07"));
        assert!(!matches("end/0", "end/07"));
        assert!(!matches("en", "end/07"));
        assert!(!matches("end/?", "end/07"));
        assert!(!matches("*8", "end/07"));
    }
}
