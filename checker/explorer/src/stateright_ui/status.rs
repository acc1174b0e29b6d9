//! The status and the list of properties on stateright's page, and the search behind "Run to completion".

use super::exhibits::Exhibit;
use super::pane;
use fencepost_model::actor_model::MAX_GENERATED;
use fencepost_model::args::Limits;
use fencepost_model::exit::Failure;
use fencepost_model::model::Target;
use fencepost_model::numbers::{count, seconds};
use fencepost_model::plan::properties::omitted;
use fencepost_model::search::search;
use fencepost_model::traces::replay;
use fencepost_model::{address, program, run};
use fencepost_spec::actor_model::ActorSystem;
use fencepost_spec::properties::Id;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

/// Each violated property with the path of its counterexample, as in `/0/2/1`.
type Discoveries = BTreeMap<Id, String>;

pub(super) struct Status {
    target: Target,
    /// The path that the page opens on.
    pub opened: Vec<usize>,
    /// The name of the model's type.
    model: &'static str,
    /// The properties that a search decides, if it finds no counterexample of them.
    scope: &'static str,
    known: Discoveries,
    search: Box<dyn Fn() -> Result<Searched, Failure> + Send + Sync>,
    phase: Mutex<Phase>,
}

enum Phase {
    NotStarted,
    Running(Instant),
    Ended(Searched),
}

#[derive(Default)]
struct Searched {
    generated: u64,
    distinct: u64,
    depth: usize,
    /// Why it decides nothing about the properties without a counterexample.
    incomplete: Option<String>,
    found: Discoveries,
}

impl Status {
    /// The search is that of `check --engine stateright`.
    pub(super) fn of_actors<A>(
        actors: ActorSystem,
        target: &Target,
        exhibits: &[Exhibit<A>],
    ) -> Self {
        let search = move || {
            let report = actors.search(Limits::default().thread_count(), Some(MAX_GENERATED));
            let found = report.counterexamples.iter().map(|found| {
                let path = found.explorer_fragment.trim_start_matches("#/steps");
                (found.property, path.to_owned())
            });
            let limit = count(MAX_GENERATED as u64);
            Ok(Searched {
                generated: report.generated,
                distinct: report.distinct,
                depth: report.depth,
                incomplete: (!report.is_complete)
                    .then(|| format!("the limit of {limit} generated states was reached")),
                found: found.collect(),
            })
        };
        let scope = "safety properties";
        Self::new("ActorSystem", scope, target, exhibits, Box::new(search))
    }

    /// stateright has no checker for the model with reductions, so the search is our engine's.
    pub(super) fn of_model<A>(target: &Target, exhibits: &[Exhibit<A>]) -> Self {
        let own = target.clone();
        let search = move || {
            let limits = Limits::default();
            let options = run::options(&own.title(), &limits, limits.thread_count(), false);
            let searched = search(&own, None, &options)?;
            let mut found = Discoveries::new();
            for it in &searched.counterexamples {
                found.insert(it.property, address::steps(&replay(&it.trace)?.choices));
            }
            Ok(Searched {
                generated: searched.stats.generated,
                distinct: searched.stats.distinct,
                depth: searched.stats.depth as usize,
                incomplete: searched.stats.incomplete,
                found,
            })
        };
        let scope = match target.fair {
            true => "properties of cycles",
            false => "safety properties of this model",
        };
        let model = target.scenario.kind.name();
        Self::new(model, scope, target, exhibits, Box::new(search))
    }

    fn new<A>(
        model: &'static str,
        scope: &'static str,
        target: &Target,
        exhibits: &[Exhibit<A>],
        search: Box<dyn Fn() -> Result<Searched, Failure> + Send + Sync>,
    ) -> Self {
        let mut known = Discoveries::new();
        // A property's own counterexample takes precedence over another's that violates it too.
        for exhibit in exhibits {
            let path = address::steps(&exhibit.choices);
            for id in exhibit.replay.violated(&exhibit.trace) {
                known.entry(id).or_insert_with(|| path.clone());
            }
            known.extend(exhibit.trace.violates().map(|id| (id, path)));
        }
        Self {
            target: target.clone(),
            opened: exhibits[0].choices.clone(),
            model,
            scope,
            known,
            search,
            phase: Mutex::new(Phase::NotStarted),
        }
    }

    fn phase(&self) -> MutexGuard<'_, Phase> {
        self.phase.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts the search, unless it has started before.
    pub(super) fn run_to_completion(self: &Arc<Self>) {
        let mut phase = self.phase();
        if !matches!(*phase, Phase::NotStarted) {
            return;
        }
        *phase = Phase::Running(Instant::now());
        let status = Arc::clone(self);
        thread::spawn(move || {
            let mut searched = (status.search)().unwrap_or_else(|failure| Searched {
                incomplete: Some(failure.to_string()),
                ..Searched::default()
            });
            if let Some(skipped) = omitted(&status.target, None) {
                searched
                    .incomplete
                    .get_or_insert(format!("it skips {skipped}"));
            }
            *status.phase() = Phase::Ended(searched);
        });
    }

    /// stateright's `/.status`, with the fields `progress` and `undecided` for `stateright.js`.
    pub(super) fn json(&self) -> Value {
        let (phase, none) = (self.phase(), Searched::default());
        let (searched, progress, undecided) = match &*phase {
            Phase::NotStarted => (&none, "Not started".to_owned(), Some("Not searched yet")),
            Phase::Running(since) => {
                let time = seconds(since.elapsed().as_secs_f64());
                (&none, format!("Searching for {time}"), Some("Searching"))
            }
            Phase::Ended(searched) => match &searched.incomplete {
                None => (searched, "Done".to_owned(), None),
                Some(reason) => {
                    let check = format!("{} check {}", program::name(), self.target.arguments());
                    let progress = format!("Stopped: {reason}. “{check}” may decide it.");
                    (searched, progress, Some("Inconclusive"))
                }
            },
        };
        let mut found = searched.found.clone();
        found.extend(self.known.clone());
        let row = |(id, path): (&Id, &String)| {
            json!(["Always", pane::name(&self.target, *id), &path[1..]])
        };
        let mut properties = Vec::from_iter(found.iter().map(row));
        let which = if found.is_empty() { "all" } else { "the other" };
        properties.push(json!(["Always", format!("{which} {}", self.scope), null]));
        json!({
            "done": undecided.is_none(),
            "model": format!("{} under {}", self.model, self.target.rules_label()),
            "state_count": searched.generated,
            "unique_state_count": searched.distinct,
            "max_depth": searched.depth,
            "properties": properties,
            "recent_path": null,
            "progress": progress,
            "undecided": undecided,
        })
    }
}
