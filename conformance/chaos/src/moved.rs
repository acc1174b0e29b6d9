//! Recognizes records that the application has sent to a dead-letter topic after an error.

use std::collections::BTreeMap;

use itertools::Itertools;

use crate::compare::Difference;

#[derive(Debug)]
pub(crate) struct Moved {
    pub(crate) description: String,
    /// False if other records have changed too, as the later results of an aggregation do.
    pub(crate) is_only_difference: bool,
}

impl Moved {
    /// A dead letter may hold the input, or wrap it, so records are counted and not compared. `diverted` has the counts of the
    /// topics that are not compared.
    pub(crate) fn find(
        difference: &Difference,
        diverted: &BTreeMap<String, usize>,
    ) -> Option<Self> {
        let per_topic = |records: &[String]| {
            let topics = records.iter().filter_map(|it| it.split_once(": "));
            topics.map(|it| it.0.to_owned()).counts()
        };
        let lost = per_topic(&difference.lost);
        let (changed, mut gained): (BTreeMap<_, _>, BTreeMap<_, _>) =
            per_topic(&difference.unexpected)
                .into_iter()
                .partition(|it| lost.contains_key(&it.0));
        gained.extend(diverted.clone());
        // One dead letter stands for a record in each output topic.
        let (missing, letters) = (*lost.values().max()?, gained.values().sum::<usize>());
        (letters >= missing && difference.duplicated.is_empty()).then(|| Self {
            description: format!(
                "after an error, records moved from {:?} (-{missing}) to the dead-letter topic {:?} (+{letters})",
                lost.keys().sorted().format(", "),
                gained.keys().format(", ")
            ),
            is_only_difference: changed.is_empty(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_missing_record_needs_a_dead_letter() {
        let records = |text: &str| text.split(',').map(String::from).collect_vec();
        for (actual, diverted, expected) in [
            ("out: 1,dead: 2,dead: 3", 0, Some(true)),
            ("out: 1", 2, Some(true)),
            ("out: 1,dead: 2", 0, None),
            ("out: 1,out: 1", 2, None),
            ("out: 1,out: 4,out: 5", 0, None),
            ("out: 1,out: 4", 2, Some(false)),
        ] {
            let difference =
                Difference::between(&records("out: 1,out: 2,out: 3"), &records(actual));
            let moved = Moved::find(&difference, &[("errors".to_owned(), diverted)].into());
            assert_eq!(moved.map(|it| it.is_only_difference), expected, "{actual}");
        }
    }
}
