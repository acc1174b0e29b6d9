//! Wraps a model for stateright's own page: named properties, and counterexamples that the page reports at once.
//!
//! The page lists a counterexample only when its own checker has found it, and that checker is slow. So it is confined to the
//! paths that are already known. Browsing is not confined.

use fencepost_spec::extended::Id;
use stateright::{Model, Path, Property};
use std::fmt::Debug;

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

/// The page shows the Rust type of its model, so `Presentation` takes a type that only names the model.
pub(crate) trait Subject {
    type Model: Model;
}

impl<M: Model> Subject for M {
    type Model = M;
}

pub(crate) struct Presentation<S: Subject> {
    model: S::Model,
    /// Each with the states of its path.
    exhibits: Vec<(Exhibit, Vec<<S::Model as Model>::State>)>,
    properties: Vec<(&'static str, Condition<S::Model>)>,
}

enum Condition<M: Model> {
    /// One of the model's own.
    Invariant(fn(&M, &M::State) -> bool),
    /// It fails at the end of a counterexample.
    FailsAt(M::State),
}

/// stateright needs a static name. A process presents one model, so little is leaked.
fn name(id: Id) -> &'static str {
    format!("{} {}", id.name(), id.row().name).leak()
}

impl<S: Subject<Model = M>, M: Model<State: Clone + PartialEq>> Presentation<S> {
    /// Without exhibits, the checker searches the whole model for violations of all its properties.
    ///
    /// # Panics
    /// If an exhibit is not a path of the model.
    pub(crate) fn new(model: M, exhibits: Vec<Exhibit>) -> Self {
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
            model,
            exhibits,
            properties,
        }
    }

    fn holds<const INDEX: usize>(&self, state: &M::State) -> bool {
        match &self.properties[INDEX].1 {
            Condition::Invariant(condition) => condition(&self.model, state),
            Condition::FailsAt(end) => state != end,
        }
    }
}

impl<S, M> Model for Presentation<S>
where
    S: Subject<Model = M>,
    M: Model<State: Clone + PartialEq + Debug, Action: Clone + Debug>,
{
    type State = M::State;
    type Action = M::Action;

    fn init_states(&self) -> Vec<M::State> {
        self.model.init_states()
    }

    fn actions(&self, state: &M::State, actions: &mut Vec<M::Action>) {
        self.model.actions(state, actions);
    }

    fn next_state(&self, state: &M::State, action: M::Action) -> Option<M::State> {
        self.model.next_state(state, action)
    }

    fn within_boundary(&self, state: &M::State) -> bool {
        self.exhibits.is_empty()
            || self
                .exhibits
                .iter()
                .any(|(_, states)| states.contains(state))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let conditions = conditions!(fn(&Self, &M::State) -> bool);
        let named = self.properties.iter().zip(conditions);
        named
            .map(|((name, _), condition)| Property::always(name, condition))
            .collect()
    }

    fn format_action(&self, action: &M::Action) -> String {
        self.model.format_action(action)
    }

    fn format_step(&self, state: &M::State, action: M::Action) -> Option<String> {
        self.model.format_step(state, action)
    }

    /// The page inserts this as HTML.
    fn as_svg(&self, path: Path<M::State, M::Action>) -> Option<String> {
        let ending = self
            .exhibits
            .iter()
            .filter(|(_, states)| states.last() == Some(path.last_state()));
        let explanations =
            String::from_iter(ending.map(|(exhibit, _)| exhibit.explanation.as_str()));
        let chart = self.model.as_svg(path)?;
        // Our own pages have no explanation here, and forbid inline styles.
        if explanations.is_empty() {
            return Some(chart);
        }
        // Otherwise a wide chart widens its column, which then wraps below the list of steps.
        Some(format!(
            "<div style='contain: inline-size'>{explanations}{chart}</div>"
        ))
    }
}
