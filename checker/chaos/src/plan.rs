//! Which faults an application gets, and in which order.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use fencepost::error_code::ErrorCode;
use itertools::Itertools;

use crate::conduct::is_surfaced;
use crate::failure::Effect;
use crate::fault::{Fault, KINDS, Kind, Position, Step};
use crate::selector::Selector;

/// The number of faults at seeded positions.
const SEEDED: usize = 6;

/// What the application does without faults.
#[derive(Clone, Debug)]
pub(crate) struct Behavior {
    pub(crate) steps: BTreeSet<Step>,
    pub(crate) joins_group: bool,
    pub(crate) is_static_member: bool,
    /// The version of each type of transactional request.
    pub(crate) versions: BTreeMap<Step, i16>,
    pub(crate) producers: usize,
    /// Whether it also gets errors that Kafka is not known to return.
    pub(crate) gets_any_error: bool,
    pub(crate) has_plain_writes: bool,
    /// Whether it has effects or a position that no request to the broker shows.
    pub(crate) has_hidden_effects: bool,
    /// The topics whose first write needs a fault of its own.
    pub(crate) topics: Vec<String>,
    /// The topics that are not compared, such as changelogs. A rejected write to one can still corrupt the output.
    pub(crate) other_topics: Vec<String>,
    /// The number of records at which a fault can be placed.
    pub(crate) records: usize,
}

impl Behavior {
    #[cfg(test)]
    fn of_any_application() -> Self {
        Self {
            steps: Step::ALL.into(),
            joins_group: true,
            is_static_member: true,
            versions: Step::ALL.map(|it| (it, 12)).into(),
            producers: 1,
            gets_any_error: false,
            has_plain_writes: true,
            has_hidden_effects: true,
            topics: vec!["TOPIC".to_owned()],
            other_topics: Vec::new(),
            records: 40,
        }
    }

    /// Why a fault cannot occur in this application.
    fn obstacle(&self, kind: Kind, step: Step) -> Option<String> {
        let has_transactions = self.steps.contains(&Step::EndTxn);
        let obstacle = match kind {
            _ if !self.steps.contains(&step) => &format!("sends no {step:?}"),
            Kind::Rebalance | Kind::SessionTimeout if !self.joins_group => "joins no group",
            // It does not expect a second instance.
            Kind::Takeover if !self.joins_group && !has_transactions => {
                "has neither a group nor transactions"
            }
            // A member gets its position only with its assignment, so it cannot have read it too early.
            Kind::Takeover if step == Step::InitProducerId && self.joins_group => "joins a group",
            Kind::PendingOffsets if !self.steps.contains(&Step::TxnOffsetCommit) => {
                "sends no TxnOffsetCommit"
            }
            Kind::TransactionTimeout | Kind::CoordinatorMove | Kind::DelayedMarker
                if !has_transactions =>
            {
                "has no transactions"
            }
            Kind::DelayedKill if step == Step::Produce && !self.has_plain_writes => {
                "produces only in transactions"
            }
            _ => return None,
        };
        Some(format!("the application {obstacle}"))
    }

    fn can_receive(&self, error: &Fault) -> bool {
        error
            .step
            .zip(error.failure)
            .is_some_and(|(step, failure)| {
                self.steps.contains(&step)
                    && (error.position != Position::Abort
                        || self.versions.contains_key(&Step::Produce))
                    && self
                        .versions
                        .get(&step)
                        .is_some_and(|it| failure.fits(step, *it))
                    && (self.gets_any_error || !failure.is_hypothetical(step))
                    && (failure.effect != Effect::Evicted || self.joins_group)
                    && (failure.code != ErrorCode::FencedInstanceId || self.is_static_member)
            })
    }

    /// One copy of a fault for each producer, unless it has a target already.
    fn for_each_producer(&self, fault: Fault) -> Vec<Fault> {
        let is_open = matches!(fault.position, Position::Usual | Position::Abort)
            && fault.topic.is_none()
            && fault.producer.is_none();
        if self.producers > 1
            && is_open
            && fault.step.is_some_and(|it| self.versions.contains_key(&it))
        {
            return (1..=self.producers).map(|it| fault.by(Some(it))).collect();
        }
        vec![fault]
    }

    fn is_exposed_to(&self, kind: Kind, step: Step) -> bool {
        let is_useful = step != Step::Fetch || kind == Kind::Sigterm || self.has_hidden_effects;
        kind.applies_at(step) && self.obstacle(kind, step).is_none() && is_useful
    }
}

