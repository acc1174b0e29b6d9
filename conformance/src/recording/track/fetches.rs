//! Validates OffsetFetch for partitions to which this ID has submitted offsets.

use std::collections::HashSet;

use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::{State, System};
use fencepost_spec::types::Payload;

use super::search::Reached;
use super::{Mismatch, Track, unique};
use crate::recording::event::PartitionId;

/// UNSTABLE_OFFSET_COMMIT.
const UNSTABLE: i16 = 88;

/// An OffsetFetch that awaits its response.
#[derive(Clone, Debug)]
pub(super) struct OffsetQuery {
    message: Message,
    /// The ID's last TxnOffsetCommit to the group before the request.
    latest: Payload,
}

impl Track {
    /// Starts a stable OffsetFetch. `None` if the ID has submitted nothing there, or uses several groups, which the model merges.
    pub(super) fn on_offsets_request(&mut self, group: &str) -> Option<OffsetQuery> {
        let latest = self.stagings.latest(group)?;
        let message = Message::OffsetFetch(self.correlation());
        for state in &mut self.states {
            state.network.push(message);
            state.network.sort_unstable();
        }
        Some(OffsetQuery { message, latest })
    }

    /// Whether the ID's last transaction before the request submitted an offset for this partition.
    pub(super) fn has_staged(&self, query: &OffsetQuery, place: &PartitionId) -> bool {
        self.stagings.offset(query.latest, place).is_some()
    }

    /// Checks the response for [this ID's partitions](Self::has_staged). If no other client committed there, `alone` has the
    /// offsets from before the recording.
    pub(super) fn on_offsets_response(
        &mut self,
        world: &System,
        query: &OffsetQuery,
        group: &str,
        responses: &[(PartitionId, i64, i16)],
        alone: Option<&[Option<i64>]>,
    ) -> Result<(), Mismatch> {
        let unstable = responses.iter().filter(|it| it.2 == UNSTABLE).count();
        let given = responses.iter().filter(|it| it.2 == 0).count();
        let one = unstable + given == responses.len() && unstable.min(given) == 0;
        if responses.is_empty() || !one || self.stagings.latest(group) != Some(query.latest) {
            // Another TxnOffsetCommit intervened, or the error is unrelated.
            self.on_offsets_no_response(query);
            return Ok(());
        }
        if unstable > 0 && alone.is_none() {
            // The pending offset may be another producer's.
            self.on_offsets_no_response(query);
            return Ok(());
        }
        let stagings = &self.stagings;
        let is_published = |name: Payload| {
            let before = alone.unwrap_or_default();
            let mut responses = responses.iter().zip(before);
            responses.all(|((place, offset, _), before)| {
                let published = match name {
                    Payload(0) => *before,
                    name => stagings.offset(name, place),
                };
                published.is_none_or(|it| it == *offset)
            })
        };
        let mut allowed = HashSet::new();
        let mut goal = Reached(|state: &mut State| {
            let (error, published) = take_response(state, &query.message)?;
            allowed.insert((error, published));
            let fits = match error {
                ErrorCode::None => given > 0 && is_published(published),
                _ => error.number() == UNSTABLE && unstable > 0,
            };
            Some(fits)
        });
        let found = self.advance_routinely(world, &query.message, &mut goal)?;
        if found.is_empty() {
            let mut allowed: Vec<String> = allowed
                .iter()
                .map(|(error, published)| match error {
                    ErrorCode::None => {
                        let offsets: Vec<String> = responses
                            .iter()
                            .filter_map(|(place, _, _)| stagings.offset(*published, place))
                            .map(|it| it.to_string())
                            .collect();
                        if offsets.is_empty() {
                            "the previously committed offset".to_owned()
                        } else {
                            format!("offset {}", offsets.join(", "))
                        }
                    }
                    _ => error.to_string(),
                })
                .collect();
            allowed.sort();
            return Err(Mismatch::Refused(format!(
                "the model allows {}",
                allowed.join(" or ")
            )));
        }
        self.states = found;
        self.trim(world)
    }

    /// Drops a request whose response cannot be checked. It changes no state.
    pub(super) fn on_offsets_no_response(&mut self, query: &OffsetQuery) {
        let mut states = std::mem::take(&mut self.states);
        for state in &mut states {
            if take_response(state, &query.message).is_none() {
                state.network.retain(|it| *it != query.message);
            }
        }
        self.states = unique(states);
    }
}

fn take_response(state: &mut State, request: &Message) -> Option<(ErrorCode, Payload)> {
    let Message::OffsetFetch(query) = request else {
        return None;
    };
    let at = state.network.iter().position(
        |it| matches!(it, Message::OffsetFetchResponse { correlation, .. } if correlation == query),
    )?;
    match state.network.remove(at) {
        Message::OffsetFetchResponse { error, offset, .. } => Some((error, offset)),
        _ => None,
    }
}
