//! Compares a drawing with the structs of the protocol's actors, without the view and without the scene.

use super::element::{Element, Shown};

use crate::model::{AnyModel, AnyState, Model};
use crate::notation::{Actor, Names};
use fencepost_spec::actors::coordinator::{Role, TransactionMetadata};
use fencepost_spec::actors::partition::{Partition, Record, RecordKind};
use fencepost_spec::actors::producer::Outcome;
use fencepost_spec::condition::{Fact, Txn};
use fencepost_spec::properties::{commit_requested, known_outcome};
use fencepost_spec::system::{Actors, System};
use fencepost_spec::types::TransactionResult::{self, Abort, Commit};
use fencepost_spec::types::{Ghost, Offset, TransactionalId};
use fencepost_spec_models::journal;
use fencepost_spec_models::query::Observable;

pub(super) struct Oracle<'a> {
    model: &'a AnyModel,
    state: &'a AnyState,
    world: &'a System,
    actors: &'a Actors,
}

impl<'a> Oracle<'a> {
    pub(super) fn of(model: &'a AnyModel, state: &'a AnyState) -> Option<Self> {
        Some(Self {
            model,
            state,
            world: model.system()?,
            actors: AnyModel::actors(state)?,
        })
    }

    pub(super) fn compare(&self, shown: &Shown<'_>) {
        for partition in &self.actors.partitions {
            self.compare_partition(shown, partition);
        }
        for id in 0..self.actors.log.committed.len() {
            self.compare_entries(shown, id);
        }
        for producer in &self.actors.producers {
            let clauses = shown.clauses(&producer.index.to_string());
            assert!(
                producer
                    .identity
                    .is_none_or(|it| clauses[0] == it.to_string()),
                "{clauses:?}"
            );
        }
        for it in &self.actors.coordinators {
            let mut drawn = shown.clauses(&format!("coordinator/{}", it.broker.0));
            drawn.retain(|clause| clause.starts_with("in memory"));
            if it.role != Role::Leader {
                assert!(drawn.is_empty(), "{drawn:?}");
                continue;
            }
            let entries = it.slots.iter().map(|slot| {
                slot.metadata
                    .map_or("nothing".to_owned(), |it| self.world.entry(Some(&it)))
            });
            assert_eq!(
                drawn,
                Vec::from_iter(entries.map(|it| format!("in memory: {it}")))
            );
        }
        for transaction in self.model.transactions() {
            self.compare_transaction(shown, transaction);
        }
    }

    /// The journal's records that a crash or an election can remove.
    fn unsafe_records(&self) -> &[journal::Record] {
        match self.state {
            AnyState::Journal(state) => &state.journal.unflushed,
            AnyState::Cluster(state) => {
                &state.leader.journal.unflushed[state.leader.journal.trusted.into()..]
            }
            _ => &[],
        }
    }

    fn durable_end(&self, partition: &Partition) -> Offset {
        let own = journal::Record::Partition(partition.index);
        let count = self
            .unsafe_records()
            .iter()
            .filter(|it| **it == own)
            .count();
        if let (AnyModel::Shards(model), AnyState::Shards(state)) = (self.model, self.state)
            && let Some(committed) = model.committed_partition(state, partition.index)
        {
            return committed.log_end;
        }
        partition
            .high_watermark
            .min(Offset(partition.log_end.0 - count as u8))
    }

    fn label(&self, ghost: Ghost, decision: Option<TransactionResult>) -> Option<String> {
        let (producer, number) = ghost.ghost_reveal(self.world.scenario.ghost_key)?;
        if decision == Some(Commit) && !commit_requested(self.world, self.actors, producer, number)
        {
            return None;
        }
        let position = self
            .model
            .transactions()
            .iter()
            .position(|it| *it == Txn::Of(producer, number))?;
        Some(format!("T{}", position + 1))
    }

