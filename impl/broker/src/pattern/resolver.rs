//! Resolves subscription regexes to topics, incrementally.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fencepost::group::Topics;
use fencepost::group::consumer::ResolvedRegexes;
use fencepost::types::TopicName;

use super::error::{MAX_BYTES, PatternError};
use super::matcher::{Budget, Pattern};

/// Beyond this the least recently used regexes are evicted; they are resolved again when needed.
const CAPACITY_BYTES: usize = 64 << 20;
/// A request compiles at most four patterns, however many its group has.
const COMPILE_STEPS: usize = Budget::FULL / 4;
/// The cost of a topic apart from uncached transitions: lookups, and one pass over its name.
const TOPIC_STEPS: usize = 128;

/// A cache of the topics that each regex matches, shared by all groups.
#[derive(Debug, Default)]
pub(crate) struct RegexResolver {
    entries: BTreeMap<String, Entry>,
    bytes: usize,
    requests: u64,
}

#[derive(Debug)]
struct Entry {
    pattern: Result<Pattern, PatternError>,
    /// `matches` is correct for these topics, except for those in `pending`.
    seen: Topics,
    pending: Vec<TopicName>,
    matches: Arc<BTreeSet<TopicName>>,
    last_request: u64,
    bytes: usize,
}

impl RegexResolver {
    /// Resolves the regex that a heartbeat carries and those that its group already has, within one [`Budget`].
    ///
    /// Unfinished regexes are omitted, and the next call resumes them. Only `requested` is rejected if invalid; an invalid
    /// regex from the log matches nothing, so that it cannot block the other members.
    pub(crate) fn resolve<'a>(
        &mut self,
        requested: Option<&'a str>,
        subscribed: impl IntoIterator<Item = &'a str>,
        topics: &Topics,
    ) -> Result<ResolvedRegexes, PatternError> {
        if requested.is_some_and(|it| it.len() > MAX_BYTES) {
            return Err(PatternError::TooLong);
        }
        self.requests += 1;
        let mut budget = Budget::default();
        let mut resolved = ResolvedRegexes::new();
        for regex in requested.into_iter().chain(subscribed) {
            let matches = match self.resolve_one(regex, topics, &mut budget) {
                Ok(matches) => matches,
                Err(PatternError::BudgetExhausted) => continue,
                Err(invalid) if requested == Some(regex) => return Err(invalid),
                Err(_) => Arc::default(),
            };
            resolved.insert(regex.to_owned(), matches);
        }
        Ok(resolved)
    }

    fn resolve_one(
        &mut self,
        regex: &str,
        topics: &Topics,
        budget: &mut Budget,
    ) -> Result<Arc<BTreeSet<TopicName>>, PatternError> {
        let (key, mut entry) = match self.entries.remove_entry(regex) {
            Some(cached) => cached,
            None => {
                budget.spend(COMPILE_STEPS)?;
                (regex.to_owned(), Entry::new(regex))
            }
        };
        let result = entry
            .catch_up(topics, budget)
            .map(|()| Arc::clone(&entry.matches));
        self.bytes -= entry.bytes;
        entry.bytes = key.len() + entry.memory_usage();
        self.bytes += entry.bytes;
        entry.last_request = self.requests;
        if self.bytes > CAPACITY_BYTES {
            self.evict();
        }
        self.entries.insert(key, entry);
        result
    }

    /// Frees a quarter of the capacity, which amortizes the sort.
    fn evict(&mut self) {
        let mut by_age: Vec<_> = std::mem::take(&mut self.entries).into_iter().collect();
        by_age.sort_by_key(|(_, entry)| entry.last_request);
        for (regex, entry) in by_age {
            if self.bytes > CAPACITY_BYTES / 4 * 3 {
                self.bytes -= entry.bytes;
            } else {
                self.entries.insert(regex, entry);
            }
        }
    }
}

impl Entry {
    fn new(regex: &str) -> Self {
        Self {
            pattern: Pattern::new(regex),
            seen: Topics::default(),
            pending: Vec::new(),
            matches: Arc::default(),
            last_request: 0,
            bytes: 0,
        }
    }

