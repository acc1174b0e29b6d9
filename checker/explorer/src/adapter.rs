//! Adapts a model to stateright's server: states as facts, actions as sentences, paths as sequence charts.

use fencepost_model::export::{Chart, svg};
use fencepost_model::model::{AnyAction, AnyModel, AnyState, Model};
use fencepost_model::output;
use fencepost_model::traces::Execution;
use stateright::Path;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fmt, slice};

/// Marks a record for which a property fails.
const BLAMED: &str = " ◀";
/// The fields that tell apart the copies of a request, and the steps for different transactional IDs.
const DETAILS: [&str; 6] = ["attempt", "at", "id", "keeps", "round", "thread"];

/// It declares no properties to stateright, because violations are part of each state's text.
#[derive(Clone)]
pub(crate) struct Adapter {
    model: Arc<AnyModel>,
    title: String,
    drawn: Arc<AtomicBool>,
}

/// A state whose `Debug` form, which stateright serves, lists its facts.
#[derive(Clone)]
pub(crate) struct Facts {
    pub state: AnyState,
    model: Arc<AnyModel>,
}

impl PartialEq for Facts {
    fn eq(&self, other: &Self) -> bool {
        self.state == other.state
    }
}

impl Hash for Facts {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.state.fingerprint().hash(hasher);
    }
}

/// Each actor on a line, followed by its facts as indented `FIELD = VALUE` lines.
impl fmt::Debug for Facts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let run = Execution::of(&*self.model, &[], slice::from_ref(&self.state));
        if !run.violated.is_empty() {
            writeln!(f, "violated")?;
        }
        for id in &run.violated {
            let statement = output::statement(&run.invariants, *id);
            writeln!(f, "    {} = {statement}", id.name())?;
        }
        for facts in run.states[0].chunk_by(|a, b| a.actor == b.actor) {
            writeln!(f, "{}", facts[0].actor)?;
            for fact in facts {
                let is_blamed = run.blamed.iter().any(|(_, (partition, offset))| {
                    fact.actor == format!("p{}", partition.0)
                        && fact.field == format!("offset {}", offset.0)
                });
                let mark = if is_blamed { BLAMED } else { "" };
                writeln!(f, "    {} = {}{mark}", fact.field, fact.value)?;
            }
        }
        Ok(())
    }
}

impl Adapter {
    pub(crate) fn new(model: AnyModel, title: String) -> Self {
        Self {
            model: Arc::new(model),
            title,
            drawn: Arc::default(),
        }
    }

    /// Whether this model or a clone has drawn a chart.
    pub(crate) fn has_drawn(&self) -> bool {
        self.drawn.load(Ordering::Relaxed)
    }

    fn wrap(&self, state: AnyState) -> Facts {
        let model = Arc::clone(&self.model);
        Facts { state, model }
    }
}

impl stateright::Model for Adapter {
    type State = Facts;
    type Action = AnyAction;

    fn init_states(&self) -> Vec<Facts> {
        let states = self.model.init_states().into_iter();
        states.map(|state| self.wrap(state)).collect()
    }

    fn actions(&self, from: &Facts, actions: &mut Vec<AnyAction>) {
        actions.extend(self.model.successors(&from.state).iter().map(|it| it.0));
    }

    fn next_state(&self, from: &Facts, action: AnyAction) -> Option<Facts> {
        Some(self.wrap(self.model.next_state(&from.state, action)?))
    }

    fn format_action(&self, action: &AnyAction) -> String {
        label(&*self.model, action)
    }

    fn format_step(&self, from: &Facts, action: AnyAction) -> Option<String> {
        let states = [
            from.state.clone(),
            self.model.next_state(&from.state, action)?,
        ];
        let run = Execution::of(&*self.model, &[action], &states);
        let mut lines = run.effects(0);
        for &id in &run.steps[0].violates {
            lines.push(output::violation_title(&run.invariants, id));
        }
        Some(lines.join("\n"))
    }

    fn as_svg(&self, path: Path<Facts, AnyAction>) -> Option<String> {
        self.drawn.store(true, Ordering::Relaxed);
        let steps = path.into_vec();
        let actions: Vec<_> = steps.iter().filter_map(|(_, action)| *action).collect();
        let states: Vec<_> = steps.into_iter().map(|(facts, _)| facts.state).collect();
        let run = Execution::of(&*self.model, &actions, &states);
        Some(svg(&Chart::of(&run), &self.title, "full"))
    }
}

/// An action in a list of steps.
pub(crate) fn label<M: Model>(model: &M, action: &M::Action) -> String {
    let (headline, line) = (model.headline(action), M::line(action));
    let mut details = Vec::new();
    for (key, value) in &line.fields {
        if DETAILS.contains(&key.as_str()) && value != "0" {
            details.push(format!("{key} {value}"));
        }
    }
    if details.is_empty() {
        return headline.to_string();
    }
    format!("{headline} ({})", details.join(", "))
}
