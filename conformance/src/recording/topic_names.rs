//! Resolves the topic IDs that newer request versions have in place of names.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use fencepost_client::Connection;
use kafka_protocol::messages::MetadataRequest;
use uuid::Uuid;

/// A cache of one broker's topic names. The default has no broker, and resolves nothing.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct TopicNames {
    broker: Option<SocketAddr>,
    known: Mutex<HashMap<Uuid, String>>,
}

impl TopicNames {
    pub fn of(broker: SocketAddr) -> Self {
        Self {
            broker: Some(broker),
            known: Mutex::default(),
        }
    }

    /// The name of a topic that a message identifies in either way. An unknown ID stands for itself.
    pub fn resolve(&self, name: &str, id: Uuid) -> String {
        if id.is_nil() {
            return name.to_owned();
        }
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if !known.contains_key(&id) {
            known.extend(self.query().into_iter().flatten());
        }
        known.get(&id).cloned().unwrap_or_else(|| id.to_string())
    }

    fn query(&self) -> Option<impl Iterator<Item = (Uuid, String)>> {
        let mut connection = Connection::open(self.broker?, Duration::from_secs(30)).ok()?;
        let request = MetadataRequest::default().with_topics(None);
        let topics = connection.call_unvalidated(12, &request).ok()?.topics;
        let topics = topics.into_iter();
        Some(topics.filter_map(|it| Some((it.topic_id, it.name?.to_string()))))
    }
}
