//! Wraps a model for stateright's own page: named properties, and counterexamples that the page reports at once.
//!
//! The page lists a counterexample only when its own checker has found it, and that checker is slow. So it is confined to the
//! paths that are already known. Browsing is not confined.

use crate::numbering::{Numbered, without_numbers};
use fencepost_model::output::property_name;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::Invariant;
use maud::{Markup, PreEscaped, html};
use stateright::{Model, Path, Property};
use std::fmt::Debug;
use std::sync::Arc;

/// `Self::holds` for each bit of a property mask. stateright takes function pointers, which cannot capture an index.
macro_rules! conditions {
    ($pointer:ty) => {
        conditions!($pointer: 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31)
    };
    ($pointer:ty: $($index:literal)+) => { [$(Self::holds::<$index> as $pointer),+] };
}
pub(crate) use conditions;

/// A path to show, which is a counterexample or another trace.
pub(crate) struct Exhibit {
    /// The index of each action among those of its state.
    pub choices: Vec<usize>,
    /// The properties that it violates.
    pub violated: Vec<Id>,
    /// HTML to show above the diagram at the end of the path.
    pub explanation: String,
}

type Label<A> = dyn Fn(&A) -> Option<String> + Send + Sync;

/// What stateright's own page needs, and our pages do not.
pub(crate) struct Standalone<A> {
    /// The command that searches every state.
    pub check: String,
    /// Whether a trace counts the action as part of the step before it.
    pub continues_step: Box<dyn Fn(&A) -> bool + Send + Sync>,
    /// The action in the notation of the charts, where the model has another label for it.
    pub label: Box<Label<A>>,
}

pub(crate) struct Presentation<M: Model> {
    model: M,
    initial: Vec<Arc<M::State>>,
    /// Each with the states of its path.
    exhibits: Vec<(Exhibit, Vec<M::State>)>,
    properties: Vec<(&'static str, Condition<M>)>,
    standalone: Option<Standalone<M::Action>>,
}

enum Condition<M: Model> {
    /// One of the model's own.
    Invariant(fn(&M, &M::State) -> bool),
    /// It fails at the end of a counterexample.
    FailsAt(M::State),
}

/// stateright needs a static name. A process presents one model, so little is leaked.
fn name(invariants: &[Invariant], id: Id) -> &'static str {
    format!("{} {}", id.name(), property_name(invariants, id)).leak()
}

impl<M: Model<State: Clone + PartialEq>> Presentation<M> {
    /// Without exhibits, the checker searches the whole model for violations of all its properties.
    ///
    /// # Panics
    /// If an exhibit is not a path of the model.
    pub(crate) fn new(model: M, invariants: &[Invariant], exhibits: Vec<Exhibit>) -> Self {
        let name = |id| name(invariants, id);
        let mut properties = Vec::new();
        for own in model.properties().iter().filter(|_| exhibits.is_empty()) {
            properties.push((
                Id::parse(own.name).map_or(own.name, name),
                Condition::Invariant(own.condition),
            ));
        }
        let follow = |exhibit: Exhibit| {
            let mut states = model.init_states();
            for (step, choice) in exhibit.choices.iter().enumerate() {
                let mut actions = Vec::new();
                model.actions(&states[step], &mut actions);
                let next = model.next_state(&states[step], actions.swap_remove(*choice));
                states.push(next.expect("the action is enabled"));
            }
            let end = &states[exhibit.choices.len()];
            properties.extend(
                exhibit
                    .violated
                    .iter()
                    .map(|id| (name(*id), Condition::FailsAt(end.clone()))),
            );
            (exhibit, states)
        };
        let exhibits = Vec::from_iter(exhibits.into_iter().map(follow));
        // The page's script fails on a model without properties.
        if properties.is_empty() && !exhibits.is_empty() {
            properties.push((
                "no violation at the end of this trace",
                Condition::Invariant(|_, _| true),
            ));
        }
        Self {
            initial: model.init_states().into_iter().map(Arc::new).collect(),
            model,
            exhibits,
            properties,
            standalone: None,
        }
    }

