//! Validates partition logs and Fetch responses.

use super::stateless::check_read_errors;
use super::transactions::Ended;
use super::{Limitation, Open, Validator};
use crate::recording::attempts::DUPLICATE_SEQUENCE_NUMBER;
use crate::recording::event::{
    Fetched, InternalEventKind, PartitionId, RecordedMarker, Sent, Stored, Written,
};
use crate::recording::log::FetchRequest;
use crate::recording::track::{Cause, Entry, ObservedResponse, Operation};

impl Validator {
    /// What the events so far leave undecided about the partitions' logs.
    #[must_use]
    pub fn limitations(&self) -> Vec<Limitation> {
        let mut all = Vec::new();
        for (place, log) in &self.logs {
            let awaited = log.awaited_marker(|it| self.transactions.is_superseded(it));
            // With internal events, the model has checked every append.
            let is_noted = awaited.is_some()
                || log.shortfall().is_some()
                || self.shows(InternalEventKind::Partitions);
            let unfetched = log.unfetched().filter(|_| !is_noted);
            let kinds = [
                ("unreached-records", log.shortfall(), true),
                ("lower-high-watermark", log.regression(), false),
                ("unknown-offset", log.unknown_offsets(), false),
                ("awaited-marker", awaited, false),
                ("stalled-consumer", log.stalled_consumer(), true),
                ("unknown-transaction", log.unexplained_block(), false),
                ("assumed-compaction", log.assumed_compaction(), false),
                ("unfetched-records", unfetched, false),
            ];
            all.extend(kinds.into_iter().filter_map(|(kind, why, inconclusive)| {
                Some(Limitation {
                    partition: format!("{}-{}", place.0, place.1),
                    kind,
                    why: why?,
                    inconclusive,
                })
            }));
        }
        all.sort_by(|a, b| a.partition.cmp(&b.partition));
        all
    }

    /// Checks an acknowledged outcome against what Fetch responses have shown.
    pub(super) fn ended(&mut self, ended: &Ended) -> Result<(), String> {
        for (place, offset) in &ended.batches {
            if let Some(log) = self.logs.get_mut(place) {
                let checked = log.outcomes.ended(ended.producer, *offset, ended.commit);
                checked.map_err(|why| format!("{}-{}: {why}", place.0, place.1))?;
            }
        }
        Ok(())
    }

    /// Remembers the batches of which the recording has every attempt.
    pub(super) fn sent(&mut self, batches: &[Sent]) {
        for batch in batches.iter().filter(|_| self.shown.is_empty()) {
            let first = self.first_epochs.get(&batch.producer.0);
            if batch.sequence >= 0 && first.is_some_and(|it| *it <= batch.producer.1) {
                self.logs.entry(batch.at.clone()).or_default().sent(batch);
            }
        }
    }

    /// The response to these batches is lost.
    pub(super) fn unacknowledged(&mut self, batches: &[Sent]) {
        for batch in batches {
            if let Some(log) = self.logs.get_mut(&batch.at) {
                // A batch that may have been written contradicts nothing.
                let _ = log.attempts.failed(batch, None);
            }
        }
    }

    pub(super) fn produced(
        &mut self,
        open: &Open,
        batches: &[Sent],
        written: &[Written],
    ) -> Result<(), String> {
        let mut errors = Vec::new();
        for batch in batches {
            let Some(written) = written.iter().find(|it| it.at == batch.at) else {
                return Err(format!("the response omits {}-{}", batch.at.0, batch.at.1));
            };
            errors.push(written.error);
            let is_unadded = self.transactions.take_unadded(batch);
            if written.error == DUPLICATE_SEQUENCE_NUMBER
                || written.error == 0 && written.offset < 0
            {
                self.logs
                    .entry(batch.at.clone())
                    .or_default()
                    .without_offset += 1;
            }
            if written.error != 0 || written.offset < 0 {
                if let Some(log) = self.logs.get_mut(&batch.at) {
                    let checked = log.attempts.failed(batch, Some(written.error));
                    checked.map_err(|why| format!("{}-{}: {why}", batch.at.0, batch.at.1))?;
                }
                continue;
            }
            let stored = Stored {
                offset: written.offset,
                last: written.offset.saturating_add(i64::from(batch.count) - 1),
                producer: batch.producer,
                sequence: batch.sequence,
                transactional: batch.transactional,
                marker: None,
            };
            let log = self.logs.entry(batch.at.clone()).or_default();
            let markers = log.insert(&stored)?;
            log.acknowledged(self.summary.events, &stored);
            log.attempts.acknowledged(batch);
            if is_unadded {
                log.outcomes.outside_transaction(&stored);
            }
            if let Some(number) = self.transactions.number(batch.producer)
                && log.outcomes.assign(&stored, number)
            {
                self.transactions
                    .wrote(batch.producer, &batch.at, stored.offset);
            }
            self.markers(&batch.at, &markers)?;
        }
        if open.messages.is_empty() {
            return Ok(());
        }
        self.check_response(open, |at, _| {
            ObservedResponse::error(errors.get(at).copied().unwrap_or(0))
        })
    }

