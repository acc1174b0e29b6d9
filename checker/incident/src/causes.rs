//! Candidate causes of a condition: one trace per fault combination, the most likely first.

use fencepost_model::args::Limits;
use fencepost_model::exit::Failure;
use fencepost_model::reachability::{Found, Report, search};
use fencepost_model::select::Run;
use fencepost_spec::condition::Condition;
use fencepost_spec::rules::Setting;
use fencepost_spec::system::{Action, Budgets, Fault};
use fencepost_spec::types::TransactionalId;
use fencepost_spec_models::scenarios::Edit;

/// A trace and the faults in it.
pub(crate) struct Cause {
    /// The search that found it.
    pub report: Report,
    /// The trace.
    pub found: Found,
    /// The distinct faults injected.
    pub faults: Vec<Fault>,
    /// The total number of fault injections.
    injections: u32,
    /// Whether a second instance of a transactional ID starts.
    pub has_second_instance: bool,
}

/// The result of a search for causes.
#[derive(Default)]
pub(crate) struct Causes {
    /// The most likely first: fewest faults, then fewest steps. No two have the same fault set and `has_rival`.
    pub causes: Vec<Cause>,
    /// The numbers of runs and of states searched.
    pub searched: usize,
    pub distinct: u64,
    /// Runs whose search was incomplete, each with the reason.
    pub incomplete: Vec<String>,
}

/// The evidence about the producers in a file, used to rule out runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Constraints {
    /// Some producers use two-phase commit.
    pub two_phase: bool,
    /// All producers have transactional IDs.
    pub with_ids: bool,
    /// No producer commits group offsets.
    pub without_offsets: bool,
    /// A transactional ID had several instances.
    pub shared: bool,
    /// No producer was fenced by another instance.
    pub alone: bool,
    /// Faults that did not happen.
    pub without: Vec<Fault>,
    /// Whether the hanging write came after its transaction's marker.
    pub late_write: LateWrite,
}

/// The evidence that a broker has accepted a write outside a transaction (KAFKA-12671), the weakest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum LateWrite {
    /// Nothing points to it.
    #[default]
    NoSign,
    /// The write raced with the end of its transaction, or the recording lacks one of the two.
    Possible,
    /// The recording shows it, so no marker was lost.
    Shown,
}

impl Constraints {
    /// The variants of a run that the evidence allows.
    fn variants(&self, run: &Run) -> Vec<Run> {
        let Some(run) = self.possible(run) else {
            return Vec::new();
        };
        match self.late_write {
            LateWrite::NoSign => vec![run],
            LateWrite::Possible => [run.clone()].into_iter().chain(unverified(&run)).collect(),
            LateWrite::Shown => Vec::from_iter(unverified(&run)),
        }
    }

    /// The run restricted to what the evidence allows; `None` if it is ruled out entirely.
    fn possible(&self, run: &Run) -> Option<Run> {
        let ids = ids(run);
        let known: Vec<_> = ids.iter().copied().flatten().collect();
        let has_others = self.with_ids && known.len() < ids.len();
        let scenario = run.0.scenario(run.1);
        let has_offsets = self.without_offsets && scenario.offsets;
        if has_others || has_offsets || self.alone && is_twice(&known) {
            return None;
        }
        if self.without.is_empty() {
            return Some(run.clone());
        }
        let budgets = scenario.budgets;
        let without = self.without.iter();
        let budgets = without.fold(budgets, |budgets, fault| budgets.with(*fault, 0));
        Some((run.0.with_budgets(budgets), run.1))
    }
}

/// The run without verification, and with a late write as its only fault. `None` if it has no late write.
fn unverified((entry, rules): &Run) -> Option<Run> {
    if !entry.scenario(*rules).budgets.has(Fault::GiveUp) {
        return None;
    }
    let mut entry = entry.with_budgets(Budgets::default().with(Fault::GiveUp, 1));
    if entry.protocol_rules(*rules).verification {
        let setting = Setting::read("verification=off").expect("a rule of the model");
        entry = entry.with_settings(&[setting]);
    }
    Some((entry, *rules))
}

