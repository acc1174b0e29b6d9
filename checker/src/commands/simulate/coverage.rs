//! Prints what a simulation has reached.

use fencepost_simulation::CoverageItems;
use itertools::izip;

/// The names of the items in each category, such as `Fetch 4-9,12` for API versions.
fn names(items: &CoverageItems) -> [Vec<String>; 4] {
    let apis = items.api_versions.iter().map(|(api, versions)| {
        let runs = versions.chunk_by(|a, b| a + 1 == *b).map(|run| match run {
            [first, .., last] => format!("{first}-{last}"),
            _ => run[0].to_string(),
        });
        format!("{api} {}", Vec::from_iter(runs).join(","))
    });
    let owned = |names: &[&str]| names.iter().map(ToString::to_string).collect();
    [
        apis.collect(),
        owned(&items.journal_entries),
        owned(&items.faults),
        owned(&items.behaviours),
    ]
}

/// A line for each category with what was reached, and one with what was missed, if anything.
pub(super) fn text(reached: &CoverageItems, missed: &CoverageItems) -> String {
    let categories = ["API versions", "Journal entries", "Faults", "Behaviours"];
    let mut text = String::new();
    for (category, reached, missed) in izip!(categories, names(reached), names(missed)) {
        for (verb, names) in [("reached", reached), ("missed", missed)] {
            if !names.is_empty() {
                text += &format!("{category} {verb}: {}\n", names.join(", "));
            }
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_printed_as_ranges_and_empty_categories_are_omitted() {
        let (mut reached, mut missed) = (CoverageItems::default(), CoverageItems::default());
        reached
            .api_versions
            .insert("Fetch".to_owned(), vec![4, 5, 6, 12]);
        missed.faults.push("kill");
        let expected = "API versions reached: Fetch 4-6,12\nFaults missed: kill\n";
        assert_eq!(text(&reached, &missed), expected);
    }
}
