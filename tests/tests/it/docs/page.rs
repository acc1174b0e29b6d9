//! The repository's Markdown pages, parsed.

use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex};
use std::{env, fs};

use fencepost_tests::program::root;
use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};

pub(crate) const UPDATE: &str = "FENCEPOST_UPDATE_DOCS";

/// Read once, so that no test sees a page while it is being regenerated.
pub(crate) static PAGES: LazyLock<Vec<Page>> = LazyLock::new(|| {
    let mut pages = Vec::new();
    collect(&root(), &mut pages);
    assert!(pages.len() > 10, "the manual is missing");
    pages
});

fn collect(directory: &Path, pages: &mut Vec<Page>) {
    for entry in fs::read_dir(directory).expect("a readable directory") {
        let entry = entry.expect("a directory entry");
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') || ["target", "node_modules", "venv"].contains(&name.as_str()) {
            continue;
        }
        if entry.file_type().expect("a file type").is_dir() {
            collect(&entry.path(), pages);
        } else if name.ends_with(".md") {
            pages.push(Page::read(&entry.path()));
        }
    }
}

#[derive(Default)]
pub(crate) struct Page {
    pub path: PathBuf,
    pub text: String,
    pub headings: Vec<String>,
    pub links: Vec<String>,
    pub inline_code: Vec<String>,
    pub blocks: Vec<CodeBlock>,
}

pub(crate) struct CodeBlock {
    /// What follows the opening fence, as in `sh no_run`.
    pub info: String,
    pub text: String,
}

impl Page {
    /// Rewrites the file if [`UPDATE`] is set, and returns whether it did. Several tests may update one page.
    pub(crate) fn update(&self, edit: impl FnOnce(&str) -> String) -> bool {
        static WRITING: Mutex<()> = Mutex::new(());
        if env::var_os(UPDATE).is_none() {
            return false;
        }
        let _writing = WRITING.lock();
        let text = fs::read_to_string(&self.path).expect("a UTF-8 page");
        fs::write(&self.path, edit(&text)).expect("a writable page");
        true
    }

    fn read(path: &Path) -> Self {
        let mut page = Self {
            path: path.canonicalize().expect("the page exists"),
            text: fs::read_to_string(path).expect("a UTF-8 page"),
            ..Self::default()
        };
        let (mut text, mut info) = (String::new(), String::new());
        for event in Parser::new_ext(&page.text, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push(dest_url.into_string());
                }
                Event::Start(Tag::Heading { .. }) => text.clear(),
                Event::End(TagEnd::Heading(_)) => page.headings.push(text.clone()),
                Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(fence))) => {
                    info = fence.into_string();
                    text.clear();
                }
                Event::End(TagEnd::CodeBlock) => page.blocks.push(CodeBlock {
                    info: std::mem::take(&mut info),
                    text: text.clone(),
                }),
                Event::Text(part) => text.push_str(&part),
                Event::Code(code) => {
                    text.push_str(&code);
                    page.inline_code.push(code.into_string());
                }
                _ => {}
            }
        }
        page
    }
}

/// Fails with the problems of all pages at once.
pub(crate) fn check_pages(check: impl Fn(&Page) -> Vec<String>) {
    let mut report = String::new();
    for page in PAGES.iter() {
        for problem in check(page) {
            report += &format!("\n{}: {problem}", page.path.display());
        }
    }
    assert!(report.is_empty(), "{report}");
}
