//! Counts and logs denied operations.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use fencepost::types::Timestamp;
use kafka_protocol::messages::ApiKey;
use tracing::{field, warn};

use super::acl::{Operation, Resource};
use crate::security::session::Session;

/// The limit is per principal, so that one client can neither fill the log nor hide the denials of another.
const MAX_LOGGED_PER_SECOND: u64 = 20;
const MAX_LOGGED_NAME_BYTES: usize = 256;

/// Clones share the counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct Denials(Arc<Mutex<Counts>>);

#[derive(Debug, Default)]
struct Counts {
    by_api: BTreeMap<i16, u64>,
    second: i64,
    /// Denials in `second`.
    by_principal: BTreeMap<String, u64>,
}

impl Denials {
    pub(super) fn record(
        &self,
        session: &Session,
        api: ApiKey,
        operation: Operation,
        resource: Resource<'_>,
        now: Timestamp,
    ) {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *counts.by_api.entry(api as i16).or_default() += 1;
        let second = now.as_millis() / 1000;
        if std::mem::replace(&mut counts.second, second) != second {
            counts.by_principal.clear();
        }
        let principal = session.principal.as_str();
        let recent = counts.by_principal.entry(principal.to_owned()).or_default();
        *recent += 1;
        if *recent <= MAX_LOGGED_PER_SECOND {
            let (resource, name) = resource.parts();
            let name = &name[..name.floor_char_boundary(MAX_LOGGED_NAME_BYTES)];
            let host = session.address.map(field::display);
            warn!(principal, host, request = ?api, ?operation, ?resource, name, "operation denied");
        } else if *recent == MAX_LOGGED_PER_SECOND + 1 {
            warn!(
                principal,
                "further denials in this second are counted but not logged"
            );
        }
    }

    /// The totals by API key.
    pub(crate) fn counts(&self) -> BTreeMap<i16, u64> {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .by_api
            .clone()
    }
}
