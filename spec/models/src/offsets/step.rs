//! The next-state relation of the offsets model.

use super::member::{Input, Phase};
use super::state::{Commit, Kind, Staged, State};
use super::{Action, Group, TOPICS};
use fencepost_spec::actors::coordinator::{EndTxnCell, EndTxnRow, Freshness, TransactionState};
use fencepost_spec::types::ShortList;
use fencepost_spec::types::{List, TransactionResult};

impl Group {
    /// Every candidate action, in a fixed order.
    pub(super) fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        match state.member.phase {
            Phase::Reading => actions.push(Action::Read),
            Phase::Begun => {
                actions.push(Action::Stage);
                if state.refusals > 0 {
                    actions.extend((0..self.scenario.topics).map(Action::StageWithout));
                }
            }
            Phase::Sent => {
                actions.push(Action::End(TransactionResult::Abort));
                actions.push(Action::End(TransactionResult::Commit));
            }
            Phase::Failed => actions.push(Action::End(TransactionResult::Abort)),
            Phase::Done => {}
        }
        for topic in 0..self.scenario.topics {
            let exists = state.topics[usize::from(topic)].exists;
            if state.plain_commits > 0 && exists {
                let offsets = 0..=self.scenario.inputs;
                actions.extend(offsets.map(|offset| Action::CommitPlainly(topic, offset)));
            }
            match exists {
                true if state.deletions > 0 => actions.push(Action::Delete(topic)),
                true => {}
                false => actions.push(Action::Create(topic)),
            }
        }
    }

    /// Takes a step; `None` where it is not enabled.
    pub(super) fn take(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        match action {
            Action::Read => self.read(&mut next)?,
            Action::Stage => self.stage(&mut next, None),
            Action::StageWithout(topic) => {
                next.refusals -= 1;
                self.stage(&mut next, Some(topic));
            }
            Action::End(result) => self.end(&mut next, result),
            Action::CommitPlainly(topic, offset) => commit_plainly(&mut next, topic, offset),
            Action::Delete(topic) => self.delete(&mut next, topic),
            Action::Create(topic) => {
                let topic = &mut next.topics[usize::from(topic)];
                (topic.id, topic.exists) = (topic.id + 1, true);
            }
        }
        Some(next)
    }

    /// OffsetFetch with require-stable, which waits for pending transactional offsets.
    fn read(&self, state: &mut State) -> Option<()> {
        if !state.offsets.staged.is_empty() {
            return None;
        }
        for topic in 0..TOPICS {
            let committed = state.offsets.committed[topic];
            state.member.position[topic] = committed.map_or(0, |it| it.offset);
        }
        self.begin(state);
        Some(())
    }

    fn begin(&self, state: &mut State) {
        state.member.reads = state.topics.map(|topic| topic.id);
        state.member.phase = match state.member.transaction < self.scenario.transactions {
            true => Phase::Begun,
            false => Phase::Done,
        };
    }

    /// Processes the next input of each topic and sends TxnOffsetCommit with the next offsets. Each partition has its
    /// own error code.
    fn stage(&self, state: &mut State, without: Option<u8>) {
        let member = &state.member;
        let next = (0..self.scenario.topics).filter_map(|topic| {
            let (number, id) = (
                member.position[usize::from(topic)],
                member.reads[usize::from(topic)],
            );
            (number < self.scenario.inputs).then_some(Input { topic, id, number })
        });
        let inputs: List<Input, 2> = next.collect();
        let mut rejected: List<bool, 2> = List::new();
        for input in &inputs {
            let topic = state.topics[usize::from(input.topic)];
            let is_another = self.rules.topics_have_ids && topic.id != input.id;
            let is_rejected = !topic.exists || is_another || without == Some(input.topic);
            rejected.push(is_rejected);
            if !is_rejected {
                stage_offset(state, *input);
            }
        }
        state.member.processed = inputs;
        let counted = match self.rules.each_refusal_counts {
            true => rejected.len(),
            false => rejected.len().min(1),
        };
        let failed = rejected[..counted].contains(&true);
        state.member.phase = if failed { Phase::Failed } else { Phase::Sent };
    }

    fn end(&self, state: &mut State, result: TransactionResult) {
        let transaction = state.member.transaction;
        let processed = std::mem::take(&mut state.member.processed);
        let is_empty = processed.is_empty();
        if !is_empty {
            state.append(Kind::Marker(result), Some(transaction));
            self.publish(state, transaction, result);
            state.member.coordinator = match result {
                TransactionResult::Commit => TransactionState::CompleteCommit,
                TransactionResult::Abort => TransactionState::CompleteAbort,
            };
        } else if !self.rules.empty_ends_at_client && self.rejects_empty(state, result) {
            state.ghost_refused = true;
            state.member.phase = Phase::Done;
            return;
        }
        if result == TransactionResult::Commit {
            for input in &processed {
                let known = (input.topic, input.id, input.number);
                state.ghost_twice |= state.ghost_processed.contains(&known);
                state.ghost_processed.push(known);
            }
            state.ghost_processed.sort_short();
            state.ghost_processed.dedup();
        }
        state.member.transaction += 1;
        state.member.phase = Phase::Reading;
        if !self.rules.reads_again {
            for input in &processed {
                state.member.position[usize::from(input.topic)] += 1;
            }
            self.begin(state);
        }
    }

    /// Whether the coordinator rejects an EndTxn for a transaction that it has no record of.
    fn rejects_empty(&self, state: &State, result: TransactionResult) -> bool {
        let cell = EndTxnCell {
            version: self.version,
            state: state.member.coordinator,
            result,
            freshness: Freshness::Current,
        };
        matches!(cell.row(), EndTxnRow::Refuse(_))
    }

    /// Applies a marker to its transaction's pending offsets.
    fn publish(&self, state: &mut State, transaction: u8, result: TransactionResult) {
        let staged = std::mem::take(&mut state.offsets.staged);
        let is_decided = |it: &Staged| it.transaction == transaction;
        for it in staged.iter().filter(|it| is_decided(it)) {
            let committed = &mut state.offsets.committed[usize::from(it.topic)];
            let is_later = committed.is_none_or(|known| known.at < it.commit.at);
            let counts = is_later || !self.rules.later_record_wins;
            if result == TransactionResult::Commit && counts {
                *committed = Some(it.commit);
            }
        }
        state.offsets.staged = staged.into_iter().filter(|it| !is_decided(it)).collect();
    }

    /// Deletes a topic and its offsets, including pending ones.
    fn delete(&self, state: &mut State, topic: u8) {
        state.deletions -= 1;
        state.topics[usize::from(topic)].exists = false;
        let committed = state.offsets.committed[usize::from(topic)].take();
        let of_it = |it: &Staged| it.topic == topic;
        if committed.is_some() || state.offsets.staged.iter().any(of_it) {
            state.append(Kind::Tombstone(topic), None);
        }
        if self.rules.tombstone_takes_staged {
            state.offsets.staged.retain(|it| it.topic != topic);
        }
    }
}

fn stage_offset(state: &mut State, input: Input) {
    let transaction = state.member.transaction;
    let mut commit = Commit {
        offset: input.number + 1,
        at: 0,
        ghost_id: input.id,
    };
    commit.at = state.append(Kind::Offset(input.topic, commit), Some(transaction));
    state.offsets.staged.push(Staged {
        transaction,
        topic: input.topic,
        commit,
    });
}

/// OffsetCommit takes effect immediately, regardless of pending offsets.
fn commit_plainly(state: &mut State, topic: u8, offset: u8) {
    state.plain_commits -= 1;
    let mut commit = Commit {
        offset,
        at: 0,
        ghost_id: state.topics[usize::from(topic)].id,
    };
    commit.at = state.append(Kind::Offset(topic, commit), None);
    state.offsets.committed[usize::from(topic)] = Some(commit);
}
