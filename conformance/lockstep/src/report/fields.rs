//! The fields in which two values differ.

use super::side::Side;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::view::{Kind, Object, Type, Value};
use std::fmt::Debug;
use std::iter::Peekable;

/// The variables of the model's typed view that differ between two states, by the names that conditions use.
pub(super) fn of_view(system: &System, model: &Actors, production: &Actors) -> Vec<Side> {
    let mut objects = vec![Object::State, Object::Group];
    let mut sides = Vec::new();
    let mut at = 0;
    while let Some(&object) = objects.get(at) {
        at += 1;
        for field in object.kind().fields() {
            // Messages are compared when they are sent.
            if matches!(field.of_type, Type::List(Kind::Message)) {
                continue;
            }
            let [expected, found] = [model, production].map(|it| system.read(it, object, field));
            let [model, production] = [&expected, &found].map(Value::to_string);
            if model != production {
                let what = format!("{object} {}", field.name());
                sides.push(Side::new(what, model, production));
            }
            let found = found.into_elements();
            for element in expected.into_elements() {
                if found.contains(&element) && !objects.contains(&element) {
                    objects.push(element);
                }
            }
        }
    }
    sides
}

/// The fields that differ between two values for which there is no view, by their paths in Rust after `what`.
pub(super) fn of_values(what: &str, model: &impl Debug, production: &impl Debug) -> Vec<Side> {
    let [model, production] = [format!("{model:#?}"), format!("{production:#?}")];
    let [model, production] =
        [&model, &production].map(|it| Node::parse(&mut it.lines().peekable()));
    let mut sides = Vec::new();
    compare(what, model.as_ref(), production.as_ref(), &mut sides);
    sides
}

/// A value in multi-line `Debug` output, which is Rust's only way to list the fields of any type.
#[derive(PartialEq)]
struct Node<'a> {
    name: Option<&'a str>,
    /// The whole value, or its text up to the opening bracket.
    head: &'a str,
    children: Vec<Self>,
    /// The closing bracket.
    tail: &'a str,
}

impl<'a> Node<'a> {
    fn parse(lines: &mut Peekable<impl Iterator<Item = &'a str>>) -> Option<Self> {
        let trimmed = |line: &'a str| line.trim().trim_end_matches(',');
        let line = trimmed(lines.next_if(|it| !it.trim().starts_with(['}', ']', ')']))?);
        let (name, head) = match line.split_once(": ") {
            Some((name, head)) => (Some(name), head),
            None => (None, line),
        };
        let (mut children, mut tail) = (Vec::new(), "");
        if head.ends_with(['{', '[', '(']) {
            while let Some(child) = Self::parse(lines) {
                children.push(child);
            }
            tail = trimmed(lines.next()?);
        }
        Some(Self {
            name,
            head,
            children,
            tail,
        })
    }

    /// Whether it is one value to a reader, as `Some(Offset(0))` is.
    fn is_scalar(&self) -> bool {
        match &self.children[..] {
            [] => true,
            [only] => self.head.ends_with('(') && only.is_scalar(),
            _ => false,
        }
    }

    fn text(&self) -> String {
        let child = |it: &Self| match it.name {
            Some(name) => format!("{name}: {}", it.text()),
            None => it.text(),
        };
        let children = Vec::from_iter(self.children.iter().map(child)).join(", ");
        format!("{}{children}{}", self.head, self.tail)
    }
}

fn compare(path: &str, model: Option<&Node>, production: Option<&Node>, sides: &mut Vec<Side>) {
    if model == production {
        return;
    }
    let (Some(expected), Some(found)) = (model, production) else {
        sides.push(Side {
            what: path.to_owned(),
            model: model.map(Node::text),
            production: production.map(Node::text),
        });
        return;
    };
    if expected.head != found.head || expected.is_scalar() && found.is_scalar() {
        sides.push(Side::new(path.to_owned(), expected.text(), found.text()));
        return;
    }
    let count = expected.children.len().max(found.children.len());
    for at in 0..count {
        let (model, production) = (expected.children.get(at), found.children.get(at));
        let path = match model.or(production).and_then(|it| it.name) {
            Some(name) => format!("{path} {name}"),
            None if expected.head.ends_with('(') => path.to_owned(),
            None => format!("{path}[{at}]"),
        };
        compare(path.trim_start(), model, production, sides);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_differing_field_is_one_row_with_both_whole_values() {
        #[derive(Debug)]
        #[expect(dead_code, reason = "only `Debug` reads the fields")]
        struct Producer {
            epoch: u8,
            open: Option<(u8,)>,
            batches: Vec<u8>,
        }
        let producer = |open, batches| {
            vec![Producer {
                epoch: 1,
                open,
                batches,
            }]
        };
        let sides = of_values(
            "producers",
            &producer(Some((0,)), vec![7, 8]),
            &producer(None, vec![7]),
        );
        assert_eq!(
            Vec::from_iter(sides.iter().map(Side::to_string)),
            [
                "producers[0] open: model Some((0)); production None",
                "producers[0] batches[1]: model 8; production nothing"
            ]
        );
    }
}
