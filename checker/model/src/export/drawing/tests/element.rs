//! The drawing's markup as a tree. It has no comments and no void elements, and every attribute value is quoted.

#[derive(Default)]
pub(super) struct Element {
    tag: String,
    /// With that of its descendants.
    text: String,
    pub children: Vec<Element>,
}

impl Element {
    pub(super) fn parse(markup: &str) -> Self {
        let mut open = vec![Self::default()];
        for part in markup.split('<').skip(1) {
            let (tag, text) = part.split_once('>').expect("a tag");
            if tag.starts_with('/') {
                let closed = open.pop().expect("an open element");
                let parent = open.last_mut().expect("a parent");
                parent.text += &closed.text;
                parent.children.push(closed);
            } else {
                open.push(Self {
                    tag: tag.to_owned(),
                    ..Self::default()
                });
            }
            open.last_mut().expect("an open element").text += text;
        }
        assert_eq!(open.len(), 1, "an element is not closed: {markup}");
        open.remove(0).children.remove(0)
    }

    pub(super) fn attribute(&self, name: &str) -> Option<&str> {
        self.tag
            .split_once(&format!(" {name}=\""))?
            .1
            .split('"')
            .next()
    }

    pub(super) fn is(&self, class: &str) -> bool {
        self.attribute("class")
            .is_some_and(|all| all.split(' ').any(|it| it == class))
    }

    /// Its words, with one space between them.
    pub(super) fn text(&self) -> String {
        Vec::from_iter(self.text.split_whitespace()).join(" ")
    }

    /// Itself and its descendants, as far as they have this class.
    pub(super) fn all(&self, class: &str) -> Vec<&Self> {
        let mut found = Vec::from_iter(self.children.iter().flat_map(|child| child.all(class)));
        if self.is(class) {
            found.insert(0, self);
        }
        found
    }

    pub(super) fn texts(&self, class: &str) -> Vec<String> {
        self.all(class).into_iter().map(Self::text).collect()
    }
}

/// The sections of a run's drawing that a page shows at one step.
pub(super) struct Shown<'a>(Vec<&'a Element>);

impl<'a> Shown<'a> {
    pub(super) fn at(drawing: &'a Element, step: usize) -> Self {
        let number =
            |part: &Element, name| part.attribute(name).expect(name).parse().expect("a step");
        let parts = drawing.children.iter();
        Self(
            parts
                .filter(|it| (number(it, "data-from")..=number(it, "data-to")).contains(&step))
                .collect(),
        )
    }

    pub(super) fn all(&self, class: &str) -> Vec<&'a Element> {
        self.0.iter().flat_map(|part| part.all(class)).collect()
    }

    pub(super) fn text(&self) -> String {
        self.0.iter().map(|part| part.text()).collect()
    }

    pub(super) fn log(&self, key: &str) -> &'a Element {
        let mut logs = self.all("log").into_iter();
        logs.find(|it| it.attribute("data-log") == Some(key))
            .expect(key)
    }

    /// The line of an actor, or the row of a transaction.
    pub(super) fn object(&self, name: &str) -> Option<&'a Element> {
        let mut all = ["instance", "memory", "transaction"]
            .into_iter()
            .flat_map(|class| self.all(class));
        all.find(|it| it.attribute("data-object") == Some(name))
    }

    /// The clauses in an actor's line.
    pub(super) fn clauses(&self, name: &str) -> Vec<String> {
        let text = self.object(name).expect(name).texts("clauses").concat();
        text.split("; ").map(str::to_owned).collect()
    }
}