    fn record_text(&self, name: &Actor, log: &[Record], offset: u8) -> String {
        let Some(record) = log.iter().find(|it| it.offset.0 == offset) else {
            return format!("{offset} no record");
        };
        let (content, decision) = match record.kind {
            RecordKind::Marker(Commit) => ("✓ commit".to_owned(), Some(Commit)),
            RecordKind::Marker(Abort) => ("✗ abort".to_owned(), Some(Abort)),
            RecordKind::Emptied => ("empty batch".to_owned(), None),
            RecordKind::Data if *name == Actor::Group => {
                (format!("offset {}", record.payload.0), None)
            }
            RecordKind::Data if record.ghost == Ghost::NONE => {
                (format!("#{}", record.payload.0), None)
            }
            RecordKind::Data => ("record".to_owned(), None),
        };
        let mut words = vec![offset.to_string()];
        words.extend(self.label(record.ghost, decision));
        words.extend([content, record.identity.to_string()]);
        if decision.is_none() && *name != Actor::Group {
            words.push(format!("seq {}", record.sequence.0));
        }
        words.join(" ")
    }

    fn compare_partition(&self, shown: &Shown<'_>, partition: &Partition) {
        let name = self.world.partition(partition.index);
        let texts = |log: &[Record], end| {
            Vec::from_iter((0..end).map(|offset| self.record_text(&name, log, offset)))
        };
        let row = shown.log(&name.to_string());
        assert_eq!(
            row.texts("cell"),
            texts(&partition.log, partition.log_end.0)
        );
        let end = self.durable_end(partition);
        for record in &partition.log {
            let slot = row.all("slot")[usize::from(record.offset.0)];
            let is_hole = matches!(self.state, AnyState::Cluster(state) if state.holes.contains(&(partition.index, record.offset)));
            assert_eq!(
                slot.all("volatile").is_empty(),
                record.offset < end && !is_hole,
                "{}",
                slot.text()
            );
        }
        // A node that skips its fsync has a high watermark beyond what is durable.
        let skips_fsync =
            matches!(self.state, AnyState::Journal(state) if state.journal.trusted > 0);
        if !skips_fsync {
            assert_eq!(
                row.texts("watermark"),
                [format!("high watermark {}", end.0)]
            );
        }
        if partition.recovering {
            assert!(row.all("stable").is_empty());
        } else if end == partition.high_watermark {
            let stable = partition.last_stable_offset().0;
            assert_eq!(
                row.texts("stable"),
                [format!("last stable offset {stable}")]
            );
        } else if !skips_fsync {
            let mut beyond = row.all("slot").into_iter().skip(end.0.into());
            assert!(beyond.all(|slot| slot.is("unstable") && !slot.text().contains("delivered")));
        }
        let mut copies = Vec::from_iter(
            partition
                .follower
                .iter()
                .map(|log| ("follower".to_owned(), &log[..])),
        );
        if let AnyState::Replicas(state) = self.state
            && partition.index.0 == 0
        {
            copies.extend(
                state
                    .data_followers()
                    .iter()
                    .map(|it| (format!("replica {}", it.number), &it.log.log[..])),
            );
        }
        for (follower, log) in copies {
            let end = log.last().map_or(0, |last| last.offset.0 + 1);
            assert_eq!(
                shown.log(&format!("{name} {follower}")).texts("cell"),
                texts(log, end)
            );
        }
    }

    fn entry_text(&self, value: Option<TransactionMetadata>) -> String {
        let Some(entry) = value else {
            return "tombstone".to_owned();
        };
        let mut words = Vec::from_iter(self.label(entry.ghost, entry.state.prepared()));
        words.push(format!("{:?} {}", entry.state, entry.identity()));
        if !entry.partitions.is_empty() {
            words.push(self.world.partitions(entry.partitions));
        }
        words.join(" ")
    }