    pub(crate) fn standalone(mut self, page: Standalone<M::Action>) -> Self {
        self.standalone = Some(page);
        self
    }

    fn holds<const INDEX: usize>(&self, state: &Numbered<Arc<M::State>>) -> bool {
        match &self.properties[INDEX].1 {
            Condition::Invariant(condition) => condition(&self.model, &state.value),
            Condition::FailsAt(end) => *state.value != *end,
        }
    }

    fn continues_step(&self, action: &M::Action) -> bool {
        self.standalone
            .as_ref()
            .is_some_and(|page| (page.continues_step)(action))
    }

    fn status_note(&self, check: &str) -> Markup {
        html! {
            p.status-note {
                @if self.exhibits.is_empty() {
                    "“Status” counts the states that stateright has visited so far. “Run to completion” visits the rest."
                } @else {
                    "“Status” counts only the states on the paths listed here, so “Run to completion” adds none. "
                    code { (check) } " searches every state, and may report more violations."
                }
            }
        }
    }
}

impl<M> Model for Presentation<M>
where
    M: Model<State: Clone + PartialEq + Debug, Action: Clone + PartialEq + Debug>,
{
    /// stateright replays the path to each state that it visits, and clones every state on it.
    type State = Numbered<Arc<M::State>>;
    type Action = Numbered<M::Action>;

    fn init_states(&self) -> Vec<Self::State> {
        let states = self.initial.iter().cloned();
        states.map(|value| Numbered { step: 0, value }).collect()
    }

    fn actions(&self, state: &Self::State, actions: &mut Vec<Self::Action>) {
        let mut enabled = Vec::new();
        self.model.actions(&state.value, &mut enabled);
        for value in enabled {
            let step = state.step + usize::from(!self.continues_step(&value));
            actions.push(Numbered { step, value });
        }
    }

    fn next_state(&self, state: &Self::State, action: Self::Action) -> Option<Self::State> {
        Some(Numbered {
            step: action.step,
            value: Arc::new(self.model.next_state(&state.value, action.value)?),
        })
    }

    fn within_boundary(&self, state: &Self::State) -> bool {
        self.exhibits.is_empty()
            || self
                .exhibits
                .iter()
                .any(|(_, states)| states.contains(&state.value))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let conditions = conditions!(fn(&Self, &Self::State) -> bool);
        let named = self.properties.iter().zip(conditions);
        named
            .map(|((name, _), condition)| Property::always(name, condition))
            .collect()
    }

    fn format_action(&self, action: &Self::Action) -> String {
        let label = self
            .standalone
            .as_ref()
            .and_then(|page| (page.label)(&action.value));
        let label = label.unwrap_or_else(|| self.model.format_action(&action.value));
        match self.standalone {
            None => label,
            Some(_) if self.continues_step(&action.value) => format!("  + {label}"),
            Some(_) => format!("{:>2}. {label}", action.step),
        }
    }

    fn format_step(&self, state: &Self::State, action: Self::Action) -> Option<String> {
        self.model.format_step(&state.value, action.value)
    }

    /// The page inserts this as HTML.
    fn as_svg(&self, path: Path<Self::State, Self::Action>) -> Option<String> {
        let ending = self
            .exhibits
            .iter()
            .filter(|(_, states)| states.last() == Some(&*path.last_state().value));
        let explanations =
            String::from_iter(ending.map(|(exhibit, _)| exhibit.explanation.as_str()));
        let step = path.last_state().step;
        let path = without_numbers(path)?;
        let has_merged_rows = self.standalone.is_some() && path.clone().into_actions().len() > step;
        let chart = self.model.as_svg(path)?;
        let Some(page) = &self.standalone else {
            return Some(chart);
        };
        let pane = html! {
            style { (PreEscaped(include_str!("assets/stateright.css"))) }
            (self.status_note(&page.check))
            (PreEscaped(explanations))
            p.caption { "The path up to step " (step) "." @if has_merged_rows { " In the list, a row with “+” belongs to the step above it." } }
            div.diagram { (PreEscaped(chart)) }
        };
        Some(pane.into_string())
    }
}