    pub(super) fn fetched(
        &mut self,
        open: &Open,
        committed: bool,
        requested: &[(PartitionId, i64)],
        responses: &[Fetched],
    ) -> Result<(), String> {
        check_read_errors("Fetch", responses.iter().map(|it| it.error))?;
        let is_empty = responses.iter().all(|it| it.batches.is_empty());
        for response in responses.iter().filter(|it| it.error == 0) {
            let at = requested
                .iter()
                .position(|(place, _)| *place == response.at);
            let log = self.logs.entry(response.at.clone()).or_default();
            let in_session = || log.session_offset(*self.fetch_offsets.get(&response.at)?);
            let request = FetchRequest {
                committed,
                from: at.map(|at| requested[at].1).or_else(in_session),
                events: (open.event, self.summary.events),
            };
            let located = |why| format!("Fetch of {}-{}: {why}", response.at.0, response.at.1);
            let markers = log
                .fetched(request, self.options.expiry, response)
                .map_err(located)?;
            let is_superseded = |producer| self.transactions.is_superseded(producer);
            log.note_stall(
                committed,
                request.from.filter(|_| is_empty),
                response,
                is_superseded,
            );
            let decided = log.outcomes.take_decided();
            self.markers(&response.at, &markers)?;
            for (transaction, commit) in decided {
                self.decisions
                    .marker(transaction, commit, &response.at)
                    .map_err(located)?;
            }
        }
        Ok(())
    }

    /// Checks markers discovered in a log.
    fn markers(&mut self, place: &PartitionId, markers: &[Stored]) -> Result<(), String> {
        if self.shows(InternalEventKind::Partitions) {
            // Each was an event of its own.
            return Ok(());
        }
        for marker in markers {
            let Some(id) = self.owner_of(marker) else {
                continue;
            };
            let Some(track) = self.ids.get_mut(&id) else {
                continue;
            };
            self.summary.judged += 1;
            let taken = track.apply(&self.world, Entry::Marker(place.clone(), marker.clone()));
            self.misfit(&id, taken, || {
                format!("{}-{} has {}", place.0, place.1, text(marker))
            })?;
        }
        Ok(())
    }

    /// A partition has appended to its log.
    pub(super) fn appended(&mut self, place: &PartitionId, batch: &Stored) -> Result<(), String> {
        let log = self.logs.entry(place.clone()).or_default();
        log.insert(batch)?;
        let Some(id) = self.owner_of(batch) else {
            return Ok(());
        };
        let Some(track) = self.ids.get_mut(&id) else {
            return Ok(());
        };
        self.summary.judged += 1;
        let taken = track.internal(|it| it.appended(&self.world, place, batch));
        self.misfit(&id, taken, || {
            format!("{}-{} appends {}", place.0, place.1, text(batch))
        })
    }

    /// The tracked transactional ID that owns a batch's producer ID.
    fn owner_of(&self, batch: &Stored) -> Option<String> {
        let id = self.owners.get(&batch.producer.0)?;
        let track = self.ids.get(id)?;
        track.has(batch.producer.0).then(|| id.clone())
    }

    /// Markers that may not come from a coordinator.
    pub(super) fn on_markers_request(&mut self, markers: &[RecordedMarker], open: &mut Open) {
        for requested in markers {
            self.transactions.forget(requested.producer.0);
            for log in self.logs.values_mut() {
                log.outcomes.overridden(requested.producer.0);
            }
            let Some(id) = self.owners.get(&requested.producer.0).cloned() else {
                continue;
            };
            if !self.shows(InternalEventKind::Partitions) {
                // Checking it needs coordinator epochs, which are not recorded.
                if self.ids.contains_key(&id) {
                    self.give_up(&id, Cause::OperatorsMarker);
                }
                continue;
            }
            for place in &requested.partitions {
                let of = Some((requested.producer.0.to_string(), place.clone()));
                self.submit(
                    &id,
                    Operation::Marker(requested.clone(), place.clone()),
                    of,
                    open,
                );
            }
        }
    }

    /// A topic is gone.
    pub(super) fn deleted(&mut self, topic: &str) {
        self.logs.retain(|place, _| place.0 != topic);
        self.transactions.deleted(topic);
        self.groups.deleted(topic);
        for id in self.writers.remove(topic).into_iter().flatten() {
            if let Some(track) = self.ids.get_mut(&id) {
                track.deleted(topic);
            }
        }
    }
}

fn text(batch: &Stored) -> String {
    let kind = match batch.marker {
        Some(true) => "a commit marker",
        Some(false) => "an abort marker",
        None => "data",
    };
    format!("{kind} of {:?} at {}", batch.producer, batch.offset)
}