/// Every fault that applies, kind by kind.
fn applicable(behavior: &Behavior, seed: u64) -> Vec<Fault> {
    let mut faults = Vec::new();
    for (kind, ..) in KINDS {
        let at = |step| Fault::new(kind, step);
        if kind == Kind::AbortedInput && behavior.steps.contains(&Step::Fetch) {
            faults.push(at(None));
        }
        faults.extend(Fault::errors().filter(|it| it.kind == kind && behavior.can_receive(it)));
        // An unknown outcome matters most at the commit.
        let starts_at_commit =
            kind.hides_response() || matches!(kind, Kind::Kill | Kind::DelayedKill);
        let steps = behavior.steps.iter().copied();
        let steps = steps.sorted_by_key(|it| !(starts_at_commit && *it == Step::EndTxn));
        for step in steps.filter(|it| behavior.is_exposed_to(kind, *it)) {
            let fault = at(Some(step));
            faults.push(fault.clone());
            if step == Step::Produce && matches!(kind, Kind::AbortableError | Kind::Kill) {
                faults.push(fault.at(Position::First));
            }
            if step == Step::Produce
                && matches!(kind, Kind::AbortableError | Kind::Kill | Kind::DelayedKill)
            {
                let others = behavior.other_topics.iter();
                let others = others.filter(|_| kind == Kind::AbortableError);
                let topics = behavior.topics.iter().chain(others).cloned();
                faults.extend(topics.map(|it| fault.at(Position::Topic(it))));
            }
        }
    }
    let seeded = seeded(&faults, behavior.records, seed);
    faults.extend(seeded);
    faults
}

/// Repeats the most revealing faults, each at a random record of another part of the input.
fn seeded(faults: &[Fault], records: usize, seed: u64) -> Vec<Fault> {
    let mut rng = fastrand::Rng::with_seed(seed);
    let candidates = faults.iter().filter(|it| {
        it.position == Position::Usual
            && matches!(
                (it.kind, it.step),
                (
                    Kind::Kill,
                    Some(Step::EndTxn | Step::Produce | Step::OffsetCommit)
                ) | (Kind::AbortableError, Some(Step::Produce))
                    | (Kind::DelayedKill, Some(Step::OffsetCommit))
            )
    });
    let mut candidates = candidates.collect_vec();
    rng.shuffle(&mut candidates);
    let parts = (0..=SEEDED).map(|it| it * records / SEEDED).dedup();
    let parts = parts.tuple_windows().zip(candidates.into_iter().cycle());
    let place = |((from, to), fault): ((usize, usize), &Fault)| {
        fault.at(Position::Record(rng.usize(from..to) + 1))
    };
    parts.map(place).collect()
}

/// The applicable faults that a selector matches, including those that are injected only on request.
fn selected(behavior: &Behavior, seed: u64, selector: &Selector) -> Vec<Fault> {
    let mut behavior = behavior.clone();
    behavior.has_hidden_effects |= selector.names("Fetch");
    behavior.gets_any_error = selector.names("UNKNOWN_SERVER_ERROR");
    selector.select(applicable(&behavior, seed))
}

/// The selectors that match no applicable fault, each with the reason.
pub(crate) fn inapplicable<'a>(
    behavior: &Behavior,
    seed: u64,
    only: &'a [Selector],
    skip: &[Selector],
) -> Vec<(&'a Selector, String)> {
    let explain = |selector: &'a Selector| {
        let mut meant = selector.select(Fault::catalogue());
        meant.retain(|fault| !skip.iter().any(|it| it.matches(fault)));
        let is_sent = |it: &&Fault| it.step.is_some_and(|it| behavior.steps.contains(&it));
        let closest = meant.iter().find(is_sent).or(meant.first())?;
        let reason = behavior.obstacle(closest.kind, closest.step.unwrap_or(Step::Fetch));
        let otherwise = || match closest.failure {
            Some(_) => "Kafka does not return that error to this client".to_owned(),
            None => "the application has no such position".to_owned(),
        };
        Some((selector, reason.unwrap_or_else(otherwise)))
    };
    let unmatched = only.iter().unique_by(|it| it.to_string());
    let unmatched = unmatched.filter(|it| selected(behavior, seed, it).is_empty());
    unmatched.filter_map(explain).collect()
}

