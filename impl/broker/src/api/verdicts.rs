//! Authorization of requests that list partitions by topic.

use std::iter::repeat_n;

use super::convert::TopicIndexes;
use crate::security::authorization::access::{Access, Verdict};
use crate::security::authorization::acl::Resource;

/// The verdict on each partition, in request order.
pub(super) struct Verdicts {
    request: Verdict,
    partitions: Vec<Verdict>,
}

impl Verdicts {
    /// `request` is the verdict on the group or transactional ID, which takes precedence.
    pub(super) fn new(access: &Access, request: Verdict, topics: &TopicIndexes) -> Self {
        Self::of_topics(request, topics, |name| {
            access.require(Resource::Topic(name))
        })
    }

    /// The same, where `topic` gives the verdict on a topic.
    pub(super) fn of_topics(
        request: Verdict,
        topics: &TopicIndexes,
        topic: impl Fn(&str) -> Verdict,
    ) -> Self {
        let partitions = topics.iter().flat_map(|(name, indexes)| {
            repeat_n(request.and_then(|()| topic(name)), indexes.len())
        });
        Self {
            request,
            partitions: partitions.collect(),
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Verdict> {
        self.partitions.iter().copied()
    }

    /// An error if nothing of the request is authorized.
    pub(super) fn any(&self) -> Verdict {
        self.iter().reduce(Result::or).unwrap_or(self.request)
    }

    /// Of one item for each partition, the authorized ones.
    pub(super) fn authorized<T>(&self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        self.iter()
            .zip(items)
            .filter_map(|(verdict, item)| verdict.is_ok().then_some(item))
            .collect()
    }

    /// The error code of each partition, given those of the authorized ones.
    pub(super) fn merge(
        &self,
        authorized: impl IntoIterator<Item = i16>,
    ) -> impl Iterator<Item = i16> {
        let mut authorized = authorized.into_iter();
        self.iter().map_while(move |verdict| {
            verdict
                .err()
                .map(|it| it.code())
                .or_else(|| authorized.next())
        })
    }
}
