//! Variations and their effects as text. A varied step is the line of its ordinary step with one more field.

use super::facts::{FAULTS_LEFT, Fact, FactList, fact_list};
use crate::actors::coordinator::{Coordinator, Stage, Thread, Work};
use crate::system::{Action, AppendError, LoadError, MarkerError, Pause, State, Variation, World};

impl Action {
    /// What happens, as a sentence whose subject is the actor.
    pub fn sentence(&self) -> String {
        let ordinary = self.ordinary().line().sentence();
        match self {
            Self::Varied(variation) => format!("{ordinary}, but {}", variation.description()),
            _ => ordinary,
        }
    }
}

impl Variation {
    /// Its effect, as a clause that can follow "but".
    #[doc(hidden)]
    pub fn description(self) -> String {
        let (_, value, effect) = self.text();
        effect.replace('#', &value)
    }

    /// The key and value of its field, and its effect with `#` for the value.
    pub(super) fn text(self) -> (&'static str, String, &'static str) {
        let pause = |point| {
            let (word, effect) = match point {
                Pause::AfterScan => ("after_scan", "the timer pauses before it takes the lock"),
                Pause::AfterFence => (
                    "after_fence",
                    "the thread pauses between the fence and the abort",
                ),
                Pause::AfterPrepare => (
                    "after_prepare",
                    "the callback pauses before it begins the completion",
                ),
                Pause::BeforeMarkers => (
                    "before_markers",
                    "the callback pauses before it queues the markers",
                ),
                Pause::BeforeRemoval => (
                    "before_removal",
                    "the callback pauses before it removes the ID",
                ),
                Pause::BeforeInstall => (
                    "before_install",
                    "the load pauses before it installs the cache",
                ),
            };
            ("pause", word, effect)
        };
        let fails = |error| ("fails", error, "it fails with #");
        let (key, value, effect) = match self {
            Self::ElectWithTail(_, records) | Self::CrashWithTail(_, records) => {
                return (
                    "keeps",
                    records.to_string(),
                    "the new leader has # unreplicated record(s)",
                );
            }
            Self::ElectInPlace(_) => ("in_place", "true", "it already leads"),
            Self::PauseHandler { point, .. } | Self::PauseTimeout(.., point) => pause(point),
            Self::PauseLoad(_) => pause(Pause::BeforeInstall),
            Self::AppendFails(_, AppendError::RequestTimedOut) => fails("REQUEST_TIMED_OUT"),
            Self::AppendFails(_, AppendError::MessageTooLarge) => fails("MESSAGE_TOO_LARGE"),
            Self::AppendFails(_, AppendError::KafkaStorageError)
            | Self::MarkerFails(_, MarkerError::KafkaStorageError) => fails("KAFKA_STORAGE_ERROR"),
            Self::MarkerFails(_, MarkerError::InvalidProducerEpoch) => {
                fails("INVALID_PRODUCER_EPOCH")
            }
            Self::MarkerFails(_, MarkerError::UnknownTopicId) => fails("UNKNOWN_TOPIC_ID"),
            Self::LoadFails(_, LoadError::CorruptMessage) | Self::LoadFailsAfter(..) => (
                "fails",
                "CORRUPT_MESSAGE",
                "it stops at an unreadable record (#)",
            ),
            Self::LoadFails(_, LoadError::KafkaStorageError) => (
                "fails",
                "KAFKA_STORAGE_ERROR",
                "its wait for the high watermark fails with #",
            ),
            Self::MoveGroup(_) => ("group", "moves", "the old group coordinator does not know"),
            Self::FetchFromDeposedGroup(_) => ("at", "deposed", "the deposed coordinator responds"),
            Self::RejectRequest { .. } => (
                "rejected",
                "true",
                "the broker rejects it without handling it",
            ),
        };
        (key, value.to_owned(), effect)
    }
}

impl State {
    /// Every fact of the state, in a fixed order.
    pub fn facts(&self) -> Vec<Fact> {
        let mut facts = fact_list(&self.world);
        for (fault, left) in self
            .world
            .budgets
            .faults()
            .filter(|(fault, _)| fault.is_variation())
        {
            facts.add("cluster", format!("{FAULTS_LEFT}: {}", fault.name()), left);
        }
        for (at, (broker, thread)) in self.paused_threads().enumerate() {
            thread.describe(at, self.world.coordinator(broker), &mut facts);
        }
        if self.log.timed_out.count() > 0 {
            facts.add("log", "timed-out appends", self.log.timed_out.count());
        }
        if self.log.leader_has_no_cache {
            facts.add(
                format!("coordinator/{}", self.world.log.leader.0),
                "cache",
                "missing, or of an earlier epoch",
            );
        }
        if let Some(deposed) = self.group.as_ref().and_then(|group| group.deposed.as_ref()) {
            facts.add(
                "group",
                "deposed coordinator's committed offset",
                deposed.group.committed.0,
            );
        }
        facts.facts
    }
}

impl Thread {
    /// Adds its facts, as the thread at this position.
    pub(crate) fn describe(&self, at: usize, coordinator: &Coordinator, facts: &mut FactList) {
        let actor = format!("coordinator/{}", coordinator.broker.0);
        let (id, work) = match self.work {
            Work::Fence(id, _) => (Some(id), "fence an overdue transaction"),
            Work::Abort(fence) if fence.is_pending => (Some(fence.id), "abort after its fence"),
            Work::Abort(_) => (None, "abort, although its fence is cleared"),
            Work::Respond(id, _) => (Some(id), "begin the completion"),
            Work::QueueMarkers(id, ..) => (Some(id), "queue the markers"),
            Work::Remove(_) => (None, "remove an expired ID"),
            Work::Install(_) => (None, "install the loaded cache"),
        };
        if let Some(id) = id
            && coordinator.leads_at(self.epoch)
            && let Some(pending) = coordinator.slots[usize::from(id.0)].pending
            && pending.stage == Stage::Abandoned
        {
            let field = format!("id {} pending", id.0);
            let is_own = |fact: &&mut Fact| fact.actor == actor && fact.field == field;
            for fact in facts.facts.iter_mut().filter(is_own) {
                "held by the paused thread".clone_into(&mut fact.value);
            }
        }
        facts.add(
            actor,
            if at == 0 {
                "paused thread".to_owned()
            } else {
                format!("paused thread {at}")
            },
            format!("will {work}, from coordinator epoch {}", self.epoch.0),
        );
    }
}