/// Searches every run, and stops at the first fault-free trace. If that trace needs a second instance for which there is no
/// evidence, the search continues for a trace without one.
pub(crate) fn causes(
    condition: &Condition,
    runs: impl Iterator<Item = Run>,
    seen: &Constraints,
    limits: &Limits,
    progress: bool,
) -> Result<Causes, Failure> {
    let mut all = Causes::default();
    let runs = runs.flat_map(|run| seen.variants(&run));
    for runs in by_likelihood(runs, seen.two_phase) {
        let mut needs_second_instance = false;
        for run in runs {
            let known: Vec<_> = ids(&run).into_iter().flatten().collect();
            if needs_second_instance && is_twice(&known) {
                continue;
            }
            let (report, found) = search(condition, &[run], limits, progress)?;
            all.searched += report.searched;
            all.distinct += report.distinct;
            all.incomplete.extend(report.incomplete.iter().cloned());
            let Some(found) = found else { continue };
            let cause = cause(report, found);
            let needs_nothing = cause.injections == 0;
            let is_seen = !cause.has_second_instance || seen.shared;
            all.add(cause);
            if is_seen && (needs_nothing || needs_second_instance) {
                return Ok(all);
            }
            needs_second_instance |= needs_nothing;
        }
        if !all.causes.is_empty() {
            break;
        }
    }
    Ok(all)
}

impl Causes {
    fn add(&mut self, cause: Cause) {
        self.causes.push(cause);
        let odds = |it: &Cause| (it.injections, it.found.actions.len());
        self.causes.sort_by_key(odds);
        let mut known = Vec::new();
        self.causes.retain(|it| {
            let kind = (it.faults.clone(), it.has_second_instance);
            let is_new = !known.contains(&kind);
            known.push(kind);
            is_new
        });
    }
}

fn cause(report: Report, found: Found) -> Cause {
    Cause {
        faults: found.injected.faults().map(|(fault, _)| fault).collect(),
        injections: found.injected.total(),
        has_second_instance: has_second_instance(&found),
        report,
        found,
    }
}

/// The transactional IDs of a run's producers.
fn ids((entry, rules): &Run) -> Vec<Option<TransactionalId>> {
    let workloads = entry.scenario(*rules).workloads;
    workloads.iter().map(|it| it.transactional_id).collect()
}

fn is_twice(ids: &[TransactionalId]) -> bool {
    let before = |at: usize| ids[..at].contains(&ids[at]);
    (0..ids.len()).any(before)
}

/// Whether several instances of one transactional ID start in the trace.
fn has_second_instance(found: &Found) -> bool {
    let ids = ids(&found.run);
    let started = found.actions.iter().filter_map(|action| match action {
        Action::Start(producer) => *ids.get(usize::from(producer.0))?,
        _ => None,
    });
    is_twice(&started.collect::<Vec<_>>())
}

/// Groups the runs, and sorts each group by fault budget, so that a fault-free trace is found early. A group is searched only if the
/// earlier ones yield nothing. Faults inside a broker are rare, and a user would know about two-phase commit (KIP-939) or an arbitrary
/// client.
fn by_likelihood(runs: impl Iterator<Item = Run>, two_phase: bool) -> [Vec<Run>; 3] {
    let mut groups: [Vec<Run>; 3] = Default::default();
    for (entry, rules) in runs {
        let scenario = entry.scenario(rules);
        let prepares = scenario.workloads.iter().any(|it| it.two_phase);
        let lacks_evidence =
            scenario.budgets.left(Fault::ArbitraryClient) > 0 || prepares != two_phase;
        let group = if lacks_evidence {
            2
        } else {
            usize::from(entry.has_internal_faults())
        };
        groups[group].push((entry, rules));
    }
    for runs in &mut groups {
        runs.sort_by_key(|(entry, rules)| entry.scenario(*rules).budgets.total());
    }
    groups
}