    /// The durable values of a transactional ID that the state has, and the others.
    fn entries(&self, id: usize) -> [Vec<Option<TransactionMetadata>>; 2] {
        let (key, log) = (TransactionalId(id as u8), &self.actors.log);
        let last = |value: Option<_>| Vec::from_iter(value.map(Some));
        let journalled = |records: &[journal::Record]| {
            Vec::from_iter(records.iter().filter_map(|record| match *record {
                journal::Record::Transaction(of, value) if of == key => Some(value),
                _ => None,
            }))
        };
        let mut volatile = journalled(self.unsafe_records());
        let durable = match self.state {
            AnyState::Journal(state) => last(state.journal.transactions[id]),
            AnyState::Cluster(state) => {
                let journal = &state.leader.journal;
                [
                    last(journal.transactions[id]),
                    journalled(&journal.unflushed[..journal.trusted.into()]),
                ]
                .concat()
            }
            AnyState::Replicas(state) if !state.txn_logs().1.is_empty() => {
                let own = state.txn_logs().0.records().filter(|(_, of, _)| *of == key);
                own.map(|(.., value)| value).collect()
            }
            AnyState::Shards(state)
                if state.committed_transactions().committed[id] != log.committed[id] =>
            {
                volatile.push(log.committed[id]);
                last(state.committed_transactions().committed[id])
            }
            _ => last(log.committed[id]),
        };
        // Whatever the storage, it ends with what the coordinator has written.
        assert_eq!(
            durable.iter().chain(&volatile).last().copied().flatten(),
            log.committed[id]
        );
        volatile.extend(
            log.appended
                .iter()
                .filter(|it| it.transactional_id == key)
                .map(|it| it.value),
        );
        [durable, volatile]
    }

    fn compare_entries(&self, shown: &Shown<'_>, id: usize) {
        let key = match self.actors.log.committed.len() {
            1 => "transactions".to_owned(),
            _ => format!("transactions id {id}"),
        };
        let [durable, volatile] = self
            .entries(id)
            .map(|all| Vec::from_iter(all.into_iter().map(|it| self.entry_text(it))));
        assert_eq!(shown.log(&key).texts("volatile"), volatile);
        assert_eq!(shown.log(&key).texts("cell"), [durable, volatile].concat());
    }

    fn compare_transaction(&self, shown: &Shown<'_>, transaction: Txn) {
        let Txn::Of(producer, number) = transaction else {
            unreachable!("a model lists particular transactions");
        };
        let ghost = Ghost::of(producer, number, self.world.scenario.ghost_key);
        let records = self.actors.partitions.iter().flat_map(|it| &it.log);
        let count = records
            .filter(|it| it.kind == RecordKind::Data && it.ghost == ghost)
            .count();
        let outcome = known_outcome(self.world, self.actors, producer, number);
        let Some(row) = shown.object(&format!("{producer}{number}")) else {
            return assert_eq!((count, outcome), (0, Outcome::Open));
        };
        assert_eq!(row.texts("told"), [told(outcome)]);
        assert_eq!(row.texts("badge"), Vec::from_iter(self.label(ghost, None)));
        assert_eq!(row.all("write").len(), count);
        for (word, fact) in [
            ("✓ delivered", Fact::Received(None, transaction)),
            ("✗ skipped", Fact::Skipped(None, transaction)),
        ] {
            let is_drawn = row
                .all("write")
                .into_iter()
                .map(Element::text)
                .any(|text| text.contains(word));
            let holds = self.model.holds_in(fact, self.state);
            // These conditions also count what a consumer has read before, and what a leader will serve once it has loaded.
            let counts_more = matches!(self.state, AnyState::Journal(_) | AnyState::Cluster(_));
            assert!(
                is_drawn == holds || holds && counts_more,
                "{word} is {holds}: {}",
                row.text()
            );
        }
    }
}

pub(super) fn told(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Open => "… still open",
        Outcome::CommitRequested => "… commit requested",
        Outcome::AbortRequested => "… abort requested",
        Outcome::CommitAcknowledged => "✓ committed",
        Outcome::AbortAcknowledged => "✗ aborted",
        Outcome::DefiniteError => "✗ the commit failed",
        Outcome::Unknown => "… the outcome is unknown",
    }
}
