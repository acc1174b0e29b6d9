//! Wraps a model for stateright's server. On stateright's own page, it numbers the steps and adds our drawing to each state.

use crate::numbering::{Numbered, Part, Position, without_numbers};
use stateright::{Model, Path};
use std::fmt::Debug;
use std::sync::Arc;

type Pane<M> =
    dyn Fn(&Path<<M as Model>::State, <M as Model>::Action>, usize, &str) -> String + Send + Sync;
type PartOf<A> = dyn Fn(&A) -> Part + Send + Sync;
type Label<A> = dyn Fn(&A) -> Option<String> + Send + Sync;

/// What stateright's own page needs, and our pages do not.
pub(crate) struct Standalone<M: Model> {
    pub part: Box<PartOf<M::Action>>,
    /// The action in the notation of the charts, where the model has another label for it.
    pub label: Box<Label<M::Action>>,
    /// The HTML for the end of a path, given its step's number and the model's own diagram.
    pub pane: Box<Pane<M>>,
}

/// It declares no properties. The checker behind stateright's server replays the path to every state that it visits, which makes it
/// some thirty times slower than stateright's other checkers.
pub(crate) struct Presentation<M: Model> {
    model: M,
    standalone: Option<Standalone<M>>,
}

impl<M: Model> Presentation<M> {
    pub(crate) fn new(model: M, standalone: Option<Standalone<M>>) -> Self {
        Self { model, standalone }
    }

    fn part(&self, action: &M::Action) -> Part {
        let page = self.standalone.as_ref();
        page.map_or(Part::Step, |page| (page.part)(action))
    }
}

impl<M> Model for Presentation<M>
where
    M: Model<State: Clone + PartialEq + Debug, Action: Clone + PartialEq + Debug>,
{
    /// stateright replays the path to each state that it shows, and clones every state on it.
    type State = Numbered<Arc<M::State>>;
    type Action = Numbered<M::Action>;

    fn init_states(&self) -> Vec<Self::State> {
        let numbered = |state| Numbered {
            position: Position::default(),
            value: Arc::new(state),
        };
        self.model.init_states().into_iter().map(numbered).collect()
    }

    fn actions(&self, state: &Self::State, actions: &mut Vec<Self::Action>) {
        let mut enabled = Vec::new();
        self.model.actions(&state.value, &mut enabled);
        let is_immediate = |action: &&M::Action| self.part(action) == Part::Immediate;
        let take = |action: &M::Action| self.model.next_state(&state.value, action.clone());
        let has_immediate = enabled.iter().filter(is_immediate).find_map(take).is_some();
        for value in enabled {
            let position = state.position.after(self.part(&value), has_immediate);
            actions.push(Numbered { position, value });
        }
    }

    fn next_state(&self, state: &Self::State, action: Self::Action) -> Option<Self::State> {
        Some(Numbered {
            position: action.position,
            value: Arc::new(self.model.next_state(&state.value, action.value)?),
        })
    }

    fn format_action(&self, action: &Self::Action) -> String {
        let Some(page) = &self.standalone else {
            return self.model.format_action(&action.value);
        };
        let label = (page.label)(&action.value);
        let label = label.unwrap_or_else(|| self.model.format_action(&action.value));
        match action.position.continues {
            true => format!("  + {label}"),
            false => format!("{:>2}. {label}", action.position.step),
        }
    }

    fn format_step(&self, state: &Self::State, action: Self::Action) -> Option<String> {
        self.model.format_step(&state.value, action.value)
    }

    /// The page inserts this as HTML.
    fn as_svg(&self, path: Path<Self::State, Self::Action>) -> Option<String> {
        let step = path.last_state().position.step;
        let path = without_numbers(path)?;
        let diagram = self.model.as_svg(path.clone())?;
        match &self.standalone {
            Some(page) => Some((page.pane)(&path, step, &diagram)),
            None => Some(diagram),
        }
    }
}