    /// Matches the topics that changed since the last call. `matches` stays the same `Arc` unless its content changes.
    fn catch_up(&mut self, topics: &Topics, budget: &mut Budget) -> Result<(), PatternError> {
        let pattern = self.pattern.as_mut().map_err(|invalid| *invalid)?;
        budget.spend(1)?;
        self.pending
            .extend(topics.changed_since(&self.seen).cloned());
        self.seen = topics.clone();
        while let Some(name) = self.pending.last() {
            budget.spend(TOPIC_STEPS)?;
            let is_match = topics.get(name).is_some() && pattern.matches(name.as_str(), budget)?;
            if is_match && !self.matches.contains(name) {
                Arc::make_mut(&mut self.matches).insert(name.clone());
            } else if !is_match && self.matches.contains(name) {
                Arc::make_mut(&mut self.matches).remove(name);
            }
            self.pending.pop();
        }
        self.pending.shrink_to_fit();
        Ok(())
    }

    fn memory_usage(&self) -> usize {
        let names = self.pending.capacity() + 2 * self.matches.len();
        let pattern = self.pattern.as_ref().map_or(0, Pattern::memory_usage);
        size_of::<Self>() + pattern + names * size_of::<TopicName>()
    }
}

#[cfg(test)]
mod tests {
    use fencepost::group::Topic;

    use super::*;

    fn create(topics: &mut Topics, number: u128) {
        let topic = Topic {
            id: number.to_be_bytes(),
            partitions: 1,
        };
        topics.insert(TopicName::new(&format!("t{number}")), topic);
    }

    fn topics(count: u128) -> Topics {
        let mut topics = Topics::default();
        (0..count).for_each(|number| create(&mut topics, number));
        topics
    }

    #[test]
    fn a_changed_topic_costs_one_match() {
        let (mut topics, mut entry) = (topics(1000), Entry::new(".*7"));
        entry.catch_up(&topics, &mut Budget::default()).unwrap();
        for step in 0..500 {
            let number = step * 7919 % 1500;
            let name = TopicName::new(&format!("t{number}"));
            match topics.get(&name) {
                Some(_) => topics.remove(&name),
                None => create(&mut topics, number),
            }
            let before = Arc::clone(&entry.matches);
            let mut budget = Budget::default();
            budget.spend(Budget::FULL - 2 * TOPIC_STEPS).unwrap();
            entry.catch_up(&topics, &mut budget).unwrap();
            let expected = topics.names().filter(|it| it.as_str().ends_with('7'));
            assert!(entry.matches.iter().eq(expected), "{name}");
            assert_eq!(Arc::ptr_eq(&before, &entry.matches), number % 10 != 7);
        }
    }

    /// librdkafka joins the patterns of a subscription like this.
    #[test]
    fn three_thousand_alternatives_are_resolved_in_one_request() {
        let patterns: Vec<String> = (0..3000).map(|it| format!("(^t{it})")).collect();
        let regex = patterns.join("|");
        let resolved = RegexResolver::default().resolve(Some(&regex), [], &topics(4000));
        assert_eq!(resolved.unwrap()[&regex].len(), 3000);
    }

    #[test]
    fn a_large_pattern_is_resolved_over_several_requests() {
        let patterns: Vec<String> = (1000..2000).map(|it| format!("(^t{it}.*)")).collect();
        let (regex, topics) = (patterns.join("|"), topics(4000));
        let mut resolver = RegexResolver::default();
        let mut request = || resolver.resolve(Some(&regex), [], &topics).unwrap();
        assert!(request().is_empty());
        let matches = (0..20).find_map(|_| request().remove(&regex));
        assert_eq!(matches.map(|it| it.len()), Some(1000));
    }

    #[test]
    fn only_the_requested_regex_is_rejected() {
        let (mut resolver, topics) = (RegexResolver::default(), topics(3));
        let resolved = resolver.resolve(Some("t."), ["("], &topics).unwrap();
        assert_eq!((resolved["t."].len(), resolved["("].len()), (3, 0));
        assert!(resolver.resolve(Some("("), [], &topics).is_err());
    }

    #[test]
    fn the_least_recently_used_regexes_are_evicted() {
        let (mut resolver, topics) = (RegexResolver::default(), topics(3));
        let first = resolver.resolve(None, ["t."], &topics).unwrap();
        let padding = "x".repeat(1 << 20);
        for number in 0..100 {
            let regex = format!("{number}{padding}");
            let resolved = resolver.resolve(None, [&regex, "t."], &topics).unwrap();
            assert!(Arc::ptr_eq(&first["t."], &resolved["t."]));
            assert!(resolver.entries.keys().map(String::len).sum::<usize>() <= CAPACITY_BYTES);
        }
    }
}