/// The selected faults. Each kind comes once before any comes twice, so that a short budget still covers the kinds.
pub(crate) fn plan(
    behavior: &Behavior,
    seed: u64,
    only: &[Selector],
    skip: &[Selector],
) -> Vec<Fault> {
    let mut faults = applicable(behavior, seed);
    faults.retain(|fault| only.is_empty() || only.iter().any(|it| it.matches(fault)));
    for fault in only.iter().flat_map(|it| selected(behavior, seed, it)) {
        if !faults.contains(&fault) {
            faults.push(fault);
        }
    }
    let is_skipped = |fault: &Fault| {
        // Skipping a class of errors skips each of its codes.
        let class = fault.failure.map(|it| match is_surfaced(it.code as i16) {
            true => Fault::new(Kind::AbortableError, fault.step),
            false => Fault::new(Kind::RetriableError, fault.step),
        });
        let cause = (fault.position == Position::Abort)
            .then(|| Fault::new(Kind::AbortableError, Some(Step::Produce)));
        class
            .iter()
            .chain(&cause)
            .chain([fault])
            .any(|fault| skip.iter().any(|it| it.matches(fault)))
    };
    let faults = faults
        .into_iter()
        .flat_map(|it| behavior.for_each_producer(it));
    let mut counts = HashMap::new();
    let rounds = faults.filter(|it| !is_skipped(it)).map(|fault| {
        let round = counts
            .entry(fault.kind)
            .and_modify(|it| *it += 1)
            .or_insert(0);
        (*round, fault)
    });
    rounds.sorted_by_key(|it| it.0).map(|it| it.1).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selectors(text: &str) -> Vec<Selector> {
        let words = text.split_whitespace();
        words.map(|it| it.parse().unwrap()).collect()
    }

    fn names(behavior: &Behavior, only: &str, skip: &str) -> Vec<String> {
        let faults = plan(behavior, 0, &selectors(only), &selectors(skip));
        faults.iter().map(Fault::to_string).collect()
    }

    #[test]
    fn a_name_without_a_position_selects_every_position() {
        // Without error codes, which their class also skips.
        let behavior = Behavior {
            versions: BTreeMap::new(),
            ..Behavior::of_any_application()
        };
        let all = names(&behavior, "", "");
        for name in all.iter().filter(|it| !it.contains(':')) {
            let (inside, outside): (Vec<_>, Vec<_>) = all
                .iter()
                .partition(|it| it.split(':').next() == Some(name));
            itertools::assert_equal(&names(&behavior, name, ""), inside);
            let rest = names(&behavior, "", name);
            itertools::assert_equal(rest.iter().sorted(), outside.into_iter().sorted());
        }
    }

    #[test]
    fn skipping_a_class_of_errors_skips_its_codes() {
        let rest = names(
            &Behavior::of_any_application(),
            "error@EndTxn",
            "abortable-error",
        )
        .concat();
        assert!(rest.contains("NOT_COORDINATOR") && !rest.contains("UNKNOWN_SERVER_ERROR"));
    }

    #[test]
    fn every_selector_is_planned_or_explained() {
        let mut rng = fastrand::Rng::with_seed(1);
        let catalogue = applicable(&Behavior::of_any_application(), 0);
        for _ in 0..300 {
            let behavior = Behavior {
                steps: Step::ALL.into_iter().filter(|_| rng.bool()).collect(),
                joins_group: rng.bool(),
                has_plain_writes: rng.bool(),
                has_hidden_effects: rng.bool(),
                ..Behavior::of_any_application()
            };
            let fault = rng.choice(&catalogue).unwrap();
            let only = selectors(&fault.selector());
            let faults = plan(&behavior, 0, &only, &[]);
            let reasons = inapplicable(&behavior, 0, &only, &[]);
            assert_eq!(faults.len() + reasons.len(), 1, "{fault} {behavior:?}");
            assert!(
                reasons.iter().all(|it| !it.1.contains("position")) || fault.target().is_some(),
                "{fault} {behavior:?}"
            );
            assert!(inapplicable(&behavior, 0, &only, &only).is_empty());
        }
    }

    #[test]
    fn a_fault_that_is_rarely_useful_is_injected_on_request() {
        let behavior = Behavior {
            has_hidden_effects: false,
            ..Behavior::of_any_application()
        };
        let name = "takeover@Fetch".to_owned();
        assert!(!names(&behavior, "takeover", "").contains(&name));
        assert_eq!(names(&behavior, &name, ""), [name]);
    }

    #[test]
    fn a_write_to_a_changelog_is_rejected_too() {
        let behavior = Behavior {
            other_topics: vec!["changelog".to_owned()],
            ..Behavior::of_any_application()
        };
        let mut names = names(&behavior, "", "");
        names.retain(|it| it.contains("changelog"));
        assert_eq!(names, ["abortable-error@Produce:to=changelog"]);
    }

    #[test]
    fn a_printed_name_selects_exactly_its_fault_under_any_seed() {
        let behavior = Behavior::of_any_application();
        for fault in plan(&behavior, 1, &[], &[]) {
            let can_pin = fault.step == Some(Step::Produce) && fault.target().is_none();
            for fault in [fault.on(can_pin.then(|| "log".to_owned())), fault] {
                let name = fault.selector();
                assert_eq!(plan(&behavior, 2, &selectors(&name), &[]), [fault]);
                assert!(name[1..].parse::<Selector>().is_err());
            }
        }
        for wrong in [
            "abortable-error@EndTxn",
            "kill@EndTxn:record=0",
            "kill@EndTxn:to=t",
            "kill@EndTxn:on=t",
            "kill@Produce:on=",
            "kill@",
            "",
        ] {
            assert!(wrong.parse::<Selector>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn each_kind_comes_once_before_any_comes_twice() {
        let faults = plan(&Behavior::of_any_application(), 0, &[], &[]);
        let first = faults.iter().map(|it| it.kind).take(KINDS.len());
        assert_eq!(first.collect_vec(), KINDS.map(|it| it.0));
    }

    #[test]
    fn seeds_reach_every_record() {
        let behavior = Behavior::of_any_application();
        let faults = (0..100).flat_map(|seed| applicable(&behavior, seed));
        let records = faults.filter_map(|it| match it.position {
            Position::Record(number) => Some(number),
            _ => None,
        });
        assert_eq!(BTreeSet::from_iter(records), (1..=40).collect());
    }
}
