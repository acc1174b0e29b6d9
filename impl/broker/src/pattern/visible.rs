//! Restricts the matches of subscription regexes to the topics that the subscriber may describe (KAFKA-18813).
//!
//! As in Kafka, a group has one resolution of each regex. It follows the permissions of the last member that subscribed with it:
//! following each heartbeat's would rebalance a group of several principals for ever.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fencepost::group::consumer::ResolvedRegexes;
use fencepost::types::{GroupId, TopicName};

use crate::security::authorization::access::Access;
use crate::security::authorization::acl::Resource;

/// Beyond this the cache is cleared.
const CAPACITY_BYTES: usize = 64 << 20;
/// After this many topics a request leaves further regexes to the next one.
const MAX_CHECKS: usize = 100_000;

#[derive(Debug, Default)]
pub(crate) struct VisibleMatches {
    views: BTreeMap<(GroupId, String), View>,
    bytes: usize,
}

#[derive(Debug, Default)]
struct View {
    /// After a restart it is unknown until the subscriber's next heartbeat.
    subscriber: Option<Access>,
    /// The ACL version and the matches that `visible` was derived from.
    source: Option<(u64, Arc<BTreeSet<TopicName>>)>,
    visible: Arc<BTreeSet<TopicName>>,
    bytes: usize,
}

/// The sender of a heartbeat.
pub(crate) struct Subscriber<'a> {
    pub(crate) access: &'a Access,
    pub(crate) group: &'a GroupId,
    /// The regex in the heartbeat.
    pub(crate) requested: Option<&'a str>,
    /// Whether the member already has a regex.
    pub(crate) subscribes_to: &'a dyn Fn(&str) -> bool,
}

impl VisibleMatches {
    pub(crate) fn restrict(&mut self, resolved: &mut ResolvedRegexes, sender: &Subscriber<'_>) {
        let authorizer = sender.access.authorizer();
        if !authorizer.is_enabled() {
            return;
        }
        if self.bytes > CAPACITY_BYTES {
            *self = Self::default();
        }
        let (version, mut checks) = (authorizer.version(), 0);
        resolved.retain(|regex, matches| {
            let view = self
                .views
                .entry((sender.group.clone(), regex.clone()))
                .or_default();
            self.bytes -= view.bytes;
            view.bytes = size_of::<View>()
                + sender.group.as_str().len()
                + regex.len()
                + 4 * matches.len() * size_of::<TopicName>();
            self.bytes += view.bytes;
            let is_requested = sender.requested == Some(regex);
            if is_requested || (view.subscriber.is_none() && (sender.subscribes_to)(regex)) {
                (view.subscriber, view.source) = (Some(sender.access.clone()), None);
            }
            if !view
                .source
                .as_ref()
                .is_some_and(|it| it.0 == version && Arc::ptr_eq(&it.1, matches))
            {
                if checks > MAX_CHECKS && !is_requested {
                    return false;
                }
                checks += matches.len();
                let access = view.subscriber.as_ref().unwrap_or(sender.access);
                let visible = matches
                    .iter()
                    .filter(|it| access.allows(Resource::Topic(it.as_str())))
                    .cloned()
                    .collect();
                if *view.visible != visible {
                    view.visible = Arc::new(visible);
                }
                view.source = Some((version, Arc::clone(matches)));
            }
            *matches = Arc::clone(&view.visible);
            true
        });
    }
}
